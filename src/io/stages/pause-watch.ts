/** Reads the counters of a running stage for the pause detector. */

import { type Activity, type Pause, PauseDetector, type Waiting } from '../shared/pauses.ts'
import { now } from '../system/clock.ts'

const INTERVAL_MS = 100
/** Once nothing has succeeded for CLOSE_AFTER_MS, readings follow more closely, to find the end of the pause. */
const CLOSE_INTERVAL_MS = 20
const CLOSE_AFTER_MS = 800

export class PauseWatch {
  readonly #detector: PauseDetector
  readonly #activity: () => readonly Activity[]
  #timer: ReturnType<typeof setTimeout>

  /** Watches from `startAt` (the engine's clock, ms) until `finish`. */
  constructor(startAt: number, activity: () => readonly Activity[]) {
    this.#detector = new PauseDetector(startAt, INTERVAL_MS)
    this.#activity = activity
    this.#timer = setTimeout(() => this.#read(), Math.max(0, startAt - now()) + INTERVAL_MS)
  }

  #read(): void {
    this.#detector.read(now(), this.#activity())
    const ms = this.#detector.gapMs > CLOSE_AFTER_MS ? CLOSE_INTERVAL_MS : INTERVAL_MS
    this.#timer = setTimeout(() => this.#read(), ms)
  }

  /** Undefined unless a pause is going on. */
  waiting(): Waiting | undefined {
    return this.#detector.waiting()
  }

  finish(): Pause[] {
    clearTimeout(this.#timer)
    this.#detector.read(now(), this.#activity())
    return this.#detector.pauses()
  }
}
