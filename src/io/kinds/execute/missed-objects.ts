/** Confirms that objects are lost or damaged: those that a workload misses in its listing or in its gets, and those that it will delete. */

import { OwnPuts, type WrittenObject } from '../../../work/inventory/acknowledged.ts'
import { mayTake, ownPreparedAt } from '../../../work/inventory/checkable.ts'
import { takesAway } from '../../../work/inventory/choices.ts'
import type { Inventory } from '../../../work/inventory/inventory.ts'
import { findsAll } from '../../../work/inventory/tallies.ts'
import { isOwnOp } from '../../../work/lanes/lane-plan.ts'
import { putNames } from '../../../work/objects/collections.ts'
import type { ReadBack } from '../../../work/results/put-check.ts'
import type { ExecuteWork, RunOptions, StageResult } from '../../../work/types.ts'
import type { LaneStage } from '../../engine/arming/lane-stage.ts'
import type { Listed, ListJob } from '../../engine/listings/op-listing.ts'
import { ASKED_MAX, type Question, questionsAbout, SAMPLED } from '../../engine/listings/read-back.ts'
import { PutChecker, sampleOf } from '../../engine/plan/put-checker.ts'
import type { Launched } from '../../lanes/launched.ts'

/** One for each workload. On healthy storage it sends no request, unless the workload deletes the puts of earlier stages. */
export class MissedObjects {
  readonly #stage: LaneStage
  readonly #work: ExecuteWork
  readonly #checker: PutChecker
  #inventory: Inventory
  readonly #reads: ReadBack[] = []
  #unlisted = 0
  /** No later stage can check the puts that this one deletes, so it must say if it couldn't. */
  #hasSampled = false

  constructor(stage: LaneStage, work: ExecuteWork, inventory: Inventory) {
    this.#stage = stage
    this.#work = work
    this.#inventory = inventory
    this.#checker = stage.runtime.stateOf(PutChecker)
    this.#checker.begin(work)
  }

  get #checks(): boolean {
    return this.#work.checksPuts !== false
  }

  /** Returns the puts that the stage's listings must show. `inventory`: with the reports of the stage before. */
  forListing(inventory: Inventory): Pick<ListJob, 'acknowledged'> {
    this.#inventory = inventory
    return { acknowledged: this.#checker.acknowledged(inventory, this.#stage.context) }
  }

  /** Notes which puts the listings of the stage's deletes have shown. Returns their warnings, without those that an expiry explains. */
  afterListing({ absent, deletes, warnings }: Listed): Listed['warnings'] {
    const own = deletes.filter((op) => isOwnOp(op, this.#stage.context))
    const shown = this.#putsBefore(own).sure.filter((lane) => own.some((op) => findsAll(op, lane.op)))
    if (absent.length === 0) this.#checker.mark(shown, { wasListed: true })

    const { hasAnyExpired } = this.#checker.lifetimes
    return warnings.filter(({ code }) => code !== 'OBJECTS_MISSING' || !hasAnyExpired)
  }

  /**
   * Asks for some of the puts that the listings lack or show with a wrong size, and for a sample of those that the stage may delete. No
   * agent may have begun its load.
   */
  async checkBeforeLoad(
    { absent, deletes, wrongSizes }: Pick<Listed, 'absent' | 'deletes' | 'wrongSizes'>,
    signal: AbortSignal,
  ): Promise<void> {
    if (!this.#checks) return

    this.#unlisted = Math.max(0, ...absent.map(({ count }) => count))
    const unlisted = absent.flatMap(({ examples }) => examples).slice(0, ASKED_MAX)
    const puts = this.#putsBefore(deletes)
    const sample = sampleOf(puts)
    await this.#ask(
      [...questionsAbout(unlisted, 'size'), ...questionsAbout(wrongSizes.slice(0, ASKED_MAX), 'sample'), ...sample],
      signal,
    )
    this.#hasSampled = sample.length > 0 && !signal.aborted
    if (this.#hasSampled) this.#checker.mark(puts.sure, { wasSampled: true })
  }

  /** Notes the puts of the load, and asks again for the objects that its gets found missing or of a wrong size. */
  async afterLoad(launched: Launched, result: StageResult, { signal }: RunOptions): Promise<void> {
    this.#checker.note(this.#work, launched, result)

    const suspects = launched.putNotes.flatMap((notes) => notes.suspects)
    const hasLost = this.#reads.some(({ outcome }) => outcome === 'lost')
    if (!this.#checks || suspects.length === 0 || hasLost || signal.aborted) return

    const objects = [...this.#ownPuts(suspects, launched), ...this.#ownPrepared(suspects, launched).slice(0, ASKED_MAX)]
    // A write of this stage may have changed their contents, and the cleanup checks those anyway.
    const sized = objects.map((object) => ({ ...object, contents: null }))
    await this.#ask(questionsAbout(sized, 'whole'), signal)
  }

  /** Returns the result with the confirmed faults, or with the reason why its sample proves nothing. */
  addTo(result: StageResult, { hasFaults, hasMissedStart }: RunOptions): StageResult {
    // Agents that began earlier may have deleted the objects.
    if (hasMissedStart === true) return this.#hasSampled ? { ...result, putCheck: { doubt: 'agent' } } : result

    const check = this.#checker.conclude(this.#reads, null, this.#inventory, this.#stage.context, hasFaults?.())
    if ((check.lost ?? check.damaged) === undefined)
      return this.#hasSampled && check.doubt !== undefined ? { ...result, putCheck: check } : result

    const unlisted = this.#checker.lifetimes.hasAnyExpired ? 0 : this.#unlisted
    return { ...result, putCheck: { ...check, ...(unlisted > 0 && { unlisted }) } }
  }

  /** The puts that these entries may delete. */
  #putsBefore(deletes: Listed['deletes']): OwnPuts {
    const { context } = this.#stage
    const all = this.#checker.acknowledged(this.#inventory, context)
    const lanes = all.lanes.filter((lane) => deletes.some((op) => mayTake(op, lane.op, context)))
    return new OwnPuts({ ...all, lanes })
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
    // Deletes and renames get other prepared objects than the gets. But a listing, or an agent with another target, may reach any.
    const mayChange = work.ops.some((op, at) => {
      const source = sources[at]
      if (!takesAway(op)) return op.op === 'put' && source?.kind !== 'fresh'
      return op.sharers !== undefined || source?.kind !== 'objects' || source.listed.length > 0
    })
    return mayChange ? [] : suspects.flatMap((uri) => ownPreparedAt(uri, this.#inventory, work, context) ?? [])
  }

  async #ask(questions: readonly Question[], signal: AbortSignal): Promise<void> {
    const checking = { work: this.#work, containment: this.#stage.containment, signal }
    this.#reads.push(...(await this.#checker.readBack(questions, checking)))
  }
}
