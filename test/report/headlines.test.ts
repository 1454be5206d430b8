/** A stage leads with what it asks about, in summary.json and in its line. */

import { expect, it } from 'vitest'
import { overviewOf, renderPhases } from '../../src/report/mod.ts'
import { plainResult } from '../../src/work/results/result.ts'
import { gets, planOf, summaryOf } from '../results/runs.ts'
import { stagedRun } from './made-up-reports.ts'

const { measuring } = plainResult({ startedAt: 0, endedAt: 1 })

it.each([
  ['ops', 'duration: 10s', 128 * 1024 - 1, { lanes: 8 }, /^100 ops\/s$/],
  ['throughput', 'duration: 10s', 128 * 1024, { lanes: 8 }, /^12.5 MiB\/s$/],
  ['mean', 'duration: 10s', 2 ** 20, { lanes: 1 }, /^mean /],
  ['mean', 'duration: 10s', 4096, { lanes: 8, latencyFrom: 'intended_start' }, /^mean /],
  ['p99', 'expect: { p99_below: 1s, ops_above: 1 }', 2 ** 20, { lanes: 1 }, /^p99 /],
  ['ops', 'expect: { ops_above: 1, p99_below: 1s }', 2 ** 20, { lanes: 1 }, /^100 ops\/s$/],
  ['p50', 'expect: { get: { p50_below: 1s }, ops_above: 1 }', 4096, { lanes: 8 }, /^p50 /],
  ['ops', 'steps: { concurrency: [1] }', 4096, { lanes: 1 }, /^100 ops\/s$/],
  ['p99', 'steps: { concurrency: [1] }, expect: { p99_below: 1s }', 4096, { lanes: 1 }, /^p99 /],
] as const)('%s leads with "%s", %i bytes and %j', (metric, keys, bytes, how, text) => {
  const { summary } = stagedRun(keys, [{ perSecond: 100, bytes, result: { measuring: { ...measuring, ...how } } }])
  expect(summary.answers[0]?.metrics[0]?.name).toBe(metric)
  expect(overviewOf(summary).headlines[0]?.figure?.text).toMatch(text)
})

it('an agent that failed before its load is not in the total, and may have missed a pause', () => {
  const watched = { pauses: [], partialOutages: [] }
  const failed = gets(0, 1, { ...watched, stats: [], status: 'failed', code: 'FAILED', reason: 'no listing' })
  const plan = planOf('type: execute, barrier: { type: best_effort }, expect: { pause_below: 5s }')
  const [line] = overviewOf(summaryOf(plan, [[gets(10, 1, watched), failed]], { agents: ['a', 'b'] })).headlines

  expect(line?.notes.map(({ text }) => text)).toContain('the work of 1 of 2 agents')
  expect(line?.figure?.text).toBe('longest pause unknown')
})

it.each([
  [[false, false], []],
  [[false, true], ['b stopped early']],
  [[true, true], ['stopped early']],
])('after an abort, a row only says of those agents that they stopped early that did: %j', (partial, notes) => {
  const summary = summaryOf(planOf('type: execute'), [gets(10)], {
    agents: ['a', 'b'],
    status: 'aborted',
    last: { aborted: 'enough' },
  })
  const stages = summary.stages.map((stage) => ({
    ...stage,
    agents: stage.agents.map((agent, at) => ({ ...agent, partial: partial[at] === true })),
  }))
  expect(overviewOf({ ...summary, stages }).headlines[0]?.notes.map(({ text }) => text)).toEqual(notes)
})

it('the report of a plan advises a key and no flag, because accept has none for it', () => {
  const last = { aborted: 'c was lost', excluded: [{ name: 'c', reason: 'dead' }] } as const
  const summary = summaryOf(planOf('type: execute'), [gets(10)], { agents: ['a', 'b', 'c'], status: 'aborted', last })
  const textOf = (run: typeof summary): string => JSON.stringify(overviewOf(run).checks)

  expect(textOf(summary)).toContain('With barrier.type=')
  expect(textOf({ ...summary, line: 'load /mnt/x get' })).toContain('With --set barrier.type=')
})

it.each([
  [gets(10, 1), '2 agents'],
  [gets(0, 1, { stats: [], status: 'failed', code: 'FAILED', reason: 'no listing' }), 'the agents of each row'],
])('the table of a load only says how many agents its rates have if all worked (%#)', (second, whose) => {
  const plan = planOf('type: execute, barrier: { type: best_effort }')
  const summary = summaryOf(plan, [[gets(10, 1), second]], { agents: ['a', 'b'] })

  expect(renderPhases(summary, overviewOf(summary), {})).toContain(`Rates are the total of ${whose},`)
})
