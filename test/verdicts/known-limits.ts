/**
 * The mistakes that docs/reference/known-limits.md names. Chance makes them, so some new seed always has one. They are counted, and
 * only fail a run if they are too many. A fixed seed has no such excuse.
 */

import type { RunSummary } from '../../src/criteria/mod.ts'
import type { History } from './history.ts'
import { type Bounds, lengthOf, wrongLengthIn } from './lengths.ts'
import type { Hit } from './storage.ts'
import { mistakeIn, mistakeInRecord, type Truth, truthOf } from './truth.ts'
import type { Played } from './world.ts'

/** The fixed ranges of seeds lie below it, and .ci/main.ts draws new ones above. */
export const NEW_SEEDS_FROM = 100_000

/** In the words of that page. */
export const KNOWN_LIMITS = {
  joined: 'Two faults count as one pause',
  split: 'A slow load can split one outage',
  wide: 'Failures that may be one outage',
  stopped: 'A few errors just before the end of a slow load',
} as const

/** Operations a second of each kind. Below that, the manual calls a load slow. */
const QUICK_RATE = 100
/** By the manual, it may take 60 successes to divide any two faults, and usually does if a fifth of the operations fail. */
const dividingSuccesses = (share: number): number => Math.max(60, 20 / share)
/** A lasting fault with more errors than this for one agent and kind must be noticed. */
const FEW_ERRORS = 5
/** A run fails if mistakes in this share of the histories would reach its count with less than this chance. */
const ALLOWED = { share: 0.01, chance: 0.001 }

/** The limit that explains all mistakes in the length, the verdict and the record of a history. Null if none does. */
export function knownLimitOf(history: History, played: Played, truth: Truth): string | null {
  const { summary, record, hits } = played
  const fits = (other: Truth, bounds: Bounds = lengthOf): boolean =>
    (wrongLengthIn(played, history, bounds) ?? mistakeIn(summary, other) ?? mistakeInRecord(record, other, history)) ===
    null

  // The best verdict and the limits that must not hold stay as they are, so no wrong pass fits.
  const worseBy = (...codes: string[]): Truth =>
    truth.worst !== 'data_lost' && isLoweredOnlyBy(summary, codes) ? { ...truth, worst: 'failed' } : truth

  if (wrongLengthIn(played, history) !== null) {
    const joined: Bounds = (_, own) => {
      const { leastMs, mostMs } = lengthOf(history, own)
      return { leastMs, mostMs: Math.max(mostMs, joinedMs(history, own)) }
    }
    if (fits(worseBy('LIMIT_MISSED', 'LIMIT_OUTAGE_UNSURE'), joined)) return KNOWN_LIMITS.joined
  }

  if (!hits.flat().some(isPartial)) return null
  if (fits(worseBy('LIMIT_OUTAGE_UNSURE'))) return KNOWN_LIMITS.wide
  if (rateOfKind(history) >= QUICK_RATE) return null

  const split: Bounds = (_, own) => ({
    ...lengthOf(history, own),
    leastMs: lengthOf(
      history,
      own.filter((hit) => !isPartial(hit)),
    ).leastMs,
  })
  if (fits(worseBy('LIMIT_OUTAGE_UNSURE', 'OUTAGE', 'OPERATIONS_FAILED'), split)) return KNOWN_LIMITS.split

  const noticed = hits.map((own) => withoutLastFew(history, own))
  const hasFew = noticed.flat().length < hits.flat().length
  if (!truth.isLasting || !hasFew) return null
  return fits({ ...truthOf(history, noticed), worst: truth.worst }) ? KNOWN_LIMITS.stopped : null
}

/** The highest count that isn't clearly above 1 % of the histories. */
export function mostKnownIn(histories: number): number {
  const { share, chance } = ALLOWED
  // The binomial distribution, in logarithms because its first terms are too small for a number.
  let logTerm = histories * Math.log(1 - share)
  let atMost = Math.exp(logTerm)
  let count = 0
  for (; 1 - atMost >= chance; count++) {
    logTerm += Math.log(((histories - count) / (count + 1)) * (share / (1 - share)))
    atMost += Math.exp(logTerm)
  }
  return count
}

const isPartial = ({ fault }: Hit): boolean => fault.effect === 'errors' && fault.share < 1

/** The other stages read and write. */
const rateOfKind = ({ stage, rate, ops }: History): number => rate / (stage === 'execute' ? ops.length : 2)

function isLoweredOnlyBy({ checks }: RunSummary, codes: readonly string[]): boolean {
  const lowering = checks.filter(({ verdict }) => verdict !== 'passed')
  // Only a limit that is met excuses a pause.
  const following = lowering.some(({ name }) => name === 'pause_below') ? 'no_pause' : null
  return lowering.every(({ name, causes }) => name === following || causes.some(({ code }) => codes.includes(code)))
}

/** The longest row of faults with few operations between them; 0 without one. */
function joinedMs(history: History, hits: readonly Hit[]): number {
  const faults = [...new Set(hits.map(({ fault }) => fault))].sort((a, b) => a.fromMs - b.fromMs)
  const gapMs = 1000 / rateOfKind(history)
  let longestMs = 0
  let fromMs = 0
  for (const [at, fault] of faults.entries()) {
    const former = faults[at - 1] ?? fault
    const between = (fault.fromMs - former.untilMs) / gapMs
    const isClose = between > 0 && between < dividingSuccesses(Math.min(fault.share, former.share))
    // A pause lasts from one success to the next.
    if (isClose) longestMs = Math.max(longestMs, fault.untilMs - fromMs + 4 * gapMs)
    else fromMs = fault.fromMs
  }
  return longestMs
}

/** Leaves out the errors of a partial fault that lasts, if nobody has met more than a few of them. */
function withoutLastFew({ durationMs }: History, hits: readonly Hit[]): readonly Hit[] {
  const lasting = hits.filter((hit) => isPartial(hit) && hit.fault.untilMs > durationMs)
  const areFew = [...Map.groupBy(lasting, ({ sender }) => sender).values()].every(({ length }) => length <= FEW_ERRORS)
  return areFew ? hits.filter((hit) => !lasting.includes(hit)) : hits
}
