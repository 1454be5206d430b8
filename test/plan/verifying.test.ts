/** A plan with `verify: true` that verifies nothing. */

import { expect, it } from 'vitest'
import { parsePlan } from '../../src/plan/mod.ts'
import { gets, summaryOf } from '../results/runs.ts'

const PUT = '{ name: put, type: execute, workload: [{ op: put, path: new/, size: 1KiB }] }'
const GET = '{ name: get, type: execute, workload: [{ op: get, path: "new/*" }] }'
const SPARSE = 'prepare: { ensure_objects: [{ base_uri: new/, count: 1, size: 1MiB, fill: none }] }'
const FILL = '{ name: fill, type: execute, epochs: 1, workload: [{ op: write, path: "new/*", block_size: 4KiB }] }'

const planOf = (stages: readonly string[], keys = '', target = '/tmp/x'): string =>
  `target: ${target}\nverify: true\n${keys}\nstages: [${stages}]`

it.each([
  ['only writes', planOf([PUT]), true],
  ['only prepares', planOf(['{ type: prepare }'], SPARSE), true],
  ['replays a log', planOf(['{ type: replay, log: /log }']), true],
  ['reads from nowhere', planOf([GET], '', 'null://x/'), true],
  ['reads files that were never written', planOf(['{ type: prepare }', GET], SPARSE), true],
  ['fills these files first', planOf(['{ type: prepare }', FILL, GET], SPARSE), false],
  ['reads its writes', planOf([PUT, GET]), false],
  ['reads checkpoints', planOf(['{ type: checkpoint, size: 1MiB }']), false],
  ['reads the blocks of a KV cache', planOf(['{ type: replay, log: /log, cache_blocks: 5 }']), false],
  ['audits its writes', planOf(['{ type: integrity }']), false],
  ['skips its load', planOf(['{ type: prepare }', GET], `${SPARSE}\nskip: [execute]`), false],
])('if a plan %s', (_, yaml, isWarned) => {
  const { notices } = parsePlan(yaml)
  expect(notices.some(({ message }) => /^plan.yaml:2:.*no stage reads data/.test(message))).toBe(isWarned)
})

it('the run is doubtful unless some stage has verified a read', () => {
  const unverified = summaryOf(planOf([PUT], '', 'null://x/'), [gets(10)])
  expect(unverified.verdict).toBe('doubtful')
  expect(unverified.checks).toContainEqual(expect.objectContaining({ name: 'no_corruption', result: 'unchecked' }))

  const reading = gets(10, 1, { verified: { reads: 10, bytes: 10 } })
  expect(summaryOf(planOf([GET, PUT], '', 'null://x/'), [reading, gets(10)]).verdict).toBe('passed')
})

it('a read of null:// verifies nothing', () => {
  const clean = { fileSystems: [], inMemory: null, missingMount: null, hollowFile: null }
  const reading = gets(10, 1, {
    verified: { reads: 10, bytes: 0 },
    reach: { on: 'nothing', reads: 'direct', syncs: 'none', ...clean },
  })

  expect(summaryOf(planOf([GET], '', 'null://x/'), [reading]).verdict).toBe('doubtful')
})
