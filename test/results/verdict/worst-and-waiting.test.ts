/** A limit on the worst takes the worst, and waiting counts. */

import { expect, it } from 'vitest'
import type { RunSummary } from '../../../src/criteria/mod.ts'
import { overviewOf } from '../../../src/report/overview.ts'
import { valueCell } from '../../../src/report/tables.ts'
import { causeOf, diagnosedWith } from '../../../src/work/results/causes.ts'
import { isCapped } from '../../../src/work/results/histogram.ts'
import { plainResult } from '../../../src/work/results/result.ts'
import { compareRuns } from '../../report/compare/two-runs.ts'
import { gets, planOf, summaryOf } from '../runs.ts'
import { statsOf } from '../samples.ts'

const stage = (keys: string): string => planOf(`name: s, type: execute, ${keys}`)
const checkOf = ({ checks }: RunSummary, name: string) => checks.find((one) => one.name === name)
const notesOf = (run: RunSummary) => overviewOf(run).headlines[0]?.notes.map(({ text }) => text)
const failing = (errors: number) => gets(0, 1, { stats: [{ ...statsOf('get', Array(90).fill(1e6)), errors }] })
/** 90 gets of 1 ms, and 10 that timed out after 2 s. */
const timeouts = gets(0, 1, {
  stats: [
    { ...statsOf('get', [...Array(90).fill(1e6), ...Array(10).fill(2e9)]), count: 90, errors: 10, unanswered: 10 },
  ],
})

it('judges max by the worst run and names it, and p99 by the median', () => {
  const run = summaryOf(stage('repeat: 3, expect: { p99_below: 5ms, max_below: 5ms }'), [
    gets(99),
    gets(99, 8),
    gets(99),
  ])
  expect(checkOf(run, 'p99_below')?.result).toBe('held')
  expect(checkOf(run, 'max_below')).toMatchObject({ result: 'broken', text: expect.stringContaining('in s-run-2') })
  expect(notesOf(run)).toContain('max: worst in s-run-2, with 8.00 ms')
})

it('judges errors by the worst run', () => {
  const run = summaryOf(stage('repeat: 3, expect: { errors_below: 5% }'), [failing(0), failing(0), failing(10)])
  expect(checkOf(run, 'errors_below')).toMatchObject({ result: 'broken', value: 10 })
})

it('shows the turn in which operations failed', () => {
  const keys = `steps: { env.HOST: [a, b] }, during: [{ at: 0s, command: sh, args: [-c, 'echo $HOST'] }]`
  expect(notesOf(summaryOf(stage(keys), [failing(0), failing(3)]))).toContain('worst of 2 steps, at env.HOST b')
  expect(notesOf(summaryOf(stage(keys), [gets(10, 9), failing(3)]))).toContain('3 operations failed at env.HOST b')
})

it('counts timeouts in latencies, and lets no limit above them hold', () => {
  const run = summaryOf(stage('expect: { p50_below: 5ms, p95_below: 1s, max_below: 9s }'), [timeouts])
  expect(['p50', 'p95', 'max'].map((name) => checkOf(run, `${name}_below`)?.result)).toEqual([
    'held',
    'broken',
    'unchecked',
  ])
  expect(run.stages[0]?.ops[0]).toMatchObject({ count: 90, opsPerSecond: 90, meanUs: 200_900 })
})

it('lets no limit for the prefixes of a KV cache hold after timeouts', () => {
  const plan = planOf('name: s, type: replay, log: /trace.jsonl, expect: { prefix_load_below: 9s }')
  const kvCache = { requests: 1, blocks: 100, memoryHits: 0, histogram: statsOf('get', [2e9]).histogram }
  const runs = [gets(100), timeouts].map((work) => summaryOf(plan, [{ ...work, result: { ...work.result, kvCache } }]))
  expect(runs.map((run) => checkOf(run, 'prefix_load_below')?.result)).toEqual(['held', 'unchecked'])
})

it('does not choose a step in which all lanes of an agent hung', () => {
  const hung = gets(100, 1, { measuring: { ...plainResult({ startedAt: 0, endedAt: 1 }).measuring, hungMs: 3000 } })
  const yaml = stage('steps: { concurrency: [1, 2] }, stop_when: { p99_above: 5ms }')
  const { answers } = summaryOf(yaml, [gets(100), [gets(900), hung]], { agents: ['a', 'b'] })
  expect(answers[0]?.points.map(({ isChosen, outside }) => outside ?? isChosen)).toEqual([
    true,
    'b did not finish in time',
  ])
})

const paced = {
  measuring: { ...plainResult({ startedAt: 0, endedAt: 1 }).measuring, latencyFrom: 'intended_start' },
} as const

it.each([
  [4, 5, 10, 'doubtful'],
  [5, 12, 10, 'doubtful'],
  [5, 12, 100, 'doubtful'],
  [12, 5, 100, 'doubtful'],
  [5, 5, 10, 'not_met'],
  [6, 12, 10, 'not_met'],
  [6, 12, 100, 'passed'],
] as const)('after 100 gets in format %i, a run of format %i with %i gets is %s', (before, after, count, verdict) => {
  const run = (format: RunSummary['format'], ops: number) => ({
    ...summaryOf(stage('duration: 9s'), [gets(ops)]),
    format,
  })
  const compared = compareRuns(run(before, 100), run(after, count), { failAbove: 0.1 })

  expect(compared.judgement?.verdict).toBe(verdict)
  expect(compared.warnings.some((text) => text.includes('counted in another way'))).toBe(verdict === 'doubtful')
  // Nothing corrects the figures.
  const ops = compared.table.rows.find(({ metric }) => metric === 'ops')?.cells[1]?.difference
  expect(ops?.change).toBeCloseTo(count / 100 - 1)
})

it.each([
  ['ops_above: 50', 'held', {}],
  ['ops_above: 150', 'unchecked', {}],
  ['ops_above: 500', 'broken', {}],
  ['p99_below: 600ms', 'broken', {}],
  ['p99_below: 600ms', 'unchecked', paced],
  ['p99_below: 100ms', 'broken', paced],
])('after a wait for a lease, %s is %s', (limit, result, more) => {
  const waited = diagnosedWith([causeOf('WAITED_FOR_LEASE', { seconds: 0.5 })])
  const run = summaryOf(stage(`expect: { ${limit} }`), [gets(100, 900, { ...more, ...waited })])
  expect(checkOf(run, limit.split(':')[0] ?? '')?.result).toBe(result)
})

it('a curve that the wait for a lease may have ended leaves its limit unchecked', () => {
  const yaml = stage('steps: { concurrency: [1, 2] }, stop_when: { p99_above: 5ms }')
  const waited = diagnosedWith([causeOf('WAITED_FOR_LEASE', { seconds: 0.5 })])
  const runs = [paced, { ...paced, ...waited }].map((more) => summaryOf(yaml, [gets(100, 400, more), gets(100, 400)]))
  expect(runs.map((run) => checkOf(run, 'within_limit')?.result)).toEqual(['broken', 'unchecked'])
})

it('tables say "at least" for the latencies that a histogram has capped', () => {
  expect(valueCell(3601e6, 'us').text).toBe('at least 3601 s')
  for (let seconds = 3580; seconds < 3620; seconds++)
    expect(valueCell(seconds * 1e6, 'us').text.startsWith('at least')).toBe(isCapped(seconds * 1e9))
})
