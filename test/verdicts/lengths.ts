/** The length that the longest pause of a history must have. Like truth.ts, it only knows the requests that met a fault. */

import { type History, isMeasured } from './history.ts'
import { knownAfterKills } from './kills.ts'
import type { Hit } from './storage.ts'
import type { Played } from './world.ts'

export interface Length {
  readonly leastMs: number
  readonly mostMs: number
}

export type Bounds = (history: History, hits: readonly Hit[]) => Length

const TOLERANCE_MS = 200
/** A shorter wait needn't count. Nor does one of under five usual operations, whose time the product only estimates. */
const COUNTS = { ms: 1300, usualTimes: 10 }

/** Of one run. */
export function lengthOf(history: History, hits: readonly Hit[]): Length {
  const { isFixed, lanes, rate, durationMs } = history
  const usualMs = isFixed ? 0 : (1000 * lanes) / rate
  const counting = (ms: number): number => (ms > Math.max(COUNTS.ms, COUNTS.usualTimes * usualMs) ? ms : 0)

  // A consistency stage gives a call up at `op_timeout`. Its store closes the request a little later, while nobody waits for it.
  const patienceMs = history.stage === 'consistency' ? history.opTimeoutMs : Number.POSITIVE_INFINITY
  const known = knownAfterKills(history, hits)
  // A hang has no tolerance, except for rounding.
  const hangs = known.map(
    (hit) => counting(Math.min(hit.untilMs, durationMs, hit.fromMs + patienceMs) - hit.fromMs) - 1,
  )
  const failures = isMeasured(history) ? failingSpans(known).map((ms) => counting(ms) - TOLERANCE_MS) : []

  // A pause lasts from one success to the next, so a load can't measure it more exactly than its operations follow each other.
  const blurMs = isMeasured(history) ? 0 : 2 * usualMs + 4000 / rate
  return {
    leastMs: Math.max(0, ...hangs, ...failures),
    mostMs: Math.max(0, ...troubledSpans(hits).map((ms) => ms + TOLERANCE_MS + blurMs)),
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
function troubledSpans(hits: readonly Hit[]): number[] {
  const spans: { fromMs: number; untilMs: number }[] = []
  const startOf = ({ continues, fault }: Hit): number => (continues ?? fault).fromMs
  for (const hit of hits.toSorted((a, b) => startOf(a) - startOf(b))) {
    const fromMs = startOf(hit)
    const untilMs = Math.max(hit.untilMs, hit.fault.untilMs)
    const last = spans.at(-1)
    if (last !== undefined && fromMs <= last.untilMs) last.untilMs = Math.max(last.untilMs, untilMs)
    else spans.push({ fromMs, untilMs })
  }
  return spans.map(({ fromMs, untilMs }) => untilMs - fromMs)
}

/** What is wrong with the metric `pause` of a run, or with its sentence; null if nothing is. */
export function wrongLengthIn(
  { summary, hits, describePauses }: Played,
  history: History,
  bounds: Bounds = lengthOf,
): string | null {
  const loads = summary.stages.filter(({ watchesPauses, integrity }) => watchesPauses && integrity === undefined)
  for (const [run, load] of loads.entries()) {
    const seconds = load.metrics.find(({ name, op }) => name === 'pause' && op === null)?.value
    if (seconds === undefined) {
      if (isMeasured(history)) return 'the longest pause is unknown'
      continue
    }

    const { leastMs, mostMs } = bounds(history, hits[run] ?? [])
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
