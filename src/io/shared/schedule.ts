/**
 * The schedule of a fixed rate: when each operation is due. All lanes with that rate share it, in whatever thread. It has no clock.
 * native/schedule.c computes the same times.
 *
 * A lane takes the next time as soon as it is free, and sleeps until then. That is one queue with as many servers as lanes. Example:
 * two lanes take 0 and 10 ms. If the first operation lasts for a second, the other lane takes 20, 30 and so on. So a lane must never
 * take a time while it works or pauses: that operation would wait for it, although other lanes are free.
 */

import { mix32 } from './random.ts'
import type { RateSpec } from './types.ts'

/** Only integers can be added atomically, so the schedule counts in these parts of its mean gap. */
export const TICKS_PER_GAP = 4096
const EQUAL_GAP = BigInt(TICKS_PER_GAP)
/** Equal gaps of several agents begin at most this far apart, ms. */
const SPREAD_MS_MAX = 1000

/** Can be sent to other threads. */
export interface SharedSchedule {
  readonly perSecond: number
  readonly arrivals: RateSpec['arrivals']
  readonly seed: number
  /** When the first operation is due. All times are ms after the start of the stage. */
  readonly firstMs: number
  readonly memory: SharedArrayBuffer
}

export interface ScheduleOptions extends Pick<SharedSchedule, 'perSecond' | 'arrivals' | 'seed'> {
  /** Equal gaps begin after this share of a gap, 0..1. Otherwise all agents would send at the same moments, and queue in the storage. */
  readonly phase: number
  readonly durationMs: number | null
}

export function newSchedule({ perSecond, arrivals, seed, phase, durationMs }: ScheduleOptions): SharedSchedule {
  const gapMs = 1000 / perSecond
  const spreadMs = Math.min(gapMs, SPREAD_MS_MAX, durationMs ?? gapMs)
  const firstMs = arrivals === 'fixed' ? phase * spreadMs : gapMs * randomGap({ arrivals, seed }, 0)
  return { perSecond, arrivals, seed, firstMs, memory: new SharedArrayBuffer(24) }
}

/** In mean gaps. It depends on the number of the operation and not on its lane, so that a plan has the same times in each run. */
function randomGap({ arrivals, seed }: Pick<SharedSchedule, 'arrivals' | 'seed'>, number: number): number {
  const fraction = mix32(mix32(number) ^ seed) / 2 ** 32
  return arrivals === 'uniform' ? 2 * fraction : -Math.log(1 - fraction)
}

/** This many operations were due at about this time. */
export type Due = readonly [dueMs: number, count: number]

/** A backlog has this many single operations, and then this many slices. */
export const BACKLOG_STEPS = 1024

export class Schedule {
  readonly #shared: SharedSchedule
  /** The sum of all gaps so far, and how many of them were random. */
  readonly #ticks: BigInt64Array
  readonly #drawn: Uint32Array
  readonly #copiedAtMs: Float64Array

  constructor(shared: SharedSchedule) {
    this.#shared = shared
    this.#ticks = new BigInt64Array(shared.memory, 0, 1)
    this.#drawn = new Uint32Array(shared.memory, 8, 1)
    this.#copiedAtMs = new Float64Array(shared.memory, 16, 1)
  }

  /** When the first operation that no lane has taken is due. */
  get nextMs(): number {
    return this.#timeOf(Number(Atomics.load(this.#ticks, 0)))
  }

  /** Takes that operation, and returns the same time. */
  take(): number {
    const isEqual = this.#shared.arrivals === 'fixed'
    const gap = isEqual ? EQUAL_GAP : BigInt(this.#gapBefore(Atomics.add(this.#drawn, 0, 1) + 1))
    return this.#timeOf(Number(Atomics.add(this.#ticks, 0, gap)))
  }

  /** Lanes of the C module count in memory that other threads can't read. This shows how far they were at `atMs`. */
  copyFrom(ticks: number, drawn: number, atMs: number): void {
    Atomics.store(this.#ticks, 0, BigInt(ticks))
    Atomics.store(this.#drawn, 0, drawn)
    this.#copiedAtMs[0] = atMs
  }

  /**
   * The operations that were due before `untilMs` and that no lane has taken: the oldest ones, at most `most`. It changes nothing.
   * The first ones are exact. The rest may be billions, so it gets the mean gap, in slices of 0.1 %.
   */
  backlog(untilMs: number, most = Number.POSITIVE_INFINITY): Due[] {
    const endMs = Math.min(untilMs, this.#copiedAtMs[0] || untilMs)
    const drawn = Atomics.load(this.#drawn, 0)
    const found: Due[] = []
    let ticks = Number(Atomics.load(this.#ticks, 0))
    while (found.length < Math.min(most, BACKLOG_STEPS) && this.#timeOf(ticks) < endMs) {
      found.push([this.#timeOf(ticks), 1])
      ticks += this.#gapBefore(drawn + found.length)
    }

    const gaps = ((endMs - this.#shared.firstMs) * this.#shared.perSecond) / 1000 - ticks / TICKS_PER_GAP
    const rest = found.length < BACKLOG_STEPS ? 0 : Math.min(most - found.length, Math.ceil(gaps))
    const slice = Math.ceil(rest / BACKLOG_STEPS)
    for (let first = 0; first < rest; first += slice) {
      const count = Math.min(slice, rest - first)
      found.push([this.#timeOf(ticks + (first + (count - 1) / 2) * TICKS_PER_GAP), count])
    }
    return found
  }

  /** In ticks. */
  #gapBefore(number: number): number {
    if (this.#shared.arrivals === 'fixed') return TICKS_PER_GAP
    return Math.round(TICKS_PER_GAP * randomGap(this.#shared, number))
  }

  #timeOf(ticks: number): number {
    return this.#shared.firstMs + (ticks * (1000 / TICKS_PER_GAP)) / this.#shared.perSecond
  }
}
