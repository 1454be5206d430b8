/** Rates that the load itself sets aren't judged: those within a mix, and a fixed rate that both sides reached. */

import { expect, it } from 'vitest'
import { type Comparison, compareMany, measuredRun } from '../../../src/report/mod.ts'
import { causeOf, diagnosedWith } from '../../../src/work/results/causes.ts'
import { gets, MS, planOf, summaryOf } from '../../results/runs.ts'
import { statsOf, type Work } from '../../results/samples.ts'

const MIX = planOf('name: mix, type: execute, workload: [{ op: get, path: a }, { op: stat, path: a }]')
const FIXED = planOf('name: read, type: execute, io_rate: 100')

/** Each side has three equal runs. */
function compared(plan: string, before: Work, after: Work): Comparison {
  const runs = Object.entries({ before, after }).flatMap(([label, work]) => {
    const summary = summaryOf(plan, [work])
    return [1, 2, 3].map(() => measuredRun({ ...summary, label }))
  })
  return compareMany(runs, { failAbove: 0.1 })
}

function rowsOf({ table }: Comparison): string[] {
  return table.rows.map(({ op, metric, cells }) => `${op} ${metric} ${cells[1]?.difference?.answer}`)
}

function failing(comparison: Comparison): string[] {
  return comparison.judgement?.changes.map(({ op, name }) => `${op} ${name}`) ?? ['nothing was judged']
}

it('in a mix whose stats got slower, the gets are the same', () => {
  const mix = (count: number, statMs: number): Work =>
    gets(0, 1, { stats: [statsOf('get', Array(count).fill(MS)), statsOf('stat', Array(count).fill(statMs * MS))] })
  const comparison = compared(MIX, mix(300, 1), mix(100, 5))

  expect(rowsOf(comparison)).toEqual([
    'all ops worse',
    'all throughput worse',
    'get mean same',
    'get p99 same',
    'stat mean worse',
    'stat p99 worse',
  ])
  expect(failing(comparison)).toEqual(['all IOPS', 'all Throughput', 'stat mean', 'stat p99'])
})

it('a fixed rate that both sides reached is judged by its latencies', () => {
  // Random gaps let the count of a short run vary.
  expect(failing(compared(FIXED, gets(110), gets(90)))).toEqual([])

  const slower = compared(FIXED, gets(100), gets(100, 2))
  expect(rowsOf(slower)).toEqual(['get mean worse', 'get p99 worse'])
  expect(failing(slower)).toEqual(['get mean', 'get p99'])
})

it('a fixed rate that one side missed is judged by its rate too', () => {
  const missed = diagnosedWith([causeOf('RATE_NOT_REACHED', { reached: 70, planned: 100 })])
  const comparison = compared(FIXED, gets(100), gets(70, 1, missed))

  expect(rowsOf(comparison)[0]).toBe('get ops worse')
  expect(failing(comparison)).toContain('get IOPS')
})

it('the time to the first byte stays judged at a fixed rate', () => {
  const after = (ms: number): Work => gets(100, 5, { firstByte: [{ ...statsOf('get', [ms * MS]), op: 'get' }] })
  expect(failing(compared(FIXED, after(1), after(2)))).toEqual(['get time to first byte'])
})
