/** Confirms that objects are lost or damaged which a workload has missed: in its listing before the load, or in its gets. */

import { OwnPuts, type WrittenObject } from '../../../work/inventory/acknowledged.ts'
import { ownPreparedAt } from '../../../work/inventory/checkable.ts'
import { takesAway } from '../../../work/inventory/choices.ts'
import type { Inventory } from '../../../work/inventory/inventory.ts'
import { putNames } from '../../../work/objects/collections.ts'
import { faultsAmong, type ReadBack } from '../../../work/results/put-check.ts'
import type { ExecuteWork, RunOptions, StageResult } from '../../../work/types.ts'
import type { LaneStage } from '../../engine/arming/lane-stage.ts'
import type { Listed, ListJob } from '../../engine/listings/op-listing.ts'
import { ASKED_MAX, type Question, SAMPLED } from '../../engine/listings/read-back.ts'
import { PutChecker } from '../../engine/plan/put-checker.ts'
import type { Launched } from '../../lanes/launched.ts'

/** One for each workload. On healthy storage it sends no request. */
export class MissedObjects {
  readonly #stage: LaneStage
  readonly #work: ExecuteWork
  readonly #checker: PutChecker
  #inventory: Inventory
  readonly #reads: ReadBack[] = []
  #unlisted = 0

  constructor(stage: LaneStage, work: ExecuteWork, inventory: Inventory) {
    this.#stage = stage
    this.#work = work
    this.#inventory = inventory
    this.#checker = stage.runtime.stateOf(PutChecker)
  }

  get #canProve(): boolean {
    return this.#checker.isOn(this.#work) && this.#checker.doubt(this.#inventory, this.#stage.context) === null
  }

  /** Returns the puts that the stage's listings must show. `inventory`: with the reports of the stage before. */
  forListing(inventory: Inventory): Pick<ListJob, 'acknowledged'> {
    this.#inventory = inventory
    return this.#canProve ? { acknowledged: this.#checker.acknowledged(inventory, this.#stage.context) } : {}
  }

  /** Asks for some of the puts that the listings lack. */
  async confirmUnlisted({ absent }: Listed, signal: AbortSignal): Promise<void> {
    this.#unlisted = Math.max(0, ...absent.map(({ count }) => count))
    const objects = absent.flatMap(({ examples }) => examples).slice(0, ASKED_MAX)
    await this.#ask(objects, 'size', signal)
  }

  /** Notes the puts of the load, and asks again for the objects that its gets found missing or of a wrong size. */
  async afterLoad(launched: Launched, { signal }: RunOptions): Promise<void> {
    if (!this.#checker.isOn(this.#work)) return
    this.#checker.note(this.#work, launched)

    const suspects = launched.putNotes.flatMap((notes) => notes.suspects)
    if (
      suspects.length === 0 ||
      this.#reads.some(({ outcome }) => outcome === 'lost') ||
      signal.aborted ||
      !this.#canProve
    )
      return

    const objects = [...this.#ownPuts(suspects, launched), ...this.#ownPrepared(suspects, launched).slice(0, ASKED_MAX)]
    // A write of this stage may have changed their contents, and the cleanup checks those anyway.
    await this.#ask(
      objects.map((object) => ({ ...object, contents: null })),
      'whole',
      signal,
    )
  }

  /** Returns the result with the confirmed faults. */
  addTo(result: StageResult, { hasFaults, hasMissedStart }: RunOptions): StageResult {
    const faults = faultsAmong(this.#reads)
    // Commands may remove objects, and agents that began earlier may have deleted them.
    if (Object.keys(faults).length === 0 || hasFaults?.() === true || hasMissedStart === true) return result

    return { ...result, putCheck: { ...faults, ...(this.#unlisted > 0 && { unlisted: this.#unlisted }) } }
  }

  /** If the gets have only missed the puts of other agents, those may have missed this one's. Then a sample stands in. */
  #ownPuts(suspects: readonly string[], { job: { sources, context } }: Launched): WrittenObject[] {
    const takesListed = this.#work.ops.some((op, at) => {
      const source = sources[at]
      return takesAway(op) && source?.kind === 'objects' && source.listed.length > 0
    })
    const { runTag } = putNames(context, context.agent)
    if (takesListed || !suspects.some((uri) => uri.includes(runTag))) return []

    const puts = new OwnPuts(this.#checker.acknowledged(this.#inventory, context))
    const own = suspects.flatMap((uri) => puts.find(uri) ?? []).slice(0, ASKED_MAX)
    return own.length > 0 ? own.map((put) => puts.objectOf(put)) : puts.sample(SAMPLED)
  }

  #ownPrepared(suspects: readonly string[], { job: { sources, context } }: Launched): WrittenObject[] {
    const work = this.#work
    const mayChange = work.ops.some((op, at) => takesAway(op) || (op.op === 'put' && sources[at]?.kind !== 'fresh'))
    return mayChange ? [] : suspects.flatMap((uri) => ownPreparedAt(uri, this.#inventory, work, context) ?? [])
  }

  async #ask(objects: readonly WrittenObject[], reads: Question['reads'], signal: AbortSignal): Promise<void> {
    const checking = { work: this.#work, containment: this.#stage.containment, signal }
    const questions = objects.map((object) => ({ object, reads }))
    this.#reads.push(...(await this.#checker.readBack(questions, checking)))
  }
}
