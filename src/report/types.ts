/**
 * Everything that a report shows, for report.html and for the live page. It only imports types, so that the page's code can be checked
 * against it. Times are seconds after `origin` on one clock, unless the name says otherwise.
 */

import type { Figures } from '../criteria/stage-schema.ts'
import type { RunSummary, StageSummary } from '../criteria/summary-schema.ts'
import type { About } from '../shared/about.ts'
import type { Chart, Overview, TonedText } from './shown.ts'
import type { ShownSweep } from './study/chart-types.ts'
import type { MachinesOverTime } from './timeline/machine-types.ts'
import type { AgentSeries, ShownRange, StageSeries } from './timeline/series-types.ts'

export type { AgentSeries, LoadSeries, StageSeries } from './timeline/series-types.ts'

type Summary = Pick<RunSummary, 'run' | 'plan' | 'hash' | 'status' | 'reason' | 'unilateral' | 'storage'>

export interface ReportData extends Readonly<Summary> {
  readonly format: 1
  /** From `--label`. */
  readonly label?: string
  /** The line of `paceline load`, as it was typed. */
  readonly line?: string
  /** Tells this start of a plan from all others, also from one with the same run ID and number. Empty in old results. */
  readonly id: string
  /** Version of the program that made the report. */
  readonly madeBy: string
  /** The verdict, the answers, their tables and the warnings. */
  readonly overview: Overview
  /** The same as Markdown. */
  readonly markdown: string
  /** Start of the first stage: UTC, ms, on the first leader's clock. */
  readonly origin: number
  /** Until the last known event. */
  readonly seconds: number
  readonly agents: readonly ReportAgent[]
  /** Finished stages, in order. */
  readonly stages: readonly ReportStage[]
  /** Names of all stages of the plan, in order; empty if this version can't parse the plan. */
  readonly planned: readonly string[]
  /** Targets, file systems and hosts, in a few words. */
  readonly tested: readonly string[]
  /** The same in full, with times and versions. */
  readonly record: readonly { readonly title: string; readonly lines: readonly string[] }[]
  /** The charts over time that come first on the page. */
  readonly focus: readonly Focus[]
  readonly sweeps: readonly ShownSweep[]
  /** The whole load of each measured stage in words, by its sequence. */
  readonly loads: Readonly<Record<number, string>>
  /** The answer of a stage names slow agents, so their bars come first. */
  readonly hasSlowHosts: boolean
  /** The running stage, added by the live page; null in a result folder. */
  readonly open: OpenStage | null
  readonly leaders: readonly LeaderPeriod[]
  /** The run had a loss, a takeover or a planned fault, so the timeline is on the first screen. */
  readonly hadMeshTrouble: boolean
  /** Whether the agents' decision logs agree. Missing if nobody has compared them. */
  readonly agreement?: TonedText
  /** In order of time. */
  readonly events: readonly ReportEvent[]
  readonly series: readonly StageSeries[]
  /** Of the measured iterations. */
  readonly ranges: readonly ShownRange[]
  /** The clients and the servers in the intervals of `series`. Missing without their counters, as up to format 10. */
  readonly machines?: MachinesOverTime
  /** Missing without latencies over time, as up to format 9. */
  readonly heatMap?: HeatMap
  readonly curves: readonly LatencyCurve[]
  /** The columns of the tables of latencies. */
  readonly latencies: readonly { readonly title: string; readonly key: keyof OpFigures & `${string}Us` }[]
  /** As submitted. */
  readonly yaml: string
  /** Names of the files beside the page; empty for pages without a folder. */
  readonly files: readonly string[]
  /** How often the run was resumed. Missing if it wasn't. */
  readonly resumes?: number
  /** Sentences about the agents that may still be working after an abort. Missing if there are none. */
  readonly unconfirmed?: readonly string[]
  /** How the numbers were calculated: clocks, resolution, limits. */
  readonly notes: readonly string[]
}

export interface Focus extends Pick<Chart, 'limit'> {
  readonly sequence: number
  readonly measure: Exclude<keyof AgentSeries, 'name' | 'errors' | 'maxUs'>
}

/**
 * `took_part`: finished; `killed`: ended by `--kill`; `stopped`: still running when the plan was aborted; `unknown`: no report of its last
 * stage.
 */
export type Fate = 'took_part' | 'lost' | 'killed' | 'excluded' | 'failed' | 'stopped' | 'unknown'

export interface ReportAgent {
  readonly name: string
  readonly fate: Fate
  /** How the plan ended for it, as a sentence; empty if it finished. */
  readonly fateText: string
  /** Sequences of the stages whose results contain its work, or a part of it. */
  readonly delivered: readonly number[]
  readonly machine: About | null
  readonly spans: readonly Span[]
  readonly marks: readonly Mark[]
}

/**
 * A section of an agent's lane: `work`, `failed` and `partial` (stopped early) are its stage, `wait` the barrier after it,
 * `readying` its other time between two stages, `delayed` a planned delay, `silent` a stage without a report,
 * `away` the time until it came back, `open` the running stage.
 */
export interface Span {
  readonly kind: 'work' | 'failed' | 'partial' | 'wait' | 'readying' | 'delayed' | 'silent' | 'away' | 'open'
  readonly sequence: number
  readonly from: number
  readonly to: number
  readonly text: string
}

export interface Mark {
  readonly kind: 'lost' | 'killed' | 'excluded' | 'failed' | 'late' | 'back'
  readonly at: number
  readonly text: string
}

export interface ReportStage extends Readonly<Omit<StageSummary, 'agents'>> {
  /** The changes of the rate or the latency that the run has reported, in seconds after the start of the load. Missing if there are none. */
  readonly rateChanges?: readonly { readonly from: number; readonly until: number; readonly text: string }[]
  /** From the agreed start to the release of its barrier. */
  readonly from: number
  readonly to: number
  readonly agents: readonly AgentFigures[]
  /** False for stages that only prepare or clean up. */
  readonly isMeasured: boolean
  /** The release of its barrier, in the words of a node's log; null if there was none. */
  readonly release: string | null
  /** IOPS of the median agent; null for fewer than two. */
  readonly medianRate: number | null
}

export type OpFigures = Readonly<Figures>

type Agent = Omit<StageSummary['agents'][number], 'startedAt' | 'endedAt' | 'offsetMs'>

export interface AgentFigures extends Readonly<Agent> {
  readonly from: number
  readonly to: number
}

export interface OpenStage {
  readonly sequence: number
  readonly name: string
  readonly type: string
  readonly from: number
  readonly expectedSeconds: number | null
  readonly isUneven?: boolean
  readonly agents: readonly OpenAgent[]
}

export interface OpenAgent {
  readonly name: string
  readonly state: 'working' | 'ready' | 'failed' | 'dead' | 'excluded'
  /** Null before its first report of this stage. */
  readonly progress: {
    readonly ops: number
    readonly errors: number
    readonly opsPerSecond: number
    readonly mibPerSecond: number
    readonly p99Us: number
    /** 0..1; null while unknown. */
    readonly done: number | null
    /** Why operations failed, without object names; empty if none did. */
    readonly failure: string
  } | null
  /** Only if the agent is lost, or is running and needs attention. */
  readonly trouble?: Trouble
}

export interface Trouble {
  /** `unknown`: the page has no news of the agent, but that may be the fault of the agent that it follows. */
  readonly kind: 'dead' | 'killed' | 'silent' | 'unknown' | 'paused' | 'errors' | 'slow'
  /** Such as "silent for 12 s". */
  readonly text: string
}

/** Tells whether an agent's figures are too old to show. */
export function isUnheard(trouble: Trouble | undefined): boolean {
  return trouble?.kind === 'silent' || trouble?.kind === 'unknown'
}

export interface LeaderPeriod {
  readonly name: string
  readonly term: number
  readonly from: number
  /** Null: to the end. */
  readonly to: number | null
  /** Whether a peer saw it become leader; else `from` is the time of its first decision. */
  readonly seen: boolean
  /** Why it ended; empty if unknown. */
  readonly lostReason: string
}

export interface ReportEvent {
  readonly at: number
  readonly weight: 'plain' | 'warning' | 'bad'
  readonly text: string
}

/** The latencies of all agents together over time. */
export interface HeatMap {
  /** Bin `n` reaches from `edgesUs[n]` to the next one. */
  readonly edgesUs: readonly number[]
  readonly stages: readonly {
    readonly sequence: number
    /** Where each column begins, and where the last one ends. */
    readonly edges: readonly number[]
    /** One for each column; null without operations. */
    readonly maxUs: readonly (number | null)[]
    readonly bins: readonly (HeatBins | null)[]
  }[]
}

/** How many operations each bin has, from bin number `first` on. */
export interface HeatBins {
  readonly first: number
  readonly counts: readonly number[]
}

/** Latencies by percentile: a share of 1 - 10^(-i / CURVE_STEPS) is at or below `us[i]`; the last value is the maximum. */
export interface LatencyCurve {
  readonly sequence: number
  readonly op: string
  /** Null for all agents together. */
  readonly agent: string | null
  readonly count: number
  readonly us: readonly number[]
}

/** Points of a curve per nine: 10 from 90 % to 99 %, 10 more to 99.9 %. */
export const CURVE_STEPS = 10
