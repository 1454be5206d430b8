/** Tables, sentences and charts, ready to show. The terminal, the page and Markdown only lay them out. Data only. */

import type { Unit, Verdict } from '../criteria/answer-schema.ts'
import type { EventKind } from '../criteria/event-fields.ts'
import type { Table, Tone, TonedText } from '../criteria/table.ts'
import type { ServerEvidence } from '../results/finding/types.ts'
import type { ShownSweep } from './study/chart-types.ts'

export type * from '../criteria/table.ts'

export interface Chart {
  readonly title: string
  /** The rest of the load, so that a saved picture stands by itself: "4 KiB gets, 2 agents". */
  readonly load?: string
  readonly x: ChartX
  readonly y: { readonly title?: string; readonly unit: Unit; readonly isLogarithmic?: boolean }
  readonly lines: readonly ChartLine[]
  /** What the rings around points mean. */
  readonly tones?: readonly { readonly tone: Tone; readonly label: string }[]
  /** A horizontal line. */
  readonly limit?: { readonly y: number; readonly label: string }
  /** A shaded area. */
  readonly band?: {
    readonly from: number
    readonly to: number
    readonly low: number
    readonly high: number
    readonly label: string
  }
}

export interface ChartX {
  readonly title: string
  /** With labels, the x of a point is the index of its label. */
  readonly labels?: readonly string[]
  /** Where each label is on the axis, in ascending order. Default: at equal distances. */
  readonly positions?: readonly number[]
  /** Without labels. Default: ops/s. With `s`, a point stands for the time since the point before it. */
  readonly unit?: Unit
}

export interface ChartLine {
  readonly label: string
  readonly points: readonly ChartPoint[]
  /** Indexes of its colour and of its dashes. Default: its own index, for both. */
  readonly style?: { readonly colour: number; readonly dashes: number }
}

export interface ChartPoint {
  readonly x: number
  readonly y: number
  /** Written beside the point. */
  readonly text: string
  readonly isStrong: boolean
  /** The colour of a ring around it. */
  readonly tone?: Tone | undefined
  /** Its load, if x doesn't say it: "depth 8". */
  readonly step?: string
  /** What y would be if each agent did as much as in the first point of its line. */
  readonly ideal?: number
}

/** A value with its meaning: "2.06 s", "longest pause". */
export interface Figure {
  readonly value: string
  readonly label: string
  /** Both, as part of a sentence. */
  readonly text: string
}

/** What a stage, or one of its parts, found. */
export interface ShownAnswer {
  readonly name: string
  /** What the stage did. */
  readonly description: string
  readonly tone: Tone
  /** The headline first. */
  readonly figures: readonly Figure[]
  /** How the answer came about: the median, the steady rounds, the knee. */
  readonly sentences: readonly TonedText[]
  /** Its iterations or steps. Null if it ran once, and is a row of `Overview.stages`. */
  readonly table: Table | null
  /** Of its runs or rounds. */
  readonly chart: Chart | null
  /** Whether that row and its line in `Overview.headlines` say everything. */
  readonly isPlain: boolean
}

export interface Badge {
  readonly text: string
  readonly mark: string
  readonly tone: Tone | 'running'
}

/** The one line of a measured stage, or of one of its parts or loads. */
export interface Headline {
  readonly name: string
  /** The name of its stage, if this line has the stage's answer under the name of a size or a load. */
  readonly answers?: string
  /** Block size and depth of one agent: "4 KiB x 32". "~" marks a mean size. Empty if unknown. */
  readonly load: string
  /** Null if nothing was measured. */
  readonly figure: Figure | null
  /** The first of its notes has the figure too. */
  readonly isStated?: true
  /** Its figures lack the work of some agents. A note says how many they have. */
  readonly lacksAgents?: true
  /** "12,700 ops/s", if the figure isn't a rate itself. Otherwise empty. */
  readonly rate: string
  /** Empty if unknown. */
  readonly p99: string
  /** "9,000 ops/s at concurrency 8", if the knee of its curve is another step. A note says it too. */
  readonly knee?: string
  readonly tone: Tone
  /** What belongs to the figure: the answer of an audit, the step of a curve, missing work. */
  readonly notes: readonly TonedText[]
}

/** What limited some stages, with the advice that follows from it, or that caches answered them. */
export interface ShownFinding {
  readonly text: string
  /** The terminal leaves out an unknown limit. */
  readonly isKnown: boolean
}

/** A reason for the verdict. Its text names its stages. It has no tone if it is only listed. */
export interface ShownCheck extends TonedText {
  /** Of the cause that it tells. */
  readonly code?: string
  /** Of the checks in summary.json that it stands for. None for a slow host. */
  readonly names: readonly string[]
  readonly result: 'held' | 'unchecked' | 'broken'
  /** What it means for the verdict. */
  readonly verdict: Verdict
  /** ✓ held; ? unchecked; ! broken, and the results are doubtful; ✗ broken, and the run did not pass. */
  readonly mark: string
  /** It says why the plan didn't complete. */
  readonly isEnd?: boolean
  /** It sums up the lines that had no room. */
  readonly isRest?: boolean
}

export interface ShownDiagnosis {
  readonly causes: readonly (TonedText & { readonly cause: string; readonly loads: string })[]
  /** One for each load. */
  readonly tables: readonly Table[]
}

/** An event, for a mark in a chart. */
export interface EventMark extends TonedText {
  /** Unix time on the leader's clock, ms. */
  readonly at: number
  readonly ms: number
  readonly sequence: number
  readonly kinds: readonly EventKind[]
}

/** The longest events of a run, in the order of time. */
export interface ShownEvents {
  /** Of all events, also those that the table lacks. */
  readonly count: number
  /** "12 events", "The 500 longest of 731 events". */
  readonly title: string
  readonly table: Table
  /** One for each row of the table. */
  readonly marks: readonly EventMark[]
}

/** What the clients and the servers did for each measured row. */
export interface ShownMachines {
  readonly table: Table
  /** The terminal only shows them in a run with `--servers`, and in fewer columns. It has no rows otherwise. */
  readonly brief: Table
  /** For the findings: one for each row that has servers. */
  readonly evidence: readonly ServerEvidence[]
  /** Which figures are missing. */
  readonly sentences: readonly string[]
  /** For the page: what the figures contain. */
  readonly notes: readonly string[]
}

/** The results of a run, as all outputs show them. */
export interface Overview {
  /** The plan's name, or else that of the run. */
  readonly title: string
  /** `word`: "NOT MET". `unchecked`: only if that is all that the run lacks. */
  readonly verdict: Badge & { readonly word: string; readonly unchecked?: string }
  /** Expectations and promises, every other check that didn't hold, and slow hosts. The weightiest comes last. */
  readonly checks: readonly ShownCheck[]
  /** At most five lines of `checks`, the weightiest first. If there are more, the last one sums up the rest. */
  readonly reasons: readonly ShownCheck[]
  readonly events: ShownEvents
  readonly diagnosis?: ShownDiagnosis
  /** Missing if no counter of a machine is known. */
  readonly machines?: ShownMachines | undefined
  readonly headlines: readonly Headline[]
  /** They stand directly below the figures. */
  readonly findings: readonly ShownFinding[]
  /** How many agents began the run. Rates are their total, and depths those of one. */
  readonly agents: number
  /** The agents of the stages in which some were slow. It may have no rows. */
  readonly hosts: Table
  readonly answers: readonly ShownAnswer[]
  /** Measured stages that ran once. */
  readonly stages: Table
  /** Endpoints, times to first byte, and so on. None is empty. */
  readonly tables: readonly Table[]
  /** Iterations that weren't a plain success, and whose work they contain. */
  readonly incomplete: readonly TonedText[]
  /** Stages that only set up or clean up. */
  readonly setUp: readonly { readonly name: string; readonly time: string; readonly description: string }[]
  /** What the storage is, and how much of the load reached it. */
  readonly facts: readonly string[]
  /** The warnings that neither `checks` nor `events` has. */
  readonly remarks: readonly string[]
}

export interface ShownRecord {
  readonly verdict: Overview['verdict']
  readonly storage: readonly string[]
  /** Of the test; empty if no stage began. */
  readonly date: string
  readonly table: Table
  /** The steps of each load curve. */
  readonly curves: readonly Table[]
  /** Why runs didn't pass, and what they couldn't check. */
  readonly notes: readonly TonedText[]
  readonly runs: readonly { readonly name: string; readonly tested: readonly Tested[] }[]
}

/** One kind of fact about a run, such as its hosts. */
export interface Tested {
  readonly title: string
  readonly lines: readonly string[]
}

/** One figure of one group. Texts that don't apply are empty. */
export interface ShownCell {
  readonly value: string
  readonly change: string
  readonly interval: string
  readonly answer: string
  readonly tone?: Tone | undefined
}

export interface ShownGrid {
  /** Its cells have no intervals and no answers. */
  readonly isUnjudged?: true
  /** The baseline first. */
  readonly columns: readonly string[]
  readonly rows: readonly {
    readonly stage: string
    readonly op: string
    readonly figure: string
    readonly cells: readonly ShownCell[]
  }[]
}

export interface BarChart {
  readonly title: string
  /** The whole load in words. Empty if it is unknown. */
  readonly load: string
  readonly note: string
  readonly bars: readonly {
    readonly label: string
    readonly value: number
    readonly interval: { readonly low: number; readonly high: number } | null
    /** The value with its unit. */
    readonly text: string
    readonly difference: TonedText
    readonly isBest: boolean
    readonly isFailed: boolean
  }[]
}

export interface ComparedCharts {
  /** Each load in words, by the name of its rows. */
  readonly loads: Readonly<Record<string, string>>
  readonly sweeps: readonly ShownSweep[]
  /** For each load, its rate over time and its latency by percentile. */
  readonly overTime: readonly ShownSweep[]
  readonly percentiles: readonly Chart[]
}

export interface ShownComparison extends Omit<ComparedCharts, 'loads'> {
  readonly title: string
  /** Which group is the best, or what has changed. */
  readonly sentence: TonedText
  /** The change of each headline over time. It has no rows for two runs, or for different tests. */
  readonly headlines: Table
  /** Null if nothing was to be judged. */
  readonly verdict: Badge | null
  /** The reasons for the verdict. */
  readonly judged: readonly { readonly title: string; readonly items: readonly string[] }[]
  /** How to read the table, and what to run next. */
  readonly notes: readonly string[]
  /** A line for each column. */
  readonly columns: readonly string[]
  /** A line for each run. `report`: the URL of its report, relative to the page; missing if it has none. */
  readonly runs: readonly { readonly text: string; readonly report?: string | undefined }[]
  /** The lines of `paceline load` that made the runs, each once. */
  readonly lines: readonly string[]
  /** Why the runs may not be comparable. */
  readonly warnings: readonly string[]
  /** A line for each setting that differs. */
  readonly settings: readonly string[]
  readonly grid: ShownGrid
  /** The same for a spreadsheet, with a head. */
  readonly numbers: readonly (readonly (string | number | null)[])[]
  /** Null unless a run has read servers. `lacks`: which servers are missing. `notes`: what the figures contain, for the page. */
  readonly machines:
    | (Pick<ShownComparison, 'grid' | 'numbers' | 'notes'> & {
        readonly title: string
        readonly lacks: readonly string[]
      })
    | null
  readonly bars: readonly BarChart[]
  /** Trends over many runs. */
  readonly charts: readonly Chart[]
}
