/** The work and the result of a workload that reads at the pace of accelerators. See docs/guide/tenants-and-ai.md. */

import { z } from 'zod'
import { count, share } from '../../results/result-values.ts'

/** The accelerators of one agent. In each step, all of them compute on one batch each. */
export interface PaceSpec {
  readonly accelerators: number
  /** Only if agents may differ: the accelerators of some by name, and of all others. They decide the shares of an epoch. */
  readonly ofAgents?: { readonly own: readonly (readonly [string, number])[]; readonly usual: number }
  /** Samples in one batch. */
  readonly batch: number
  readonly computeMs: number
  /** Steps that are read ahead. Null: enough for all lanes, and at least two. */
  readonly prefetch: number | null
  /** Share of the time in which they must compute, 0..1. */
  readonly needed: number
}

export interface PacedWork {
  readonly pace?: PaceSpec
}

export const acceleratorsResult = {
  /** `busy`: the share of the time in which they computed. Null if there was no second step. */
  accelerators: z.object({ count, busy: share.nullable(), needed: share }).exactOptional(),
}
