/** What the charts over time draw. Data only, so that the page's code can be checked against it. */

import type { RateRange } from '../../work/results/rate-range.ts'
/** Throughput and latency of a stage in intervals of about `step` seconds. Each has whole rows of the log of all agents. */
export interface StageSeries {
  readonly sequence: number
  readonly from: number
  readonly to: number
  readonly step: number
  /** Where each interval ends, in seconds after `from`. All but the last are within half a step of a multiple of `step`. */
  readonly ends: readonly number[]
  readonly agents: readonly AgentSeries[]
  /** All agents together. */
  readonly total: LoadSeries
  /** Only if the stage has several loads or a mix: each load, or its reads and its writes, for all agents together. */
  readonly loads?: readonly LoadSeries[]
  /** The rows have no histograms, as up to format 10. So a percentile is the highest of the rows and agents in its interval. */
  readonly hasUpperLimits?: true
}

/** One value per interval. Percentiles are those of the operations in the interval's rows; null without operations. */
export interface AgentSeries {
  readonly name: string
  readonly opsPerSecond: readonly number[]
  readonly mibPerSecond: readonly number[]
  readonly errors: readonly number[]
  readonly p50Us: readonly (number | null)[]
  readonly p99Us: readonly (number | null)[]
  /** Missing if no sample has a maximum, as up to format 9. */
  readonly maxUs?: readonly (number | null)[]
}

export interface LoadSeries extends AgentSeries {
  /** The latencies of each interval, as `histogramText`. Their sum gives the percentiles of a longer time. Missing with `hasUpperLimits`. */
  readonly histograms?: readonly string[]
  /** The operations in each interval whose latencies are unknown. Missing if there are none. */
  readonly untimed?: readonly number[]
}

/** The seconds of one iteration. `name`: of a load or a kind of operation; empty for all operations. */
export interface ShownRange extends RateRange {
  readonly sequence: number
  readonly name: string
}
