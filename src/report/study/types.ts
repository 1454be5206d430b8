/** The one form of a sweep, whether it ran as steps, as stages or as several runs. Data only. */

import type { Tone } from '../../criteria/table.ts'

/** The measurements of one phase, whose loads differ in at least one part. */
export interface Sweep {
  /** The name of its stage, without the values that vary: "get". */
  readonly phase: string
  /** What all its loads have in common, in words: "4 KiB gets at depth 8, 2 agents". */
  readonly load: string
  /** The parts of the load that vary. The first one is the usual x axis. */
  readonly axes: readonly SweepAxis[]
  /** The metric that says best how fast it was: `ops` or `throughput`, or one of its kind of stage. */
  readonly headline: string
  /** One for each group and load. A group may lack some loads. */
  readonly points: readonly SweepPoint[]
  /** The p99 that its steps must stay below. */
  readonly limitUs?: number | undefined
  /** A search chose its rates, so they differ from run to run. */
  readonly isSearch?: boolean | undefined
}

export interface SweepAxis {
  /** As in `steps`: `size`, `block_size`, `jobs`, `depth`, `concurrency`, `io_rate`, `agents`, `sync`, ... */
  readonly key: string
  /** For an axis: "queue depth", "object size". */
  readonly title: string
  /** In ascending order, if they are amounts. */
  readonly values: readonly AxisValue[]
}

export interface AxisValue {
  /** For a tick: "4 KiB", "8". */
  readonly text: string
  /** For a legend or a title, without the axis beside it: "4 KiB", "depth 8", "2 agents". */
  readonly words: string
  /** Bytes, lanes, agents and so on; null for a value such as `true`. */
  readonly amount: number | null
}

export interface SweepPoint {
  /** The label of its runs; empty in the report of one run. */
  readonly group: string
  /** For each axis, the index of its value. */
  readonly at: readonly number[]
  /** By metric, for all operations together, in the metric's unit. An unknown figure is missing. */
  readonly figures: Readonly<Record<string, number>>
  /** Missing unless the load wasn't a plain success. `bad`: it failed, or is outside the limit of its curve. */
  readonly tone?: Tone | undefined
  /** `best`: the chosen step of a curve with a limit. */
  readonly mark?: 'knee' | 'peak' | 'best' | undefined
}
