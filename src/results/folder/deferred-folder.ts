/**
 * A command's result folder for a plan that holds syncs (sync-hold.ts). Tables and summaries can't be replaced safely without a sync. So
 * until the plan ends, the folder only has a journal, like that of an agent.
 */

import { rm } from 'node:fs/promises'
import path from 'node:path'
import type { Decision } from '../../barrier/mod.ts'
import type { RunSummary } from '../../criteria/mod.ts'
import { JOURNAL, Journal } from './journal.ts'
import type { Observation } from './observed.ts'
import type { ResultsEnd, ResultsInit } from './types.ts'
import { type How, ResultsFolder } from './writer.ts'

/** Writes a command's result folder, but only as a journal until `catchUp` or `finish`, so that no sync disturbs a short measurement. */
export class DeferredFolder extends ResultsFolder {
  /** Null after `catchUp`. */
  #journal: Journal | null
  readonly #deferred: (() => Promise<void>)[] = []

  /** Creates the result folder and its journal. Throws ResultsError. */
  static async open(init: ResultsInit): Promise<DeferredFolder> {
    return new DeferredFolder(await Journal.open(init), init)
  }

  private constructor(journal: Journal, init: ResultsInit) {
    // The journal's decisions.jsonl gets the same lines again, at the same places.
    super(journal.folder.dir, init, { isNew: true })
    this.#journal = journal
  }

  override async recordDecision(decision: Decision, how: How): Promise<void> {
    if (this.#journal === null) return await super.recordDecision(decision, how)

    this.#deferred.push(() => super.recordDecision(decision, how))
    await this.#journal.record(decision, how.unilateral)
  }

  override observe(observation: Observation): void {
    if (this.#journal === null) return super.observe(observation)

    this.#deferred.push(async () => super.observe(observation))
    this.#journal.observe(observation)
  }

  /** Writes all files, and goes on as a usual folder. Throws ResultsError; the summary has all decisions even then. */
  async catchUp(): Promise<void> {
    const journal = this.#journal
    if (journal === null) return
    this.#journal = null

    // If the disk is full, the writes below say so.
    await journal.sync().catch(() => {})
    const errors: unknown[] = []
    for (const write of this.#deferred.splice(0)) await write().catch((error: unknown) => errors.push(error))
    if (errors.length > 0) throw errors[0]
    await this.#removeJournal()
  }

  override async finish(end: ResultsEnd): Promise<RunSummary> {
    await this.catchUp()
    const summary = await super.finish(end)
    await this.#removeJournal()
    return summary
  }

  async #removeJournal(): Promise<void> {
    await rm(path.join(this.dir, JOURNAL), { force: true })
  }
}
