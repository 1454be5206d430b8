/** All parts work together: three agents run a plan, and go on without their leader. */

import { spawnSync } from 'node:child_process'
import { globSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import type { RunSummary } from '../../src/results/mod.ts'
import { tempFolder } from '../io/helpers.ts'
import { runtimeCommand } from './cluster.ts'

const PLAN = `
concurrency: 1
io_rate: 20
barrier: { type: majority }
prepare: { ensure_objects: [{ base_uri: data/, count: 6, size: 4KiB }] }
stages:
  - { name: prepare, type: prepare }
  - { name: read, type: execute, duration: 1s, workload: [{ op: get, path: 'data/*' }] }
  - { name: cleanup, type: cleanup }
`

it('a plan completes although its leader is killed at a barrier, and leaves no data', () => {
  const [folder, target] = [tempFolder(), tempFolder()]
  writeFileSync(`${folder}/plan.yaml`, `target: file://${target}/${PLAN}`)

  const [program = '', ...before] = runtimeCommand({})
  const words = ['run', 'plan.yaml', '--agents', '3', '--kill', 'leader@read']
  const { status, stderr } = spawnSync(program, [...before, ...words], { cwd: folder, encoding: 'utf8' })

  expect(status, stderr).toBe(0)
  const [file] = globSync(`${folder}/results/*/summary.json`)
  const summary: RunSummary = JSON.parse(readFileSync(file ?? 'no summary', 'utf8'))
  expect(summary.status).toBe('completed')
  expect(summary.stages.map(({ counted }) => counted.length)).toEqual([3, 3, 2])
  expect(readdirSync(target, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile())).toEqual([])
})
