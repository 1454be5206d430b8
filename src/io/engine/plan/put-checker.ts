/** Remembers the puts that this process has seen succeed, and reads objects back for the stages that check them. */

import { describeReason } from '../../../shared/io-errors.ts'
import { sum } from '../../../shared/numbers.ts'
import { kindOf } from '../../../shared/schemes.ts'
import { isRemote } from '../../../shared/uri.ts'
import type { Acknowledged, LanePuts, OrphanLane, OwnPuts } from '../../../work/inventory/acknowledged.ts'
import { checkablePuts, orphanLanesOf, suspectIn } from '../../../work/inventory/checkable.ts'
import { mayHaveFailedToTake, receiptOf } from '../../../work/inventory/effects.ts'
import type { Inventory } from '../../../work/inventory/inventory.ts'
import { isFed } from '../../../work/inventory/puts.ts'
import type { LaneWork } from '../../../work/lanes/lane-plan.ts'
import { laneTag, stageTag } from '../../../work/objects/collections.ts'
import { placesOf } from '../../../work/objects/glob.ts'
import { doubtAmong, faultsAmong, type PutCheck, type ReadBack, type Suspect } from '../../../work/results/put-check.ts'
import { credentialsIn, signedBy } from '../../../work/store-options.ts'
import type { CleanupWork, Containment, ExecuteWork, StageContext, StageResult } from '../../../work/types.ts'
import { acknowledgedBy, hasRemovedOwn } from '../../lanes/counters/put-progress.ts'
import type { ScriptPuts } from '../../lanes/jobs.ts'
import type { Launched } from '../../lanes/launched.ts'
import { profileOfLane } from '../../lanes/tenants.ts'
import { type RemoteSettings, settingsFor } from '../../stores/remote.ts'
import type { CountedPuts, Maker } from '../listings/count-puts.ts'
import { type Question, questionsAbout, SAMPLED } from '../listings/read-back.ts'
import { inThread } from '../tasks/run-task.ts'
import { watchListing } from './kept-listings.ts'
import { Lifetimes } from './lifetimes.ts'
import type { PlanRuntime } from './runtime.ts'

/** The most lanes whose puts are remembered, over all stages. The puts of the others are only counted, by the inventory. */
const LANES_MAX = 8192

/** A script is a stage's own list of operations. None is added once those so far have this many, where a short one counts as the minimum. */
const SCRIPT_OPS_MAX = 2 ** 22
const SCRIPT_OPS_MIN = 512

/** A folder's listing has no sizes, so a sample asks for those of more files. */
const SIZED_FILES = 256

/** The stage that checks. */
export interface Checking {
  readonly work: LaneWork
  readonly containment: Containment
  readonly signal: AbortSignal
}

/** What a listing has found of an agent's puts. `balance`: the objects that the agent has made, minus those that it has deleted. */
interface Counts extends Omit<CountedPuts, 'reads'> {
  readonly balance: number
}

type Place = Pick<Question['object'], 'folders' | 'profile'>

/** One for each plan: see `PlanRuntime.stateOf`. Its memory is bounded, however much and in however many stages the plan puts. */
export class PutChecker {
  readonly lifetimes: Lifetimes
  readonly #runtime: PlanRuntime
  #lanes: LanePuts[] = []
  #scripts: ScriptPuts[] = []
  /** The `stageTag` of each stage whose puts this process has noted. */
  readonly #stages = new Set<string>()
  /** The last stage that has deleted its own puts without reading any; 0 if none has. */
  #unreadIn = 0
  /** The last stage that may have left puts whose names this process doesn't keep; 0 if none has. */
  #unnamedIn = 0

  constructor(runtime: PlanRuntime) {
    this.#runtime = runtime
    this.lifetimes = new Lifetimes(runtime)
  }

  /** Call it before a workload is armed. */
  begin(work: ExecuteWork): void {
    this.lifetimes.beginStage(work.store?.headers)
  }

  /** Notes the puts of a workload whose lanes have ended. */
  note(work: ExecuteWork, { job, assignments }: Launched, result: StageResult): void {
    const { context, sources } = job
    const mayHaveFailedDeletes = mayHaveFailedToTake(receiptOf(result))
    this.#noteScript(work, job)

    const readsOwnPuts = work.ops.some((op) => op.op === 'get' && op.weight > 0 && isFed(op, work))
    for (const [position, op] of work.ops.entries()) {
      if (op.op !== 'put' || sources[position]?.kind !== 'fresh' || op.uris.some((uri) => kindOf(uri) === 'nothing'))
        continue

      const hasMoved = work.endpointStrategy === 'least_connections'
      this.#stages.add(stageTag(context))
      this.lifetimes.notePuts(stageTag(context), { ...work.store?.headers, ...op.options?.headers })

      for (const assignment of assignments.filter(({ ops }) => ops.includes(position))) {
        if (hasRemovedOwn({ job, assignment }, position)) {
          if (!readsOwnPuts) this.#unreadIn = context.sequence
          // A lane forgets each object that it has tried to delete.
          if (mayHaveFailedDeletes) this.#unnamedIn = context.sequence
        }

        const numbers = acknowledgedBy({ job, assignment }, position, op.versions)
        if (numbers === null) continue

        const lane = assignment.index * work.ops.length + position
        const profile = profileOfLane(job, assignment, op.uris[0] ?? '')
        const tag = laneTag(context, lane)
        this.#lanes.push({ op, sequence: context.sequence, lane, tag, profile, hasMoved, ...numbers })
      }
    }
    if (this.#lanes.length > LANES_MAX) this.#unnamedIn = context.sequence
    // Every second lane is forgotten, so that those which stay are spread over all stages.
    while (this.#lanes.length > LANES_MAX) this.#lanes = this.#lanes.filter((_, at) => at % 2 === 0)
  }

  #noteScript(work: ExecuteWork, { context, logPart }: Launched['job']): void {
    const times = logPart?.times ?? null
    if (logPart === null || times === null || !work.ops.some(({ op }) => op === 'put')) return
    if (logPart.log.names.bases.some((uri) => kindOf(uri) === 'nothing')) return
    if (sum(this.#scripts, ({ log }) => Math.max(log.count, SCRIPT_OPS_MIN)) >= SCRIPT_OPS_MAX) {
      this.#unnamedIn = context.sequence
      return
    }

    this.lifetimes.notePuts(stageTag(context), work.store?.headers ?? {})
    const { sequence } = context
    const profile = credentialsIn(work.store, logPart.log.names.bases[0] ?? '')?.[0] ?? null
    this.#scripts.push({ sequence, tag: laneTag(context, 0), profile, log: logPart.log, times, mayBeDeleted: false })
  }

  /** Returns the stages since the last cleanup that have chosen their own names for their puts. It forgets earlier ones. */
  scripts({ cleanedAt = 0, removals }: Inventory): ScriptPuts[] {
    this.#scripts = this.#scripts.filter(({ sequence }) => sequence > cleanedAt)
    const listedUpTo = Math.max(0, ...removals.map(({ putsUpTo }) => putsUpTo))
    return this.#scripts.map((script) => ({ ...script, mayBeDeleted: script.sequence <= listedUpTo }))
  }

  /** Notes what a workload has done with these puts before its deletes. */
  mark(lanes: readonly LanePuts[], marks: Pick<LanePuts, 'wasSampled' | 'wasListed'>): void {
    const tags = new Set(lanes.map(({ tag }) => tag))
    this.#lanes = this.#lanes.map((lane) => (tags.has(lane.tag) ? { ...lane, ...marks } : lane))
  }

  /** Tells whether a workload since the last cleanup may have deleted puts of this process before a sample could read any. */
  hasUnseen({ lanes }: Acknowledged, { cleanedAt = 0 }: Inventory): boolean {
    return this.#unreadIn > cleanedAt || lanes.some(({ mayBeDeleted, wasSampled }) => mayBeDeleted && !wasSampled)
  }

  /** Tells whether a stage since the last cleanup may have left puts of this process that only a listing can name. */
  hasUnnamed({ cleanedAt = 0 }: Inventory): boolean {
    return this.#unnamedIn > cleanedAt
  }

  /** Returns what these reads and counts prove. `counts`: null if no listing was complete. `hasFaults`: a command runs beside the stage. */
  conclude(
    allReads: readonly ReadBack[],
    counts: Counts | null,
    inventory: Inventory,
    context: StageContext,
    hasFaults = false,
  ): PutCheck {
    const reads = this.lifetimes.withoutExpired(allReads)
    const suspect = this.#suspect(reads, inventory, context) ?? (hasFaults ? 'command' : null)
    const check = { ...faultsAmong(reads), ...(suspect !== null && { suspect }), ...doubtAmong(reads) }
    const expired = { ...check, doubt: 'expiry' }
    if (reads.length < allReads.length) return expired
    if (counts === null) return check

    const { listed, foundByName, unlisted } = counts
    const balance = counts.balance - listed - foundByName
    const mayHaveExpired = this.lifetimes.hasAnyExpired && (unlisted > 0 || balance > 0)
    return mayHaveExpired ? expired : { ...check, foundByName, unlisted, balance }
  }

  /** Returns what else than the storage may have caused the faults among these reads; null if nothing can have. */
  #suspect(reads: readonly ReadBack[], inventory: Inventory, context: StageContext): Suspect | null {
    const faults = reads.filter(({ outcome }) => outcome === 'lost' || outcome === 'damaged')
    const areOld = faults.every(({ outcome, uri }) => outcome === 'lost' && this.lifetimes.mayExpireUnannounced(uri))
    return suspectIn(inventory, context) ?? (faults.length > 0 && areOld ? 'age' : null)
  }

  /** Returns the lanes in which other processes of these agents may have put. */
  orphans(agents: readonly string[], inventory: Inventory, work: CleanupWork, context: StageContext): OrphanLane[] {
    return orphanLanesOf(inventory, work, context, { agents, ownStages: this.#stages })
  }

  /** Returns the puts of this process that the plan hasn't cleaned up. */
  acknowledged(inventory: Inventory, context: StageContext): Acknowledged {
    return checkablePuts(this.#lanes, inventory, context)
  }

  /** Returns the settings with which the writers of these puts reach them; null if all are files. Throws IoError NO_CREDENTIALS. */
  settingsOf(lanes: readonly OrphanLane[], work: LaneWork): Promise<RemoteSettings | null> {
    return this.#settingsOf(placesIn(lanes), work)
  }

  /** Reads objects back in a thread of the pool, which must have no job. See `readBack`; an error makes them `unreadable`. */
  async readBack(questions: readonly Question[], checking: Checking): Promise<ReadBack[]> {
    if (questions.length === 0) return []

    const places = questions.map(({ object }) => object)
    return await this.#readOrUnreadable(places, checking, ({ watched, access }) =>
      inThread(this.#runtime.pool, watched, 'readBack', questions, access),
    )
  }

  /** The same for a few of the objects that deletes have left. */
  readBackListed(all: Acknowledged, checking: Checking): Promise<ReadBack[]> {
    return this.#readOrUnreadable(placesIn(all.lanes), checking, ({ watched, access }) =>
      inThread(this.#runtime.pool, watched, 'readBackListed', all, access),
    )
  }

  /** Lists where these entries and scripts have put, in a thread of the pool. If that fails, it only returns the error as a read. */
  async count(
    all: Acknowledged,
    makers: readonly Maker[],
    scripts: readonly ScriptPuts[],
    checking: Checking,
  ): Promise<CountedPuts | { reads: ReadBack[] }> {
    if (makers.length + scripts.length === 0) return { reads: [], listed: 0, foundByName: 0, unlisted: 0 }

    const ofScripts = scripts.map(({ log, profile }) => ({ folders: log.names.bases, profile }))
    const places = [...placesIn([...makers, ...all.lanes]), ...ofScripts]
    const counted = await this.#readOrUnreadable(places, checking, ({ watched, access }) =>
      inThread(this.#runtime.pool, watched, 'countPuts', all, makers, scripts, access),
    )
    return Array.isArray(counted) ? { reads: counted } : counted
  }

  /** Calls `read` with the access to these places. If that fails, it returns the error as one `unreadable` read. */
  async #readOrUnreadable<Found>(
    places: readonly Place[],
    { work, containment, signal }: Checking,
    read: (watch: ReturnType<typeof watchListing>) => Promise<Found>,
  ): Promise<Found | ReadBack[]> {
    const folders = [...new Set(places.flatMap((place) => place.folders))]
    try {
      const remote = await this.#settingsOf(places, work)
      const { watched, access } = watchListing(folders, { work, containment, remote }, signal, this.#runtime.lease)
      return await read({ watched: { ...watched, what: 'The check of the puts' }, access })
    } catch (error) {
      return [{ uri: folders[0] ?? '', outcome: 'unreadable', reason: describeReason(error) }]
    }
  }

  async #settingsOf(places: readonly Place[], { store }: LaneWork): Promise<RemoteSettings | null> {
    const settings: RemoteSettings[] = []
    for (const [profile, own] of Map.groupBy(places, (place) => place.profile)) {
      const uris = [...new Set(own.flatMap(({ folders }) => folders))].filter(isRemote)
      const options = signedBy(store, profile === null ? undefined : [profile])
      if (uris.length > 0) settings.push(await settingsFor(uris, this.#runtime, options))
    }
    return settings.length === 0 ? null : settings.flat()
  }
}

/** Returns what an agent asks about its puts before they are deleted. The number of questions doesn't grow with the puts. */
export function sampleOf(puts: OwnPuts): Question[] {
  const read = puts.sample(SAMPLED)
  const paths = new Set(read.map(({ path }) => path))
  const sized = puts.sample(SIZED_FILES).filter(({ folders, path }) => !folders.some(isRemote) && !paths.has(path))
  return [...questionsAbout(read, 'sample'), ...questionsAbout(sized, 'size')]
}

function placesIn(lanes: readonly Maker[]): Place[] {
  return [...Map.groupBy(lanes, ({ op }) => op)].flatMap(([op, own]) =>
    [...new Set(own.map(({ profile }) => profile))].map((profile) => ({ folders: placesOf(op), profile })),
  )
}
