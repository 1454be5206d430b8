/**
 * Finds the calms between faults: times in which so many operations succeeded in a row that the failures before and after them can't
 * have one cause. Pure.
 *
 * The length alone doesn't tell. If one object of 500 is broken, 1,000 successes between two failures are normal. If every operation
 * failed before and after them, they lie between two faults. So a gap is compared with its neighbours on both sides.
 */

import { endOf, PAUSE_MS_MIN, type Span, TOLERANCE_MS } from './spans.ts'

/** A gap is the number of successes between two failures. It is compared with this many gaps before it, and this many after it. */
const NEIGHBOURS = 16
/** A gap is a calm if failures as frequent as its neighbours would leave it with less than this chance: 20 successes if every second operation fails. */
const CHANCE_MAX = 1e-6
/**
 * Any of thousands of gaps in a fault may be long by luck, so CHANCE_MAX is tiny. But a fault only ends once. If broken objects work
 * again in a gap of over 1 s that stands out on one side, this chance is enough on the other side.
 */
const CHANCE_MAX_OTHER_SIDE = 0.01
/** If nine of ten operations fail, a few successes in a row are still luck. A slow load has few in any calm, so there time counts. */
const SUCCESSES_MIN = { short: 5, long: 2 }
/** A wave of failures is only an outage while each failure has at most this many successes beside it: one operation in ten fails. */
export const WAVE_GAP_MAX = 9
/** Of more calms, the oldest are forgotten. */
const CALMS_MAX = 2000

export interface Calm extends Span {
  /** It also divides the failures of one object. Otherwise it only divides a wave, and the load may just not have come to that object. */
  readonly dividesObjects: boolean
}

/** A calm, unless the failures after it turn out to be as rare. */
interface Candidate extends Span {
  ms: number
  /** An object that had failed worked again in it. */
  readonly hasRecovery: boolean
  readonly successes: number
  readonly gapsBefore: readonly number[]
  readonly gapsAfter: number[]
}

/** For one kind of operation. Times are ms from the start of the stage. */
export class CalmFinder {
  readonly #calms: Calm[] = []
  readonly #candidates: Candidate[] = []
  readonly #gaps: number[] = []
  #last: { readonly untilMs: number; readonly successes: number } | null = null
  #hasRecovery = false

  /** An object that had failed has worked again. */
  recovered(): void {
    this.#hasRecovery = true
  }

  /** `successes`: of all objects, so far. */
  failed(fromMs: number, untilMs: number, successes: number): void {
    const last = this.#last
    const hasRecovery = this.#hasRecovery
    this.#last = { untilMs: Math.max(untilMs, last?.untilMs ?? 0), successes }
    this.#hasRecovery = false
    if (last === null) return

    const gap = successes - last.successes
    this.#followCandidates(gap, fromMs)

    const span = { fromMs: last.untilMs, ms: fromMs - last.untilMs }
    const candidate = { ...span, hasRecovery, successes: gap, gapsBefore: this.#gaps, gapsAfter: [] }
    if (calmOf(candidate) !== null) this.#candidates.push({ ...candidate, gapsBefore: [...this.#gaps] })

    this.#gaps.push(gap)
    if (this.#gaps.length > NEIGHBOURS) this.#gaps.shift()
  }

  /** The earliest first. */
  calms(): Calm[] {
    return [...this.#calms, ...this.#candidates.flatMap((one) => calmOf(one) ?? [])]
  }

  #followCandidates(gap: number, failedFromMs: number): void {
    for (const one of this.#candidates) {
      one.gapsAfter.push(gap)
      // An operation that times out was already waiting long before.
      one.ms = Math.min(one.ms, failedFromMs - one.fromMs)
    }

    const [oldest] = this.#candidates
    if (oldest?.gapsAfter.length !== NEIGHBOURS) return

    this.#candidates.shift()
    const calm = calmOf(oldest)
    if (calm !== null) this.#calms.push(calm)
    if (this.#calms.length > CALMS_MAX) this.#calms.shift()
  }
}

/** Null if it is none. */
function calmOf({ fromMs, ms, successes, hasRecovery, gapsBefore, gapsAfter }: Candidate): Calm | null {
  if (ms <= TOLERANCE_MS) return null

  const isLong = ms > PAUSE_MS_MIN
  if (successes < (isLong ? SUCCESSES_MIN.long : SUCCESSES_MIN.short)) return null

  const [otherSide, ...more] = [gapsBefore, gapsAfter].filter((gaps) => !standsOut(successes, gaps))
  if (otherSide === undefined) return { fromMs, ms, dividesObjects: hasRecovery }
  if (more.length > 0 || !isLong) return null
  if (hasRecovery && chanceOf(successes, otherSide) < CHANCE_MAX_OTHER_SIDE) return { fromMs, ms, dividesObjects: true }

  // All puts fail, then 40 succeed, and then one in 20 fails. These errors are too rare to carry the wave on.
  const isTooRare = successes + sumOf(otherSide) > WAVE_GAP_MAX * (otherSide.length + 1)
  return isTooRare ? { fromMs, ms, dividesObjects: false } : null
}

/** True without gaps, so a candidate is a calm until later failures say otherwise. */
function standsOut(successes: number, gaps: readonly number[]): boolean {
  // The largest gap is left out, because it may be another calm.
  const others = gaps.toSorted((a, b) => a - b).slice(0, Math.max(1, gaps.length - 1))
  const succeeded = sumOf(others)
  const share = succeeded / Math.max(1, succeeded + others.length)
  return share ** successes < CHANCE_MAX
}

/**
 * The chance that a gap gets at least this many successes, if it shares one rate of failures with these gaps. It assumes no rate, so it
 * also holds for few gaps: 9 successes beside one gap of 1 have a chance of 2 in 11.
 */
function chanceOf(successes: number, gaps: readonly number[]): number {
  const succeeded = sumOf(gaps)
  let chance = 1
  for (let count = 1; count <= gaps.length; count++) chance *= (succeeded + count) / (succeeded + successes + count)
  return chance
}

function sumOf(gaps: readonly number[]): number {
  return gaps.reduce((sum, gap) => sum + gap, 0)
}

/** The parts of a span between the calms, which must be in order. Seconds 2 to 11, with a calm from 6 to 10, are 2 to 6 and 10 to 11. */
export function cutAt(span: Span, calms: readonly Span[]): Span[] {
  const parts: Span[] = []
  let fromMs = span.fromMs
  for (const calm of calms) {
    const middleMs = calm.fromMs + calm.ms / 2
    if (middleMs < fromMs || middleMs > endOf(span)) continue

    parts.push({ fromMs, ms: calm.fromMs - fromMs })
    fromMs = endOf(calm)
  }
  return [...parts, { fromMs, ms: endOf(span) - fromMs }]
}
