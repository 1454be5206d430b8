/** What a row of the table of diagnostics has, and how it becomes an entry of `stages[].diagnostics`. Pure. */

import { type DiagnosticRule, type DiagnosticValues, fillIn, type ValuesOf } from '../../io/mod.ts'
import type { StageDiagnostic } from './answer-schema.ts'

export interface Rule extends DiagnosticRule {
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

/** The compiler refuses a diagnostic that lacks a value of its sentence. */
export type Diagnose<Rules extends Readonly<Record<string, Rule>>> = <Code extends keyof Rules & string>(
  code: Code,
  values: Omit<ValuesOf<Rules[Code]>, 'agents' | 'was'>,
  agents?: readonly string[],
) => StageDiagnostic

export function diagnoserOf<Rules extends Readonly<Record<string, Rule>>>(rules: Rules): Diagnose<Rules> {
  return (code, values, agents = []) => diagnosticOf(rules[code], code, values as DiagnosticValues, agents)
}

/** `rule`: undefined for a code of a later release. `who`: how to name the agents. */
export function diagnosticOf(
  rule: Rule | undefined,
  code: string,
  values: DiagnosticValues,
  agents: readonly string[],
  who: string = agents.join(', '),
): StageDiagnostic {
  const { severity, text, advice = '' } = rule ?? { severity: 'warning', text: code }
  const template = agents.length === 0 || text.includes('{agents}') ? text : `{agents}: ${text}`
  const all = { ...values, agents: who, was: agents.length === 1 ? 'was' : 'were' }
  return { code, severity, agents: [...agents], values, text: fillIn(template, all), advice: fillIn(advice, all) }
}
