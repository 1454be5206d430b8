/** When a thread collects the counters of its lanes on files, and when it sends what only it knows: both just before the engine needs them. */

import { isWorkload, type LaneWork, UNTIMED } from '../../../work/lanes/lane-plan.ts'
import { EDITION_MS, READING_MS } from '../../../work/limits.ts'
import type { Timing } from '../jobs.ts'

/** Lanes on files always have a beat within this time before an edition: see `untilBeat`. */
const NEWS_LEAD_MS = 30

/** Calls `send` shortly before each edition of a stage's partial results, so that the edition has what only this thread knows. */
export class NewsClock {
  readonly #timing: Timing
  readonly #send: () => void
  /** After the start of the stage. */
  #dueMs = EDITION_MS - NEWS_LEAD_MS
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

const BEAT_MS = 20
/** A beat comes this many ms before the engine reads the counters, so that all samples cover the same time. */
const LEAD_MS = 3

/**
 * Returns the ms until the counters of lanes on files are next collected (a beat), usually at the next multiple of BEAT_MS. `sinceStart`:
 * ms since the start of the stage.
 * `isFlowing`: every kind of operation succeeds, so nobody looks for the end of a pause. If samples coincide with the engine's readings,
 * there is then only one beat well before each reading, and one just before each sample.
 */
export function untilBeat(sinceStart: number, work: LaneWork, isFlowing: boolean): number {
  const at = Math.max(0, sinceStart + LEAD_MS)
  const until = (from: number, every: number): number => every - ((at - from) % every)
  const { warmupMs, perfLogIntervalMs } = isWorkload(work) ? work : UNTIMED
  const samplesAtReadings = warmupMs % READING_MS === 0 && perfLogIntervalMs % READING_MS === 0 && perfLogIntervalMs > 0
  if (!isFlowing || !samplesAtReadings) return until(0, BEAT_MS)
  // Samples are counted anew from the end of the warm-up.
  const untilSample =
    at < warmupMs ? Math.min(warmupMs - at, until(0, perfLogIntervalMs)) : until(warmupMs, perfLogIntervalMs)
  return Math.min(until(-BEAT_MS, READING_MS), untilSample)
}
