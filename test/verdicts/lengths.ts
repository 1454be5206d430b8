/** The length that the longest pause of a history must have. Like truth.ts, it only knows the requests that met a fault. */

import { type Fault, type History, isMeasured } from './history.ts'
import { knownUntilMs } from './kills.ts'
import type { Hit } from './storage.ts'
import type { Played } from './world.ts'

export interface Length {
  readonly leastMs: number
  readonly mostMs: number
}

const TOLERANCE_MS = 200
/** A shorter wait needn't count. Nor does one of under five usual operations, whose time the product only estimates. */
const COUNTS = { ms: 1300, usualTimes: 10 }
/**
 * "How exact it is" in pauses.md: a break between two faults needs so many successes of a kind that the weaker fault would hardly leave
 * them by luck. It needs at least 5, and these are only the expected number.
 */
const BREAK = { successes: 10, chance: 1e-6 }

/** Of one run. */
export function lengthOf(history: History, hits: readonly Hit[]): Length {
  const { isFixed, lanes, rate, durationMs } = history
  const usualMs = isFixed ? 0 : (1000 * lanes) / rate
  const counting = (ms: number): number => (ms > Math.max(COUNTS.ms, COUNTS.usualTimes * usualMs) ? ms : 0)

  // A consistency stage gives a call up at `op_timeout`. Its store closes the request a little later, while nobody waits for it.
  const patienceMs = history.stage === 'consistency' ? history.opTimeoutMs : Number.POSITIVE_INFINITY
  // A hang has no tolerance, except for rounding.
  const hangs = hits.map((hit) => {
    const untilMs = Math.min(hit.untilMs, durationMs, hit.fromMs + patienceMs, knownUntilMs(history, hit))
    return counting(untilMs - hit.fromMs) - 1
  })
  const failures = isMeasured(history) ? failingSpans(hits).map((ms) => counting(ms) - TOLERANCE_MS) : []

  // A pause lasts from one success to the next, so a load can't measure it more exactly than its operations follow each other.
  const blurMs = isMeasured(history) ? 0 : 2 * usualMs + 4000 / rate
  return {
    leastMs: Math.max(0, ...hangs, ...failures),
    mostMs: Math.max(0, ...troubledSpans(history, hits).map((ms) => ms + TOLERANCE_MS + blurMs)),
  }
}

/** For each fault with errors: from the first to the last failure that one agent had with one kind of request. */
function failingSpans(hits: readonly Hit[]): number[] {
  const failed = hits.filter(({ fault }) => fault.effect === 'errors')
  return [...Map.groupBy(failed, ({ fault, sender }) => `${fault.fromMs} ${sender}`).values()].map(
    (own) => (own.at(-1)?.untilMs ?? 0) - (own[0]?.fromMs ?? 0),
  )
}

/** The lengths of the times in which there was a fault without a break that requests could show, or a request still waited because of one. */
function troubledSpans(history: History, hits: readonly Hit[]): number[] {
  const spans: { fromMs: number; untilMs: number; fault: Fault }[] = []
  const startOf = ({ continues, fault }: Hit): number => (continues ?? fault).fromMs
  for (const hit of hits.toSorted((a, b) => startOf(a) - startOf(b))) {
    const fromMs = startOf(hit)
    const untilMs = Math.max(hit.untilMs, hit.fault.untilMs)
    const last = spans.at(-1)
    if (last === undefined || canShowBreak(history, fromMs - last.untilMs, [last.fault, hit.fault]))
      spans.push({ fromMs, untilMs, fault: hit.fault })
    else if (untilMs > last.untilMs) Object.assign(last, { untilMs, fault: hit.fault })
  }
  return spans.map(({ fromMs, untilMs }) => untilMs - fromMs)
}

/** If a fifth of the puts fail, and then 8 succeed before all fail, the first fault may well have gone on. */
function canShowBreak(history: History, ms: number, faults: readonly Fault[]): boolean {
  if (ms <= 0) return false
  // The other stories leave enough time between their faults.
  if (history.story !== 'before the command') return true

  const kinds = history.stage === 'execute' ? history.ops.length : 2
  const successes = (history.rate * ms) / 1000 / kinds
  const share = Math.min(...faults.map((fault) => fault.share))
  return successes >= BREAK.successes && (1 - share) ** successes < BREAK.chance
}

/** What is wrong with the metric `pause` of a run, or with its sentence; null if nothing is. */
export function wrongLengthIn({ summary, hits, describePauses }: Played, history: History): string | null {
  const loads = summary.stages.filter(({ watchesPauses, integrity }) => watchesPauses && integrity === undefined)
  for (const [run, load] of loads.entries()) {
    const seconds = load.metrics.find(({ name, op }) => name === 'pause' && op === null)?.value
    if (seconds === undefined) {
      if (isMeasured(history)) return 'the longest pause is unknown'
      continue
    }

    const { leastMs, mostMs } = lengthOf(history, hits[run] ?? [])
    if (1000 * seconds < leastMs || 1000 * seconds > mostMs)
      return `the longest pause is ${seconds} s, but must be ${Math.round(leastMs)} to ${Math.round(mostMs)} ms`

    // The metric also takes outages, which would make up for a pause that is too short.
    const stopsAll = hits[run]?.every(({ fault }) => fault.share === 1 && fault.endpoint === undefined)
    if (isMeasured(history) && stopsAll && (load.longestPauseMs ?? 0) < leastMs - TOLERANCE_MS)
      return `nothing succeeded for ${Math.round(leastMs)} ms, but longestPauseMs is ${load.longestPauseMs}`

    const said = describePauses([load])
    if (Number(/[\d.]+/.exec(said) ?? 0) !== Number(seconds.toFixed(1))) return `it says "${said}" of ${seconds} s`
  }
  return null
}
