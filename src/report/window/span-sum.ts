/** The figures of some rows of one iteration, in constant memory. Pure. */

import { RateRanges } from '../../work/results/rate-range.ts'
import { kindLinesOf, type Line, loadLinesOf, workIn } from '../../work/results/row-lines.ts'
import { type Row, RowSum, workOf } from '../../work/results/rows.ts'
import { hasOnlyPercentiles, isTimed, type SummedWork } from '../../work/results/work-sum.ts'
import type { Span, WindowFigures, WindowPart } from './types.ts'

/** Its span reaches from the start of its first row to the end of its last. */
export class SpanSum implements Span {
  from = Number.POSITIVE_INFINITY
  until = Number.NEGATIVE_INFINITY
  rows = 0
  readonly #sum = new RowSum()
  readonly #ranges = new RateRanges()

  add(row: Row, { from, until }: Span): void {
    this.from = Math.min(this.from, from)
    this.until = Math.max(this.until, until)
    this.rows++
    this.#sum.add(row)
    this.#ranges.add(row)
  }

  get work(): SummedWork {
    return workOf(this.#sum.sample)
  }

  get transferred(): WindowPart['transferred'] {
    const { get, put } = this.#sum.sample
    return { read: get.bytes, written: put.bytes }
  }

  /** The loads if there are several, and the kinds of operations of each mix. */
  get lines(): Record<'loads' | 'kinds', Line[]> {
    const { sample } = this.#sum
    const loads = loadLinesOf(sample)
    const kinds = loads.length === 0 ? kindLinesOf(sample) : loads.flatMap(({ load }) => kindLinesOf(sample, load))
    return { loads, kinds }
  }

  /** Returns the figures of one line, or of all operations. `seconds`: the time by which the counts are divided. */
  figuresIn(seconds: number, line?: Line): WindowFigures {
    const work = line === undefined ? this.work : workIn(this.#sum.sample, line)
    const counts = { ...countsIn(seconds, work), range: this.#ranges.of(line) }
    const us = (ns = 0): number | null => (ns === 0 || !isTimed(work) ? null : ns / 1000)
    const latencies = { meanUs: us(work.meanNs), p50Us: us(work.p50Ns), p99Us: us(work.p99Ns), maxUs: us(work.maxNs) }
    if (!hasOnlyPercentiles(work) || !isTimed(work)) return { ...counts, ...latencies }

    const limits = { p50AtMostUs: work.p50Ns / 1000, p99AtMostUs: work.p99Ns / 1000 }
    return { ...counts, ...latencies, p50Us: null, p99Us: null, ...limits }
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
