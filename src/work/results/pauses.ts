/**
 * Finds pauses of the storage: times in which operations of one kind were waiting or failing, and none succeeded or moved on. The same
 * readings show single operations that hang. Pure.
 */

import { z } from 'zod'
import { sum } from '../../shared/numbers.ts'
import {
  isMostlyIn,
  joinHangs,
  longest,
  type Outage,
  overlapMs,
  PAUSE_MS_MIN,
  PAUSES_MAX,
  type Pause,
  type Span,
  type Stall,
  TOLERANCE_MS,
} from './spans.ts'
import { USUAL_TIMES, UsualTime } from './usual-time.ts'

/** What one kind of operation has done so far. The counters only rise. */
export interface Activity {
  readonly op: string
  readonly succeeded: number
  readonly failed: number
  /** The part of `failed` that only waited for an operation of another kind, which counts the failure too. */
  readonly heldUp?: number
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

/** If a reading comes this much too late, the agent itself stood still. */
export const STOOD_STILL_MS = 400
/** After this long without a waiting or failing operation, a later success no longer ends the same pause. */
const IDLE_MS = 500
/** Nobody knows when the storage came back while no operation was due. So only this much of that time ends up in a pause. */
const IDLE_COUNTS_MS = TOLERANCE_MS / 2
/** The start of a pause lies between two readings. So a wait that is at most this much longer is that pause. */
const SAME_MS = 150
/** Readings should follow closely once a wait has this share of the length from which it counts. */
const CLOSE_SHARE = 0.8

/** A time without a success. Times are by the detector's clock, which stops while the agent stands still. */
interface Gap {
  readonly fromMs: number
  readonly from: number
  /** When an operation was last seen waiting or failing. */
  until: number
  /** Set after an idle time: where the gap ends unless another operation fails or hangs. */
  idleFrom: number | null
  /** The time without a waiting operation since the last one that failed or hung. */
  idleMs: number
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

/** The oldest waiting operation. The longest wait is always that of an oldest one. */
interface Oldest {
  readonly at: number
  readonly fromMs: number
  /** When it began, by the detector's clock. */
  readonly from: number
}

/** Of one operation. It lasts until the first reading without it, so that it is never too short. */
interface Wait extends Pause {
  /** Until the last reading with it. */
  readonly surelyMs: number
  /** It began while another operation hung, so both belong to one event. */
  readonly continues: boolean
}

/**
 * Finds pauses of the storage, and single operations that hang, from regular readings of a load's counters. In a pause, operations of one
 * kind were waiting or failing, and none succeeded or made progress.
 */
export class PauseDetector {
  readonly #startAt: number
  readonly #intervalMs: number
  readonly #ops = new Map<string, OpWatch>()
  #lastAt: number
  #clock = 0
  /** Times in which the agent stood still. */
  #stills: Span[] = []
  /** The last reading that showed an operation of any kind, and the longest time without one since the first. */
  #triedAtMs: number | null = null
  #idle: Span = { fromMs: 0, ms: 0 }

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
    }
    this.#lastAt = at
    this.#clock += stepMs
    const moment = {
      at,
      atMs: at - this.#startAt,
      clock: this.#clock,
      stepMs,
      elapsedMs: elapsed,
      stills: this.#stills,
    }
    for (const activity of activities) {
      const watch = this.#ops.get(activity.op) ?? new OpWatch(activity.op)
      this.#ops.set(activity.op, watch)
      const hasEnded = activity.succeeded + activity.failed > watch.last.succeeded + watch.last.failed
      if (hasEnded || activity.waiting > 0) this.#noteTry(moment)
      watch.read(activity, moment)
    }
  }

  #noteTry({ atMs, stepMs }: Moment): void {
    const fromMs = this.#triedAtMs ?? atMs
    const ms = atMs - stepMs - fromMs
    if (ms > this.#idle.ms) this.#idle = { fromMs, ms }
    this.#triedAtMs = atMs
  }

  /** The longest time without a success that is going on. */
  get gapMs(): number {
    return Math.max(0, ...[...this.#ops.values()].map((watch) => watch.gapMs(this.#clock)))
  }

  /** Whether a pause or a hang may be going on. More frequent readings then find its end more exactly. */
  get needsCloseReadings(): boolean {
    const mayHang = (watch: OpWatch): boolean => watch.oldestMs(this.#clock) > CLOSE_SHARE * watch.limitMs(0)
    return this.gapMs > CLOSE_SHARE * PAUSE_MS_MIN || [...this.#ops.values()].some(mayHang)
  }

  /** Describes the pause that is going on, for progress reports. Undefined if there is none. */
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
   * Counts the pauses and the times with hanging operations that the lists have no room for. An operation hangs in each pause too, so only
   * the times beyond the number of pauses count. `largest`: as in `hangs`.
   */
  leftOut(largest: (op: string) => number): number {
    const watches = [...this.#ops.values()]
    const pauses = sum(watches, (watch) => watch.dropped.pauses + watch.pauses(this.#clock).length)
    const hangs = sum(watches, (watch) => watch.dropped.hangs + watch.hungTimes(this.#clock, largest(watch.last.op)))
    return Math.max(0, pauses - PAUSES_MAX) + Math.max(0, hangs - pauses - PAUSES_MAX)
  }

  /**
   * The operations that hung while others went on, the earliest first. `largest`: the bytes of the largest operations of a kind, which
   * may take longer.
   *
   * Only one pause of the same length explains a hang. If one gateway is back after 5 s and the other after 10 s, the few answers of
   * the first make two pauses of 5 s, but the operations at the second have hung for 10 s.
   */
  hangs(largest: (op: string) => number): Outage[] {
    const pauses = this.pauses()
    const isExplained = (hang: Outage): boolean =>
      pauses.some((pause) => pause.op === hang.op && isMostlyIn(hang, pause) && Math.round(hang.ms) <= pause.ms)

    const hung = [...this.#ops.values()].flatMap((watch) => watch.hangs(this.#clock, largest(watch.last.op)))
    return joinHangs(hung.filter((one) => one.ms > PAUSE_MS_MIN && !isExplained(one)))
      .map(rounded)
      .sort((a, b) => a.fromMs - b.fromMs)
  }

  /**
   * The times in which this agent stood still, each with the time around it in which it saw no success, or one operation waited. A whole
   * outage can also hide between two operations of a slow load, so the longest such time is among them.
   */
  stalls(): Stall[] {
    const atMs = this.#lastAt - this.#startAt
    const ofIdle = this.#idle.ms > PAUSE_MS_MIN ? [...this.#ops.keys()] : []
    return longest<Stall>([
      ...[...this.#ops.values()].flatMap((watch) => watch.stalls(atMs)),
      ...ofIdle.map((op) => ({ op, ...this.#idle, isIdle: true as const })),
    ]).map(rounded)
  }
}

function rounded<One extends Span>(span: One): One {
  return { ...span, fromMs: Math.round(span.fromMs), ms: Math.round(span.ms) }
}

/** The length of a span, without the times in which the agent stood still. */
function awakeMs(span: Span, stills: readonly Span[]): number {
  return stills.reduce((ms, still) => ms - overlapMs(still, span), span.ms)
}

function hungTimesIn(waits: readonly Wait[], limitMs: number): number {
  return waits.filter(({ surelyMs, continues }) => surelyMs > limitMs && !continues).length
}

interface Moment {
  readonly at: number
  readonly atMs: number
  readonly clock: number
  /** Since the last reading: by the detector's clock, and with the time in which the agent stood still. */
  readonly stepMs: number
  readonly elapsedMs: number
  readonly stills: readonly Span[]
}

class OpWatch {
  last: Activity
  /** How many of each were forgotten, because longer ones took their room. */
  readonly dropped = { pauses: 0, hangs: 0 }
  #gap: Gap | null = null
  #candidates: Candidate[] = []
  #oldest: Oldest | null = null
  #waits: Wait[] = []
  /** When the last hang ended, from the start of the stage. */
  #hungUntilMs = Number.NEGATIVE_INFINITY
  readonly #usual = new UsualTime()
  #movedAt = 0
  /** Since when no success is known, if the agent has stood still since then. */
  #stallFromMs: number | null = null
  #stalls: Pause[] = []

  constructor(op: string) {
    this.last = { op, succeeded: 0, failed: 0, bytes: 0, waiting: 0, oldestAt: 0 }
  }

  read(now: Activity, moment: Moment): void {
    const before = this.last
    this.last = now
    const successes = now.succeeded - before.succeeded
    const hasFailed = now.failed > before.failed
    this.#followStalls(successes > 0, moment)
    this.#followOldest(moment)
    this.#usual.noteOldest(this.oldestMs(moment.clock), moment.clock)
    if (successes > 0) this.#succeed(successes, now.bytes - before.bytes, before.waiting, moment)
    if (now.waiting > 0 || hasFailed) this.#wait(hasFailed, moment)
    else this.#idle(moment)
  }

  /**
   * Say that the agent stands still from second 10 to 20, and then finds new successes. They may all be from second 10, or all from
   * second 20. So the stall belongs to the time without a success before it, and also to the one after it.
   */
  #followStalls(hasSucceeded: boolean, { atMs, stepMs, elapsedMs }: Moment): void {
    const stillFromMs = elapsedMs > stepMs ? Math.max(0, atMs - elapsedMs) : null
    const isBusy = this.#gap !== null && this.#gap.idleFrom === null
    if (stillFromMs !== null) this.#stallFromMs ??= Math.min(stillFromMs, isBusy ? (this.#gap?.fromMs ?? 0) : atMs)
    if (this.#stallFromMs === null) return

    const goesOn = !hasSucceeded && (isBusy || stillFromMs !== null)
    if (goesOn) return

    this.#noteStall(this.#stallFromMs, atMs)
    this.#stallFromMs = stillFromMs
  }

  #noteStall(fromMs: number, untilMs: number): void {
    if (untilMs - fromMs > PAUSE_MS_MIN) this.#stalls.push({ op: this.last.op, fromMs, ms: untilMs - fromMs })
    if (this.#stalls.length > 2 * PAUSES_MAX) this.#stalls = longest(this.#stalls)
  }

  /** Those so far, and the one that is going on. */
  stalls(atMs: number): Pause[] {
    const fromMs = this.#stallFromMs ?? atMs
    return atMs - fromMs > PAUSE_MS_MIN
      ? [...this.#stalls, { op: this.last.op, fromMs, ms: atMs - fromMs }]
      : this.#stalls
  }

  #idle({ clock, stepMs }: Moment): void {
    const gap = this.#gap
    if (gap === null) return

    gap.idleMs += stepMs
    gap.busySince = clock
    if (clock - gap.until > IDLE_MS) gap.idleFrom ??= gap.until
  }

  #followOldest({ at, atMs, clock, stepMs, stills }: Moment): void {
    const { op, oldestAt } = this.last
    if (this.#oldest?.at === oldestAt) return

    const ms = this.oldestMs(clock)
    const waitedFromMs = this.#oldest?.fromMs ?? atMs
    if (atMs - waitedFromMs > ms + TOLERANCE_MS) this.#noteStall(waitedFromMs, atMs)

    if (this.#oldest !== null && (ms > PAUSE_MS_MIN || this.#usual.isUnusual(ms))) {
      const { fromMs } = this.#oldest
      this.#waits.push({ op, fromMs, ms, surelyMs: ms - stepMs, continues: fromMs < this.#hungUntilMs })
      if (ms - stepMs > this.limitMs(0)) this.#hungUntilMs = atMs
      if (this.#waits.length > 2 * PAUSES_MAX) this.#dropShortWaits()
    }

    const fromMs = Math.max(0, atMs - Math.max(0, at - oldestAt))
    const age = awakeMs({ fromMs, ms: atMs - fromMs }, stills)
    this.#oldest = oldestAt === 0 ? null : { at: oldestAt, fromMs, from: clock - age }
  }

  /** The age of the oldest waiting operation; 0 if there is none. */
  oldestMs(clock: number): number {
    return clock - (this.#oldest?.from ?? clock)
  }

  /** The long waits so far, and the one that is going on. */
  waits(clock: number): Wait[] {
    if (this.#oldest === null) return this.#waits

    const ms = this.oldestMs(clock)
    const { fromMs } = this.#oldest
    const continues = fromMs < this.#hungUntilMs
    return [...this.#waits, { op: this.last.op, fromMs, ms, surelyMs: ms, continues, isOpen: true }]
  }

  hangs(clock: number, bytes: number): Outage[] {
    const limitMs = this.limitMs(bytes)
    return this.waits(clock).flatMap(({ surelyMs, continues: _, ...wait }) =>
      surelyMs > limitMs ? { ...wait, hasHung: true } : [],
    )
  }

  /** Counts the times in which operations hung. Behind a long queue, hundreds of them hang in one such time. */
  hungTimes(clock: number, bytes: number): number {
    return hungTimesIn(this.waits(clock), this.limitMs(bytes))
  }

  #wait(hasFailed: boolean, { at, atMs, clock, stepMs }: Moment): void {
    // The gap began at some time since the last reading: take the middle, unless all waiting operations are younger.
    const age = this.last.oldestAt > 0 && !hasFailed ? at - this.last.oldestAt : stepMs
    const ago = Math.max(0, Math.min(stepMs / 2, age))
    const fresh = { fromMs: Math.max(0, atMs - ago), from: clock - ago, until: clock, idleFrom: null, busySince: clock }
    const gap = this.#gap ?? { ...fresh, idleMs: 0, hasFailed, moved: null }
    this.#gap = gap
    gap.until = clock
    gap.hasFailed ||= hasFailed
    if (hasFailed || clock - gap.busySince > PAUSE_MS_MIN) {
      gap.idleFrom = null
      gap.idleMs = 0
    }

    const { movedAt = 0 } = this.last
    if (movedAt <= this.#movedAt) return

    this.#movedAt = movedAt
    gap.moved = { from: clock - ago, fromMs: atMs - ago, longest: stillPartOf(gap, clock - ago) }
  }

  /** `waited`: the operations that were under way at the last reading. */
  #succeed(successes: number, bytes: number, waited: number, { atMs, clock, stepMs }: Moment): void {
    const gap = this.#gap
    this.#gap = null
    const endedAgo = stepMs / 2 + Math.max(0, (gap?.idleMs ?? 0) - IDLE_COUNTS_MS)
    const ms = gap === null ? 0 : (gap.idleFrom ?? clock - endedAgo) - gap.from
    // Little's law: the time of one operation, from how many waited and how many ended.
    const each = (Math.max(ms, stepMs) * waited) / successes
    // All that waited through one long gap count once, or a pause with many lanes would pass for the usual time.
    const isLong = ms > PAUSE_MS_MIN || this.#usual.isUnusual(ms)
    this.#usual.learn(each, isLong ? 1 : successes)

    const wholeMs = gap === null || gap.idleFrom !== null ? ms : Math.max(ms, atMs - endedAgo - gap.fromMs)
    if (gap === null || wholeMs <= PAUSE_MS_MIN) return

    const still = stillPartOf(gap, gap.from + ms)
    this.#candidates.push({
      op: this.last.op,
      ...still,
      bytes: bytes / successes,
      wholeMs: wholeMs - ms + still.ms,
      hasFailed: gap.hasFailed,
    })
    if (this.#candidates.length > 2 * PAUSES_MAX) this.#dropShortCandidates()
  }

  #dropShortCandidates(): void {
    const count = (): number => this.#candidates.filter((one) => this.#isPause(one.ms, one.bytes, one.hasFailed)).length
    const before = count()
    this.#candidates = longest(this.#candidates)
    this.dropped.pauses += before - count()
  }

  #dropShortWaits(): void {
    const count = (): number => hungTimesIn(this.#waits, this.limitMs(0))
    const before = count()
    this.#waits = longest(this.#waits)
    this.dropped.hangs += before - count()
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

    const larger = bytes === 0 || this.last.bytes === 0 ? 1 : Math.max(1, (bytes * succeeded) / this.last.bytes)
    return Math.max(PAUSE_MS_MIN, USUAL_TIMES * this.#usual.ms * larger)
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

    const waits = this.waits(clock)
    return all
      .filter(({ ms, bytes, hasFailed }) => this.#isPause(ms, bytes, hasFailed))
      .map((pause) => ({ ...pause, ms: exactMs(pause, waits) }))
      .map(({ bytes, hasFailed, ...pause }) => rounded(pause))
  }
}

/** The start of an operation is known exactly. So if one has waited through a pause, the pause is no shorter than that wait. */
function exactMs(pause: Span, waits: readonly Span[]): number {
  const same = waits.filter((wait) => isMostlyIn(wait, pause) && wait.ms <= pause.ms + SAME_MS)
  return Math.max(pause.ms, ...same.map(({ ms }) => ms))
}
