/** How long a disturbance may have lasted in which a process was lost. Pure. */

import { type Disturbance, endOf, type Unseen } from '../../criteria/mod.ts'
import { PAUSE_MS_MIN } from '../../work/results/spans.ts'
import { USUAL_TIMES } from '../../work/results/usual-time.ts'
import type { AgentStage } from '../reports/plan-record.ts'
import { knownSpanOf } from '../reports/processes.ts'
import { type Load, lagOf, SLACK_MS, seenBy, startOf } from './seen.ts'

const NEVER = Number.POSITIVE_INFINITY
/** Every edition has operations in flight. One that has waited this long, and several times as long as usual, may be the start of a hang, ms. */
const UNUSUAL_MS = 500

type Trouble = Pick<Disturbance, 'op' | 'fromMs' | 'ms' | 'isOpen'> & { readonly isOfErrors: boolean }

/** What one process saw, with the times of the timeline. */
interface Watch {
  readonly process: AgentStage
  readonly fromMs: number
  readonly troubles: readonly Trouble[]
}

/**
 * Returns, for each process that didn't reach the end of the load, the waits and failures that were still going on at its last report, and
 * how long they can have lasted. `usualMs`: the p90 of the stage's slowest operation.
 */
export function leftOpenIn(load: Load, usualMs: number): Map<AgentStage, Unseen[]> {
  if (!load.agents.some(({ partial }) => partial)) return new Map()

  const startAt = startOf(load.agents)
  const watches = load.agents
    .filter(({ result }) => result.pauses !== undefined)
    .map((one) => watchOf(one, load, lagOf(one, startAt), usualMs))
  const unseenOf = (own: Watch): Unseen[] =>
    own.troubles
      .filter(({ isOpen }) => isOpen)
      .map((trouble) => {
        const ms = latestEnd(trouble, own, watches) - trouble.fromMs
        return {
          agent: own.process.agent,
          why: trouble.isOfErrors ? 'failing' : 'waiting',
          fromMs: Math.round(trouble.fromMs),
          ...(trouble.op !== null && { op: trouble.op }),
          ...(ms < NEVER && { atMostMs: Math.round(Math.max(ms, trouble.ms)) }),
        }
      })
  return new Map(watches.filter(({ process }) => process.partial).map((own) => [own.process, unseenOf(own)]))
}

function watchOf(process: AgentStage, load: Load, lagMs: number, usualMs: number): Watch {
  const { fromMs, untilMs } = knownSpanOf(process.result)
  const troubles = seenBy(process, { ...load, commandsAt: [] }).map(
    (one): Trouble => ({ ...one, fromMs: lagMs + one.fromMs, isOfErrors: one.kind === 'errors' }),
  )

  const ms = process.result.soFar?.waitingMs ?? 0
  const isTold = troubles.some((one) => one.isOpen && !one.isOfErrors && one.ms >= ms - SLACK_MS)
  if (!isTold && ms > Math.max(UNUSUAL_MS, USUAL_TIMES * usualMs))
    troubles.push({ op: null, fromMs: lagMs + untilMs - ms, ms, isOpen: true, isOfErrors: false })

  return { process, fromMs: lagMs + fromMs, troubles: troubles.sort((a, b) => a.fromMs - b.fromMs) }
}

/**
 * Say that a is lost at second 20, in a pause that began at 18. If b had a pause from 18 to 22, that was the same one. Otherwise
 * only a's own connection to the storage may have hung, and nothing shows an end before its successor works, for example at second 30.
 * That also holds if the successor begins with a pause of its own.
 */
function latestEnd(trouble: Trouble, own: Watch, all: readonly Watch[]): number {
  const successors = all.filter(({ process, fromMs }) => process.agent === own.process.agent && fromMs > own.fromMs)
  const worksAgainMs = Math.min(...successors.map(calmFrom))
  const [next] = successors.toSorted((a, b) => a.fromMs - b.fromMs)

  const isSame = (other: Trouble): boolean => {
    if (other.isOpen || other.isOfErrors !== trouble.isOfErrors) return false
    // Rare errors reach each agent at other moments, so it is enough that their times touch.
    if (trouble.isOfErrors)
      return other.fromMs <= endOf(trouble) + PAUSE_MS_MIN && endOf(other) >= endOf(trouble) - PAUSE_MS_MIN
    return Math.abs(other.fromMs - trouble.fromMs) <= PAUSE_MS_MIN && endOf(other) >= endOf(trouble) - SLACK_MS
  }
  const ends = all.flatMap((one) => (one === own ? [] : one.troubles.filter(isSame).map(endOf)))
  const hasEnded = ends.length > 0 && (next === undefined || calmFrom(next) === next.fromMs)
  return hasEnded ? Math.max(...ends) : worksAgainMs
}

/** When a process first worked for a second without a disturbance. */
function calmFrom({ fromMs, troubles }: Watch): number {
  let calmMs = fromMs
  for (const one of troubles) {
    if (one.fromMs <= calmMs + PAUSE_MS_MIN) calmMs = one.isOpen ? NEVER : Math.max(calmMs, endOf(one))
  }
  return calmMs
}
