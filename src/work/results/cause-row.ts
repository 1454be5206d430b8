/** A cause is a fact with a code and values. Its row in the table of causes says what it means, and how people are told. Pure. */

import { formatCount } from '../../shared/format.ts'

/** What the user has run: a plan, a line of `paceline load`, a fio job file, or a log for a replay. Each has its own settings. */
export type Input = 'plan' | 'line' | 'job' | 'log'

export type CauseValues = Readonly<Record<string, string | number>>

/**
 * How a figure may differ from what the storage can do. `better`: a cache answered, for example. `worse`: the client was busy.
 * `none`: there is no evidence of a difference, as when counters are missing.
 */
export type Direction = 'better' | 'worse' | 'either' | 'none'

/** All that judging may read of a row. */
interface Meaning {
  /** The checks that it is evidence about. A cause without any changes no verdict. */
  readonly checks?: readonly string[]
  /** What it says about them. */
  readonly result?: 'held' | 'unchecked' | 'broken'
  /** Its weight in the verdict. Default: what the table of checks says for that result. `passed`: it is only listed. */
  readonly verdict?: 'passed' | 'doubtful' | 'not_met' | 'unfinished' | 'failed' | 'data_lost'
  /** What it means for an acceptance record. Default: `either`. A row that leaves the verdict `passed` must say it. */
  readonly direction?: Direction
  /** The `outcome` of its iteration. `degraded`: operations failed or work is missing. */
  readonly effect?: 'degraded' | 'failed'
  /** The kind of disturbance that it is about. Only such a cause can be the result of a fault that the user asked for. */
  readonly tells?: 'pause' | 'errors' | 'slow' | 'absence'
  /**
   * The load was lighter than planned, so all limits of the stage are unchecked. `rate`: it has missed its rate, and not only in a fault.
   * `space`: it has ended early.
   */
  readonly voidsLimits?: 'rate' | 'space'
}

interface Wording {
  /**
   * A function of the values, or a template: `{name}` stands for a value, `{name:}` for "1,000", and `{name:lane}` for "1 lane" or
   * "3 lanes". `{name:it|them}` is only the word that agrees with the value.
   * `{agents}` stands for the agents of the cause, and `{was}` agrees with them.
   */
  readonly text: string | ((values: never) => string)
  /** A few words without values, for the line about a degraded iteration. Default: the whole sentence. */
  readonly brief?: string
  /** A template that says what to do. */
  readonly advice?: string
  /** In place of `advice`, if that names keys of a plan. The cause's value `input` chooses one. */
  readonly adviceFor?: Readonly<Partial<Record<Input, string>>>
  /** Makes more values for the template from the others. `diagnostics` lists them, and up to format 4 nothing but them. */
  readonly phrases?: (values: never) => Readonly<Record<string, string>>
  /** What the manual says in place of `text`. A function needs it. */
  readonly when?: string
}

interface Display {
  /**
   * For a cause that an iteration has, and not only a check. Its sentence follows the names of its agents, unless it has `{agents}`.
   * `limit` is a warning that something other than the storage limited the speed.
   */
  readonly severity?: 'error' | 'warning' | 'limit' | 'note'
  /**
   * - `as_answer`: the user asked for it, so a warning stands among the checks, and a note below its stage.
   * - `below_row`: a warning that changes what the figures of its row stand for, so it also stands below that row.
   * - `for_run`: it isn't about the speed of its own stage, so it is shown even if that stage only sets up.
   * - `in_comparisons`: a figure means something else than usual, so a comparison with other runs says it.
   * - `with_figures`: the figures of its iteration hide something, so a note stands below every row and comparison that has them.
   * - `in_events`: the list of events tells it, so it only gets a line as a reason for the verdict.
   */
  readonly shown?: 'as_answer' | 'below_row' | 'for_run' | 'in_comparisons' | 'with_figures' | 'in_events'
  /**
   * How the causes of several agents or iterations share a line. Default: a number that differs becomes a range, "2 to 9 s".
   * - `never`: each has its own line.
   * - `worstBy`: the one with the highest of this value is the worst, and is named first. With `same`, it stands for all
   *   that agree in those values, also if their other texts differ.
   * - `total`: those that agree in the values `same` are added up.
   */
  readonly merge?:
    | 'never'
    | { readonly worstBy: string; readonly same?: readonly string[] }
    | { readonly same: readonly string[]; total(all: readonly CauseValues[]): CauseValues }
  /**
   * It gets no line of its own if one of these says the same, or the reason for it: codes of causes, names of checks, codes of limits
   * in a finding, `server_counters` if those show where the load went, or `plan_end` for the sentence about a plan that didn't complete.
   */
  readonly explainedBy?: readonly string[]
}

/** A template, or a function that chooses one by the values of its cause. */
type Template = string | ((values: CauseValues) => string)

/** How a cause that can limit a load is named. A finding, a diagnosis and a peak's `limitedBy` are views of such causes. */
export interface BottleneckRow {
  /** Its stable names in `findings` of `--json`, in `bottlenecks` of summary.json, and as `limitedBy`. */
  readonly finding?: { readonly code?: string; readonly sign?: string }
  readonly diagnosis?: 'host' | 'link' | 'endpoint' | 'path' | 'shared' | 'clients' | 'unknown'
  readonly peak?: 'storage' | 'client' | 'depth'
  /** Follows "Limit:". Missing if no part is known to be full or slow. */
  readonly what?: Template
  /** What a diagnosis has measured. */
  readonly measured?: Template
  readonly advice: Template
}

export interface CauseRow extends Meaning, Wording, Display {
  readonly bottleneck?: BottleneckRow
}

export type CauseRows = Readonly<Record<string, CauseRow>>

type NamesIn<Text> = Text extends `${string}{${infer Name}}${infer Rest}`
  ? (Name extends `${infer Counted}:${string}` ? Counted : Name) | NamesIn<Rest>
  : never

type TemplateValues<Text, Given = never> = Readonly<
  Record<Exclude<NamesIn<Text>, 'agents' | 'was' | Given>, string | number>
>

/** The values that the sentence of a row needs. The compiler refuses a cause that lacks one. */
export type ValuesOf<Row extends CauseRow> = Row extends { text(values: infer Values): string }
  ? Values
  : Row extends { phrases(values: infer Values): infer Phrases }
    ? TemplateValues<Row['text'], keyof Phrases> & Values
    : TemplateValues<Row['text']>

/** The texts and numbers among values that were read. A later release may have added values of other types. */
export function knownValues(read: Readonly<Record<string, unknown>>): Record<string, string | number> {
  const entries = Object.entries(read).flatMap(([name, value]) =>
    typeof value === 'string' || typeof value === 'number' ? [[name, value] as const] : [],
  )
  return Object.fromEntries(entries)
}

/**
 * Replaces the placeholders in a message with `values`. `{n}` is the value itself, `{n:}` groups its thousands, `{n:file}` gives "1 file"
 * or "2 files", and `{n:is|are}` gives the first word if it is 1. A missing value is empty.
 */
export function fillIn(template: string, values: CauseValues): string {
  return template.replace(/\{(\w+)(?::([\w |]*))?\}/g, (_, name: string, noun: string | undefined) => {
    const value = values[name] ?? ''
    if (noun === undefined) return String(value)
    if (noun.includes('|')) return noun.split('|')[value === 1 ? 0 : 1] ?? ''

    const count = Number.isSafeInteger(value) ? formatCount(Number(value)) : value.toLocaleString('en-US')
    return noun === '' ? count : `${count} ${noun}${value === 1 ? '' : 's'}`
  })
}
