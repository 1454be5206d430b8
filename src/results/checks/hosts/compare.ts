/** The two rules by which hosts and endpoints are compared: which ones are the standard, and what clears a suspect. Pure. */

import { medianOf } from '../../../shared/numbers.ts'
import { CPU_FULL } from '../../../work/results/evidence.ts'
import type { HostSample, Latencies } from './load-iterations.ts'

/** A lag says how many times as slow something is: 40 ops/s instead of 100 are a lag of 2.5. */
export const LAG = {
  /** Below this, it keeps up with the healthy ones: it has more than 80 % of their speed. */
  behind: 1.25,
  /** It is worth another measurement. */
  suspect: 1.5,
  /** A diagnosis blames it, if that repeats. */
  culprit: 2,
} as const

/** How many times as fast as the rest a minority must be to set the standard, if it is a single one or less than a third. */
const LEAD_OF_FEW = 2.5
/** Among more hosts than this, a single fast one is the odd one: it may run on a server of the storage. */
const LONE_STANDARD_AMONG_MAX = 4

/**
 * Returns the hosts or endpoints whose median speed is the standard, the fastest first. That is all, unless at least half are slow:
 *
 *   100, 100, 40          all: the median is 100
 *   100, 100, 60, 60, 60  the first two
 *   100, 30, 30           the first
 *   100, 50, 50           all: one may be that lucky
 *
 * `loneAmongMax`: among more than this many, a single fast one can't set the standard.
 */
export function healthyAmong<One>(
  all: readonly One[],
  speedOf: (one: One) => number,
  loneAmongMax: number = LONE_STANDARD_AMONG_MAX,
): One[] {
  const sorted = all.toSorted((a, b) => speedOf(b) - speedOf(a))
  const middle = sorted[Math.floor(sorted.length / 2)]
  if (middle === undefined) return []

  const leadingBy = (lead: number): One[] =>
    sorted.filter((one) => speedOf(one) > 0 && speedOf(one) >= lead * speedOf(middle))

  const ahead = leadingBy(LAG.suspect)
  const areHalf = 2 * ahead.length === sorted.length
  if (areHalf || (ahead.length >= 2 && 3 * ahead.length >= sorted.length)) return ahead

  const farAhead = leadingBy(LEAD_OF_FEW)
  const needed = sorted.length <= loneAmongMax ? 1 : 2
  return farAhead.length >= needed ? farAhead : sorted
}

/** Returns the median of the rates that `healthyAmong` takes as the standard; 0 without rates. */
export function healthyRate(rates: readonly number[]): number {
  return medianOf(healthyAmong(rates, (rate) => rate))
}

/** Returns the middle item of a sorted list, or the first of the two in the middle. The list must not be empty. */
export function middleOf<One>(sorted: readonly One[]): One {
  return sorted[Math.floor((sorted.length - 1) / 2)] as One
}

/** A host, or its path to an endpoint, in one iteration. */
export interface Lag {
  readonly sample: HostSample
  /** Its speed, and that of the healthy ones in the same iteration or pass. A speed is a rate, or 1 / latency. */
  readonly speed: number
  readonly usualSpeed: number
  /** It had the turn for itself, so the others were measured at another time. */
  readonly isOwnTurn: boolean
  /** It is slower than chance explains. */
  readonly isSignificant: boolean
}

/** Returns how many times as slow a host or path was as the healthy ones: 2.5 for 40 ops/s instead of 100. */
export function lagIn({ speed, usualSpeed }: Pick<Lag, 'speed' | 'usualSpeed'>): number {
  return usualSpeed / speed
}

/**
 * Returns how many times as slow as the healthy ones a suspect was at its best. Below `LAG.behind` it is cleared: a disturbance can slow a
 * healthy host down, but nothing lets a slow one keep up. Say that healthy hosts reach 100 ops/s alone, and a suspect only 20, twice:
 *
 * - If all got 100 when they worked together, its lag is 1. Something disturbed its two turns.
 * - If all got 20 together, because they share a limit, its lag stays 5. That iteration didn't ask much of it.
 *
 * What healthy ones reach is a median, so that a lucky iteration doesn't count against all others: that of their own turns, or of all
 * iterations if that is higher.
 */
export function lagAtBest(measurements: readonly Lag[]): number {
  const usualIn = (some: readonly Lag[]): number =>
    some.length === 0 ? 0 : middleOf(some.map(({ usualSpeed }) => usualSpeed).sort((a, b) => a - b))
  const reached = Math.max(usualIn(measurements), usualIn(measurements.filter(({ isOwnTurn }) => isOwnTurn)))

  return Math.min(...measurements.map(({ speed, usualSpeed }) => Math.max(usualSpeed, reached) / speed))
}

/**
 * Tells whether the measurements of a host or path are enough for a warning: it isn't cleared by its best one, and was significantly slow
 * in two iterations, or in its only one.
 */
export function isEvidentIn(measurements: readonly Lag[]): boolean {
  const significant = measurements.filter(({ isSignificant }) => isSignificant)

  return (
    countIterations(significant) >= Math.min(2, countIterations(measurements)) && lagAtBest(measurements) >= LAG.behind
  )
}

/** Counts the iterations in which a host or path was at least `lag` times as slow as the healthy ones. */
export function iterationsWithLag(measurements: readonly Lag[], lag: number): number {
  return countIterations(measurements.filter((one) => lagIn(one) >= lag))
}

function countIterations(measurements: readonly Lag[]): number {
  return new Set(measurements.map(({ sample }) => sample.stage)).size
}

/** A slow one's percentile is above `times` the usual one plus `us`, in a stage of at least `seconds`. */
export interface LatencyRule {
  readonly key: 'p50Us' | 'p99Us'
  readonly times: number
  readonly us: number
  readonly seconds: number
}

/** Figures vary by chance: by up to this many standard errors. */
export const CHANCE = 4
/** On saturated CPUs, the scheduler may delay one agent this much more than another, µs. */
const SCHEDULER_US = 5000
/** Operations that are this many times as large are other work. */
const SIZE_TIMES = 1.5

/**
 * Tells whether the latencies `own` exceed the `usual` ones by the margin of `rule`, and neither chance, busy CPUs nor larger operations
 * explain that.
 */
export function isSignificantlyLate(
  own: Latencies,
  usual: Latencies,
  rule: LatencyRule,
  { stage }: HostSample,
): boolean {
  const excessUs = own[rule.key] - (rule.times * usual[rule.key] + rule.us)
  if (excessUs <= 0 || stage.seconds < rule.seconds) return false
  if (excessUs <= SCHEDULER_US && stage.agents.some(({ room }) => (room?.busy ?? 0) >= CPU_FULL)) return false

  // If half of the reads hit a cache, the median jumps by chance. The mean doesn't.
  if (own.meanUs < LAG.behind * usual.meanUs) return false
  if (own.bytes / own.count > (SIZE_TIMES * usual.bytes) / usual.count) return false
  if (rule.key === 'p99Us') return true

  return Math.log(own.p50Us / usual.p50Us) > CHANCE * Math.hypot(standardError(own), standardError(usual))
}

/**
 * Returns the share by which a median or a rate varies by chance: 0.07 for 100 operations whose p90 is twice their p50.
 *
 * For log-normal latencies, p90 is 1.28 standard deviations above the median, and the error is 1.25 of them divided by the root of the
 * count. The two factors nearly cancel.
 */
export function standardError({ p50Us, p90Us, count }: Latencies): number {
  return p50Us > 0 && count > 0 ? Math.log(p90Us / p50Us) / Math.sqrt(count) : 0
}

/** A host if only `agent` is set, an endpoint if only `endpoint` is, and with both the path between the two. */
export interface Suspect {
  readonly agent: string | null
  readonly endpoint: string | null
  /** The evidence is enough for a warning of a run. */
  readonly isEvident: boolean
  /** Several iterations agree, which a diagnosis needs to blame it. */
  readonly isConfirmed: boolean
}

/**
 * Tells whether a suspect (a host, an endpoint, or the path between two) includes the requests of `agent` to `endpoint`. With `endpoint`
 * null, only a suspected host does.
 */
export function covers(suspect: Pick<Suspect, 'agent' | 'endpoint'>, agent: string, endpoint: string | null): boolean {
  return (suspect.agent ?? agent) === agent && (suspect.endpoint ?? endpoint) === endpoint
}
