/** Writes the result folder of a running plan, for an agent or a command. Writes take turns, and no stage waits for them. */

import type { PlanSpec } from '../../barrier/mod.ts'
import type { Post } from '../../work/channel/topic.ts'
import { stateKeyOf } from '../../work/kinds/topics.ts'
import { EditionJournal } from './editions/edition-journal.ts'
import type { Editions } from './editions/editions.ts'
import type { Observation } from './observed.ts'
import { holdsSyncs, SyncHold } from './sync-hold.ts'
import type { OpenFolder } from './types.ts'

export class Recorder<Results extends Pick<OpenFolder, 'observe' | 'addPost'>> {
  /** Null until the folder is open. */
  results: Results | null = null
  /** Resolves when all writes so far have ended. It never rejects. */
  written: Promise<unknown> = Promise.resolve()
  /** Tell it the progress of the running stage. */
  readonly hold: SyncHold = new SyncHold()
  readonly #onFailure: (what: string, error: unknown) => void
  #editionJournal: EditionJournal | null = null
  /** While no folder takes states, the newest one of each key waits here. */
  #waiting: Map<string | null, Post> | null = new Map()

  constructor(onFailure: (what: string, error: unknown) => void) {
    this.#onFailure = onFailure
  }

  /** `make` opens the folder, or rewrites it, so no write may run meanwhile. If it throws, the former results stay in use. */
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

  keepEditions(dir: string, editions: Editions, spec: PlanSpec): void {
    const onFailure = (error: unknown): void => this.#onFailure('the results of the running stage', error)
    this.#editionJournal = new EditionJournal(dir, editions, onFailure, () => holdsSyncs(spec) && this.hold.isOn)
  }

  write(what: string, write: (results: Results | null) => unknown): void {
    this.written = this.written.then(() => write(this.results)).catch((error) => this.#onFailure(what, error))
  }

  /** The editions of a stage stay until its decision is written. */
  writeDecision(sequence: number, write: (results: Results | null) => unknown): void {
    this.hold.decided(sequence)
    this.write(`decision ${sequence}`, async (results) => {
      await write(results)
      this.#editionJournal?.recorded(sequence)
    })
  }

  observe(observation: Observation): void {
    this.write('an observation', (results) => results?.observe(observation))
  }

  addPost(post: Post): void {
    if (this.#waiting === null) this.results?.addPost(post)
    else this.#waiting.set(stateKeyOf(post), post)
  }

  async closeEditions(): Promise<void> {
    await this.#editionJournal?.close()
  }
}
