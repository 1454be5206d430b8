/**
 * Finds the calms between faults: times in which so many operations succeeded in a row that the failures before and after them can't
 * have one cause. Pure.
 *
 * The length alone doesn't tell. If one object of 500 is broken, 1,000 successes between two failures are normal. If every operation
 * failed before and after them, they lie between two faults. So a gap is compared with its neighbours on both sides.
 */

import { sum } from '../../shared/numbers.ts'
import { endOf, isMostlyIn, PAUSE_MS_MIN, type Span, TOLERANCE_MS } from './spans.ts'

/** A gap is the number of successes between two failures. It is compared with this many gaps before it, and this many after it. */
const NEIGHBOURS = 16
/** A gap is a calm if failures as frequent as its neighbours would leave it with less than this chance: 20 successes if every second operation fails. */
const CHANCE_MAX = 1e-6
/**
 * Any of thousands of gaps in a fault may be long by luck, so CHANCE_MAX is tiny. But a fault only ends once. If broken objects work
 * again in a gap of over 1 s that stands out on one side, this chance is enough on the other side.
 */
const CHANCE_MAX_OTHER_SIDE = 0.01
/**
 * Such a gap must lie right at the edge of its fault: it is also compared with only this many nearest gaps. Otherwise, if all objects
 * fail and a fifth stay broken, each of the next few gaps would have its own try at ending the outage.
 */
const EDGE = { gaps: 4, chanceMax: 1e-3, chanceMaxTogether: 1e-5 }
/** If all kinds of operations together have a calm, one kind shares it at this chance. A rare kind may just not have met its fault. */
const CHANCE_MAX_SHARED = 0.1
/** If nine of ten operations fail, a few successes in a row are still luck. A slow load has few in any calm, so there time counts. */
const SUCCESSES_MIN = { short: 5, long: 2 }
/** A wave of failures is only an outage while each failure has at most this many successes beside it: one operation in ten fails. */
export const WAVE_GAP_MAX = 9
/** Of more calms, the oldest are forgotten. */
const CALMS_MAX = 2000

export interface Calm extends Span {
  /** It also divides the failures of one object. Otherwise it only divides a wave, and the load may just not have come to that object. */
  readonly dividesObjects: boolean
  /** That it is luck, by the neighbours that aren't calms themselves. */
  readonly ownChance: number
}

/** A gap that is a calm, or may be one with the evidence of other kinds of operations. */
interface Judged extends Span, Pick<Calm, 'ownChance'> {
  readonly hasRecovery: boolean
  /** `too rare`: it only divides a wave. */
  readonly alone: 'calm' | 'too rare' | 'unsure'
  /** That it is luck, by the side with the rarer failures. */
  readonly chance: number
  /** That it is luck, by the nearest gaps of the side with the denser failures. */
  readonly edgeChance: number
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

/**
 * Finds the calms of a load: times in which so many operations succeeded in a row that they separate two faults. Times are ms from the
 * start of the stage.
 *
 * Each kind of operation has its own, because a fault may only break puts. But a mix divides the evidence: 30 gets and 30 puts between two
 * faults say as much as 60 gets, and a put of a new name never shows that a broken object works again. So the kinds also count together.
 */
export class Calms {
  readonly #successesOf: (op: string) => number
  /** The kinds that have failed. `before`: the successes until the first failure. */
  readonly #kinds = new Map<string, { readonly finder: CalmFinder; readonly before: number }>()
  readonly #together = new CalmFinder()

  /** `successesOf`: how many operations of a kind have succeeded so far. */
  constructor(successesOf: (op: string) => number) {
    this.#successesOf = successesOf
  }

  /** Notes that an object that had failed has worked again. */
  recovered(op: string): void {
    this.#kinds.get(op)?.finder.recovered()
  }

  failed(op: string, fromMs: number, untilMs: number): void {
    if (!this.#kinds.has(op)) this.#kinds.set(op, { finder: new CalmFinder(), before: this.#successesOf(op) })

    let total = 0
    for (const [kind, { finder, before }] of this.#kinds) {
      const successes = this.#successesOf(kind) - before
      if (kind === op) finder.failed(fromMs, untilMs, successes)
      total += successes
    }
    this.#together.failed(fromMs, untilMs, total)
  }

  /** Returns the calms of each kind of operation that has failed, the earliest first. */
  byKind(): Map<string, Calm[]> {
    const kinds = [...this.#kinds].map(([op, { finder }]) => ({ op, gaps: finder.calms() }))
    const recoveries = kinds.flatMap(({ gaps }) => gaps.filter(({ hasRecovery }) => hasRecovery))
    const common = this.#together.calms().filter(isCommonCalm)

    const isShared = (gap: Judged): boolean =>
      gap.chance < CHANCE_MAX_SHARED &&
      common.some((calm) => isMostlyIn(gap, calm)) &&
      recoveries.some((other) => isMostlyIn(gap, other))

    const decided = (gap: Judged): Calm[] => {
      const { fromMs, ms, alone, hasRecovery, ownChance } = gap
      if (alone === 'calm' || isShared(gap)) return [{ fromMs, ms, dividesObjects: hasRecovery, ownChance }]
      return alone === 'too rare' ? [{ fromMs, ms, dividesObjects: false, ownChance }] : []
    }
    return new Map(kinds.map(({ op, gaps }) => [op, gaps.flatMap(decided)]))
  }
}

/** For a gap between failures of any kind. If it only stands out on one side, its edge must be sharper. */
function isCommonCalm({ alone, chance, edgeChance }: Judged): boolean {
  return chance < CHANCE_MAX_OTHER_SIDE && edgeChance < (alone === 'calm' ? EDGE.chanceMax : EDGE.chanceMaxTogether)
}

/** For one series of failures. */
class CalmFinder {
  readonly #calms: Judged[] = []
  readonly #candidates: Candidate[] = []
  readonly #gaps: number[] = []
  #last: { readonly untilMs: number; readonly successes: number } | null = null
  #hasRecovery = false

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
  calms(): Judged[] {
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
function calmOf({ fromMs, ms, successes, hasRecovery, gapsBefore, gapsAfter }: Candidate): Judged | null {
  if (ms <= TOLERANCE_MS) return null

  const isLong = ms > PAUSE_MS_MIN
  if (successes < (isLong ? SUCCESSES_MIN.long : SUCCESSES_MIN.short)) return null

  const [otherSide, ...more] = [gapsBefore, gapsAfter].filter((gaps) => !standsOut(successes, gaps))
  const doubtful = otherSide === undefined ? [gapsBefore, gapsAfter] : [otherSide]
  const chance = Math.max(...doubtful.map((gaps) => chanceOf(successes, gaps)))
  const nearest = [gapsBefore.slice(-EDGE.gaps), gapsAfter.slice(0, EDGE.gaps)]
  const edgeChance = Math.min(...nearest.map((gaps) => chanceOf(successes, gaps)))
  // Beside a short fault, one of the neighbours is the calm on its other side.
  const inFaults = doubtful.map((gaps) => gaps.filter((other) => other < successes / 2))
  const ownChance = Math.max(...inFaults.map((gaps) => chanceOf(successes, gaps)))
  const gap = { fromMs, ms, hasRecovery, chance, edgeChance, ownChance }

  if (otherSide === undefined) return { ...gap, alone: 'calm' }
  if (more.length > 0) return null

  const unsure: Judged | null = chance < CHANCE_MAX_SHARED ? { ...gap, alone: 'unsure' } : null
  if (!isLong) return unsure
  if (hasRecovery && chance < CHANCE_MAX_OTHER_SIDE && edgeChance < EDGE.chanceMax) return { ...gap, alone: 'calm' }

  // All puts fail, then 40 succeed, and then one in 20 fails. These errors are too rare to carry the wave on.
  if (successes + sum(otherSide) > WAVE_GAP_MAX * (otherSide.length + 1)) return { ...gap, alone: 'too rare' }
  return unsure
}

/** True without gaps, so a candidate is a calm until later failures say otherwise. */
function standsOut(successes: number, gaps: readonly number[]): boolean {
  // The largest gap is left out, because it may be another calm.
  const others = gaps.toSorted((a, b) => a - b).slice(0, Math.max(1, gaps.length - 1))
  const succeeded = sum(others)
  const share = succeeded / Math.max(1, succeeded + others.length)
  return share ** successes < CHANCE_MAX
}

/**
 * The chance that a gap gets at least this many successes, if it shares one rate of failures with these gaps. It assumes no rate, so it
 * also holds for few gaps: 9 successes beside one gap of 1 have a chance of 2 in 11.
 */
function chanceOf(successes: number, gaps: readonly number[]): number {
  const succeeded = sum(gaps)
  let chance = 1
  for (let count = 1; count <= gaps.length; count++) chance *= (succeeded + count) / (succeeded + successes + count)
  return chance
}

/**
 * Returns the parts of a span that lie between the calms (times in which operations succeeded), which must be in order. Seconds 2 to 11,
 * with a calm from 6 to 10, are 2 to 6 and 10 to 11. A calm whose middle is outside the span is ignored.
 */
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
