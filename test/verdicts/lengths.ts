/** What the bounds of a history's longest pause must be. Like truth.ts, it only knows the faults and the requests that met them. */

import { type History, isMeasured } from './history.ts'
import { knownAfterKills } from './kills.ts'
import type { Hit } from './storage.ts'
import type { Played } from './world.ts'

export interface Length {
  /** The lower bound must be at least this: an operation hung, or all operations failed, for this long. */
  readonly leastMs: number
  /** The upper bound must be at least this: one fault made operations fail for this long. */
  readonly failingMs: number
  /** The lower bound must be at most this: the true pause, and the tolerance. */
  readonly mostMs: number
}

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
  const longestFailing = (own: readonly Hit[]): number =>
    Math.max(0, ...failingSpans(own).map((ms) => counting(ms) - TOLERANCE_MS))
  const ofAll = isMeasured(history) ? longestFailing(known.filter(({ fault }) => fault.share === 1)) : 0

  // A pause lasts from one success to the next, so a load can't measure it more exactly than its operations follow each other.
  const blurMs = isMeasured(history) ? 0 : 2 * usualMs + 4000 / rate
  return {
    leastMs: Math.max(0, ...hangs, ofAll),
    failingMs: history.stage === 'execute' ? longestFailing(known) : 0,
    mostMs: Math.max(0, ...troubledSpans(hits).map((ms) => ms + TOLERANCE_MS + blurMs)),
  }
}

/** For each fault with errors: from the first to the last failure that one agent had with one kind of request. */
function failingSpans(hits: readonly Hit[]): number[] {
  const failed = hits.filter(({ fault }) => fault.effect === 'errors')
  return [...Map.groupBy(failed, ({ fault, sender }) => `${fault.fromMs} ${sender}`).values()].map(
    (own) => (own.at(-1)?.untilMs ?? 0) - (own[0]?.untilMs ?? 0),
  )
}

/** The lengths of the times in which there was a fault without a break, or a request still waited because of one. */
function troubledSpans(hits: readonly Hit[]): number[] {
  const spans: { fromMs: number; untilMs: number }[] = []
  for (const hit of hits.toSorted((a, b) => a.fault.fromMs - b.fault.fromMs)) {
    const { fromMs } = hit.fault
    const untilMs = Math.max(hit.untilMs, hit.fault.untilMs)
    const last = spans.at(-1)
    if (last !== undefined && fromMs <= last.untilMs) last.untilMs = Math.max(last.untilMs, untilMs)
    else spans.push({ fromMs, untilMs })
  }
  return spans.map(({ fromMs, untilMs }) => untilMs - fromMs)
}

/** What is wrong with the bounds of the longest pause of a run, or with their sentence; null if nothing is. */
export function wrongLengthIn({ summary, hits, describePauses, pauseBounds }: Played, history: History): string | null {
  const loads = summary.stages.filter(({ watchesPauses, integrity }) => watchesPauses && integrity === undefined)
  for (const [run, load] of loads.entries()) {
    const { lower = 0, upper = 0 } = pauseBounds(load, null) ?? {}
    const own = hits[run] ?? []
    const { leastMs, failingMs, mostMs } = lengthOf(history, own)

    if (1000 * lower > mostMs)
      return `the lower bound is ${lower} s, but the pause was at most ${Math.round(mostMs)} ms`
    if (1000 * upper < failingMs)
      return `the upper bound is ${upper} s, but requests failed for ${Math.round(failingMs)} ms`
    if (upper === Number.POSITIVE_INFINITY) {
      if (isMeasured(history)) return 'the longest pause is unknown'
      continue
    }
    if (1000 * lower < leastMs) return `the lower bound is ${lower} s, but must be at least ${Math.round(leastMs)} ms`

    // The bound also takes outages, which would make up for a pause that is too short.
    const stopsAll = own.every(({ fault }) => fault.share === 1 && fault.endpoint === undefined)
    if (isMeasured(history) && stopsAll && (load.longestPauseMs ?? 0) < leastMs - TOLERANCE_MS)
      return `nothing succeeded for ${Math.round(leastMs)} ms, but longestPauseMs is ${load.longestPauseMs}`

    const said = describePauses([load])
    const figures = said.match(/[\d.]+/g)?.map(Number) ?? [0]
    const isRight =
      figures[0] === Number(lower.toFixed(1)) &&
      (said.includes('at least') || figures.at(-1) === Number(upper.toFixed(1)))
    // An agent that has failed may have missed a longer pause.
    const mayBeUnknown = lower === 0 && load.agents.some(({ status }) => status === 'failed')
    if (!isRight && !(mayBeUnknown && said.includes('unknown'))) return `it says "${said}" of ${lower} to ${upper} s`
  }
  return null
}
