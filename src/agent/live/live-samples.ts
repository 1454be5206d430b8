/** Rates of the running stage over time, from the counters in its agents' progress reports. */

import type { StageProgress } from '../../io/mod.ts'
import { type SeriesRow, type StageSeries, stageSeries } from '../../report/mod.ts'

/** A row covers at least this share of the time before it, so a stage of a month has 3,000 rows per agent. */
const ROW_SHARE = 1 / 300
/** Intervals of the chart. */
const INTERVALS_MAX = 120

export class StageSamples {
  readonly #agents = new Map<string, { readonly rows: SeriesRow[]; readonly last: StageProgress }>()

  add(agent: string, progress: StageProgress): void {
    if (progress.seconds === 0) return
    const { rows = [], last } = this.#agents.get(agent) ?? {}
    this.#agents.set(agent, { rows, last: progress })
    const [before = 0, end = Number.POSITIVE_INFINITY] = [rows.at(-2)?.second, rows.at(-1)?.second]
    const short = end - before < end * ROW_SHARE ? rows.pop() : undefined
    // fio starts again from 0 after its ramp time.
    const grown = (key: 'ops' | 'bytes' | 'errors') =>
      Math.max(0, progress[key] - (last?.[key] ?? 0)) + (short?.[key] ?? 0)
    const counts = { ops: grown('ops'), bytes: grown('bytes'), errors: grown('errors') }
    rows.push({
      second: progress.seconds,
      ...counts,
      p50Us: 0,
      p99Us: Math.max(progress.p99Ns / 1000, short?.p99Us ?? 0),
    })
  }

  /** `from`: when the stage began, on the report's clock. Null before the first report. */
  series(sequence: number, from: number): StageSeries | null {
    const seconds = Math.max(0, ...[...this.#agents.values()].map(({ last }) => last.seconds))
    const all = [...this.#agents].map(([name, { rows }]) => ({ name, start: 0, rows }))
    return seconds === 0 ? null : stageSeries(sequence, from, all, Math.ceil(seconds / INTERVALS_MAX))
  }
}
