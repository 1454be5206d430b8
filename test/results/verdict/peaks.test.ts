/** `answer: peak`: which step answers, what limited it, and what that means for the verdict. */

import { expect, it } from 'vitest'
import type { RunSummary } from '../../../src/criteria/mod.ts'
import { parsePlan } from '../../../src/plan/mod.ts'
import { overviewOf } from '../../../src/report/overview.ts'
import { diagnosedWith } from '../../../src/work/results/causes.ts'
import { plainResult } from '../../../src/work/results/result.ts'
import { compareRuns } from '../../report/compare/two-runs.ts'
import { MS, planOf, summaryOf } from '../runs.ts'
import type { Work } from '../samples.ts'

const PEAK = 'name: s, type: execute, steps: { concurrency: [16, 64, 256] }, answer: peak'
const SLOW_DOWN = '503 SlowDown'

interface Step {
  readonly rate: number
  /** Of the CPUs, 0..1. */
  readonly busy?: number | null
  readonly error?: string
  /** Of most operations. The slowest tenth then takes so long that all lanes are busy. */
  readonly ms?: number
}

function workOf({ rate, busy = 0.2, error, ms }: Step, lanes: number): Work {
  const measuring = { ...plainResult({ startedAt: 0, endedAt: 1 }).measuring, lanes }
  const room = { busy, throttled: 0, cpus: 2, hostCpus: 2, quota: null }
  const causes = error === undefined ? [] : [{ code: 'ERROR_SHARE_EXCEEDED', values: { percent: 10 } }]
  const meanMs = (1000 * lanes) / rate
  const usualMs = ms ?? meanMs

  return {
    seconds: 1,
    latenciesNs: Array.from({ length: rate }, (_, at) =>
      Math.round(MS * (at % 10 === 0 ? 10 * meanMs - 9 * usualMs : usualMs)),
    ),
    failures: error === undefined ? {} : { [error]: 500 },
    result: { measuring, room, ...diagnosedWith(causes) },
  }
}

function runOf(steps: readonly (number | Step)[], keys = PEAK): RunSummary {
  const works = steps.map((step, at) => workOf(typeof step === 'number' ? { rate: step } : step, 16 * 4 ** at))
  return summaryOf(planOf(keys), works)
}

it.each<[(number | Step)[], string, string]>([
  [[80, 160, 159], '64', 'storage'],
  [[80, 320, 500], '256', 'storage'],
  [[80, 320, 640], '256', 'unknown'],
  [[80, 320, 1200], '256', 'depth'],
  // A slow start raises the mean, and not the median.
  [[80, 320, { rate: 500, ms: 210 }], '256', 'unknown'],
  [[80, 320, { rate: 300, busy: 1 }], '64', 'client'],
  [[80, 320, { rate: 330, busy: 0.83 }], '256', 'unknown'],
  [[80, 320, { rate: 330, busy: null }], '256', 'unknown'],
  [[80, 320, { rate: 1200, busy: 1, error: SLOW_DOWN }], '256', 'storage'],
  [[40, 30, 0].map((rate) => ({ rate, error: SLOW_DOWN })), '16', 'storage'],
])('%j passes, with a peak at %s lanes and the limit %s', (steps, value, limitedBy) => {
  const summary = runOf(steps)

  expect(summary.answers[0]?.points.find(({ isChosen }) => isChosen)).toMatchObject({ steps: [{ value }], limitedBy })
  const told = overviewOf(summary).findings.find(({ isKnown }) => isKnown)?.text ?? 'Limit: unknown'
  expect(told).toMatch(new RegExp(`^Limit: [^.]*${limitedBy}`))
  expect(summary.verdict).toBe('passed')
})

it('fails after other errors, or if the storage refuses everything', () => {
  expect(runOf([80, 320, { rate: 300, error: 'no space (ENOSPC)' }]).verdict).toBe('failed')
  expect(runOf(Array(3).fill({ rate: 0, error: SLOW_DOWN })).verdict).toBe('failed')
})

it('a limit keeps the check of the client', () => {
  expect(runOf([80, 320, { rate: 400, busy: 1 }], `${PEAK}, expect: { p99_below: 1s }`).verdict).toBe('doubtful')
})

it('a step with "busy" answers proves no limit on latency', () => {
  const keys = `${PEAK}, expect: { p99_below: 1s, ops_above: 500 }`
  expect(runOf([80, 320, { rate: 600, error: SLOW_DOWN }], keys).verdict).toBe('not_met')
})

it('a comparison judges the rates of two peaks, whatever their depths', () => {
  const base = runOf([80, 160, 159])

  const changesWith = (rates: number[]) => compareRuns(base, runOf(rates), { failAbove: 0.1 }).judgement?.changes
  expect(changesWith([20, 159, 160])).toEqual([])
  expect(changesWith([40, 39, 38])).toMatchObject([{ stage: 's', verdict: 'worse' }])
})

it('a set-up has no answer, and only "busy" answers are excused', () => {
  const plan = planOf('type: hybrid, setup: true', 'name: load, type: execute')
  const after = (error: string) => summaryOf(plan, [workOf({ rate: 50, error }, 4), workOf({ rate: 50 }, 4)])

  expect(after(SLOW_DOWN)).toMatchObject({ verdict: 'passed', answers: [{ name: 'load' }] })
  expect(overviewOf(after(SLOW_DOWN)).incomplete).toEqual([])
  expect(after('no space (ENOSPC)').verdict).toBe('failed')
})

it.each([
  ['type: execute, answer: peak', 'growing concurrency'],
  ['type: execute, answer: peak, steps: { concurrency: [8, 2] }', 'growing concurrency'],
  [`${PEAK}, stop_when: { p99_above: 1s }`, 'Remove one of the two'],
  ['type: hybrid, setup: true, expect: { ops_above: 1 }', 'measures nothing'],
])('refuses %s', (keys, words) => {
  expect(() => parsePlan(planOf(keys))).toThrow(words)
})
