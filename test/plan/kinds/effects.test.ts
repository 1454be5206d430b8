/** Before it starts, a run says all that it writes and deletes, with the numbers of all agents. */

import { expect, it } from 'vitest'
import { describedOutline, describePlan, parsePlan } from '../../../src/plan/mod.ts'
import { planOf } from '../agents.ts'

const PREPARE = 'prepare: { ensure_objects: [{ base_uri: d/, count: 10, size: 1KiB }] }'
const MIX = 'workload: [{ op: get, path: "d/*", weight: 3 }, { op: put, path: new/, size: 1KiB }]'
const X = 'file:///x/'

function effectsOf(stages: readonly string[], more = '', agents: number | null = 3, target = X): string {
  const plan = parsePlan(planOf(target, stages, `${PREPARE}\n${more}`, 'shared_filesystem: false'))
  return describePlan(plan, agents).effects.join(' ')
}

it('counts the objects of all agents, and says if it does not know their number', () => {
  expect(effectsOf(['type: prepare'])).toBe(
    `This plan writes 30 objects (30.0 KiB) to ${X}d/. It runs no cleanup stage, so they stay there.`,
  )
  expect(effectsOf(['type: prepare'], '', null)).toMatch(/writes 10 objects .* These numbers are for one agent/)
})

it.each([
  ['type: execute, duration: 5s', '', 'as much as it can in 5 s'],
  ['type: execute, duration: 5s, warmup_period: 1s, repeat: 2', '', 'as much as it can in 12 s'],
  ['type: execute, duration: 2s, steps: { concurrency: auto }', '', 'as much as it can in at most 18 s'],
  ['type: execute, duration: 4s', 'io_rate: { iops: 500 }', 'about 1,500 objects (1.46 MiB) in 4 s'],
  ['type: hybrid, expected_tasks: 100', '', 'about 75 objects (75.0 KiB) in 100 operations per agent'],
])('names the puts of %s %s', (stage, more, amount) => {
  expect(effectsOf(['type: prepare', `${stage}, ${MIX}`], more)).toContain(`to ${X}d/, and ${amount} to ${X}new/.`)
})

it('counts what mkdir makes as folders', () => {
  const stage = 'type: hybrid, expected_tasks: 100, workload: [{ op: mkdir, path: dirs/ }]'
  expect(effectsOf([stage], '')).toContain(`writes about 300 folders in 100 operations per agent to ${X}dirs/.`)
})

it('names a fixed rate as that of all agents', () => {
  const reads = 'type: execute, workload: [{ op: get, path: "d/*" }]'
  expect(effectsOf([reads], 'io_rate: 500')).toBe('The workload runs at 3 agents × 500 = 1,500 ops/s.')
  expect(effectsOf([`${reads}, steps: { io_rate: [10, 20], agents: [1, 2] }`])).toBe(
    'The workload runs at up to 2 agents × 20 = 40 ops/s.',
  )
})

it('names the rate of an entry, and what it overwrites', () => {
  expect(
    effectsOf(['type: execute, workload: [{ op: write, path: "d/*", name: log, agents: [1, 2], io_rate: 5 }]']),
  ).toBe(
    `The entry "log" runs at 2 agents × 5 = 10 ops/s. At its rate, the workload writes about 600 KiB in place. The workload overwrites blocks of objects in ${X}d/*.`,
  )
})

it('says that a cleanup deletes prepared objects that were there before, with all versions', () => {
  expect(effectsOf([`type: execute, duration: 1s, ${MIX}`, 'type: cleanup'], '', 3, 's3://bb/')).toBe(
    'This plan writes as much as it can in 1 s to s3://bb/new/. The cleanup deletes what this run puts into s3://bb/new/, ' +
      'and the prepared objects in s3://bb/d/, even if they were there before. It deletes all their versions.',
  )
})

it('names deletes, checkpoints, replays, and writes that come after the cleanup', () => {
  expect(effectsOf(['type: execute, workload: [{ op: delete, path: "old/*" }]'])).toBe(
    `The workload deletes objects in ${X}old/*.`,
  )
  expect(effectsOf(['type: cleanup', 'type: checkpoint, size: 1MiB, count: 2'])).toContain(
    `writes 6 objects (2.00 MiB) to ${X}checkpoints/. What it writes after its cleanup stays there.`,
  )
  expect(effectsOf(['type: replay, log: /l.tsv, target: "file:///y/"'])).toContain(
    'repeats the writes and deletes of /l.tsv in file:///y/.',
  )
})

it('says that a replay without a target needs --allow for all writes', () => {
  expect(effectsOf(['type: replay, log: /l.tsv'])).toContain(
    'where they were logged. To write or delete there, it needs --allow.',
  )
})

it('announces no writes for a plan that only reads, or that stores nothing', () => {
  expect(effectsOf(['type: execute, workload: [{ op: get, path: "d/*" }]'])).toBe('')
  expect(effectsOf(['type: prepare', `type: execute, ${MIX}`, 'type: cleanup'], '', 3, 'null://x/')).toBe('')
})

const PUT = 'op: put, path: new/, size: 1KiB'
const GET = 'op: get, path: "d/*"'

it.each([
  [`{ ${GET}, agents: [1] }`, 'The workload runs at 40 ops/s.'],
  [`{ ${GET}, agents: [db, web] }`, 'The workload runs at 2 agents × 40 = 80 ops/s.'],
  [`{ ${GET}, agents: [1, 7] }, { ${GET}, weight: 0 }`, 'The workload runs at 40 ops/s.'],
  [`{ ${GET}, agents: [1] }, { ${GET}, agents: [1, 3] }`, 'The workload runs at 2 agents × 40 = 80 ops/s.'],
  [`{ ${GET}, io_rate: 5 }, { ${GET}, weight: 0 }`, 'The entry "get" runs at 3 agents × 5 = 15 ops/s.'],
  [
    `{ ${GET}, io_rate: 5, agents: [1] }, { ${GET}, io_rate: 7, agents: [2] }`,
    'The entry "get" (1 of 2) runs at 5 ops/s. The entry "get" (2 of 2) runs at 7 ops/s.',
  ],
])('announces the rates of the agents that perform %s', (entries, text) => {
  expect(effectsOf([`type: execute, io_rate: 40, workload: [${entries}]`])).toBe(text)
})

const TIMED = 'type: execute, duration: 10s, io_rate: 10'
const COUNTED = 'type: hybrid, expected_tasks: 100'

it.each([
  [TIMED, `{ ${PUT} }, { ${GET}, agents: [1] }`, 'about 250 objects (250 KiB) in 10 s'],
  [`${TIMED}, steps: { agents: [1, 3] }`, `{ ${PUT}, agents: [3] }`, 'about 100 objects (100 KiB) in 20 s'],
  [TIMED, `{ ${PUT}, versions: 3 }`, 'about 100 objects (300 KiB) in 10 s'],
  [
    TIMED,
    `{ ${PUT}, credentials: [a] }, { ${GET}, credentials: [b], weight: 2 }`,
    'about 100 objects (100 KiB) in 10 s',
  ],
  [COUNTED, `{ ${PUT}, io_rate: 10 }, { ${GET}, io_rate: 90 }`, 'about 30 objects (30.0 KiB) in 100 operations'],
  [COUNTED, `{ ${PUT}, credentials: [a] }, { ${GET}, credentials: [b] }`, 'up to about 300 objects (300 KiB)'],
  [`${COUNTED}, warmup_period: 5s`, `{ ${PUT} }`, 'about 300 objects (300 KiB) in 100 operations'],
  [
    `${COUNTED}, steps: { agent: [a, b, c] }`,
    `{ ${PUT}, agents: [1, 2] }`,
    'about 200 objects (200 KiB) in 100 operations',
  ],
])('counts the puts of %s with %s', (stage, entries, amount) => {
  expect(effectsOf([`${stage}, workload: [${entries}]`], '', 3, 's3://bb/')).toContain(`writes ${amount}`)
})

it('counts the puts of an agent that an entry names, while the number of agents is open', () => {
  const stage = `${TIMED}, workload: [{ ${GET}, agents: [1] }, { ${PUT}, agents: [2] }]`
  expect(effectsOf([stage], '', null)).toContain('writes about 100 objects')
})

it('describes a turn with the rate of one agent, and shares that depend on the agent', () => {
  const stage = `${TIMED}, steps: { agent: [a] }, workload: [{ ${GET} }, { op: stat, path: "d/*", agents: [1] }]`
  const { stages } = describedOutline(parsePlan(planOf(X, [stage])), [{ name: 'a' }, { name: 'b' }])

  expect(stages.at(-1)?.iterations[0]).toMatchObject({
    description: expect.stringMatching(/^get 50%, .* agent, 10 ops.s$/),
    descriptionOfAll: expect.stringMatching(/^get 50 to 100%, .* 2 agents × 10 = 20 ops.s$/),
  })
})

it('names the run whose puts --cleanup-run deletes', () => {
  const effects = effectsOf([`type: execute, ${MIX}`], 'cleanup_run: monday')
  expect(effects).toContain(`The cleanup deletes what run monday has put into ${X}new/`)
})

it('says whether a cleanup deletes the blocks of a KV cache, and not that it leaves them', () => {
  const trace = 'type: replay, log: /trace.jsonl'
  expect(effectsOf([trace])).toContain(`to ${X}kv-cache/. They stay there.`)
  expect(effectsOf([trace, 'type: cleanup'])).toContain(`to ${X}kv-cache/. The cleanup deletes them.`)
  expect(effectsOf([trace, 'type: cleanup'])).not.toContain('The cleanup leaves')
})

it('names the stage of each rate if there are several', () => {
  const stages = ['one', 'two'].map((name) => `name: ${name}, type: execute, io_rate: 5, workload: [{ ${GET} }]`)
  expect(effectsOf(stages)).toMatch(/15 ops\/s in stage "one"\. .* 15 ops\/s in stage "two"\.$/)
})
