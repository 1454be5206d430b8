/** Work of the loads of AI clusters: checkpoints, training reads and KV caches. See docs/ai.md. */

/** One checkpoint, written or read. The stage's only op says where it is. */
export interface CheckpointSpec {
  /** Of all parts together. */
  readonly bytes: number
  /** Null: one for each agent. */
  readonly ranks: number | null
  /** The stage reads what was written this many stages earlier. Null: it writes. */
  readonly stagesAgo: number | null
  /** Least time since the start of the previous checkpoint, ms. */
  readonly everyMs: number
  /** Agents that see the same objects, including this one. Default: all. */
  readonly sharers?: readonly string[]
}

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
  readonly checkpoint?: CheckpointSpec
  readonly pace?: PaceSpec
  /** The agents read each object once, in an order that differs from stage to stage. */
  readonly isEpoch?: boolean
}
