/** One row for all agents, from their own rows. */

import { expect, it } from 'vitest'
import type { PerfRow } from '../../../src/results/tables/perf-log.ts'
import { Totals } from '../../../src/results/tables/perf-total.ts'

function row(agent: string, second: number, ops: number, us: number): PerfRow {
  const group = {
    ops,
    bytes: ops * 1048576,
    opsPerSecond: 0,
    mibPerSecond: 0,
    meanUs: us,
    p50Us: us,
    p90Us: us,
    p99Us: us,
  }
  const none = { ...group, ops: 0, bytes: 0, meanUs: 0, p50Us: 0, p90Us: 0, p99Us: 0 }
  const { p50Us, p99Us, ...volume } = group
  const cpu = { user: us, system: 0, iowait: 0 }
  const common = { agent, second, at: 1000 * second, stage: 'read', errors: 1, warm: second < 1, cpu }
  return { ...common, ...volume, p50Us, p99Us, get: group, put: none, meta: none }
}

function totalRows(rows: readonly PerfRow[], firstSecond = 1.002): PerfRow[] {
  const totals = new Totals([firstSecond])
  for (const row of rows) totals.add(row)
  return totals.rows()
}

it('adds up rates, weighs means, takes the worst percentile', () => {
  const rows = [row('a', 1, 100, 10), row('b', 1.002, 300, 50), row('b', 2, 300, 50), row('a', 2.001, 100, 10)]
  const totals = totalRows([...rows, row('a', 2.5, 50, 10), row('b', 2.4, 120, 50)])
  expect(totals.map(({ agent, second, ops, errors }) => [agent, second, ops, errors])).toEqual([
    ['all', 1.002, 400, 2],
    ['all', 2.001, 400, 2],
    ['all', 2.5, 170, 2],
  ])
  expect(totals.map(({ opsPerSecond }) => Math.round(opsPerSecond))).toEqual([399, 400, 341])
  expect(totals[0]?.get).toMatchObject({ ops: 400, meanUs: 40, p50Us: 50, p99Us: 50 })
  expect(totals[0]?.cpu.user).toBe(30)
})

it('keeps a single agent as it is', () => {
  const rows = [row('a', 1, 100, 10), row('a', 2, 200, 10), row('a', 2.3, 10, 10)]
  expect(totalRows(rows, 1).map(({ ops }) => ops)).toEqual([100, 200, 10])
  expect(totalRows([])).toEqual([])
})
