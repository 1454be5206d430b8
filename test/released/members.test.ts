/**
 * A program can still reach every name that a release had at run time: exports, keys of exported objects (`name.key`), and members of
 * exported classes (`name#member`). Each members-COMMIT.txt lists those of one release, and never changes.
 */

import { readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import { PlanRecord, parsePlan, ResultsSoFar, toPlanSpec } from '../../src/cli/mod.ts'
import { meshLimits } from '../../src/mesh/public.ts'
import { madeUpRun } from '../results/samples.ts'

const root = path.resolve(import.meta.dirname ?? 'test/released', '../..')
const read = (file: string): string => readFileSync(path.join(root, file), 'utf8')

/** The exported name itself is the empty text. */
function membersOf(value: unknown): string[] {
  if (typeof value === 'function') return ['', ...inheritedFrom(value.prototype).map((key) => `#${key}`)]
  if (typeof value === 'object' && value !== null) return ['', ...Object.keys(value).map((key) => `.${key}`)]
  return ['']
}

function inheritedFrom(prototype: object | null | undefined): string[] {
  if (!prototype || prototype === Object.prototype || prototype === Error.prototype) return []
  return [...Object.getOwnPropertyNames(prototype), ...inheritedFrom(Object.getPrototypeOf(prototype))]
}

async function namesToday(): Promise<Set<string>> {
  const entries: Record<string, string> = JSON.parse(read('deno.json')).exports
  const names = new Set<string>()
  for (const [entry, file] of Object.entries(entries)) {
    const module: Record<string, unknown> = await import(path.join(root, file))
    for (const [name, value] of Object.entries(module)) {
      for (const member of membersOf(value)) names.add(`paceline${entry.slice(1)} ${name}${member}`)
    }
  }
  return names
}

const lists = readdirSync(path.join(root, 'test/released')).filter((name) => /^members-\w+\.txt$/.test(name))

it.each(lists)(
  'every name in %s still exists (keep those that the code no longer needs in deprecated.ts)',
  async (list) => {
    const today = await namesToday()
    const released = read(`test/released/${list}`).trim().split('\n')
    expect(released.filter((name) => !today.has(name))).toEqual([])
  },
)

it('members that Paceline no longer uses keep their meaning', () => {
  const { start, decisions } = madeUpRun({
    agents: ['a'],
    stages: [{ name: 'one', leader: 'a', term: 1, works: { a: { seconds: 1 } } }],
  })
  const plan = parsePlan('target: null://x/\nworkload: [{ op: get, path: "*" }]')
  const plannedIn = (yaml: string) => new PlanRecord({ ...start, spec: { ...toPlanSpec(plan, ''), yaml } }).planned
  expect(plannedIn(plan.yaml).map(({ type }) => type)).toEqual(['validation', 'execute'])
  expect(plannedIn('a_later_key: true')).toEqual([])

  const soFar = new ResultsSoFar('run', start)
  for (const decision of decisions) soFar.add(decision, false, 0)
  expect(soFar.stages).toMatchObject([{ name: 'one', agents: [{ agent: 'a' }] }])

  expect(meshLimits.progressGossipAgentsMax).toBe(meshLimits.progressToAllAgentsMax)
})
