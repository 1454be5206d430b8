/** `--fail-above` judges the answers of stages, each by the metrics of its kind. */

import { describe, expect, it } from 'vitest'
import type { RunSummary } from '../../../src/criteria/mod.ts'
import { comparisonInTerminal } from '../../../src/report/mod.ts'
import { gets, MS, planOf, summaryOf } from '../../results/runs.ts'
import { statsOf, type Work } from '../../results/samples.ts'
import { compareRuns } from './two-runs.ts'

function judged(base: RunSummary, other: RunSummary) {
  const comparison = compareRuns(base, other, { failAbove: 0.1 })
  const changes = comparison.judgement?.changes.map(
    ({ stage, op, name, verdict }) => `${stage} ${op} ${name}: ${verdict}`,
  )
  return { verdict: comparison.judgement?.verdict, changes: changes ?? [], text: comparisonInTerminal(comparison) }
}

const ratesOf = (keys: string, rates: readonly number[]) =>
  summaryOf(
    planOf(`name: read, type: execute, ${keys}`),
    rates.map((rate) => gets(rate)),
  )

describe('stages with several iterations', () => {
  it('are compared by their steady rounds, not by round 1', () => {
    const keys = 'until_steady: { window: 2, at_most: 4 }'
    const { verdict, changes } = judged(ratesOf(keys, [180, 180]), ratesOf(keys, [900, 260, 82, 80]))
    expect(changes).toEqual(['read get IOPS: worse', 'read get Throughput: worse'])
    expect(verdict).toBe('not_met')
  })

  it('that search for a rate are compared by the rate that they found', () => {
    const plan = planOf('name: read, type: execute, steps: { io_rate: auto }, stop_when: { p99_above: 5ms }')
    const base = summaryOf(plan, [gets(100), gets(200, 2), gets(400, 9)])
    expect(judged(base, summaryOf(plan, [gets(100), gets(200, 9), gets(150)])).changes).toEqual([
      expect.stringMatching(/^read get IOPS: /),
    ])
    expect(judged(base, summaryOf(plan, [gets(100), gets(200, 4), gets(400, 99)])).changes).toEqual([])
  })

  it('are compared by their medians, so one slow run is no regression', () => {
    expect(judged(ratesOf('repeat: 3', [100, 101, 99]), ratesOf('repeat: 3', [40, 100, 101])).verdict).toBe('passed')
  })

  it('show how much equal runs vary', () => {
    const slower = (rates: readonly number[]) =>
      judged(
        ratesOf('repeat: 3', rates),
        ratesOf(
          'repeat: 3',
          rates.map((rate) => rate * 0.8),
        ),
      )
    expect(slower([100, 105, 95]).verdict).toBe('not_met')
    expect(slower([100, 150, 60])).toMatchObject({ verdict: 'doubtful', text: expect.stringContaining('vary as much') })
  })

  it('are compared with a single run of the same stage', () => {
    expect(judged(ratesOf('duration: 1s', [100]), ratesOf('repeat: 3', [80, 81, 79])).verdict).toBe('not_met')
  })

  it('are compared step by step, even if one curve ends earlier', () => {
    const keys = 'steps: { concurrency: [1, 2, 4] }'
    const works = [gets(100), gets(90), { seconds: 0, skipped: 'the rate has stopped growing' }]
    const shorter = summaryOf(planOf(`name: read, type: execute, ${keys}`), works)
    const { changes, text } = judged(ratesOf(keys, [100, 200, 400]), shorter)
    expect(changes).toEqual(['read-2 get IOPS: worse', 'read-2 get Throughput: worse'])
    expect(text).not.toContain('Not judged')
  })
})

it('a checkpoint is judged by its time', () => {
  const part = (op: 'put' | 'get', seconds: number): Work => ({
    seconds,
    result: {
      stats: [statsOf(op, [seconds * 1000 * MS])],
      checkpoint: { op, ranks: 1, slowest: { rank: 0, seconds } },
    },
  })
  const plan = planOf('name: save, type: checkpoint, size: 4KiB, ranks: 1')
  const saved = (seconds: number) => summaryOf(plan, [part('put', seconds), part('get', 1)])
  const { verdict, changes } = judged(saved(3), saved(4))
  expect(changes[0]).toBe('save put time per checkpoint: worse')
  expect(verdict).toBe('not_met')
  expect(judged(saved(3), saved(3.1)).verdict).toBe('passed')
})

it('a training is judged by how busy its accelerators are', () => {
  const plan = planOf('name: train, type: execute, pace: { batch: 1, compute: 10ms }')
  const trained = (busy: number) => summaryOf(plan, [gets(100, 1, { accelerators: { count: 1, busy, needed: 0.5 } })])
  expect(judged(trained(0.95), trained(0.7)).changes).toEqual(['train all accelerators busy: worse'])
})

it('named entries of a workload are judged each by itself', () => {
  const named = (job: string, count: number) => ({ ...statsOf('get', Array(count).fill(MS)), job, seconds: 1 })
  const runOf = (log: number, data: number) =>
    summaryOf(planOf('name: db, type: execute'), [gets(0, 1, { stats: [named('log', log), named('data', data)] })])
  expect(judged(runOf(10, 990), runOf(2, 998)).changes).toEqual([
    'db, log get IOPS: worse',
    'db, log get Throughput: worse',
  ])
})

it('runs that are too short for an estimate only fail if they lost half of their rate', () => {
  expect(judged(ratesOf('duration: 1s', [100]), ratesOf('duration: 1s', [80])).verdict).toBe('doubtful')
  expect(judged(ratesOf('duration: 1s', [100]), ratesOf('duration: 1s', [25])).verdict).toBe('not_met')
})

describe('what was not judged', () => {
  const [read, write] = ['name: read, type: execute', 'name: write, type: execute']
  const base = summaryOf(planOf(read), [gets(100)])
  const aborted = { status: 'aborted', last: { aborted: 'by hand' } } as const
  const puts = { seconds: 1, result: { stats: [statsOf('put', [MS])] } }

  it.each([
    ['stage read is missing in B', summaryOf(planOf(write), [gets(100)])],
    ["B (made-up plan 1) didn't complete: aborted", summaryOf(planOf(read), [gets(100)], aborted)],
    ["didn't complete: unfinished", summaryOf(planOf(read), [gets(100)], { status: 'running' })],
    ['read, get: B (made-up plan 1) has no ops/s, throughput, p99', summaryOf(planOf(read), [puts])],
  ])('fails: %s', (sentence, other) => {
    expect(judged(base, other)).toMatchObject({ verdict: 'failed', text: expect.stringContaining(sentence) })
  })

  it('is only named if it is a new stage', () => {
    const other = summaryOf(planOf(read, write), [gets(100), gets(100)])
    expect(judged(base, other).verdict).toBe('passed')
    expect(compareRuns(base, other).warnings).toContain('stage write is only in B (made-up plan 1)')
  })
})
