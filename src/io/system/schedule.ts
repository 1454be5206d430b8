/**
 * The schedule of a fixed rate: when each operation is due. All lanes with that rate share it, in whatever thread. It has no clock.
 * native/schedule.c computes the same times.
 *
 * A lane takes the next time as soon as it is free, and sleeps until then. That is one queue with as many servers as lanes. Example:
 * two lanes take 0 and 10 ms. If the first operation lasts for a second, the other lane takes 20, 30 and so on. So a lane must never
 * take a time while it works or pauses: that operation would wait for it, although other lanes are free.
 *
 * With a rate in bytes, a tick is one byte, and an operation is due when the bytes before it have had their time: at 100 MiB/s, 10 ms
 * after a get of 1 MiB. By that rule alone, 20 stats in a row would be due at the same moment, and would wait for lanes. So each
 * operation gets at least half of the mean gap so far, and the next large ones give that time back.
 */

import { mix32 } from '../../work/random.ts'
import type { RateSpec } from '../../work/types.ts'

/** Only integers can be added atomically, so the schedule counts time in ticks. A mean gap between two operations has this many. */
export const TICKS_PER_GAP = 4096
/** Equal gaps of several agents begin at most this far apart, ms. */
const SPREAD_MS_MAX = 1000
/** With a rate in bytes the gap is only an estimate, so a late begin may take at most this share of the stage: 50 ms of 10 s. */
const BYTES_SPREAD_SHARE_MAX = 0.005

/** Positions in the shared memory. Each has 8 bytes. */
const STATE = {
  /** The sum of all gaps so far. */
  TICKS: 0,
  /** Operations so far. A rate in operations with equal gaps doesn't count them. */
  DRAWN: 1,
  /** With a rate in bytes: those of all operations so far, and what an object of unknown size is expected to have. */
  BYTES: 2,
  GUESS: 3,
  /** When `copyFrom` was last called; 0 if never. */
  COPIED_AT_MS: 4,
  LENGTH: 5,
} as const

/** Can be sent to other threads. */
export interface SharedSchedule {
  /** Operations. With a rate in bytes: pieces of TICKS_PER_GAP bytes. */
  readonly perSecond: number
  /** Only for a rate in bytes: an estimate for one operation, until there are real ones. */
  readonly meanBytes?: number | undefined
  readonly arrivals: RateSpec['arrivals']
  readonly seed: number
  /** When the first operation is due. All times are ms after the start of the stage. */
  readonly firstMs: number
  readonly memory: SharedArrayBuffer
}

export interface ScheduleOptions extends Pick<SharedSchedule, 'meanBytes' | 'arrivals' | 'seed'> {
  /** Operations, or with `meanBytes` bytes. */
  readonly perSecond: number
  /** Equal gaps begin after this share of a gap, 0..1. Otherwise all agents would send at the same moments, and queue in the storage. */
  readonly phase: number
  readonly durationMs: number | null
}

/** Creates the shared state of a fixed rate's schedule, with the time of its first operation. Each thread uses it through a `Schedule`. */
export function newSchedule(options: ScheduleOptions): SharedSchedule {
  const { perSecond, meanBytes, arrivals, seed, phase, durationMs } = options
  const memory = new SharedArrayBuffer(8 * STATE.LENGTH)
  const gapMs = (1000 * (meanBytes ?? 1)) / perSecond
  const spreadMs = Math.min(gapMs, SPREAD_MS_MAX, durationMs ?? gapMs)

  if (meanBytes === undefined) {
    const firstMs = arrivals === 'fixed' ? phase * spreadMs : gapMs * randomGap({ arrivals, seed }, 0)
    return { perSecond, arrivals, seed, firstMs, memory }
  }

  const guess = Math.max(1, Math.round(meanBytes))
  new BigInt64Array(memory)[STATE.GUESS] = BigInt(guess)
  const firstMs = phase * Math.min(spreadMs, BYTES_SPREAD_SHARE_MAX * (durationMs ?? SPREAD_MS_MAX))
  return { perSecond: perSecond / TICKS_PER_GAP, meanBytes: guess, arrivals, seed, firstMs, memory }
}

/** Returns the gap before an operation, in mean gaps. It only depends on the operation's number, so each run has the same times. */
function randomGap({ arrivals, seed }: Pick<SharedSchedule, 'arrivals' | 'seed'>, number: number): number {
  const fraction = mix32(mix32(number) ^ seed) / 2 ** 32
  return arrivals === 'uniform' ? 2 * fraction : -Math.log(1 - fraction)
}

/** This many operations were due at about this time. */
export type Due = readonly [dueMs: number, count: number]

/** A backlog has this many single operations, and then this many slices. */
export const BACKLOG_STEPS = 1024

/** Hands out the due times of operations at a fixed rate, in operations or bytes per second, to lanes in any thread. */
export class Schedule {
  readonly #shared: SharedSchedule
  readonly #state: BigInt64Array
  readonly #copiedAtMs: Float64Array

  constructor(shared: SharedSchedule) {
    this.#shared = shared
    this.#state = new BigInt64Array(shared.memory)
    this.#copiedAtMs = new Float64Array(shared.memory, 8 * STATE.COPIED_AT_MS, 1)
  }

  get isInBytes(): boolean {
    return this.#shared.meanBytes !== undefined
  }

  /** What to take for an object of unknown size. */
  get guessedBytes(): number {
    return this.#get(STATE.GUESS)
  }

  /** When the first operation that no lane has taken is due. */
  get nextMs(): number {
    return this.#timeOf(this.#get(STATE.TICKS))
  }

  /** Takes the next operation, and returns when it is due. `bytes`: what it will move, if the rate is in bytes. */
  take(bytes = 0): number {
    if (this.isInBytes) return this.#timeOf(this.#takeBytes(bytes))

    const number = this.#shared.arrivals === 'fixed' ? 0 : this.#add(STATE.DRAWN, 1) + 1
    return this.#timeOf(this.#add(STATE.TICKS, this.#gapBefore(number, TICKS_PER_GAP)))
  }

  /** Returns the tick at which the operation is due. The next one is due after all bytes so far, but at least half a mean gap later. */
  #takeBytes(bytes: number): number {
    const number = this.#add(STATE.DRAWN, 1) + 1
    const own = this.#gapBefore(number, bytes)
    const total = this.#add(STATE.BYTES, own) + own
    const leastGap = this.#gapBefore(number, Math.max(0, total) / number / 2)

    for (;;) {
      const due = Atomics.load(this.#state, STATE.TICKS)
      const next = BigInt(Math.max(total, Number(due) + leastGap))
      if (Atomics.compareExchange(this.#state, STATE.TICKS, due, next) === due) return Number(due)
    }
  }

  /** Corrects a rate in bytes after an operation has `moved` other bytes than it has `taken`. The guess follows by an eighth. */
  settle(taken: number, moved: number): void {
    if (moved === taken) return
    this.#add(STATE.BYTES, moved - taken)
    Atomics.store(this.#state, STATE.GUESS, BigInt(Math.ceil((7 * this.guessedBytes + moved) / 8)))
  }

  /** Stores how far the lanes of the C module were at `atMs`. They count in memory that other threads can't read. */
  copyFrom(ticks: number, drawn: number, atMs: number): void {
    Atomics.store(this.#state, STATE.TICKS, BigInt(ticks))
    Atomics.store(this.#state, STATE.DRAWN, BigInt(drawn))
    this.#copiedAtMs[0] = atMs
  }

  /**
   * The operations that were due before `untilMs` and that no lane has taken: the oldest ones, at most `most`. It changes nothing.
   * The first ones are exact. The rest may be billions, so it gets the mean gap, in slices of 0.1 %.
   */
  backlog(untilMs: number, most = Number.POSITIVE_INFINITY): Due[] {
    const endMs = Math.min(untilMs, this.#copiedAtMs[0] || untilMs)
    const drawn = this.#get(STATE.DRAWN)
    const meanGap = this.#meanGap()
    const found: Due[] = []
    let ticks = this.#get(STATE.TICKS)
    while (found.length < Math.min(most, BACKLOG_STEPS) && this.#timeOf(ticks) < endMs) {
      found.push([this.#timeOf(ticks), 1])
      ticks += this.#gapBefore(drawn + found.length, meanGap)
    }

    if (found.length < BACKLOG_STEPS) return found

    const gapsLeft = ((endMs - this.#shared.firstMs) * this.#shared.perSecond) / 1000 - ticks / TICKS_PER_GAP
    const rest = Math.min(most - found.length, Math.ceil(gapsLeft * (TICKS_PER_GAP / meanGap)))
    const slice = Math.ceil(rest / BACKLOG_STEPS)
    for (let first = 0; first < rest; first += slice) {
      const count = Math.min(slice, rest - first)
      const middle = first + (count - 1) / 2
      found.push([this.#timeOf(ticks + middle * meanGap), count])
    }
    return found
  }

  /** In ticks. With a rate in bytes, nobody has chosen the next operations yet, so they count like those so far. */
  #meanGap(): number {
    const { meanBytes } = this.#shared
    if (meanBytes === undefined) return TICKS_PER_GAP

    const ticks = this.#get(STATE.TICKS)
    return ticks === 0 ? meanBytes : Math.max(1, ticks / Math.max(1, this.#get(STATE.DRAWN)))
  }

  /** Returns the ticks before the operation with this number, if gaps have `mean` ticks on average. */
  #gapBefore(number: number, mean: number): number {
    return Math.round(this.#shared.arrivals === 'fixed' ? mean : mean * randomGap(this.#shared, number))
  }

  #get(at: number): number {
    return Number(Atomics.load(this.#state, at))
  }

  /** Returns the value before. */
  #add(at: number, value: number): number {
    return Number(Atomics.add(this.#state, at, BigInt(value)))
  }

  #timeOf(ticks: number): number {
    return this.#shared.firstMs + (ticks * (1000 / TICKS_PER_GAP)) / this.#shared.perSecond
  }
}
