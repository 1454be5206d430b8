/** Adds up rows over time into the figures of a window, in constant memory. Pure. */

import { type PerfRow, rowHasOnlyPercentiles } from '../../results/tables/perf-log.ts'
import { sum } from '../../shared/numbers.ts'
import { HistogramSum, percentileOf } from '../../work/results/fine-histogram.ts'
import type { LoadSample } from '../../work/results/load-samples.ts'
import { overlapOf } from './run-times.ts'
import type { Span, WindowFigures } from './types.ts'

/** Latencies are unknown if more than this share of the operations has none. A p99 could hide among them. */
const UNTIMED_SHARE_MAX = 0.01

/** The counts and latencies of one load, or of all. */
export class Tally {
  #ops = 0
  #bytes = 0
  #errors = 0
  /** The operations whose mean is known, and the sum of their latencies. */
  #timed = 0
  #totalUs = 0
  /** Null if a row doesn't say. */
  #maxUs: number | null = 0
  readonly #histogram = new HistogramSum()
  /** The highest percentiles of any row. They only matter if a row has no histogram. */
  #p50AtMostUs = 0
  #p99AtMostUs = 0
  #hasOnlyPercentiles = false

  addRow(row: PerfRow): void {
    const { get, put, meta, maxUs } = row
    this.#count(row)
    if (row.ops === 0) return

    for (const { ops, meanUs } of [get, put, meta]) this.#time(ops, meanUs)
    this.#histogram.add(row.histogram)
    this.#p50AtMostUs = Math.max(this.#p50AtMostUs, row.p50Us)
    this.#p99AtMostUs = Math.max(this.#p99AtMostUs, row.p99Us)
    this.#hasOnlyPercentiles ||= rowHasOnlyPercentiles(row)

    // A row that stands for missed ones has no latencies at all. `isTimed` counts those.
    if (maxUs === undefined && row.p99Us > 0) this.#maxUs = null
    if (this.#maxUs !== null) this.#maxUs = Math.max(this.#maxUs, maxUs ?? 0)
  }

  addLoad(load: LoadSample): void {
    this.#count(load)
    this.#time(load.ops, load.meanNs / 1000)
    this.#histogram.add(load.histogram)
    this.#maxUs = Math.max(this.#maxUs ?? 0, load.maxNs / 1000)
  }

  #count({ ops, bytes, errors }: Pick<PerfRow, 'ops' | 'bytes' | 'errors'>): void {
    this.#ops += ops
    this.#bytes += bytes
    this.#errors += errors
  }

  #time(ops: number, meanUs: number): void {
    if (meanUs === 0) return
    this.#timed += ops
    this.#totalUs += ops * meanUs
  }

  get ops(): number {
    return this.#ops
  }

  /** Whether nearly all operations have a latency. */
  get isTimed(): boolean {
    return this.#timed >= (1 - UNTIMED_SHARE_MAX) * this.#ops
  }

  figuresIn(seconds: number): WindowFigures {
    const counts = countsIn(seconds, { ops: this.#ops, bytes: this.#bytes, errors: this.#errors })
    if (this.#timed === 0 || !this.isTimed) return { ...counts, meanUs: null, p50Us: null, p99Us: null, maxUs: null }

    const { histogram } = this.#histogram
    const maxUs = this.#maxUs || null
    const known = {
      ...counts,
      meanUs: Number((this.#totalUs / this.#timed).toFixed(3)),
      p50Us: null,
      p99Us: null,
      maxUs,
    }
    if (this.#hasOnlyPercentiles) return { ...known, p50AtMostUs: this.#p50AtMostUs, p99AtMostUs: this.#p99AtMostUs }
    if (histogram === undefined) return known

    const usAt = (percent: number): number =>
      Math.min(maxUs ?? Number.POSITIVE_INFINITY, percentileOf(histogram, percent) / 1000)
    return { ...known, p50Us: usAt(50), p99Us: usAt(99) }
  }
}

type Counts = Pick<WindowFigures, 'ops' | 'bytes' | 'errors'>

/** Returns these counts with their rates. */
export function countsIn(
  seconds: number,
  { ops, bytes, errors }: Counts,
): Counts & Pick<WindowFigures, 'seconds' | 'opsPerSecond' | 'mibPerSecond'> {
  const perSecond = (amount: number): number => (seconds > 0 ? amount / seconds : 0)
  return { seconds, ops, bytes, errors, opsPerSecond: perSecond(ops), mibPerSecond: perSecond(bytes / 2 ** 20) }
}

/** Some rows of one iteration. Its span reaches from the earliest start of a row to the latest end. */
export class RowSum implements Span {
  from = Number.POSITIVE_INFINITY
  until = Number.NEGATIVE_INFINITY
  rows = 0
  readonly all = new Tally()
  readonly loads = new Map<string, Tally>()
  /** Format 1 has no rows of the total, so each of its agents has an entry. */
  readonly #ofAgents = new Map<string, { readonly from: number; until: number; ops: number }>()

  add(row: PerfRow, { from, until }: Span): void {
    this.from = Math.min(this.from, from)
    this.until = Math.max(this.until, until)
    this.rows++
    this.all.addRow(row)

    const own = this.#ofAgents.getOrInsertComputed(row.agent, () => ({ from, until, ops: 0 }))
    own.until = until
    own.ops += row.ops

    for (const load of row.loads ?? []) {
      const tally = this.loads.getOrInsertComputed(load.name, () => new Tally())
      tally.addLoad(load)
    }
  }

  /**
   * Returns the time by which the counts are divided. That is `span`, unless these are the rows of several agents: one of them may then have
   * a row more than another. So their own rates are added up, each for the share of `window` in which the agent has rows.
   */
  secondsIn(span: Span, window: Span): number {
    const msOf = ({ from, until }: Span): number => until - from
    const agents = [...this.#ofAgents.values()].filter((own) => msOf(own) > 0)
    const opsPerMs = sum(agents, (own) => ((own.ops / msOf(own)) * Math.max(0, overlapOf(own, window))) / msOf(window))
    return (agents.length > 1 && opsPerMs > 0 ? Math.round(this.all.ops / opsPerMs) : msOf(span)) / 1000
  }
}
