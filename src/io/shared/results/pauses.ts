/**
 * Finds pauses of the storage: times in which operations of one kind were waiting or failing, and none succeeded or moved on. The same
 * readings show single operations that hang. Pure.
 */

import { z } from 'zod'
import { distinct, type Outage, type Suspected } from './outages.ts'
import { longest, overlapMs, PAUSE_MS_MIN, PAUSES_MAX, type Pause, type Span } from './spans.ts'

/** What one kind of operation has done so far. The counters only rise. */
export interface Activity {
  readonly op: string
  readonly succeeded: number
  readonly failed: number
  /** May stay 0 if all operations have the same size. */
  readonly bytes: number
  /** Operations that have begun and not ended. */
  readonly waiting: number
  /** Since when the oldest of them has waited without progress, by the engine's clock, ms; 0 if there are none. */
  readonly oldestAt: number
  /** When any of them last made progress. Missing or 0: none has. */
  readonly movedAt?: number
}

/** A pause that is going on, for progress reports. */
export const waitingSchema = z.object({
  /** The kinds of operations that stand still. */
  kinds: z.array(z.string().max(32)).max(32),
  /** How long none of them has succeeded. */
  pausedMs: z.number(),
  /** Operations in progress, and the age of the oldest. Both are 0 while operations fail at once. */
  ops: z.number(),
  oldestMs: z.number(),
})
export type Waiting = z.infer<typeof waitingSchema>

/** A pause is longer than this many usual operations. */
export const USUAL_TIMES = 5
/** "Usual" is the time that this share of the operations needs at most. */
export const USUAL_SHARE = 0.9
/** If a reading comes this much too late, the agent itself stood still. */
export const STOOD_STILL_MS = 400
/** After this long without a waiting or failing operation, a later success no longer ends the same pause. */
const IDLE_MS = 500
/** Times are counted in classes that grow by a quarter of a power of two, from 1 ms. */
const CLASSES_PER_DOUBLING = 4

/** A time without a success. Times are by the detector's clock, which stops while the agent stands still. */
interface Gap {
  readonly fromMs: number
  readonly from: number
  /** When an operation was last seen waiting or failing. */
  until: number
  /** Set after an idle time: where the gap ends unless another operation fails or hangs. */
  idleFrom: number | null
  busySince: number
  hasFailed: boolean
  /** When an unfinished operation last made progress, and the longest time without progress before that. Null if none has. */
  moved: { readonly from: number; readonly fromMs: number; readonly longest: Span } | null
}

/** The longest part of a gap up to `clock` in which nothing moved. Operations that fail may have moved in vain, so then it is the whole. */
function stillPartOf({ from, fromMs, moved, hasFailed }: Gap, clock: number): Span {
  if (moved === null || hasFailed) return { fromMs, ms: clock - from }

  const last = { fromMs: moved.fromMs, ms: clock - moved.from }
  return last.ms >= moved.longest.ms ? last : moved.longest
}

interface Candidate extends Pause {
  /** Bytes of each operation that ended the gap. */
  readonly bytes: number
  /** With the time in which the agent stood still. */
  readonly wholeMs: number
  readonly hasFailed: boolean
}

/** The oldest waiting operation. */
interface Oldest {
  readonly at: number
  readonly fromMs: number
  /** By the detector's clock, like `from` of a gap: when it began, and when another operation last succeeded. */
  readonly from: number
  othersUntil: number
}

export class PauseDetector {
  readonly #startAt: number
  readonly #intervalMs: number
  readonly #ops = new Map<string, OpWatch>()
  #lastAt: number
  #clock = 0
  /** Times in which the agent stood still, and the end of the last one. */
  #stills: Span[] = []
  #awakeAt = 0

  /** `intervalMs`: the longest planned time between two readings. */
  constructor(startAt: number, intervalMs: number) {
    this.#startAt = startAt
    this.#lastAt = startAt
    this.#intervalMs = intervalMs
  }

  read(at: number, activities: readonly Activity[]): void {
    const elapsed = Math.max(0, at - this.#lastAt)
    const stepMs = elapsed > this.#intervalMs + STOOD_STILL_MS ? this.#intervalMs : elapsed
    if (stepMs < elapsed) {
      this.#stills = longest([...this.#stills, { fromMs: this.#lastAt - this.#startAt, ms: elapsed - stepMs }])
      this.#awakeAt = at
    }
    this.#lastAt = at
    this.#clock += stepMs
    for (const activity of activities) {
      const watch = this.#ops.get(activity.op) ?? new OpWatch(activity.op)
      this.#ops.set(activity.op, watch)
      watch.read(activity, { at, atMs: at - this.#startAt, clock: this.#clock, stepMs, awakeAt: this.#awakeAt })
    }
  }

  /** The longest time without a success that is going on. More frequent readings then find its end more exactly. */
  get gapMs(): number {
    return Math.max(0, ...[...this.#ops.values()].map((watch) => watch.gapMs(this.#clock)))
  }

  /** Undefined unless a pause is going on. */
  waiting(): Waiting | undefined {
    const paused = [...this.#ops.values()].filter((watch) => watch.gapMs(this.#clock) > watch.limitMs(0))
    if (paused.length === 0) return undefined
    const ages = paused.map(({ last }) => (last.oldestAt > 0 ? this.#lastAt - last.oldestAt : 0))
    return {
      kinds: paused.map(({ last }) => last.op),
      pausedMs: Math.round(Math.max(...paused.map((watch) => watch.gapMs(this.#clock)))),
      ops: paused.reduce((sum, { last }) => sum + last.waiting, 0),
      oldestMs: Math.round(Math.max(0, ...ages)),
    }
  }

  /**
   * The longest time without a success that isn't a pause, but may hide one, ms: it would count if this agent hadn't stood
   * still for a part of it, or no operation has ever ended. 0 if there is none.
   */
  get unsureMs(): number {
    return Math.max(0, ...[...this.#ops.values()].map((watch) => watch.unsureMs(this.#clock)))
  }

  /** All pauses so far, the earliest first. */
  pauses(): Pause[] {
    const all = [...this.#ops.values()].flatMap((watch) => watch.pauses(this.#clock))
    return longest(all).sort((a, b) => a.fromMs - b.fromMs)
  }

  /**
   * Operations that hung and times in which some `failed`, unless pauses explain them; the earliest first. `largest`: the bytes of the
   * largest operations of a kind, which may take longer.
   */
  outages(failed: readonly Suspected[], largest: (op: string) => number): Outage[] {
    const pauses = this.pauses()
    const hung = [...this.#ops.values()].flatMap((watch) => watch.hangs(this.#clock, largest(watch.last.op)))
    const covered = (spans: readonly Span[], span: Span): number =>
      spans.reduce((sum, one) => sum + overlapMs(one, span), 0)
    const found = [...failed, ...hung].flatMap(({ seenMs, isUnbroken, ...outage }) => {
      const seen = { fromMs: outage.fromMs, ms: seenMs }
      const stillMs = outage.hasHung ? 0 : covered(this.#stills, seen)
      const own = pauses.filter(({ op }) => op === outage.op)
      const pausedMs = isUnbroken ? Math.max(0, ...own.map((one) => overlapMs(one, seen))) : covered(own, seen)
      if (seenMs - stillMs - pausedMs <= PAUSE_MS_MIN) return []
      return { ...outage, fromMs: Math.round(outage.fromMs), ms: Math.round(outage.ms - stillMs) }
    })
    return distinct(found).sort((a, b) => a.fromMs - b.fromMs)
  }
}

interface Moment {
  readonly at: number
  readonly atMs: number
  readonly clock: number
  readonly stepMs: number
  readonly awakeAt: number
}

class OpWatch {
  last: Activity
  #gap: Gap | null = null
  #candidates: Candidate[] = []
  #oldest: Oldest | null = null
  #hangs: Suspected[] = []
  /** Successes by the class of their estimated duration. Latencies don't serve: at a fixed rate, a pause raises most of them. */
  readonly #durations: number[] = []
  #weighed = 0
  #movedAt = 0

  constructor(op: string) {
    this.last = { op, succeeded: 0, failed: 0, bytes: 0, waiting: 0, oldestAt: 0 }
  }

  read(now: Activity, moment: Moment): void {
    const before = this.last
    this.last = now
    const successes = now.succeeded - before.succeeded
    const hasFailed = now.failed > before.failed
    this.#followOldest(successes > 0, moment)
    if (successes > 0) this.#succeed(successes, now.bytes - before.bytes, before.waiting, moment)
    if (now.waiting > 0 || hasFailed) this.#wait(hasFailed, moment)
    else if (this.#gap !== null && moment.clock - this.#gap.until > IDLE_MS) {
      this.#gap.idleFrom ??= this.#gap.until
      this.#gap.busySince = moment.clock
    }
  }

  #followOldest(hasSuccess: boolean, { at, atMs, clock, stepMs, awakeAt }: Moment): void {
    const { oldestAt } = this.last
    if (this.#oldest?.at === oldestAt) {
      if (hasSuccess) this.#oldest.othersUntil = clock
      return
    }
    const hang = this.#hangUntil(clock - stepMs / 2)
    if (hang !== null) this.#hangs = longest([...this.#hangs, hang])
    const age = Math.max(0, at - Math.max(oldestAt, awakeAt))
    const oldest = { at: oldestAt, fromMs: Math.max(0, atMs - age), from: clock - age, othersUntil: 0 }
    this.#oldest = oldestAt === 0 ? null : oldest
  }

  /** Null unless other operations have succeeded long after the oldest one began. */
  #hangUntil(clock: number): Suspected | null {
    if (this.#oldest === null) return null
    const { fromMs, from, othersUntil } = this.#oldest
    const [seenMs, ms] = [othersUntil - from, clock - from]
    return seenMs > PAUSE_MS_MIN ? { op: this.last.op, fromMs, ms, seenMs, hasHung: true } : null
  }

  hangs(clock: number, bytes: number): Suspected[] {
    const open = this.#hangUntil(clock)
    const all = open === null ? this.#hangs : [...this.#hangs, { ...open, isOpen: true as const }]
    return all.filter(({ ms }) => ms > this.limitMs(bytes))
  }

  #wait(hasFailed: boolean, { at, atMs, clock, stepMs }: Moment): void {
    // The gap began at some time since the last reading: take the middle, unless all waiting operations are younger.
    const age = this.last.oldestAt > 0 && !hasFailed ? at - this.last.oldestAt : stepMs
    const ago = Math.max(0, Math.min(stepMs / 2, age))
    const fresh = { fromMs: Math.max(0, atMs - ago), from: clock - ago, until: clock, idleFrom: null, busySince: clock }
    const gap = this.#gap ?? { ...fresh, hasFailed, moved: null }
    this.#gap = gap
    gap.until = clock
    gap.hasFailed ||= hasFailed
    if (hasFailed || clock - gap.busySince > PAUSE_MS_MIN) gap.idleFrom = null

    const { movedAt = 0 } = this.last
    if (movedAt <= this.#movedAt) return

    this.#movedAt = movedAt
    gap.moved = { from: clock - ago, fromMs: atMs - ago, longest: stillPartOf(gap, clock - ago) }
  }

  #succeed(successes: number, bytes: number, waited: number, { atMs, clock, stepMs }: Moment): void {
    const gap = this.#gap
    this.#gap = null
    const ms = gap === null ? 0 : (gap.idleFrom ?? clock - stepMs / 2) - gap.from
    // Little's law: the time of one operation, from how many waited and how many ended.
    const each = (Math.max(ms, stepMs) * waited) / successes
    const index = Math.ceil(Math.log2(Math.max(1, each)) * CLASSES_PER_DOUBLING)
    // All that waited through one long gap count once, or a pause with many lanes would pass for the usual time.
    const weight = ms > PAUSE_MS_MIN ? 1 : successes
    this.#durations[index] = (this.#durations[index] ?? 0) + weight
    this.#weighed += weight
    const wholeMs = gap === null || gap.idleFrom !== null ? ms : Math.max(ms, atMs - stepMs / 2 - gap.fromMs)
    if (gap === null || wholeMs <= PAUSE_MS_MIN) return

    const still = stillPartOf(gap, gap.from + ms)
    this.#candidates.push({
      op: this.last.op,
      ...still,
      bytes: bytes / successes,
      wholeMs: wholeMs - ms + still.ms,
      hasFailed: gap.hasFailed,
    })
    if (this.#candidates.length > 2 * PAUSES_MAX) this.#candidates = longest(this.#candidates)
  }

  gapMs(clock: number): number {
    const gap = this.#gap
    if (gap === null || gap.idleFrom !== null) return 0

    return clock - (gap.moved === null || gap.hasFailed ? gap.from : gap.moved.from)
  }

  /** A longer gap is a pause. An operation that moved more `bytes` than the average may take longer in proportion. */
  limitMs(bytes: number): number {
    const { succeeded, failed } = this.last
    // Nothing says yet how long these operations take.
    if (succeeded === 0) return failed > 0 ? PAUSE_MS_MIN : Number.POSITIVE_INFINITY
    let index = 0
    for (let seen = 0; index < this.#durations.length; index++) {
      seen += this.#durations[index] ?? 0
      if (seen >= this.#weighed * USUAL_SHARE) break
    }
    const larger = bytes === 0 || this.last.bytes === 0 ? 1 : Math.max(1, (bytes * succeeded) / this.last.bytes)
    return Math.max(PAUSE_MS_MIN, USUAL_TIMES * 2 ** (index / CLASSES_PER_DOUBLING) * larger)
  }

  /** Slow operations explain a long wait, but no failures. */
  #isPause(ms: number, bytes: number, hasFailed: boolean): boolean {
    return ms > (hasFailed ? PAUSE_MS_MIN : this.limitMs(bytes))
  }

  unsureMs(clock: number): number {
    const { succeeded, failed } = this.last
    if (succeeded + failed === 0) return this.gapMs(clock) > PAUSE_MS_MIN ? this.gapMs(clock) : 0
    const unsure = this.#candidates.filter(({ ms, wholeMs, bytes, hasFailed }) => {
      const limit = this.limitMs(bytes)
      // If the agent stood still for nearly all of the time, nothing says that the storage did too.
      return !this.#isPause(ms, bytes, hasFailed) && (hasFailed || (wholeMs > limit && ms > limit / 2))
    })
    return Math.max(0, ...unsure.map(({ wholeMs }) => wholeMs))
  }

  pauses(clock: number): Pause[] {
    const all: Omit<Candidate, 'wholeMs'>[] = this.#candidates.map(({ wholeMs, ...pause }) => pause)
    const gap = this.#gap
    if (gap !== null) {
      const last = { op: this.last.op, ...stillPartOf(gap, gap.idleFrom ?? clock), bytes: 0 }
      all.push({ ...last, hasFailed: false, isOpen: true })
    }
    return all
      .filter(({ ms, bytes, hasFailed }) => this.#isPause(ms, bytes, hasFailed))
      .map(({ bytes, hasFailed, ...pause }) => ({
        ...pause,
        fromMs: Math.round(pause.fromMs),
        ms: Math.round(pause.ms),
      }))
  }
}
