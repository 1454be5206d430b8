/** What limited a measured stage, and the evidence from which that is found. `--json` prints findings as they are. Data only. */

import type { Measurement } from '../figures/measurement.ts'

/** One thing that limited the rate. `percent` says how full it was. */
export type Limit =
  /** `hasQueued`: operations waited for a lane. `hasRoom`: nothing else was full. */
  | { readonly code: 'fixed_rate'; readonly hasQueued: boolean; readonly hasRoom: boolean }
  /** `quota`: a CPU quota held the agents back. `pinned`: they may only use some CPUs of their host. */
  | { readonly code: 'client_cpu'; readonly agents: readonly string[]; readonly sign: 'busy' | 'quota' | 'pinned' }
  /** `spreadOver`: what brings more threads. */
  | { readonly code: 'client_thread'; readonly agents: readonly string[]; readonly spreadOver: Spread }
  | { readonly code: 'client_link'; readonly agents: readonly string[]; readonly device: string; readonly gbps: number }
  /** `rising`: the rate grew with the setting `grewWith`. `capped`: it grew, but the agents could start no more lanes. */
  | { readonly code: 'depth'; readonly sign: 'rising'; readonly grewWith: 'depth' | 'jobs' | 'agents' }
  | { readonly code: 'depth'; readonly sign: 'capped' | 'missed_rate' }
  | { readonly code: 'slow_host'; readonly agents: readonly string[] }
  /** `agents`: empty if the endpoints were slow for most of them. */
  | { readonly code: 'slow_endpoint'; readonly endpoints: readonly string[]; readonly agents: readonly string[] }
  | ServerLimit
  /**
   * `flat`: more load only raised the latency. `queueing`: it mostly raised the latency, but the last step was still the fastest.
   * `missed_rate`: too little depth fits the evidence just as well.
   */
  | { readonly code: 'storage'; readonly sign: 'flat' | 'queueing' | 'throttled' | 'missed_rate' }
  /** `next`: the step that would tell. */
  | { readonly code: 'unknown'; readonly next: 'sweep' | 'higher_step' | 'servers' | 'undisturbed_run' | null }

export type Spread = 'threads' | 'jobs' | 'agents'

/** A part of a server that was full or slow. `others`: more servers, or disks, of which the same is true. */
export type ServerLimit = { readonly server: string; readonly others?: readonly string[] } & (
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
  /** All that fit the evidence; at least one. */
  readonly limits: readonly Limit[]
  readonly cache: CacheFact | null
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
  /** All agents ran on one host, so a slow agent isn't a slow host. */
  readonly isOnOneHost?: boolean
  /** Missing in a run without `--servers`. */
  readonly servers?: ServerEvidence | undefined
}
