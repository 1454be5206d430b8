/** Work of the loads of AI clusters: checkpoints, training reads and KV caches. See docs/ai.md. */

/** The accelerators of one agent. In each step, all of them compute on one batch each. */
export interface PaceSpec {
  readonly accelerators: number
  /** Samples in one batch. */
  readonly batch: number
  readonly computeMs: number
  /** Steps that are read ahead. Null: enough for all lanes, and at least two. */
  readonly prefetch: number | null
  /** Share of the time in which they must compute, 0..1. */
  readonly needed: number
}

export interface AiWork {
  readonly pace?: PaceSpec
  /** The agents read each object once, in an order that differs from stage to stage. */
  readonly isEpoch?: boolean
}
