/** The table of checks, and how causes become checks. Pure. */

import { listed } from '../shared/format.ts'
import { type Verdict, verdictSchema, worstOf } from './answer-schema.ts'
import type { Cause } from './causes/cause.ts'
import { isRoutinePutCheck } from './causes/puts.ts'
import { checksOf, describeCause, resultOf, rowOf } from './causes/table.ts'
import { type Check, type CheckRule, checkResultSchema } from './check-schema.ts'
import { KIND_CHECKS } from './kinds/table.ts'

const condition = { broken: 'doubtful', unchecked: 'passed' } as const

/** The row for every key of `expect`. */
export const EXPECTATION: CheckRule = { claim: 'the limit is met', broken: 'not_met', unchecked: 'not_met' }

export const CHECKS = {
  complete: {
    claim: "the results include every agent's work, and no result file is missing or damaged",
    broken: 'doubtful',
    unchecked: 'unfinished',
  },
  reached_storage: {
    ...condition,
    claim:
      "reads and synced writes reached the storage, and weren't served by a cache, sparse files or an in-memory file system",
  },
  client_had_room: {
    ...condition,
    claim: 'no agent was limited by its threads, its CPUs or its CPU quota',
  },
  in_step: { ...condition, claim: "the agents' loads overlapped, so their rates may be added" },
  no_errors: { ...condition, claim: 'no operation failed' },
  no_pause: {
    ...condition,
    unchecked: 'doubtful',
    claim:
      'the storage never stalled for more than a second, either completely or for some objects. With fio, only complete stalls are checked',
  },
  rate_reached: { ...condition, claim: 'the agents reached the fixed rate of the plan' },
  within_limit: {
    claim:
      'at least one step of the load curve reached its target rate without exceeding the latency limit `stop_when.p99_above`',
    broken: 'not_met',
    unchecked: 'unfinished',
  },
  steady: { ...condition, claim: 'the rate became steady within the rounds of `until_steady`' },
  commands_ran: {
    claim: 'the commands of `during` succeeded, and each planned fault, such as `--kill`, hit an agent',
    broken: 'failed',
    unchecked: 'doubtful',
  },
  cleaned_up: { ...condition, claim: 'everything that had to be deleted is gone' },
  ...KIND_CHECKS,
} as const satisfies Readonly<Record<string, CheckRule>>

/** Tells whether a check is a limit of `expect`, by its name, which ends in `_above` or `_below`. */
export function isExpectation({ name }: Pick<Check, 'name'>): boolean {
  return /_(above|below)$/.test(name)
}

/**
 * Tells whether a check is about something that the user asked for: a limit of `expect`, or a guarantee of the storage. Breaking it gives
 * `not_met` or `data_lost`. The other checks are conditions of a valid measurement. Nobody has asked a cleanup to check
 * the puts, so that counts as a condition unless it finds a fault.
 */
export function isRequirement({ name, causes = [] }: Pick<Check, 'name'> & Partial<Pick<Check, 'causes'>>): boolean {
  if (causes.length > 0 && causes.every(isRoutinePutCheck)) return false
  return ['not_met', 'data_lost'].includes(checkRuleOf(name).broken)
}

/**
 * Returns the rule of the check `name`, which says what verdict follows if it is broken or unchecked. A name that the table of checks lacks
 * gets the rule for limits of `expect`.
 */
export function checkRuleOf(name: string): CheckRule {
  return Object.hasOwn(CHECKS, name) ? CHECKS[name as keyof typeof CHECKS] : EXPECTATION
}

/** Returns the verdict that a cause implies, such as `doubtful` or `not_met`. Only the tables of causes and checks decide that. */
export function weightOf(cause: Pick<Cause, 'code' | 'check'>): Verdict {
  const result = resultOf(cause)
  if (result === 'held') return 'passed'

  return rowOf(cause.code)?.verdict ?? worstOf(checksOf(cause).map((name) => checkRuleOf(name)[result]))
}

/** The causes that a check lists, each with the name of that check. */
export function causesOfCheck({ name, causes }: Check): Cause[] {
  return causes.map((cause) => ({ ...cause, check: name }))
}

/**
 * Tells whether a cause explains the outcome of its check: it has the check's result, or it implies the check's verdict and that isn't
 * `passed`. The text of the check leaves the other causes out.
 */
export function isDeciding(cause: Cause, { result, verdict }: Pick<Check, 'result' | 'verdict'>): boolean {
  return resultOf(cause) === result || (verdict !== 'passed' && weightOf(cause) === verdict)
}

/**
 * Turns causes into checks: one for each check that they are about, with the result of its worst cause, a verdict and a text. `stage`: null
 * for the whole run.
 */
export function checksFrom(stage: string | null, causes: readonly Cause[]): Check[] {
  const single = causes.flatMap((cause) => checksOf(cause).map((check) => ({ ...cause, check })))
  const byCheck = Map.groupBy(single, ({ check }) => check)

  return [...byCheck].map(([name, own]) => checkFrom(stage, name, own))
}

/**
 * The worst cause gives the result: `broken` wins over `unchecked`, and that over `held`. The weightiest one gives the verdict. They may
 * differ: a lost agent breaks `complete` and is only doubtful, while an iteration that never ran leaves it unchecked and is unfinished.
 */
function checkFrom(stage: string | null, name: string, causes: readonly Cause[]): Check {
  const ranked = causes.toSorted(worstFirst)
  const worst = ranked[0] as Cause
  const result = resultOf(worst)
  const verdict = worstOf(causes.map(weightOf))

  const kept = joinEqual(result === 'held' ? closestCalls(ranked) : objections(ranked, verdict))
  const deciding = kept.filter((cause) => isDeciding(cause, { result, verdict }))
  const agents = new Set(ranked.filter((cause) => resultOf(cause) === result).flatMap((cause) => cause.agents))

  const { limit, value, unit } = worst
  const isLowerBound = value !== undefined && causes.some((cause) => cause.isLowerBound)

  return {
    stage,
    name,
    result,
    causes: kept.map(({ code, agents, iterations = [], values }) => ({
      code,
      agents,
      iterations: [...iterations],
      values,
    })),
    text: textOf(stage, deciding, result === 'held' ? '. ' : '; '),
    verdict,
    ...(limit !== undefined && { limit }),
    ...(value !== undefined && { value }),
    ...(isLowerBound && { isLowerBound }),
    ...(unit !== undefined && { unit }),
    ...(agents.size > 0 && { agents: [...agents] }),
  }
}

function worstFirst(a: Cause, b: Cause): number {
  const result = (cause: Cause): number => checkResultSchema.options.indexOf(resultOf(cause))
  const weight = (cause: Cause): number => verdictSchema.options.indexOf(weightOf(cause))

  return result(b) - result(a) || weight(b) - weight(a) || excessOf(b) - excessOf(a)
}

/** How far a value is beyond its limit. For a limit of 10 ms, that is 2 with 12 ms, and -3 with 7 ms. */
function excessOf(cause: Cause): number {
  const { limit, value } = cause
  if (limit === undefined || value === undefined) return 0

  const distance = Math.abs(value - limit)
  return resultOf(cause) === 'held' ? -distance : distance
}

/** Evidence for a check comes from every agent and iteration. The closest call of each code stands for the rest. */
function closestCalls(ranked: readonly Cause[]): Cause[] {
  return [...Map.groupBy(ranked, ({ code }) => code).values()].flatMap((own) => own.slice(0, 1))
}

/** All causes against a check. The one that gives the result comes first, and then the one that gives the verdict. */
function objections(ranked: readonly Cause[], verdict: Verdict): Cause[] {
  const against = ranked.filter((cause) => resultOf(cause) !== 'held')
  const weightiest = against.filter((cause) => weightOf(cause) === verdict)

  return [...new Set([...against.slice(0, 1), ...weightiest.slice(0, 1), ...against])]
}

/** Joins the agents that say the same about an iteration, and then the iterations in which the same agents say it. */
function joinEqual(causes: readonly Cause[]): Cause[] {
  return mergeCausesOver('iterations', mergeCausesOver('agents', causes))
}

/**
 * Merges causes that differ only in their `agents`, or only in their `iterations`, as `list` says. The merged cause has the names of all.
 */
export function mergeCausesOver(list: 'agents' | 'iterations', causes: readonly Cause[]): Cause[] {
  const other = list === 'agents' ? 'iterations' : 'agents'
  const groups = Map.groupBy(causes, (cause) => JSON.stringify([cause.code, cause.values, cause[other] ?? []]))

  return [...groups.values()].map((own) => ({
    ...(own[0] as Cause),
    [list]: [...new Set(own.flatMap((cause) => cause[list] ?? []))],
  }))
}

/** Sentences in the text of a check. More are only counted. */
const TEXTS_MAX = 3

function textOf(stage: string | null, causes: readonly Cause[], separator: string): string {
  const sentences = causes.slice(0, TEXTS_MAX).map((cause) => {
    const { iterations = [] } = cause
    const isOfWholeStage = iterations.every((name) => name === stage)
    return isOfWholeStage ? describeCause(cause) : `${listed(iterations)}: ${describeCause(cause)}`
  })

  if (causes.length > TEXTS_MAX) sentences.push(`and ${causes.length - TEXTS_MAX} more`)
  return sentences.join(separator)
}
