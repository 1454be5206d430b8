/** The one table of causes. `CauseRow` in src/work/results/cause-row.ts explains the keys of a row. Pure. */

import { listed } from '../../shared/format.ts'
import {
  type BottleneckRow,
  type CauseRow,
  type CauseRows,
  type CauseValues,
  fillIn,
  knownValues,
} from '../../work/results/cause-row.ts'
import { IO_CAUSES } from '../../work/results/causes.ts'
import type { Check } from '../check-schema.ts'
import { KIND_CAUSES } from '../kinds/table.ts'
import { BOTTLENECK_CAUSES } from './bottlenecks.ts'
import {
  type Cause,
  type CauseMaker,
  causeMakerOf,
  type Sentence,
  sentenceFrom,
  type Who,
  withAdvice,
} from './cause.ts'
import { CLIENT_CAUSES } from './client.ts'
import { HOST_CAUSES } from './hosts.ts'
import { LIMIT_CAUSES } from './limits.ts'
import { LOAD_CAUSES } from './load.ts'
import { PUT_CAUSES } from './puts.ts'
import { REMOVAL_CAUSES } from './removal.ts'
import { STORAGE_CAUSES } from './storage.ts'
import { WORK_CAUSES } from './work.ts'

const ROWS = {
  ...IO_CAUSES,
  ...WORK_CAUSES,
  ...LOAD_CAUSES,
  ...STORAGE_CAUSES,
  ...CLIENT_CAUSES,
  ...HOST_CAUSES,
  ...BOTTLENECK_CAUSES,
  ...LIMIT_CAUSES,
  ...PUT_CAUSES,
  ...REMOVAL_CAUSES,
  ...KIND_CAUSES,
} as const

export const CAUSES: CauseRows = ROWS

/** States a cause: `causeOf('AGENT_FAILED', { reason }, { agents: ['a'] })`. */
export const causeOf: CauseMaker<typeof ROWS> = causeMakerOf()

/** Returns the row of the table of causes for a code, or undefined for a code of a later release. */
export function rowOf(code: string): CauseRow | undefined {
  return Object.hasOwn(CAUSES, code) ? CAUSES[code] : undefined
}

/** The names of the checks that a cause is evidence about. */
export function checksOf({ code, check }: Pick<Cause, 'code' | 'check'>): readonly string[] {
  return check === undefined ? (rowOf(code)?.checks ?? []) : [check]
}

/**
 * Returns what a cause says about its checks: held, broken or unchecked. A cause that this release doesn't know proves nothing, so it gives
 * unchecked.
 */
export function resultOf({ code }: Pick<Cause, 'code'>): Check['result'] {
  return rowOf(code)?.result ?? 'unchecked'
}

/** Returns the text and the advice of a cause, from the table of causes. `who`: how to name its agents. */
export function sentenceOf(cause: Cause, who: Who = listed(cause.agents)): Sentence {
  return sentenceFrom(rowOf(cause.code), cause, who)
}

/** Returns the message of a cause: its sentence, followed by its advice. */
export function describeCause(cause: Cause): string {
  return withAdvice(sentenceOf(cause))
}

export type BottleneckCode = {
  [Code in keyof typeof ROWS]: (typeof ROWS)[Code] extends { bottleneck: object } ? Code : never
}[keyof typeof ROWS]

/** States a cause as the limit of a load. Values that are undefined are left out. */
export function bottleneckOf(
  code: BottleneckCode,
  values: Readonly<Record<string, string | number | undefined>> = {},
  { agents = [], places = [] }: { readonly agents?: readonly string[]; readonly places?: readonly string[] } = {},
): Cause {
  return { code, agents: [...agents], places, values: knownValues(values) }
}

/** Returns the words of a bottleneck, each empty if its row lacks them. `terms`: more values, such as the names of the user's settings. */
export function bottleneckWords(
  { code, agents, places = [], values }: Cause,
  terms: CauseValues = {},
): Record<'what' | 'measured' | 'advice', string> {
  const { what, measured, advice } = rowOf(code)?.bottleneck ?? {}
  const words = {
    agents: listed(agents),
    clients: listed(agents),
    agentCount: agents.length,
    places: listed(places),
    placeCount: places.length,
    likewise: places.length === 0 ? '' : `; likewise ${listed(places)}`,
    ...terms,
    ...values,
  }
  const fill = (template: BottleneckRow['what'] = ''): string =>
    fillIn(typeof template === 'string' ? template : template(values), words)

  return { what: fill(what), measured: fill(measured), advice: fill(advice) }
}
