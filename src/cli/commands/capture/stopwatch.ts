/** Takes the delay of strace out of the times of one thread. Pure. */

import type { TracedCall } from './trace-lines.ts'

/** The delay varies between these multiples of its usual size. */
const [DELAY_LEAST, DELAY_MOST] = [0.7, 2]

/** What strace usually adds to each call that it shows: to the time before it, and to its own. */
export interface Delay {
  readonly beforeUs: number
  readonly withinUs: number
}

/** A time of the program itself. It may have been longer by `doubtUs`. */
export interface OwnTime {
  readonly us: number
  readonly doubtUs: number
}

export class Stopwatch {
  readonly #delay: Delay
  /** When the last call ended, by the clock of strace. Null before the first. */
  #endUs: number | null
  /** The part of the measured stalls that hasn't been subtracted from a time yet. */
  #stalledUs = 0
  #lastStallUs = 0

  constructor(delay: Delay, endUs: number | null = null) {
    this.#delay = delay
    this.#endUs = endUs
  }

  /** Returns the stopwatch of a thread that begins at this time. */
  fork(atUs: number): Stopwatch {
    return new Stopwatch(this.#delay, atUs)
  }

  /** Returns the times before and within the thread's next call. */
  measure({ startUs, tookUs, stalledUs }: TracedCall): { before: OwnTime; within: OwnTime } {
    if (stalledUs !== undefined) {
      // A stall can be measured just before its call has ended. An older one would shorten a real pause.
      this.#stalledUs = Math.min(this.#stalledUs, this.#lastStallUs) + stalledUs
      this.#lastStallUs = stalledUs
    }

    // The call comes first: if a stall stayed in its time, a slower storage would seem to keep up.
    const within = this.#ownPart(tookUs, this.#delay.withinUs)
    const before = this.#ownPart(startUs - (this.#endUs ?? startUs), this.#delay.beforeUs)
    this.#endUs = startUs + tookUs
    return { before, within }
  }

  /** A time that the delay alone can explain counts as none. */
  #ownPart(tracedUs: number, delayUs: number): OwnTime {
    const beyondUs = tracedUs < DELAY_MOST * delayUs ? 0 : tracedUs - delayUs
    const stalledUs = Math.min(beyondUs, this.#stalledUs)
    this.#stalledUs -= stalledUs

    const us = beyondUs - stalledUs
    return { us, doubtUs: Math.max(0, tracedUs - DELAY_LEAST * delayUs - us) }
  }
}
