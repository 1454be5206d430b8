/** What the live page receives about once a second, between two reports. Data only. */

import type { ShownEvents } from './shown.ts'
import type { MachinesOverTime } from './timeline/machine-types.ts'
import type { Mark, OpenStage, Span, StageSeries } from './types.ts'

export interface RunNow {
  readonly run: string
  /** The node that serves the page, or the agent that the serving command follows. */
  readonly node: string
  readonly version: string
  readonly peers: readonly PeerNow[]
  /** Null while there is no leader. */
  readonly leader: string | null
  readonly term: number
  /** Null while no plan is running. */
  readonly plan: PlanNow | null
  /** Why the last plan didn't start. Missing if it did, or if there was none. */
  readonly startFailure?: string
  /** The result folder of the plan that has ended, on the machine that serves the page. Missing until it is written. */
  readonly results?: string
}

export interface PeerNow {
  readonly name: string
  readonly runtime: string
  readonly version: string
  readonly connected: boolean
}

/** The running stage of the plan in the latest report. Times as there. */
export interface PlanNow {
  readonly plan: number
  readonly seconds: number
  /** Why the rates are unknown or zero, and work that they don't show. Often empty or missing. */
  readonly notice?: string
  /** Of all agents together. `done`: 0..1; null while unknown. `p99Us`: the highest of any agent; 0 if that has too few operations. */
  readonly totals?: Readonly<Record<'ops' | 'errors' | 'opsPerSecond' | 'mibPerSecond' | 'p99Us', number>> & {
    readonly done: number | null
    readonly secondsLeft: number | null
    /** Of the whole plan. `untimed`: the set-ups and cleanups that come on top. */
    readonly planLeft?: {
      readonly seconds: number
      readonly isAtMost: boolean
      readonly untimed: readonly string[]
    } | null
  }
  /** Of all operations in the agents' last reports. Missing if none succeeded. A percentile is null if they are too few for it. */
  readonly latency?: { readonly p50Us: number | null; readonly p99Us: number | null }
  /** Running agents that are far below the median, the slowest first. */
  readonly slow?: readonly { readonly name: string; readonly percent: number }[]
  readonly open: OpenStage
  readonly lanes: readonly LaneNow[]
  /** With many agents, its only line is that of all together. */
  readonly series: StageSeries | null
  /** The same with one line for all agents together, and without histograms. */
  readonly total?: StageSeries | null
  /** The machines in the intervals of `series` and of the stage before it, and the servers' gaps in the whole plan so far. */
  readonly machines?: MachinesOverTime
  /** Up to this time, some agents only have their average rate, because they weren't heard, and their samples haven't arrived. */
  readonly averagedUntil?: number
  /** How many agents those are. */
  readonly averagedAgents?: number
  /** Of the whole plan so far. */
  readonly events?: ShownEvents
  /** Sentences about a rate or a latency that hasn't held in this stage. */
  readonly trends?: readonly string[]
}

/** What the running stage adds to an agent's lane. */
export interface LaneNow {
  readonly name: string
  readonly spans: readonly Span[]
  readonly marks: readonly Mark[]
}
