/** A cleanup checks that this agent's puts are still there: it reads a few before the deletes, and misses none in its listing. */

import { type Acknowledged, OwnPuts } from '../../../work/inventory/acknowledged.ts'
import { putsLeftOf, storedPutsIn } from '../../../work/inventory/checkable.ts'
import type { Inventory } from '../../../work/inventory/inventory.ts'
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
import { ASKED_MAX } from '../../engine/listings/read-back.ts'
import { RollCall } from '../../engine/listings/roll-call.ts'
import { PutChecker, sampleOf } from '../../engine/plan/put-checker.ts'
import type { PutRoll } from '../../lanes/jobs.ts'
import type { Launched } from '../../lanes/launched.ts'
import { deletesPutsOfOthers } from './put-share.ts'

/** The engine's side of the check. roll.ts has that of the lanes. */
export class CleanupCheck {
  readonly #stage: LaneStage
  readonly #work: CleanupWork
  readonly #checker: PutChecker
  #doubt: PutDoubt | null = null
  #expected = 0
  #call: RollCall | null = null
  #sample: readonly ReadBack[] = []

  /** Returns null if the cleanup has nothing to check. */
  static of(stage: LaneStage, work: CleanupWork, inventory: Inventory): CleanupCheck | null {
    const isDue = stage.context.makeUp === undefined && storedPutsIn(inventory).length > 0
    return isDue && stage.runtime.stateOf(PutChecker).isOn(work) ? new CleanupCheck(stage, work) : null
  }

  constructor(stage: LaneStage, work: CleanupWork) {
    this.#stage = stage
    this.#work = work
    this.#checker = stage.runtime.stateOf(PutChecker)
  }

  /** Reads the sample, and returns what the lanes need for their part. Call it after the stage before has ended on all agents. */
  async begin(signal: AbortSignal): Promise<PutRoll | undefined> {
    const { context, runtime } = this.#stage
    const inventory = await runtime.inventory.before(context)
    this.#doubt =
      this.#checker.doubt(inventory, context) ?? (deletesPutsOfOthers(this.#work, context) ? 'shards' : null)
    if (this.#doubt !== null) return undefined

    const acknowledged = this.#checker.acknowledged(inventory, context)
    const puts = new OwnPuts(acknowledged)
    const named = puts.sure.reduce(
      (sum, { first, end, failed }) => sum + end - first - failed.filter((one) => one >= first).length,
      0,
    )
    this.#expected = Math.max(named, putsLeftOf(inventory, context))
    this.#sample = await this.#readSample(acknowledged, puts, signal)
    this.#call = new RollCall(puts)

    // The sample has said why there are no credentials.
    const remote = await this.#checker.settingsOf(acknowledged, this.#work).catch(() => null)
    const found = faultsAmong(this.#sample)
    return {
      acknowledged,
      memory: this.#call.memory,
      remote,
      lease: runtime.lease.share(),
      hasLost: 'lost' in found,
      hasDamaged: 'damaged' in found,
    }
  }

  #readSample(acknowledged: Acknowledged, puts: OwnPuts, signal: AbortSignal): Promise<ReadBack[]> {
    const checking = { work: this.#work, containment: this.#stage.containment, signal }
    const questions = sampleOf(puts)
    if (questions.length === 0 && this.#expected > 0) return this.#checker.readBackListed(acknowledged, checking)
    return this.#checker.readBack(questions, checking)
  }

  /** Returns the cleanup's result with the outcome of the check. */
  addTo(result: StageResult, { putNotes }: Launched, { hasFaults }: RunOptions): StageResult {
    const doubt = this.#doubt ?? (hasFaults?.() === true ? 'command' : null)
    if (doubt !== null) return { ...result, putCheck: { doubt } }
    if (this.#call === null) return result

    const ofLanes = putNotes.flatMap((notes) => notes.reads)
    const reads = [...this.#sample, ...ofLanes]
    const faults = faultsAmong(reads)
    const verified = this.#sample.filter(
      ({ outcome, hasContents }) => outcome === 'right' && hasContents === true,
    ).length

    const hasListedAll =
      result.code !== 'CANCELLED' &&
      putNotes.some(({ hasListedAll }) => hasListedAll) &&
      result.stats.every(({ op, errors }) => op !== 'list' || errors === 0)
    const unlisted = hasListedAll ? this.#call.absent(0).count : 0
    const putCheck: PutCheck = {
      expected: this.#expected,
      verified,
      ...faults,
      ...(unlisted > 0 && { unlisted }),
      ...doubtOf(reads, hasListedAll && unlisted <= ASKED_MAX),
    }

    // The objects that deletes have left have no known names, so nobody can ask for a missing one.
    const count = hasListedAll && unlisted === 0 ? this.#expected - this.#call.listed : 0
    const missing = count > 0 ? causeOf('OBJECTS_MISSING', { uri: this.#work.putUris.join(', '), count }) : null
    return withCauses({ ...result, putCheck }, [missing])
  }
}

/** `hasSeenAll`: each put was in the listing, or was asked for. */
function doubtOf(reads: readonly ReadBack[], hasSeenAll: boolean): Pick<PutCheck, 'doubt' | 'error'> {
  return doubtAmong(reads) ?? (hasSeenAll ? {} : { doubt: 'listing' })
}
