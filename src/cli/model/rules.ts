/** What the rows of the tables of diagnostics and causes have, and how they become diagnostics and claims. Pure. */

import { type DiagnosticRule, type DiagnosticValues, fillIn, knownValues, type ValuesOf } from '../../io/mod.ts'
import type { StageDiagnostic, Verdict } from './answer-schema.ts'
import type { Claim } from './check-schema.ts'

export interface Rule extends DiagnosticRule {
  /** Makes the parts of `text` that depend on the values. Folders of format 4 or older have only these parts, and not their values. */
  readonly phrases?: (values: never) => Readonly<Record<string, string>>
  /** Diagnostics with the same cause make one warning: the one that stands first in the table. */
  readonly cause?: string
  /** Its numbers only make sense together, so those of several stages aren't joined into ranges. */
  readonly isExact?: true
  /** If it is about the same agents as a diagnostic with this code, it only adds a sentence to that warning. */
  readonly follows?: string
  /** That sentence, in the row of the cause. `{them}` agrees with the agents. */
  readonly consequence?: string
  /** Its numbers add up over stages, instead of becoming ranges. `keys`: the values that must be equal for that. */
  readonly total?: { readonly keys: readonly string[]; of(all: readonly DiagnosticValues[]): DiagnosticValues }
  /** If its agents are too many to name, the warning lists those with the highest of this value. */
  readonly worstBy?: string
  /** A limit that is shown even for a stage that only sets up, because it isn't about the speed of that stage. */
  readonly isAboutRun?: true
  /** It follows from any early end of a plan, so the sentence about that end replaces it. */
  readonly followsEnd?: true
  /** It changes no verdict, but answers a question of the user, so a warning stands among the checks, and a note below its stage. */
  readonly isAnswer?: true
  /** A figure means something else than usual, so comparisons with other runs say it. */
  readonly changesMeaning?: true
}

/** The start of a rule about operations that failed, or about missing work. */
export const failure = { severity: 'error', effect: 'degraded', isExact: true } as const

type OwnValues<Own extends Rule> = Own extends { phrases(values: infer Values): infer Phrases }
  ? Omit<ValuesOf<Own>, keyof Phrases | 'agents' | 'was'> & Values
  : Omit<ValuesOf<Own>, 'agents' | 'was'>

/** The compiler refuses a diagnostic that lacks a value of its sentence. */
export type Diagnose<Rules extends Readonly<Record<string, Rule>>> = <Code extends keyof Rules & string>(
  code: Code,
  values: OwnValues<Rules[Code]>,
  agents?: readonly string[],
) => StageDiagnostic

export function diagnoserOf<Rules extends Readonly<Record<string, Rule>>>(rules: Rules): Diagnose<Rules> {
  return (code, values, agents = []) => diagnosticOf(rules[code], code, knownValues(values as DiagnosticValues), agents)
}

/** `rule`: undefined for a code of a later release. `who`: how to name the agents. */
export function diagnosticOf(
  rule: Rule | undefined,
  code: string,
  facts: DiagnosticValues,
  agents: readonly string[],
  who: string = agents.join(', '),
): StageDiagnostic {
  const { severity, text, advice = '' } = rule ?? { severity: 'warning', text: code }
  const template = agents.length === 0 || text.includes('{agents}') ? text : `{agents}: ${text}`
  // Programs may read the phrases among the values of a diagnostic, so they stay there.
  const values = { ...facts, ...rule?.phrases?.(facts as never), ...facts }
  const all = { ...values, agents: who, was: agents.length === 1 ? 'was' : 'were' }
  return { code, severity, agents: [...agents], values, text: fillIn(template, all), advice: fillIn(advice, all) }
}

/** A template as in a diagnostic, or a function of the values. */
type Sentence = string | ((values: never) => string)

/** A row of the table of causes. An empty list of checks stands for any check. */
export interface CauseRule extends Pick<Rule, 'breaks' | 'doubts' | 'advice' | 'followsEnd' | 'direction'> {
  /** The checks that it is evidence for. */
  readonly proves?: readonly string[]
  /** Its weight in the verdict. Default: what the table of checks says for its result. */
  readonly verdict?: Verdict
  readonly text: Sentence
  /** What reports show in place of `text`. */
  readonly line?: Sentence
  /** What the manual says in place of `text`. A function needs it. */
  readonly when?: string
  /** It only sums up the diagnostics of its check. Reports show those in its place, with its weight. */
  readonly sumsUp?: true
}

/** The starts of rows about these checks, by their result. */
export function rowsAbout(...checks: readonly string[]) {
  return { held: { proves: checks }, unchecked: { doubts: checks }, broken: { breaks: checks } }
}

/** What a cause says about the check with this name. */
export function resultOf({ proves, breaks, doubts }: CauseRule, name: string): Claim['result'] {
  if (proves !== undefined) return 'held'
  return doubts === undefined || breaks?.includes(name) ? 'broken' : 'unchecked'
}

type ValuesFor<Text> = Text extends (values: infer Values) => string
  ? Values
  : Omit<ValuesOf<{ severity: 'note'; text: Text & string }>, 'agents'>

/** The compiler refuses a claim that lacks a value of its sentence. `more.name`: its check, if its row has several. */
export type Claimer<Rules extends Readonly<Record<string, CauseRule>>> = <Code extends keyof Rules & string>(
  code: Code,
  values: ValuesFor<Rules[Code]['text']>,
  more?: Partial<Omit<Claim, 'result' | 'code' | 'values'>>,
) => Claim

export function claimerOf<Rules extends Readonly<Record<string, CauseRule>>>(rules: Rules): Claimer<Rules> {
  return (code, values, more = {}) => {
    const rule = rules[code] as CauseRule
    const name = more.name ?? (rule.proves ?? rule.breaks ?? rule.doubts)?.[0] ?? 'complete'
    return { ...more, name, result: resultOf(rule, name), code, values: knownValues(values as DiagnosticValues) }
  }
}
