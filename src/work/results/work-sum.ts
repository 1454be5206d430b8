/** Adds up operations and their latencies. Every figure over time is read from such a sum. Pure; browsers run it too. */

import { type FineHistogram, HistogramSum, percentileOf, trimmed } from './fine-histogram.ts'

/** Latencies are unknown if more than this share of the operations has none. A p99 could hide among them. */
const UNTIMED_SHARE_MAX = 0.01

/** Some operations, and the latencies of those that succeeded. */
export interface Work {
  readonly ops: number
  readonly bytes: number
  readonly errors: number
  readonly meanNs?: number
  /** Missing without latencies, and up to format 9. */
  readonly maxNs?: number | undefined
  /** Missing without latencies, and up to format 10. */
  readonly histogram?: FineHistogram | undefined
  /** They only matter without a histogram. In a sum, they are then the highest of its parts, which is an upper limit. */
  readonly p50Ns?: number
  readonly p99Ns?: number
  /** The operations whose latencies nobody knows. Default: all if there isn't even a mean, and otherwise none. */
  readonly untimed?: number | undefined
}

/** Its percentiles and its mean are 0 without latencies. */
export interface SummedWork extends Work {
  readonly meanNs: number
  readonly p50Ns: number
  readonly p99Ns: number
  readonly untimed: number
}

/** Tells whether some work has latencies, but no histogram of them, as up to format 10. */
export function hasOnlyPercentiles({ histogram, p99Ns = 0 }: Work): boolean {
  return histogram === undefined && p99Ns > 0
}

/** Tells whether nearly all operations have a latency, so that the percentiles stand for all of them. */
export function isTimed({ ops, untimed }: Pick<SummedWork, 'ops' | 'untimed'>): boolean {
  return untimed <= UNTIMED_SHARE_MAX * ops
}

/** Adds up work in constant memory. Counts, the maximum and the histogram stay exact. */
export class WorkSum {
  #ops = 0
  #bytes = 0
  #errors = 0
  #untimed = 0
  #totalNs = 0
  /** NaN if some work with latencies has no maximum. */
  #maxNs = 0
  #p50Ns = 0
  #p99Ns = 0
  #hasOnlyPercentiles = false
  readonly #latencies = new HistogramSum()

  add(work: Work): void {
    const { ops, histogram, meanNs = 0, p50Ns = 0, p99Ns = 0 } = work
    const hasLatencies = histogram !== undefined || p99Ns > 0
    const untimed = work.untimed ?? (hasLatencies || meanNs > 0 ? 0 : ops)
    this.#ops += ops
    this.#bytes += work.bytes
    this.#errors += work.errors
    this.#untimed += untimed
    this.#totalNs += meanNs * (ops - untimed)
    this.#maxNs = Math.max(this.#maxNs, work.maxNs ?? (hasLatencies ? Number.NaN : 0))
    if (!hasLatencies) return

    this.#p50Ns = Math.max(this.#p50Ns, p50Ns)
    this.#p99Ns = Math.max(this.#p99Ns, p99Ns)
    this.#hasOnlyPercentiles ||= histogram === undefined
    this.#latencies.add(histogram)
  }

  /** The sum so far. Later additions don't change it. */
  get work(): SummedWork {
    const histogram = this.#hasOnlyPercentiles ? undefined : this.#latencies.histogram
    const maxNs = this.#maxNs || undefined
    const timed = this.#ops - this.#untimed
    return {
      ops: this.#ops,
      bytes: this.#bytes,
      errors: this.#errors,
      untimed: this.#untimed,
      meanNs: timed === 0 ? 0 : Math.round(this.#totalNs / timed),
      maxNs,
      histogram,
      p50Ns: histogram === undefined ? this.#p50Ns : percentileOf(histogram, 50, maxNs),
      p99Ns: histogram === undefined ? this.#p99Ns : percentileOf(histogram, 99, maxNs),
    }
  }
}

export function sumOfWork(all: Iterable<Work>): SummedWork {
  const sum = new WorkSum()
  for (const work of all) sum.add(work)
  return sum.work
}

/** Returns what was added to the running sum `earlier` to give `later`. It has no mean and no maximum. */
export function workSince(earlier: SummedWork, later: SummedWork): SummedWork {
  const [part, all] = [earlier.histogram, later.histogram]
  const counts = all?.counts.map((count, at) => count - (part?.counts[all.first + at - part.first] ?? 0))
  const since = (key: 'ops' | 'bytes' | 'errors' | 'untimed'): number => later[key] - earlier[key]
  const histogram = counts && trimmed(counts, all?.first)
  return sumOfWork([
    { ops: since('ops'), bytes: since('bytes'), errors: since('errors'), untimed: since('untimed'), histogram },
  ])
}
