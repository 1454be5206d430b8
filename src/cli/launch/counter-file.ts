/** Keeps the counters of a command's metrics, so that those of a command that attaches to the run don't go back. */

import { readFile, rm } from 'node:fs/promises'
import type { CounterStore } from '../../agent/live/mod.ts'
import { atMost } from '../../shared/system/at-most.ts'
import { describeFailure } from '../../shared/system/failure.ts'
import { say } from '../terminal/say.ts'
import { inCache, writePrivate } from './remote/run-state.ts'

/** A scrape waits no longer for a slow home. */
const SAVE_MS = 500

/** The file is in the user's cache, from the first scrape to the end of the run. */
export class CounterFile implements CounterStore {
  readonly earlier: unknown
  readonly #file: string
  /** The newest counters, while they wait for the write before them. */
  #waiting: unknown = null
  #written: Promise<void> = Promise.resolve()
  #hasWarned = false

  private constructor(file: string, earlier: unknown) {
    this.#file = file
    this.earlier = earlier
  }

  static async read(runId: string): Promise<CounterFile> {
    const file = inCache(`counters/${runId}.json`)
    // There is none unless an earlier command was scraped.
    const earlier: unknown = await readFile(file, 'utf8')
      .then(JSON.parse)
      .catch(() => null)
    return new CounterFile(file, earlier)
  }

  async save(counters: unknown): Promise<void> {
    if (this.#waiting === null) this.#written = this.#written.then(() => this.#write())
    this.#waiting = counters
    await atMost(SAVE_MS, this.#written)
  }

  async #write(): Promise<void> {
    const text = JSON.stringify(this.#waiting)
    this.#waiting = null
    try {
      await writePrivate(this.#file, text)
    } catch (error) {
      const risk = "after --attach, a lost agent's counters may go back"
      if (!this.#hasWarned) say(`warning: can't write ${this.#file} (${describeFailure(error).message}), so ${risk}`)
      this.#hasWarned = true
    }
  }

  /** A file that stays is small, and only counts for its own plan. */
  async remove(): Promise<void> {
    await atMost(
      SAVE_MS,
      this.#written.then(() => rm(this.#file, { force: true })),
    ).catch(() => {})
  }
}
