/**
 * A cleanup checks that what this agent has put or prepared is still there: it reads a few objects before the deletes, and misses no put in
 * its listing.
 */

import { type Acknowledged, OwnPuts } from '../../../work/inventory/acknowledged.ts'
import { hasOwnPrepared, putsLeftOf, storedPutsIn } from '../../../work/inventory/checkable.ts'
import type { Inventory } from '../../../work/inventory/inventory.ts'
import type { Leftovers } from '../../../work/inventory/sources.ts'
import { causeOf, withCauses } from '../../../work/results/causes.ts'
import {
  doubtAmong,
  faultsAmong,
  type PutCheck,
  type PutDoubt,
  type ReadBack,
} from '../../../work/results/put-check.ts'
import type { CleanupWork, RunOptions, StageResult } from '../../../work/types.ts'
import type { LaneStage } from '../../engine/arming/lane-stage.ts'
import { ASKED_MAX, type Question } from '../../engine/listings/read-back.ts'
import { RollCall } from '../../engine/listings/roll-call.ts'
import { type Checking, PutChecker, sampleOf } from '../../engine/plan/put-checker.ts'
import type { PutRoll } from '../../lanes/jobs.ts'
import type { Launched } from '../../lanes/launched.ts'
import { preparedSampleOf } from './prepared-sample.ts'
import { deletesPutsOfOthers } from './put-share.ts'

/** The engine's side of the check. roll.ts has that of the lanes. */
export class CleanupCheck {
  readonly #stage: LaneStage
  readonly #work: CleanupWork
  readonly #checker: PutChecker
  #doubt: PutDoubt | null = null
  #expected = 0
  #hasUnseen = false
  /** Null if the run has no puts to look for. */
  #call: RollCall | null = null
  #sample: readonly ReadBack[] = []
  #prepared: readonly ReadBack[] = []

  /** Returns null if the cleanup has nothing to check. */
  static of(stage: LaneStage, work: CleanupWork, inventory: Inventory): CleanupCheck | null {
    const hasWritten = storedPutsIn(inventory).length > 0 || hasOwnPrepared(inventory)
    const isDue = stage.context.makeUp === undefined && hasWritten
    return isDue && stage.runtime.stateOf(PutChecker).isOn(work) ? new CleanupCheck(stage, work) : null
  }

  constructor(stage: LaneStage, work: CleanupWork) {
    this.#stage = stage
    this.#work = work
    this.#checker = stage.runtime.stateOf(PutChecker)
  }

  /** Reads the sample, and returns what the lanes need for their part. Call it after the stage before has ended on all agents. */
  async begin(leftovers: readonly Leftovers[], signal: AbortSignal): Promise<PutRoll | undefined> {
    const { context, runtime, containment } = this.#stage
    const work = this.#work
    const inventory = await runtime.inventory.before(context)
    const hasPuts = storedPutsIn(inventory).length > 0
    this.#checker.noteHeaders(work.store?.headers)
    this.#doubt = this.#checker.doubt(inventory, context)
    if (this.#doubt === null && hasPuts && deletesPutsOfOthers(work, context)) this.#doubt = 'shards'
    if (this.#doubt !== null) return undefined

    const checking = { work, containment, signal }
    const prepared = preparedSampleOf(work, { context, leftovers }, inventory)
    const questions = prepared.map(
      (object): Question => ({ object, reads: object.contents === null ? 'size' : 'sample' }),
    )
    this.#prepared = await this.#checker.readBack(questions, checking)
    if (!hasPuts) return undefined

    const acknowledged = this.#checker.acknowledged(inventory, context)
    const puts = new OwnPuts(acknowledged)
    const named = puts.sure.reduce(
      (sum, { first, end, failed }) => sum + end - first - failed.filter((one) => one >= first).length,
      0,
    )
    this.#expected = Math.max(named, putsLeftOf(inventory, context))
    this.#sample = await this.#readSample(acknowledged, puts, checking)
    this.#hasUnseen = this.#checker.hasUnseen(acknowledged, inventory)
    this.#call = new RollCall(puts)

    // The sample has said why there are no credentials.
    const remote = await this.#checker.settingsOf(acknowledged, this.#work).catch(() => null)
    const found = faultsAmong(this.#sample)
    return {
      acknowledged,
      memory: this.#call.memory,
      remote,
      lease: runtime.lease.end,
      hasLost: 'lost' in found,
      hasDamaged: 'damaged' in found,
    }
  }

  #readSample(acknowledged: Acknowledged, puts: OwnPuts, checking: Checking): Promise<ReadBack[]> {
    const questions = sampleOf(puts)
    if (questions.length === 0 && this.#expected > 0) return this.#checker.readBackListed(acknowledged, checking)
    return this.#checker.readBack(questions, checking)
  }

  /** Returns the cleanup's result with the outcome of the check. */
  addTo(result: StageResult, { putNotes }: Launched, { hasFaults }: RunOptions): StageResult {
    const doubt = this.#doubt ?? (hasFaults?.() === true ? 'command' : null)
    if (doubt !== null) return { ...result, putCheck: { doubt } }
    const call = this.#call
    if (call === null && this.#prepared.length === 0) return result

    const samples = [...this.#sample, ...this.#prepared]
    const reads = [...samples, ...putNotes.flatMap((notes) => notes.reads)]
    const isRight = ({ outcome }: ReadBack): boolean => outcome === 'right'

    const hasListedAll =
      call !== null &&
      result.code !== 'CANCELLED' &&
      putNotes.some(({ hasListedAll }) => hasListedAll) &&
      result.stats.every(({ op, errors }) => op !== 'list' || errors === 0)
    const unlisted = hasListedAll ? call.absent(0).count : 0
    const hasSeenAll = call === null || (hasListedAll && unlisted <= ASKED_MAX)
    const putCheck: PutCheck = {
      // No listing counts the prepared objects, so only those of the sample are known to be there.
      expected: this.#expected + this.#prepared.filter(isRight).length,
      verified: samples.filter((read) => isRight(read) && read.hasContents === true).length,
      ...faultsAmong(reads),
      ...(unlisted > 0 && { unlisted }),
      ...(doubtAmong(reads) ?? this.#gap(hasSeenAll)),
    }

    // The objects that deletes have left have no known names, so nobody can ask for a missing one.
    const count = hasListedAll && unlisted === 0 ? this.#expected - call.listed : 0
    const missing = count > 0 ? causeOf('OBJECTS_MISSING', { uri: this.#work.putUris.join(', '), count }) : null
    return withCauses({ ...result, putCheck }, [missing])
  }

  /** Says why some puts stay unchecked. `hasSeenAll`: each one that must exist was in the listing, or was asked for. */
  #gap(hasSeenAll: boolean): Pick<PutCheck, 'doubt'> {
    if (!hasSeenAll) return { doubt: 'listing' }
    return this.#hasUnseen ? { doubt: 'unseen' } : {}
  }
}
