/** The figures of a part of a run's time. `paceline report --window --json` prints them as they are: see docs/reference/json.md. */

import type { RateRange } from '../../work/results/rate-range.ts'
import type { Line } from '../../work/results/row-lines.ts'
import type { RowFigures } from '../machines/types.ts'

/** Unix times in ms, on the clock of the run's first leader. */
export interface Span {
  readonly from: number
  readonly until: number
}

/** Null stands for what isn't known. */
export interface WindowFigures {
  /** The time by which the rates are divided. */
  readonly seconds: number
  readonly ops: number
  readonly bytes: number
  readonly errors: number
  readonly opsPerSecond: number
  readonly mibPerSecond: number
  readonly meanUs: number | null
  readonly p50Us: number | null
  readonly p99Us: number | null
  readonly maxUs: number | null
  /** The slowest, the median and the fastest second. Null with fewer than two. */
  readonly range: RateRange | null
  /** Only if the rows have no histograms, as up to format 10: the highest percentile of any row. The true one isn't above it. */
  readonly p50AtMostUs?: number
  readonly p99AtMostUs?: number
}

export interface ComparedFigures {
  /** Null if no row covers that time. */
  readonly window: WindowFigures | null
  /** Of the whole iteration, without its warm-up. Null if it has no figures. */
  readonly whole: WindowFigures | null
}

export interface LoadInWindow extends ComparedFigures {
  readonly name: string
}

/** A time in which the figures lack an agent. */
export interface Gap extends Span {
  readonly agent: string
  /** It may have worked in this time, but nobody has its figures. Otherwise it was away. */
  readonly isUnknown: boolean
}

/** What one iteration did in a window. Its warm-up is a part of its own. The span is that of the rows that count. */
export interface WindowPart extends ComparedFigures, Span {
  readonly sequence: number
  readonly stage: string
  readonly isWarmup: boolean
  /** Its rows begin before the window, or end after it. */
  readonly isWidened: boolean
  /** The agents whose work is in the figures. */
  readonly agents: readonly string[]
  readonly gaps: readonly Gap[]
  /** The bytes that its rows have read and written. */
  readonly transferred: Readonly<Record<'read' | 'written', number>>
  /** Only if the iteration has several. */
  readonly loads: readonly LoadInWindow[]
  /** The reads, the writes and the other operations of each load that is a mix. */
  readonly kinds: readonly (LoadInWindow & Line)[]
  /** For all its loads together. Only in a run with `--servers`. */
  readonly machines?: { readonly window: RowFigures; readonly whole: RowFigures }
  readonly notes: readonly string[]
}

export interface Window extends Span {
  /** As it was typed. */
  readonly text: string
  /** In the order of time. Empty if no stage worked in it. */
  readonly parts: readonly WindowPart[]
  readonly notes: readonly string[]
}

export interface Windows {
  readonly run: string
  /** When the first measured stage began: durations count from here. */
  readonly origin: number
  readonly windows: readonly Window[]
}
