/** What a comparison has decided, as `--json` prints it. The views only lay it out. Data only. */

import type { Load, Unit, Verdict } from '../../criteria/mod.ts'
import type { ComparedCharts, Tone } from '../shown.ts'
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
  /** From the baseline. Null for the baseline, if that lacks the figure, if either has `hasFewOps`, and in stages that only set up. */
  readonly difference: Difference | null
  /** It is a percentile with too few operations, so the views for people don't show it. */
  readonly hasFewOps?: true
  /** Its column is doubtful, but all runs that have this row passed. */
  readonly hasPassed?: true
}

export interface TableRow {
  /** Its phase, with the values that make its rows: "get-4KiB-8". */
  readonly stage: string
  /** The same for people. */
  readonly title: string
  /** The parts that its runs have in common. */
  readonly load: Load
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
  /** The baseline first. */
  readonly columns: readonly TableColumn[]
  readonly rows: readonly TableRow[]
  /** With a value for each column. */
  readonly settings: readonly DifferingSetting[]
  /** Index of the column that is surely the best; null if none is. */
  readonly best: number | null
  /** Index of the row that the first sentence begins with. */
  readonly leadingRow: number | null
  /** What the intervals can't see, and what to run. */
  readonly notes: readonly string[]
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

export interface Comparison {
  /** In order of time. */
  readonly runs: readonly ComparedRun[]
  /** The groups side by side. */
  readonly table: ComparedTable
  /** The first sentence, and what changed over time. */
  readonly trend: Trend
  /** Why the runs may not be directly comparable. */
  readonly warnings: readonly string[]
  /** Only with `--fail-above`. */
  readonly judgement?: Judgement
  /** The exit code of the command. */
  readonly exit: number
  /** Only if a run has read servers. */
  readonly machines?: readonly ComparedMachines[]
  /** Only for the page: `--json` leaves it out. */
  readonly drawn: ComparedCharts
}

/** What the machines did for one load. Each list has an item for each column of the table. */
export interface ComparedMachines extends Pick<TableRow, 'stage' | 'title'> {
  /** By the figure's title in CSV files: the median of the column's runs. Null if none of them has it. */
  readonly figures: Readonly<Record<string, readonly (number | null)[]>>
  /** The servers that weren't read for all of the time. */
  readonly missing: readonly (readonly string[])[]
}

/** `unmeasured`: these runs can't show whether the storage got worse. `failed`: something couldn't be compared at all. */
export type GateVerdict = 'passed' | 'doubtful' | 'unmeasured' | 'failed' | 'not_met'

export interface Judgement {
  /** Changes up to this share are accepted: 0.1 for 10 %. */
  readonly limit: number
  readonly verdict: GateVerdict
  /** The rows that are worse by more than the limit, or may be so. The gravest comes first. */
  readonly changes: readonly JudgedChange[]
  /** Sentences: what couldn't be judged. Missing if everything was. */
  readonly unjudged?: readonly string[]
}

/**
 * - `worse`: by more than the limit, and by more than equal runs vary.
 * - `disturbed`: the client was disturbed in the worse run, or in all runs of the baseline.
 * - `unsteady`: a rate has halved, but its interval includes 0.
 * - `few_operations`: a percentile is worse, but has too few operations.
 * - `noise`: equal runs vary as much.
 * - `unknown`: the runs are too short to tell, or their formats count differently.
 */
export type ChangeVerdict = 'worse' | 'disturbed' | 'unsteady' | 'few_operations' | 'noise' | 'unknown'

export interface JudgedChange extends Pick<TableRow, 'stage' | 'op' | 'name'>, Pick<Difference, 'change' | 'interval'> {
  readonly verdict: ChangeVerdict
  /** The share by which equal runs may differ, 0.04 for 4 %. Missing if it isn't known. */
  readonly noise?: number
  /** The runs counted in different ways, which may explain or hide any change. */
  readonly mayBeOfFormat?: true
  /** Only if `disturbed`, for each such run: "in B, agent-1 was stalled for 9 s". */
  readonly interference?: readonly string[]
}

export interface Trend {
  /** One sentence of at most 40 words. */
  readonly text: string
  /** Its end, in brief: the loads differ, or results are missing. */
  readonly caveat?: string
  /** Missing if nothing changed. */
  readonly tone?: Tone | undefined
  /** Empty unless the runs are one test over time. */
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
