/** What limited a measured stage, and the evidence from which that is found. Data only. */

import type { Cause } from '../../criteria/mod.ts'
import type { Measurement } from '../figures/measurement.ts'

/** A part of a server that was full or slow. `percent` says how full it was. */
export type ServerLimit = { readonly server: string } & (
  | { readonly code: 'server_cpu'; readonly percent: number; readonly cores: number }
  | { readonly code: 'server_core'; readonly percent: number }
  | {
      readonly code: 'server_link'
      readonly percent: number
      readonly device: string
      readonly direction: 'sent' | 'received'
      readonly gbps: number
    }
  /**
   * `us`: the mean time for an operation, and `queue`: the mean number in flight. One slow disk has `device`, and `usualUs` of its equals.
   * Without them, the figures are those of all working disks together.
   */
  | {
      readonly code: 'server_disk'
      readonly us: number
      readonly queue: number
      readonly device?: string
      readonly usualUs?: number
    }
)

/** A cache that answered most reads. `diskPercent`: how much of the data the servers' disks read. */
export type CacheFact =
  { readonly of: 'clients' } | { readonly of: 'servers'; readonly diskPercent: number; readonly mayBeReduced: boolean }

export interface Finding {
  /** The iterations of the step that it is about. */
  readonly sequences: readonly number[]
  /** The bottlenecks that fit the evidence; at least one. */
  readonly limits: readonly Cause[]
  readonly cache: CacheFact | null
  readonly longStep: LongStep | null
}

/** A step of the work that took most of a row's time. `us`: the mean of a lane for the last sync, and otherwise that of an operation. */
export interface LongStep {
  readonly step: 'last_sync' | 'opening' | 'first_byte'
  readonly us: number
  readonly share: number
}

/** How much of the data that the clients got came from the servers' disks. */
export interface Delivery {
  readonly share: number
  /** The share if the readings at both ends of the row's time had been all its own. */
  readonly shareAtMost: number
  /** `reducible`: the data compresses, deduplicates or has holes. `unknown`: Paceline hasn't written it. */
  readonly data: 'random' | 'reducible' | 'unknown'
}

/** What the servers' counters show for one step. */
export interface ServerEvidence {
  readonly sequences: readonly number[]
  /** Candidates: a full part isn't always the limit. */
  readonly parts: readonly ServerLimit[]
  /** Null unless the step reads, and all of the servers' disks are known for all of its time. */
  readonly delivery: Delivery | null
  /** The servers' disks have read and written about as much as the step, or more. */
  readonly hasDiskTraffic: boolean
}

/** A measurement, with what its run knows about the machines. */
export interface Step extends Measurement {
  /** The host of each agent. */
  readonly hosts: ReadonlyMap<string, string>
  /** Missing in a run without `--servers`. */
  readonly servers?: ServerEvidence | undefined
}
