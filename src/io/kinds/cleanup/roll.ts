/** The lanes of a cleanup tick off this agent's puts in their listings, ask for those with a wrong size, and delete the absent ones. */

import { describeReason } from '../../../shared/io-errors.ts'
import { isRemote } from '../../../shared/uri.ts'
import {
  addressOf,
  type CheckedPuts,
  type OrphanLane,
  OwnPuts,
  type WrittenObject,
} from '../../../work/inventory/acknowledged.ts'
import { putNames } from '../../../work/objects/collections.ts'
import type { Ownership } from '../../../work/objects/ownership.ts'
import { limitsOfUnmeasuredWork } from '../../../work/progress.ts'
import { COUNTER, type ListAccess, openReader } from '../../engine/listings/listing.ts'
import { ASKED_MAX, questionsAbout, readBack } from '../../engine/listings/read-back.ts'
import { RollCall } from '../../engine/listings/roll-call.ts'
import { ScriptCall } from '../../engine/listings/script-call.ts'
import type { Job, PutRoll } from '../../lanes/jobs.ts'
import { isStopped, type LaneContext } from '../../lanes/lane.ts'
import { deleteByName } from './by-name.ts'
import { OrphanCall } from './orphan-call.ts'
import { UnlistedPuts } from './unlisted-puts.ts'

/** How often a thread that asks looks whether its stage was stopped, ms. */
const LOOK_MS = 100

const rollsByJob = new WeakMap<Job, Roll>()

/** Returns the roll that the lanes of this thread share; null if the run has no puts to look for. */
export function rollOf(lane: LaneContext): Roll | null {
  const { job } = lane
  const { putRoll } = job
  if (putRoll === undefined) return null

  return rollsByJob.getOrInsertComputed(job, () => new Roll(lane, putRoll))
}

class Roll {
  readonly #lane: LaneContext
  readonly #given: PutRoll
  readonly #puts: OwnPuts
  readonly #call: RollCall
  readonly #orphans: OrphanCall
  readonly #scripts: ScriptCall
  /** Some gateways list the size after their compression, so wrong sizes are only asked about once. */
  #asksAboutSizes: boolean

  constructor(lane: LaneContext, given: PutRoll) {
    this.#lane = lane
    this.#given = given
    this.#puts = new OwnPuts(given.acknowledged)
    this.#call = new RollCall(this.#puts, given.memory)
    this.#orphans = new OrphanCall(given.orphans, putNames(lane.job.context, '').runTag, given.orphanMemory)
    this.#scripts = new ScriptCall(given.scripts, this.#puts.agentTag, given.scriptMemory)
    this.#asksAboutSizes = given.checks && !given.hasDamaged
  }

  /** Ticks off the names of a page. If it returns a promise, they must not be deleted before that has settled. */
  readonly note = (names: readonly string[], sizes: readonly number[]): Promise<void> | undefined => {
    const suspects: WrittenObject[] = []
    for (const [at, name] of names.entries()) {
      this.#orphans.note(name)
      this.#scripts.note(name)
      const put = this.#call.note(name)
      if (put === null || sizes.length === 0 || !this.#asksAboutSizes || suspects.length === ASKED_MAX) continue

      // A listing that lags may show it through a second endpoint after its delete.
      if (sizes[at] !== this.#puts.sizeOf(put)) suspects.push({ ...this.#puts.objectOf(put), mayBeDeleted: true })
    }
    if (suspects.length === 0) return undefined

    this.#asksAboutSizes = false
    return this.#withAccess(async (access, signal) => {
      this.#lane.putNotes.reads.push(...(await readBack(questionsAbout(suspects, 'sample'), access, signal)))
    })
  }

  /** Deletes the puts that no listing had. Call it after all lanes have ended, and before anything hidden is deleted. */
  async deleteUnlisted(owned: Ownership): Promise<void> {
    const lane = this.#lane
    if (isStopped(lane)) return

    const isOwned = (puts: OrphanLane): boolean => {
      const { folder, path } = addressOf(puts, 0)
      return owned.has(folder + path)
    }
    const orphans = this.#orphans.listed().filter((listed) => isOwned(listed.lane))
    // A folder lists its files at once, so there it only looks for those that must exist.
    const wanted = new Set(
      this.#puts.lanes.filter((puts) => isOwned(puts) && (!puts.mayBeDeleted || puts.op.uris.every(isRemote))),
    )

    if (orphans.length > 0 || !this.#unlistedOf(wanted).next().done) {
      await this.#withAccess(async (access, signal) => {
        using reader = await openReader(access, signal)
        const unlisted = new UnlistedPuts(lane, reader)
        await unlisted.deleteOwn(this.#unlistedOf(wanted), { asks: this.#given.checks })
        await unlisted.deleteOrphans(orphans, this.#orphans)
        await unlisted.confirmDeletes()
      })
    }

    const { count, addresses } = this.#scripts.unlisted()
    const ownAddresses = addresses.filter(({ folder, path }) => owned.has(folder + path))
    lane.putNotes.unlisted += count
    await deleteByName(lane, ownAddresses)
    lane.putNotes.hasListedAll = !isStopped(lane)
  }

  #unlistedOf(lanes: ReadonlySet<CheckedPuts>): IteratorObject<WrittenObject> {
    return this.#call
      .unlisted()
      .filter(({ lane }) => lanes.has(lane))
      .map((put) => this.#puts.objectOf(put))
  }

  /** Questions have a client of their own, so that their errors can't make the cleanup give up. */
  async #withAccess(ask: (access: ListAccess, signal: AbortSignal) => Promise<void>): Promise<void> {
    const { job, putNotes } = this.#lane
    const { remote, lease } = this.#given
    const counters = new Float64Array(COUNTER.LENGTH)
    const access = { containment: job.containment, remote, limits: limitsOfUnmeasuredWork(job.work), counters, lease }

    const stopped = new AbortController()
    using _looking = setInterval(() => isStopped(this.#lane) && stopped.abort(), LOOK_MS)
    try {
      await ask(access, stopped.signal)
    } catch (error) {
      putNotes.reads.push({ uri: '', outcome: 'unreadable', reason: describeReason(error) })
    }
  }
}
