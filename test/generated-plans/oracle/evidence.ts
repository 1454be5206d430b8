/** What a driver gives to the oracle, and what it gets back. */

import type { LoggedRequest, StoredObject } from '../storage.ts'

/** What Paceline has reported about one agent. */
export interface AgentCounts {
  readonly agent: string
  /** An operation may have several rows. */
  readonly ops: readonly { readonly op: string; readonly count: number }[]
  readonly warmUpOps?: number
  readonly errors?: readonly string[]
  /** Why its stage has failed. */
  readonly code?: string | undefined
}

export interface RowCounts {
  readonly ops: number
  readonly bytes: number
  readonly errors: number
  /** How many its histogram counts. */
  readonly latencies: number
}

/** A row over time of one agent. */
export interface Row extends RowCounts {
  readonly agent: string
  readonly second: number
  /** Only if the stage has several loads. */
  readonly loads?: readonly (RowCounts & { readonly name: string })[] | undefined
}

export interface Iteration {
  readonly sequence: number
  /** The name of its stage in the plan. */
  readonly stage: string
  /** The values of its steps. `agent` is the one whose turn it is. */
  readonly step: {
    readonly agents?: number
    readonly agent?: string
    readonly size?: number
    readonly block_size?: number
  }
  /** The agents that began it, including idle ones. */
  readonly members: readonly string[]
  /** The state of the storage when it began. */
  readonly before: readonly StoredObject[]
  readonly reported: readonly AgentCounts[]
  /** Missing if the driver has no rows. */
  readonly rows?: readonly Row[]
  /** The cell "size x depth" of each load in its row of the last table. Missing if the driver has no tables. */
  readonly depthCells?: readonly string[]
}

/** The time in which one request was in flight, ms by any one clock. */
export interface Span {
  readonly iteration: number
  readonly agent?: string | undefined
  readonly from: number
  readonly until: number
}

export interface Run {
  /** Without those that were left out. */
  readonly iterations: readonly Iteration[]
  readonly log: readonly LoggedRequest[]
  /** Missing if the driver has no times. */
  readonly spans?: readonly Span[]
  readonly final: readonly StoredObject[]
  /** Why the plan didn't complete. */
  readonly abort?: string
  /** Missing if the driver has no verdicts. */
  readonly verdict?: string
  /** The causes that lower the verdict. */
  readonly causes?: readonly { readonly check: string; readonly code: string }[]
}

/** `validate` has refused the plan. Lines are those of `yamlOf`. */
export interface Refusal {
  readonly problems: readonly { readonly line: number; readonly message: string }[]
}

export type Evidence = Run | Refusal

export interface Finding {
  /** Findings are grouped by it, and the shrinker keeps it. */
  readonly kind: string
  readonly stage?: string
  readonly detail: string
}

/** One finding for all examples, or none if there are none. */
export function findingFor(kind: string, examples: readonly string[]): Finding[] {
  if (examples.length === 0) return []
  const more = examples.length > 1 ? ` (and ${examples.length - 1} more)` : ''
  return [{ kind, detail: `${examples[0]}${more}` }]
}
