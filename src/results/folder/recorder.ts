/** Writes the result folder of a running plan, for an agent or a command. Writes take turns, and no stage waits for them. */

import type { PlanSpec } from '../../barrier/mod.ts'
import type { Post } from '../../work/channel/topic.ts'
import { stateKeyOf } from '../../work/kinds/topics.ts'
import { EditionJournal } from './editions/edition-journal.ts'
import type { Editions } from './editions/editions.ts'
import type { Observation } from './observed.ts'
import { holdsSyncs, SyncHold } from './sync-hold.ts'
import type { OpenFolder } from './types.ts'

/** Queues the writes to the result folder of a running plan, and runs them one at a time, so that no stage waits for them. */
export class Recorder<Results extends Pick<OpenFolder, 'observe' | 'addPost'>> {
  /** The open folder or journal that the writes go to. Null until the folder is open. */
  results: Results | null = null
  /** Resolves when all writes so far have ended. It never rejects. */
  written: Promise<unknown> = Promise.resolve()
  /** Decides when syncs are held back. Tell it the progress of the running stage. */
  readonly hold: SyncHold = new SyncHold()
  /** Gets the error of each failed write, with words for what couldn't be written. */
  readonly #onFailure: (what: string, error: unknown) => void
  #editionJournal: EditionJournal | null = null
  /** The newest state of each key, while no folder takes states. Null while one does. */
  #waiting: Map<string | null, Post> | null = new Map()

  constructor(onFailure: (what: string, error: unknown) => void) {
    this.#onFailure = onFailure
  }

  /**
   * Calls `make`, and sends later writes to the results that it returns. `make` opens the folder, or rewrites it, so no write may run
   * meanwhile. If it throws, the former results stay in use.
   */
  async use(make: () => Promise<Results>): Promise<Results> {
    const waiting = this.#waiting ?? new Map()
    this.#waiting = waiting
    try {
      this.results = await make()
      return this.results
    } finally {
      if (this.results !== null) this.#waiting = null
      for (const post of waiting.values()) this.results?.addPost(post)
    }
  }

  /** Starts to write `editions` to `dir` whenever they change, until `closeEditions`. */
  keepEditions(dir: string, editions: Editions, spec: PlanSpec): void {
    const onFailure = (error: unknown): void => this.#onFailure('the results of the running stage', error)
    this.#editionJournal = new EditionJournal(dir, editions, onFailure, () => holdsSyncs(spec) && this.hold.isOn)
  }

  /** Queues a write after all earlier ones. It gets null if no folder is open. If it fails, `onFailure` gets `what` and the error. */
  write(what: string, write: (results: Results | null) => unknown): void {
    this.written = this.written.then(() => write(this.results)).catch((error) => this.#onFailure(what, error))
  }

  /** Queues the write of the decision `sequence`. The editions of its stage stay until it is written. */
  writeDecision(sequence: number, write: (results: Results | null) => unknown): void {
    this.hold.decided(sequence)
    this.write(`decision ${sequence}`, async (results) => {
      await write(results)
      this.#editionJournal?.recorded(sequence)
    })
  }

  /** Queues an observation for the folder. */
  observe(observation: Observation): void {
    this.write('an observation', (results) => results?.observe(observation))
  }

  /** Passes a post of the channel to the folder, or keeps it until one is open. */
  addPost(post: Post): void {
    if (this.#waiting === null) this.results?.addPost(post)
    else this.#waiting.set(stateKeyOf(post), post)
  }

  /** Stops writing editions, and waits for the last write. */
  async closeEditions(): Promise<void> {
    await this.#editionJournal?.close()
  }
}
