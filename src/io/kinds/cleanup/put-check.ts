/** Checks that this agent's prepared and put objects are still there: a cleanup reads a few before its deletes, and counts listed puts. */

import { sum } from '../../../shared/numbers.ts'
import { isRemote } from '../../../shared/uri.ts'
import { type Acknowledged, OwnPuts } from '../../../work/inventory/acknowledged.ts'
import { balanceOf, hasOwnPrepared, profileFor, putsLeftOf, storedPutsIn } from '../../../work/inventory/checkable.ts'
import type { Inventory } from '../../../work/inventory/inventory.ts'
import type { Leftovers } from '../../../work/inventory/sources.ts'
import { putNames } from '../../../work/objects/collections.ts'
import { faultsAmong, type PutCheck, type PutDoubt, type ReadBack } from '../../../work/results/put-check.ts'
import type { CleanupWork, RunOptions, StageResult } from '../../../work/types.ts'
import type { LaneStage } from '../../engine/arming/lane-stage.ts'
import type { Question } from '../../engine/listings/read-back.ts'
import { RollCall } from '../../engine/listings/roll-call.ts'
import { ScriptCall } from '../../engine/listings/script-call.ts'
import { type Checking, PutChecker, sampleOf } from '../../engine/plan/put-checker.ts'
import type { PutNotes, PutRoll } from '../../lanes/jobs.ts'
import type { Launched } from '../../lanes/launched.ts'
import { OrphanCall } from './orphan-call.ts'
import { preparedSampleOf } from './prepared-sample.ts'
import { inheritedBy } from './put-share.ts'

/**
 * Runs the engine's side of the check. `begin` reads the samples, and sets up shared memory in which the lanes tick off each put that they
 * list (roll.ts). After the lanes have ended, `addTo` counts the ticks. Orphans are the puts that lost processes have left.
 */
export class CleanupCheck {
  readonly #stage: LaneStage
  readonly #work: CleanupWork
  readonly #checker: PutChecker
  /** False if the cleanup only looks for the puts to delete them. */
  readonly #isChecking: boolean
  #inventory: Inventory
  /** Why some puts stay unchecked, whatever the cleanup finds. */
  #doubt: PutDoubt | null = null
  #expectedPuts = 0
  /** Null if the run has no puts to look for. */
  #rollCall: RollCall | null = null
  #orphans: OrphanCall | null = null
  #putReads: readonly ReadBack[] = []
  #preparedReads: readonly ReadBack[] = []

  /** Returns null if the cleanup has nothing to look for. */
  static of(stage: LaneStage, work: CleanupWork, inventory: Inventory): CleanupCheck | null {
    const check = new CleanupCheck(stage, work, inventory)
    return check.#hasPuts || (check.#isChecking && hasOwnPrepared(inventory)) ? check : null
  }

  constructor(stage: LaneStage, work: CleanupWork, inventory: Inventory) {
    this.#stage = stage
    this.#work = work
    this.#inventory = inventory
    this.#checker = stage.runtime.stateOf(PutChecker)
    this.#isChecking = work.checksPuts !== false && stage.context.makeUp === undefined
  }

  get #hasPuts(): boolean {
    return storedPutsIn(this.#inventory).length > 0 || this.#checker.scripts(this.#inventory).length > 0
  }

  /** Reads the sample, and returns what the lanes need for their part. Call it after the stage before has ended on all agents. */
  async begin(leftovers: readonly Leftovers[], signal: AbortSignal): Promise<PutRoll | undefined> {
    const { context, runtime, containment } = this.#stage
    const work = this.#work
    const checker = this.#checker
    const inventory = await runtime.inventory.before(context)
    this.#inventory = inventory
    checker.lifetimes.beginStage(work.store?.headers)

    const checking = { work, containment, signal }
    if (this.#isChecking) await this.#readPrepared(leftovers, checking)
    if (!this.#hasPuts) return undefined

    // An agent that finishes the shares of lost agents has deleted its own puts before.
    const isMakeUp = context.makeUp !== undefined
    const all = checker.acknowledged(inventory, context)
    const acknowledged = isMakeUp ? { ...all, lanes: [] } : all
    const owners = [...(isMakeUp ? [] : [context.agent]), ...inheritedBy(work, context)]
    const orphans = checker.orphans(owners, inventory, work, context)
    const scripts = isMakeUp ? [] : checker.scripts(inventory)
    const { runTag, agentTag } = putNames(context, context.agent)

    const puts = new OwnPuts(acknowledged)
    if (this.#isChecking) await this.#readPuts(acknowledged, puts, checking)
    this.#rollCall = new RollCall(puts)
    this.#orphans = new OrphanCall(orphans, runTag)

    return {
      acknowledged,
      memory: this.#rollCall.memory,
      orphans,
      orphanMemory: this.#orphans.memory,
      scripts,
      scriptMemory: new ScriptCall(scripts, agentTag).memory,
      checks: this.#isChecking,
      // If credentials are missing, the read of the sample has already reported that.
      remote: await checker.settingsOf([...acknowledged.lanes, ...orphans], work).catch(() => null),
      lease: runtime.lease.end,
      hasDamaged: 'damaged' in faultsAmong(this.#putReads),
    }
  }

  async #readPrepared(leftovers: readonly Leftovers[], checking: Checking): Promise<void> {
    const prepared = preparedSampleOf(this.#work, { context: this.#stage.context, leftovers }, this.#inventory)
    const questions = prepared.map(
      (object): Question => ({ object, reads: object.contents === null ? 'size' : 'sample' }),
    )
    this.#preparedReads = await this.#checker.readBack(questions, checking)
  }

  async #readPuts(acknowledged: Acknowledged, puts: OwnPuts, checking: Checking): Promise<void> {
    // Two counts say how many puts must exist: the names that lanes have noted, and the inventory's tally.
    const named = sum(puts.sure, ({ first, end, failed }) => end - first - failed.filter((one) => one >= first).length)
    this.#expectedPuts = Math.max(named, putsLeftOf(storedPutsIn(this.#inventory), this.#stage.context.agent))
    this.#doubt = this.#doubtAbout(acknowledged)

    const questions = sampleOf(puts)
    const needsListing = questions.length === 0 && this.#expectedPuts > 0
    this.#putReads = await (needsListing
      ? this.#checker.readBackListed(acknowledged, checking)
      : this.#checker.readBack(questions, checking))
  }

  #doubtAbout(acknowledged: Acknowledged): PutDoubt | null {
    const { agent, gone = [], lateByMs } = this.#stage.context
    const entries = storedPutsIn(this.#inventory)
    if (lateByMs !== undefined || entries.some(({ agents }) => agents.some((one) => gone.includes(one)))) return 'agent'
    if (this.#checker.hasUnseen(acknowledged, this.#inventory)) return 'unseen'

    // A delete that fails makes the inventory forget its counts.
    const isCounted = entries.some(({ tally }) => tally.made.has(agent))
    const needsCount = acknowledged.lanes.some(({ mayBeDeleted, op }) => mayBeDeleted && op.versions === undefined)
    return needsCount && !isCounted ? 'deletes' : null
  }

  /**
   * Counts the puts that the listings lack, of the lost agents whose puts this agent deletes. It only counts on object
   * storage that this agent is known to share with them, and with the same credentials.
   */
  #missingOfLost(): number {
    const work = this.#work
    const { context } = this.#stage
    const entries = storedPutsIn(this.#inventory).filter(({ op }) => op.uris.every(isRemote))
    const hasTenants = entries.some(({ op }) => profileFor(op, work.store) !== null)
    if (hasTenants || work.putSharers !== undefined) return 0

    return sum(inheritedBy(work, context), (agent) => {
      const found = this.#orphans?.foundOf(putNames(context, agent).agentTag) ?? 0
      // One URI may lead to another server on each host.
      return found > 0 || work.isShared === true ? Math.max(0, putsLeftOf(entries, agent) - found) : 0
    })
  }

  #countsOf({ listed }: RollCall, ofThreads: readonly PutNotes[]) {
    const foundByName = sum(ofThreads, (notes) => notes.foundByName)
    const unlisted = sum(ofThreads, (notes) => notes.unlisted) + this.#missingOfLost()
    return { listed, foundByName, unlisted, balance: balanceOf(this.#inventory, this.#stage.context) }
  }

  /** Returns the cleanup's result with the outcome of the check. */
  addTo(result: StageResult, { putNotes }: Launched, { hasFaults }: RunOptions): StageResult {
    const call = this.#rollCall
    if (!this.#isChecking || (call === null && this.#preparedReads.length === 0)) return result

    const { context } = this.#stage
    const samples = [...this.#putReads, ...this.#preparedReads]
    const reads = [...samples, ...putNotes.flatMap((notes) => notes.reads)]
    const isRight = ({ outcome }: ReadBack): boolean => outcome === 'right'

    const hasListedAll =
      putNotes.some((notes) => notes.hasListedAll) &&
      result.stats.every(({ op, errors }) => op !== 'list' || errors === 0)
    // The process before this one may have deleted some already.
    const isCounted = call !== null && hasListedAll && context.lateByMs === undefined
    const counts = isCounted ? this.#countsOf(call, putNotes) : null
    const doubt = call !== null && !hasListedAll ? 'listing' : this.#doubt

    const putCheck: PutCheck = {
      // No listing counts the prepared objects, so only those of the sample are known to be there.
      expected: this.#expectedPuts + this.#preparedReads.filter(isRight).length,
      verified: samples.filter((read) => isRight(read) && read.hasContents === true).length,
      ...(doubt !== null && { doubt }),
      ...this.#checker.conclude(reads, counts, this.#inventory, context, hasFaults?.()),
    }
    return { ...result, putCheck }
  }
}
