/** A thread sends what only it knows shortly before each edition of its stage. */

import { EDITION_MS } from '../../../work/limits.ts'
import type { Timing } from '../jobs.ts'

/** Lanes on files always have a beat within this time before an edition: see beats.ts. */
const LEAD_MS = 30

/** Calls `send` shortly before each edition of a stage's partial results, so that the edition has what only this thread knows. */
export class NewsClock {
  readonly #timing: Timing
  readonly #send: () => void
  /** After the start of the stage. */
  #dueMs = EDITION_MS - LEAD_MS
  #timer: ReturnType<typeof setTimeout> | undefined

  constructor(timing: Timing, send: () => void) {
    this.#timing = timing
    this.#send = send
  }

  /** Sends the news if it is due, and returns whether it was. A thread that blocks, and so runs no timers, calls this itself. */
  sendIfDue(): boolean {
    const lateMs = performance.now() - this.#timing.startAt - this.#dueMs
    if (lateMs < 0) return false

    this.#dueMs += EDITION_MS * (1 + Math.floor(lateMs / EDITION_MS))
    try {
      this.#send()
    } catch {
      // The load goes on, and editions say how old the last news is.
    }
    return true
  }

  /** Sends the news on a timer until it is disposed. Call it once the start of the stage is known. */
  keepSending(): void {
    this.sendIfDue()
    const leftMs = this.#timing.startAt + this.#dueMs - performance.now()
    this.#timer = setTimeout(() => this.keepSending(), Math.max(1, leftMs))
  }

  [Symbol.dispose](): void {
    clearTimeout(this.#timer)
  }
}
