/** Stalls of 0.5 s in the rows and in the heat map of a stage with 1,000 agents, and of one with 100,000 rows. */

import { mkdtemp, readFile, rm, stat } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { reportOf } from '../../../src/report/data.ts'
import { writeReport } from '../../../src/report/mod.ts'
import { copyKeptSamples } from '../../../src/results/folder/kept-samples.ts'
import { readResults, rebuildResults } from '../../../src/results/mod.ts'
import { sum } from '../../../src/shared/numbers.ts'
import { folderOf, STALL_NS, tableOf } from '../long-stage.ts'

const out = await mkdtemp(path.join(tmpdir(), 'paceline-many-rows-'))
afterAll(() => rm(out, { recursive: true, force: true }))

const STALL_US = STALL_NS / 1000

/** The ends of the rows that have a stall, rounded to tenths of a second. */
async function stallsIn(dir: string, name: string): Promise<number[]> {
  const slow = (await tableOf(dir, name)).filter((row) => Number(row('max_us')) >= STALL_US)
  return slow.map((row) => Number(Number(row('elapsed_s')).toFixed(1)))
}

/** The cells of the heat map that have stalls. */
async function cellsIn(dir: string): Promise<{ from: number; to: number; count: number }[]> {
  const { heatMap } = reportOf(await readResults(dir), { madeBy: '' })
  const bin = (heatMap?.edgesUs ?? []).findLastIndex((us) => us <= STALL_US)
  const { edges = [], bins = [], maxUs = [] } = heatMap?.stages[0] ?? {}
  return bins.flatMap((column, at) => {
    const count = column?.counts[bin - column.first] ?? 0
    expect((maxUs[at] ?? 0) >= STALL_US).toBe(count > 0)
    return count === 0 ? [] : { from: edges[at] ?? 0, to: edges[at + 1] ?? 0, count }
  })
}

it('1,000 agents: each stall is in its joined row, and in its second once the files of the agents are there', async () => {
  const stalls = [
    { agent: 0, row: 4 },
    { agent: 499, row: 20 },
    { agent: 999, row: 21 },
    { agent: 17, row: 43 },
  ]
  const { dir, ops, fetch } = await folderOf(out, { agents: 1000, rows: 44, intervalSeconds: 1, stalls })
  expect(await stallsIn(dir, 'perf_log_all.tsv')).toEqual([6, 22, 44])
  expect((await cellsIn(dir)).map(({ to, count }) => [Math.round(to), count])).toEqual([
    [6, 1],
    [22, 2],
    [44, 1],
  ])

  await fetch()
  await rebuildResults(dir)
  const total = await tableOf(dir, 'perf_log_all.tsv')
  expect(total).toHaveLength(44)
  expect(sum(total, (row) => Number(row('ops')))).toBe(ops)
  for (const row of total) expect(Number(row('iops')) / (ops / 44)).toBeCloseTo(1, 1)
  expect(await stallsIn(dir, 'perf_log_all.tsv')).toEqual([5, 21, 22, 44])
  expect((await cellsIn(dir)).map(({ to }) => Math.round(to))).toEqual([5, 21, 22, 44])

  const slow = (await tableOf(dir, 'perf_log.tsv')).filter((row) => Number(row('max_us')) >= STALL_US)
  expect(slow.map((row) => row('agent_id'))).toEqual(stalls.map(({ agent }) => `host-${agent + 1}`))
}, 300_000)

it('a stage with 100,000 rows keeps them all, and its page stays small', async () => {
  const stalls = [0, 31_415, 99_999].map((row) => ({ agent: 0, row }))
  const { dir, ops, fetch } = await folderOf(out, { agents: 1, rows: 100_000, intervalSeconds: 0.1, stalls })
  await fetch()
  await writeReport(dir, await rebuildResults(dir))

  for (const name of ['perf_log.tsv', 'perf_log_all.tsv']) {
    const rows = await tableOf(dir, name)
    expect([rows.length, sum(rows, (row) => Number(row('ops')))]).toEqual([100_000, ops])
  }
  expect(await stallsIn(dir, 'perf_log_all.tsv')).toEqual([0.1, 3141.6, 10_000])
  const cells = await cellsIn(dir)
  expect(cells.map(({ count }) => count)).toEqual([1, 1, 1])
  for (const [at, { from, to }] of cells.entries()) {
    expect(stalls[at]?.row).toSatisfy((row: number) => from < (row + 0.5) / 10 && (row + 0.5) / 10 < to)
  }
  expect((await stat(path.join(dir, 'report.html'))).size).toBeLessThan(1e6)
}, 300_000)

it('rows from another folder of the run are added once, and stay if their files are deleted', async () => {
  const stage = { agents: 2, rows: 4000, intervalSeconds: 1, stalls: [] }
  const [own, other] = [await folderOf(out, stage), await folderOf(out, stage)]
  const log = path.join(own.dir, 'perf_log_all.tsv')
  expect(await tableOf(own.dir, 'perf_log_all.tsv')).toHaveLength(2000)

  await other.fetch()
  await copyKeptSamples(other.dir, own.dir)
  await rebuildResults(own.dir)
  const [text, { ino }] = [await readFile(log, 'utf8'), await stat(log)]
  expect(await tableOf(own.dir, 'perf_log_all.tsv')).toHaveLength(4000)

  await rm(path.join(own.dir, 'agents/host-1', 'samples_01_r_host_1.tsv'))
  expect((await rebuildResults(own.dir)).damaged).toBeUndefined()
  expect([await readFile(log, 'utf8'), (await stat(log)).ino]).toEqual([text, ino])
})
