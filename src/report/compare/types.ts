/** What a comparison has decided, as `--json` prints it. The views only lay it out. Data only. */

import type { Load, Unit, Verdict } from '../../criteria/mod.ts'
import type { Chart, ComparedCharts, Tone } from '../shown.ts'
import type { Curve } from './released-curves.ts'
import type { Interval } from './statistics.ts'
import type { DifferingSetting } from './table/settings.ts'

/** `unknown`: these runs can't tell. */
export type Finding = 'better' | 'worse' | 'same' | 'unknown'

/** What an interval comes from. Only `runs` sees how much runs vary. */
export type Source = 'runs' | 'repeat' | 'seconds'

export interface Difference {
  /** -0.15 for 15 % less; null if it rose from 0. */
  readonly change: number | null
  /** The 95 % interval of `change`, and its source. Both are null if the runs are too short. */
  readonly interval: Interval | null
  readonly source: Source | null
  readonly answer: Finding
  /** It is better or worse even after the correction for the number of rows and groups. */
  readonly isSure: boolean
}

export interface TableColumn {
  readonly name: string
  /** Indexes of the comparison's runs. */
  readonly runs: readonly number[]
  /** A failed column never wins. */
  readonly state: 'passed' | 'doubtful' | 'failed'
}

export interface TableCell {
  readonly value: number
  /** The 95 % interval of the value, and its source. */
  readonly interval: Interval | null
  readonly source: Source | null
  /** From the baseline. Null for the baseline, if that lacks the figure, and in stages that only set up. */
  readonly difference: Difference | null
  /** Its column is doubtful, but all runs that have this row passed. */
  readonly hasPassed?: true
}

export interface TableRow {
  /** Its phase, with the values that make its rows: "get-4KiB-8". */
  readonly stage: string
  /** The same for people. Missing in comparisons that were saved by older releases, as is `load`. */
  readonly title?: string
  /** The parts that its runs have in common. */
  readonly load?: Load
  readonly op: string
  readonly metric: string
  readonly name: string
  readonly unit: Unit
  /** `twin`: the other rate of equally large operations, which says the same. */
  readonly role: 'headline' | 'further' | 'twin' | 'setup'
  /** One for each column; null if it lacks the figure. */
  readonly cells: readonly (TableCell | null)[]
}

export interface ComparedTable {
  /** If all runs are one group, they are the columns. */
  readonly of: 'groups' | 'runs'
  /** The runs are one test over time, so their trend means something. */
  readonly isOverTime: boolean
  /** The baseline first. */
  readonly columns: readonly TableColumn[]
  readonly rows: readonly TableRow[]
  /** With a value for each column. */
  readonly settings: readonly DifferingSetting[]
  /** Index of the column that is surely the best; null if none is. */
  readonly best: number | null
  /** Index of the row that the first sentence begins with. */
  readonly leadingRow: number | null
  /** What `--fail-above` judges: "new against old". */
  readonly judged: string
  /** What the intervals can't see, and what to run. */
  readonly notes: readonly string[]
  /** The usual view of each sweep, and the percentiles of each load. */
  readonly charts: readonly Chart[]
}

export interface ComparedRun {
  readonly name: string
  /** Name of its result folder, if it was read from one. */
  readonly folder?: string
  readonly label?: string
  /** The line of `paceline load`, as it was typed. */
  readonly line?: string
  readonly status: string
  readonly verdict: Verdict
  readonly agents: number
  /** Start of its first stage: UTC, ms; null if unknown. */
  readonly startedAt: number | null
}

export interface ComparedRow {
  readonly stage: string
  readonly op: string
  readonly measure: string
  readonly base: number
  readonly other: number
  /** `other` divided by `base`; null if `base` is 0. */
  readonly ratio: number | null
}

export interface Comparison {
  readonly base: ComparedRun
  readonly other: ComparedRun
  /** All runs, from `base` to `other`. */
  readonly runs: readonly ComparedRun[]
  readonly rows: readonly ComparedRow[]
  readonly stages: readonly ComparedStage[]
  /** For each mix, the rate of all its operations together. */
  readonly totals?: readonly ComparedStage[]
  /** Load curves that the first and the last run have in common. */
  readonly curves: readonly ComparedCurve[]
  /** What changed in the plan from the first run to the last. */
  readonly changes: readonly string[]
  /** Why the runs may not be directly comparable. */
  readonly warnings: readonly string[]
  /** Sentences: what the first run measured and the last run didn't, so that it can't be judged. */
  readonly unjudged: readonly string[]
  /** The first sentence, and what changed over time. Missing in comparisons that were saved by older releases. */
  readonly trend?: Trend
  /** The groups side by side. Missing in comparisons that were saved by older releases. */
  readonly table?: ComparedTable
  /** Only if a run has read servers. */
  readonly machines?: readonly ComparedMachines[]
  /** Only for the page: `--json` leaves it out. */
  readonly drawn?: ComparedCharts
}

/** What the machines did for one load. Each list has an item for each column of the table. */
export interface ComparedMachines extends Required<Pick<TableRow, 'stage' | 'title'>> {
  /** By the figure's title in CSV files: the median of the column's runs. Null if none of them has it. */
  readonly figures: Readonly<Record<string, readonly (number | null)[]>>
  /** The servers that weren't read for all of the time. */
  readonly missing: readonly (readonly string[])[]
}

export interface ComparedCurve {
  readonly name: string
  readonly setting: string
  readonly base: Curve
  readonly other: Curve
}

/** One operation of a stage, in all runs. */
export interface ComparedStage {
  readonly stage: string
  /** `all` for metrics of the stage as a whole. */
  readonly op: string
  /** False for stages that prepare the storage or clean it up, and for rounds before runs. */
  readonly isMeasured: boolean
  readonly measures: readonly ComparedMeasure[]
}

export interface ComparedMeasure extends JudgedDifference {
  /** `IOPS`, `Throughput`, `p50`, `p99`, `Errors`, or the title of another metric. */
  readonly name: string
  readonly metric: string
  readonly unit: Unit
  /** Whether this kind of stage is judged by it. */
  readonly isJudged: boolean
  /** Null for runs without it. */
  readonly values: readonly (number | null)[]
  readonly answer?: Finding
  /** From five runs on: the newest level against the oldest, if they differ. `hasRecovered`: the newest run is surely better again. */
  readonly level?: JudgedDifference & { readonly hasRecovered: boolean }
}

export interface JudgedDifference {
  /** Between the runs that `--fail-above` judges, -0.15 for 15 % less; null if it can't be calculated. */
  readonly change: number | null
  /** The share by which equal runs may differ, 0.04 for 4 %. Missing if it isn't known. */
  readonly noise?: number
  /** The runs counted in different ways, which may explain or hide any change. */
  readonly mayBeOfFormat?: true
  /** It can't say "can't tell", which `answer` can. */
  readonly verdict: 'better' | 'worse' | 'same'
}

export interface Trend {
  /** One sentence of at most 40 words. */
  readonly text: string
  /** Its end, in brief: the loads differ, or results are missing. */
  readonly caveat?: string
  /** Missing if nothing changed. */
  readonly tone?: Tone | undefined
  readonly series: readonly Series[]
}

/** One metric of a measured stage, or of one of its steps, in all runs. */
export interface Series {
  readonly stage: string
  /** Only for the answer of a load curve: the steps that gave it in any run, such as "concurrency 8 or concurrency 16". */
  readonly step?: string
  /** Only in a mix: its operation. */
  readonly op?: string
  readonly metric: string
  readonly unit: Unit
  readonly isHeadline: boolean
  /** Null for runs without it. */
  readonly values: readonly (number | null)[]
  /** The share by which equal runs may differ; null if it isn't known. */
  readonly noise: number | null
  /** In order of time. `since` is an index of the runs. */
  readonly changes: readonly Change[]
}

export interface Change {
  /** `step`: to a new level; `drift`: little by little; `newest`: only the newest run differs, so it may be an outlier. */
  readonly kind: 'step' | 'drift' | 'newest'
  /** Index of the first run that shows it. */
  readonly since: number
  /** The levels before and after it. */
  readonly from: number
  readonly to: number
}
