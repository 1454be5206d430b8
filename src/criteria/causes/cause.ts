/** What a cause is, how code states one, and how it becomes a sentence. It knows no table, so that the kinds can use it. Pure. */

import {
  type CauseRow,
  type CauseRows,
  type CauseValues,
  fillIn,
  type Input,
  knownValues,
  type ValuesOf,
} from '../../work/results/cause-row.ts'
import type { Check, IterationCause } from '../check-schema.ts'

/** A fact with a code and values. `limit`, `value` and `unit` become those of its check. */
export interface Cause extends IterationCause, Pick<Check, 'limit' | 'value' | 'unit' | 'isLowerBound'> {
  /** The one check that it is about, such as `get.p99_below`. Default: all `checks` of its row. */
  readonly check?: string
  /** Names of the iterations that it is about. Default: its whole stage. */
  readonly iterations?: readonly string[]
  /** Only of a bottleneck: the endpoints that it is about, or the other servers and disks of which the same is true. */
  readonly places?: readonly string[]
}

type About = Partial<Omit<Cause, 'code' | 'values' | 'agents' | 'excuse'>> & { readonly agents?: readonly string[] }

export type CauseMaker<Rows extends CauseRows> = <Code extends keyof Rows & string>(
  code: Code,
  values: ValuesOf<Rows[Code]>,
  about?: About,
) => Cause

/**
 * Returns a `causeOf` function that makes causes (a code with its values) for one table of rows. The compiler refuses other codes, and a
 * cause that lacks a value of its sentence.
 */
export function causeMakerOf<Rows extends CauseRows>(): CauseMaker<Rows> {
  return (code, values, { agents = [], ...about } = {}) => ({
    code,
    agents: [...agents],
    values: knownValues(values as CauseValues),
    ...about,
  })
}

/** The start of a row about operations that failed, or about missing work. */
export const failure = {
  checks: ['complete'],
  result: 'broken',
  effect: 'degraded',
  severity: 'error',
  merge: 'never',
} as const

/**
 * Returns the fields `checks` and `result` for rows of the table of causes that are about these checks: one set each for held, unchecked
 * and broken.
 */
export function rowsAbout(...checks: readonly string[]) {
  return {
    held: { checks, result: 'held' },
    unchecked: { checks, result: 'unchecked' },
    broken: { checks, result: 'broken' },
  } as const
}

export interface Sentence {
  readonly text: string
  /** May be empty. */
  readonly advice: string
}

/** The words for a cause's agents, or their number in words if they are `all` agents of the run. */
export type Who = string | { readonly all: string }

/**
 * Returns the text and the advice of a cause, by filling its values into its row. Without a row, as for a code of a later release, or if
 * the values don't fit, the text is the code with its values. `who`: how to name the agents.
 */
export function sentenceFrom(row: CauseRow | undefined, cause: Cause, who: Who): Sentence {
  const { code, values, agents } = cause
  const bare = { text: `${code} ${JSON.stringify(values)}`, advice: '' }
  if (row === undefined) return bare

  try {
    const [atStart, inside] = typeof who === 'string' ? [who, who] : [`All ${who.all} agents`, `all ${who.all} agents`]
    const isAtStart = typeof row.text === 'string' && row.text.startsWith('{agents}')
    const words = {
      agents: isAtStart ? atStart : inside,
      was: agents.length === 1 ? 'was' : 'were',
      ...withPhrases(row, values),
    }
    const text = typeof row.text === 'string' ? fillIn(row.text, words) : row.text(values as never)
    const prefix = agents.length > 0 && followsAgents(row) ? `${atStart}: ` : ''
    const advice = row.adviceFor?.[values.input as Input] ?? row.advice ?? ''
    return { text: prefix + text, advice: fillIn(advice, words) }
  } catch {
    // The values may come from a file, so they may not be those that the sentence needs.
    return bare
  }
}

/** As in "agent-2: Only 40 of 100 ops/s were reached". */
function followsAgents({ severity, text, merge }: CauseRow): boolean {
  const isTotalOfAll = typeof merge === 'object' && 'total' in merge
  const namesThem = typeof text === 'string' && text.includes('{agents}')
  return severity !== undefined && !isTotalOfAll && !namesThem
}

/**
 * Returns a cause's values plus the phrases that `row.phrases` derives from them, to fill into its sentence. A value wins over a phrase of
 * the same name, because old result folders have phrases among their values.
 */
export function withPhrases(row: CauseRow | undefined, values: CauseValues): CauseValues {
  return { ...values, ...row?.phrases?.(values as never), ...values }
}

/** Joins the text of a sentence and its advice, if it has any. */
export function withAdvice({ text, advice }: Sentence): string {
  return advice === '' ? text : `${text}. ${advice}`
}
