/** The examples of the guide to plans are valid plans that do what the page says. */

import { readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import { parsePlan } from '../../src/plan/mod.ts'
import { root } from './pages.ts'
import { savedPlan } from './readme.ts'

const page = readFileSync(path.join(root, 'docs/reference/plan.md'), 'utf8')
const examples = [...page.matchAll(/```yaml\n([\s\S]*?)```/g)]
  .map(([, text = '']) => text)
  .filter((text) => !text.startsWith('#'))

it('the examples of the guide to plans have the stages that the page describes', () => {
  const stages = examples.map((text) => parsePlan(text).stages.map(({ type }) => type))
  expect(stages).toEqual([
    ['validation', 'prepare', 'execute', 'cleanup'],
    ['validation', 'prepare', 'execute', 'custom', 'execute', 'cleanup'],
    // One step for each size.
    ['validation', 'prepare', 'execute', 'execute', 'execute', 'cleanup'],
    // At most 25 rounds, then five runs.
    ['validation', 'prepare', ...Array(30).fill('execute')],
  ])
})

it('a search has the 24 steps that the page names', () => {
  const search = savedPlan('load.yaml').replace(/io_rate: \[.*\]/, 'io_rate: auto')
  expect(page).toMatch(/at\smost\s24\ssteps/)
  expect(parsePlan(search).stages.filter(({ type }) => type === 'execute')).toHaveLength(24)
})
