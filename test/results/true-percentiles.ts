/** Compares the charts and the logs of a made-up history with its truth. */

import { expect } from 'vitest'
import { reportOf } from '../../src/report/mod.ts'
import type { AgentSeries, StageSeries } from '../../src/report/types.ts'
import { readResults } from '../../src/results/folder/reader.ts'
import { totalRowsIn } from '../../src/results/folder/stage-rows.ts'
import { readSummary } from '../../src/results/mod.ts'
import type { History, Truth } from './histories.ts'

const TOLERANCE = 0.05

function expectPercentiles(shown: { p50Us: number; p99Us: number }, truth: Truth, where: string): void {
  for (const [us, percent] of [
    [shown.p50Us, 50],
    [shown.p99Us, 99],
  ] as const) {
    const trueUs = truth.percentileNs(percent) / 1000
    if (Math.abs(us - trueUs) > TOLERANCE * trueUs) expect.fail(`${where}: p${percent} is ${us} us, not ${trueUs} us`)
  }
}

/** Checks each point of the total, of each load, and of the first and the last agent. `logBytesMax`: see `readResults`. */
export async function expectTrueCharts(history: History, dir: string, logBytesMax?: number): Promise<StageSeries> {
  const [series] = reportOf(await readResults(dir, { logBytesMax }), { madeBy: 'a test' }).series
  if (series === undefined) throw new Error('The report has no charts')

  const check = (line: AgentSeries | undefined, only: Parameters<History['truth']>[2]): void => {
    const rates = line?.opsPerSecond ?? []
    expect(rates.length).toBeGreaterThan(1)
    for (const [at, rate] of rates.entries()) {
      const from = at * series.step
      const until = at === rates.length - 1 ? series.to - series.from : from + series.step
      const truth = history.truth(from, until, only)
      const where = `${line?.name} from ${from} s`
      expectPercentiles({ p50Us: line?.p50Us[at] ?? 0, p99Us: line?.p99Us[at] ?? 0 }, truth, where)
      // A page has five digits.
      expect(Math.abs(rate * (until - from) - truth.ops), where).toBeLessThanOrEqual(1e-4 * truth.ops)
    }
  }
  check(series.total, {})
  for (const load of series.loads ?? []) check(load, { load: load.name })
  for (const agent of new Set([0, history.names.length - 1])) {
    const own = series.agents.find(({ name }) => name === history.names[agent])
    check(own, { agent })
  }
  expect(series.hasUpperLimits).toBeUndefined()
  return series
}

/** Checks each row of perf_log_all.tsv, and returns how many there are. */
export async function expectTrueTotal(history: History, dir: string): Promise<number> {
  let count = 0
  for await (const rows of totalRowsIn(dir, await readSummary(dir))) {
    for (const row of rows) {
      const [from, until] = [row.from, row.second]
      const truth = history.truth(from, until)
      const where = `the row from ${from} s`
      expect([row.ops, row.bytes, row.errors], where).toEqual([truth.ops, truth.bytes, truth.errors])
      for (const { p50Ns, p99Ns } of [row, row.get])
        expectPercentiles({ p50Us: p50Ns / 1000, p99Us: p99Ns / 1000 }, truth, where)
      for (const { name, ops } of row.loads ?? [])
        expect(ops, where).toBe(history.truth(from, until, { load: name }).ops)
      count++
    }
  }
  return count
}
