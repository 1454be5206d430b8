/** The table of `npm run bench -- wide`. */

import { expect, it } from 'vitest'
import type { Outcome } from '../../bench/wide/measure.ts'
import { judgeRows, tableOf } from '../../bench/wide/print.ts'
import type { Job, Row } from '../../bench/wide/row.ts'

const outcomes = new Map<Job, Outcome>()

function jobWith(name: string, outcome: Outcome): Job {
  const job = { name, unit: 'operations', measure: () => Promise.reject(new Error('It must not run')) }
  outcomes.set(job, outcome)
  return job
}

/** Each turn takes 4 s, with 2 s of CPU time. */
const doing = (name: string, ...works: number[]): Job =>
  jobWith(name, { state: 'measured', figures: works.map((work) => ({ work, seconds: 4, cpuSeconds: 2 })) })

const yardstick = doing('yardstick', 100)
const linesOf = (rows: readonly Row[]): string[] =>
  tableOf(judgeRows(rows, outcomes))
    .slice(2)
    .map((line) => line.replace(/ +/g, ' '))

it('puts the row first that is farthest below its budget', () => {
  const rows: Row[] = [
    { job: doing('free', 1), yardstick },
    { job: doing('just enough', 50), yardstick, budget: 0.5 },
    { job: doing('slow', 10, 40, 900), yardstick, budget: 0.5 },
    { job: doing('fast', 200), yardstick, budget: 4, per: 'second' },
  ]

  expect(linesOf(rows)).toEqual([
    '| fast | 2.00 | 4.00 | MISSED | yardstick | 50 operations / s |',
    '| slow | 0.40 | 0.50 | MISSED | yardstick | 20 operations / CPU s |',
    '| just enough | 0.50 | 0.50 | held | yardstick | 25 operations / CPU s |',
    '| free | 0.010 | | no budget | yardstick | 0.5 operations / CPU s |',
  ])
})

it('shows no figure if either command has failed, and no ratio without a yardstick', () => {
  const failed = jobWith('failed', { state: 'failed', reason: 'exit code 1' })
  const absent = jobWith('absent', { state: 'left out', reason: 'needs fio' })
  const rows: Row[] = [
    { job: yardstick, yardstick: absent, budget: 1 },
    { job: yardstick, yardstick: failed },
    { job: failed, yardstick: absent },
  ]

  expect(linesOf(rows)).toEqual([
    '| yardstick | | | ERROR | failed | |',
    '| failed | | | ERROR | absent | |',
    '| yardstick | | 1.00 | needs fio | absent | 50 operations / CPU s |',
  ])
})
