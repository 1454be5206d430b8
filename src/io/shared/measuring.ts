/** How a stage went over time, and how it was measured. */

/** Operations of one kind in one interval. */
export interface GroupSample {
  readonly ops: number
  readonly bytes: number
  readonly meanNs: number
  readonly p50Ns: number
  readonly p90Ns: number
  readonly p99Ns: number
}

/** One row per second (or `perfLogIntervalMs`), including the warm-up. */
export interface PerfSample {
  /** End of the interval, in seconds since the start of the stage. */
  readonly second: number
  readonly ops: number
  readonly bytes: number
  readonly errors: number
  readonly p50Ns: number
  readonly p99Ns: number
  readonly get: GroupSample
  readonly put: GroupSample
  /** Stat, list, delete. */
  readonly meta: GroupSample
  /** True if the interval belongs to the warm-up. */
  readonly warm: boolean
  /** Shares of the host's CPU time in this interval, 0..1. Null if the system doesn't report them. */
  readonly cpu: { readonly user: number; readonly system: number; readonly iowait: number } | null
}

/** How the results were measured, and how busy the engine was. */
export interface Measuring {
  /** With a fixed rate, latencies count from the intended start, so that they include waiting for slow operations before. */
  readonly latencyFrom: 'start' | 'intended_start'
  /** Time to read the clock, ns: included in every latency. 0 if nothing was measured. */
  readonly clockReadNs: number
  readonly lanes: number
  /** Whether each lane had its own thread, or several shared one: on S3, and for direct reads of ranges through io_uring. */
  readonly threads?: 'own' | 'shared'
  /** Share of the lanes' time spent in operations, 0..1. The engine itself used the rest. */
  readonly busyShare: number
  /** Share of the lanes' time spent waiting for their next operation, 0..1. Not part of any latency. */
  readonly turnShare?: number
  /** Operations of the slowest and of the fastest lane. */
  readonly laneOpsMin: number
  readonly laneOpsMax: number
  /** Longest delay of an operation after its intended start, ms. 0 without a fixed rate. */
  readonly lagMs: number
  /** Operations that took longer than allowed. They are included in the errors. */
  readonly timedOut: number
  /** How long this agent was stalled (suspended or starved of CPU), ms. */
  readonly stalledMs: number
  /** What all lanes had done when the first one ended. After that, some lanes had nothing to do. */
  readonly firstDone: { readonly ops: number; readonly bytes: number }
}
