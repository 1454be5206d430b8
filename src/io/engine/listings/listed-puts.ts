/** Compares the listing of one op with the puts that the agents have reported: counts missing objects, and works out the sizes for reads. */

import { isRemote } from '../../../shared/uri.ts'
import { isTrustedPut, planTagOf } from '../../../work/attempts.ts'
import { type Acknowledged, OwnPuts, type WrittenObject } from '../../../work/inventory/acknowledged.ts'
import { agentsAt } from '../../../work/inventory/common-folders.ts'
import type { PutSizes, Tally } from '../../../work/inventory/inventory.ts'
import { joinedSizes, makersFor } from '../../../work/inventory/puts.ts'
import { findsAll, type KnownPuts, sumByAgent, tallyFor, totalOf } from '../../../work/inventory/tallies.ts'
import { blockOf } from '../../../work/objects/amounts.ts'
import { putNames } from '../../../work/objects/collections.ts'
import { putSizeOf, sizeSeedOf } from '../../../work/objects/put-sizes.ts'
import type { ExecuteWork, StageContext, WorkloadOp } from '../../../work/types.ts'
import type { Listing } from '../../lanes/jobs.ts'
import { ListedNames } from '../../lanes/load/parts.ts'
import type { Reader } from './listing.ts'
import { ASKED_MAX } from './read-back.ts'
import { type Absent, RollCall } from './roll-call.ts'
import { isSample, type Matches } from './survey.ts'

interface ListingStage extends KnownPuts {
  readonly work: ExecuteWork
  readonly context: StageContext
  readonly reader: Reader
  readonly acknowledged?: Acknowledged
}

/** An agent that has put objects: how many it has reported, and how many of its names the listing has. */
interface Writer {
  readonly agent: string
  readonly count: number
  listed: number
}

/**
 * The parts of a name that a put of this run gives (see `laneTag` in work/objects/collections.ts). Only the names of a process that has
 * come back also have a number such as `r1_` before the lane.
 *
 *     obj_RUN_AGENT_PLAN_SEQUENCE_LANE_NUMBER
 *     |- agentTag -|
 *     |----------- laneTag -----------|
 */
type OwnName = Record<'laneTag' | 'agentTag' | 'plan' | 'sequence' | 'lane' | 'number', string>

/** Returns the pattern whose groups are an OwnName. */
function ownNamePattern(context: StageContext): RegExp {
  const agentTag = `(?<agentTag>${putNames(context, context.agent).runTag}[0-9a-f]+_)`
  const stage = '(?<plan>\\d+)_(?<sequence>\\d+)_(r\\d+_)?'
  return new RegExp(`(?<laneTag>${agentTag}${stage}(?<lane>\\d+)_)(?<number>\\d+)$`)
}

export class ListedPuts {
  readonly #op: WorkloadOp
  readonly #matches: Matches
  readonly #stage: ListingStage
  readonly #tally: Tally
  readonly #ownName: RegExp
  /** By their `agentTag`. */
  readonly #writers: ReadonlyMap<string, Writer>
  /** The writers that use the listed storage. */
  readonly #writersHere: readonly Writer[]

  constructor(op: WorkloadOp, matches: Matches, stage: ListingStage) {
    const { context, written } = stage
    this.#op = op
    this.#matches = matches
    this.#stage = stage
    this.#tally = tallyFor(op, written)
    this.#ownName = ownNamePattern(context)

    this.#writers = new Map(
      [...this.#tally.made].map(([agent, count]) => [putNames(context, agent).agentTag, { agent, count, listed: 0 }]),
    )
    if (this.#writers.size > 0) this.#countListed()
    this.#writersHere = [...this.#writers.values()].filter((writer) => this.#isOnThisStorage(writer))
  }

  /** Parses a listed name. Undefined unless this plan has put it, in a stage that no interruption or power cut has spoiled. */
  #nameAt(names: ListedNames, number: number): OwnName | undefined {
    this.#stage.reader.beat()
    const name = this.#ownName.exec(names.pathOf(number))?.groups as OwnName | undefined
    if (name === undefined) return undefined

    const { context } = this.#stage
    const tag = Number(name.plan)
    const sequence = Number(name.sequence)
    return tag === planTagOf(context, sequence) && isTrustedPut(context, tag, sequence) ? name : undefined
  }

  #countListed(): void {
    const { listing } = this.#matches
    const names = new ListedNames(listing)
    // Several endpoints may show the same object.
    const seen = listing.bases.length > 1 ? new Set<string>() : null

    for (let at = 0; at < listing.count; at++) {
      const { agentTag = '', laneTag = '', number = '' } = this.#nameAt(names, at) ?? {}
      const writer = this.#writers.get(agentTag)
      if (writer !== undefined && seen?.has(laneTag + number) !== true) writer.listed++
      seen?.add(laneTag + number)
    }
  }

  /** Whether an agent is known to put into the listed storage: the listing has some of its names, or markers have proved it. */
  #isOnThisStorage({ agent, listed }: Writer): boolean {
    const { sharers, uris } = this.#op
    if (agent === this.#stage.context.agent) return true
    if (sharers?.includes(agent) === false) return false
    return listed > 0 || uris.every((uri) => agentsAt(uri, this.#stage).includes(agent))
  }

  /** Returns how many objects are surely missing; 0 or less if none. An unlisted object may also be deleted, or left out of a sample. */
  countMissing(): number {
    const { found, listing } = this.#matches
    const unlisted = this.#writersHere.reduce((sum, { count, listed }) => sum + Math.max(0, count - listed), 0)
    const leftOutOfSample = found - listing.count
    return unlisted - this.#deletedHere() - leftOutOfSample
  }

  /** Names the puts of this agent that the listing lacks. A listing that is only a sample can't tell. */
  absent(): Absent {
    const { acknowledged, reader } = this.#stage
    const { listing } = this.#matches
    const entries = [...new Set(acknowledged?.lanes.map(({ op }) => op))].filter((put) => findsAll(this.#op, put))
    if (acknowledged === undefined || entries.length === 0 || isSample(this.#matches)) return { count: 0, examples: [] }

    const lanes = acknowledged.lanes.filter(({ op }) => entries.includes(op))
    const call = new RollCall(new OwnPuts({ ...acknowledged, lanes }))
    const names = new ListedNames(listing)
    for (let at = 0; at < listing.count; at++) {
      call.note(names.pathOf(at))
      reader.beat()
    }
    return call.absent(ASKED_MAX)
  }

  /** Returns a few puts of this agent that object storage lists with another size than was put. */
  withWrongSizes(): WrittenObject[] {
    const { acknowledged, reader } = this.#stage
    const { listing } = this.#matches
    // A listing stores both an unknown size and a size of 0 as -1. So -1 is only taken for 0 if the listing has other sizes.
    const hasSizes = this.#op.uris.every(isRemote) && new Float64Array(listing.sizes).some((size) => size > 0)
    if (acknowledged === undefined || !hasSizes) return []

    const puts = new OwnPuts(acknowledged)
    const names = new ListedNames(listing)
    const objects: WrittenObject[] = []
    for (let at = 0; at < listing.count && objects.length < ASKED_MAX; at++) {
      const put = puts.find(names.pathOf(at))
      if (put !== null && Math.max(0, names.sizeOf(at)) !== puts.sizeOf(put)) objects.push(puts.objectOf(put))
      reader.beat()
    }
    return objects
  }

  /**
   * Returns how many objects the plan's deletes may have taken from this storage. An agent that has no name in the listing may have a
   * storage of its own, so its deletes count against its own puts first. If it has put 20 and deleted 25, only 5 count here.
   */
  #deletedHere(): number {
    const deleted = sumByAgent(this.#tally.deleted.values())
    const unseen = this.#writers.values().filter((writer) => writer.listed === 0 && !this.#writersHere.includes(writer))
    const elsewhere = unseen.reduce((sum, { agent, count }) => sum + Math.min(count, deleted.get(agent) ?? 0), 0)
    return Math.min(this.#tally.deletedMax, totalOf(deleted) - elsewhere)
  }

  /** The writers whose listed names add up to their reports. Names of other writers may be from an earlier run with the same ID. */
  #completeWriters(): readonly Writer[] {
    if (isSample(this.#matches)) return []
    if (this.#tally.deletedMax === 0) return this.#writersHere.filter(({ count, listed }) => listed === count)

    const unlisted = this.#writersHere.reduce((sum, { count, listed }) => sum + count - listed, 0)
    return unlisted === this.#deletedHere() ? this.#writersHere : []
  }

  /** Adds the sizes that gets of whole objects must find to a part of the listing. They also save the request that finds a file's end. */
  withSizes(share: Listing): Listing {
    const op = this.#op
    const { work, context, acknowledged } = this.#stage
    // No earlier run has this ID, and nothing but the storage can have changed the puts since.
    const areUntouched = context.isNewRun === true && acknowledged !== undefined
    const isKnown = work.checksPuts !== false && (areUntouched || this.#writers.size > 0)
    if (op.op !== 'get' || blockOf(op) > 0 || !isKnown) return share

    const { sizes } = this.#expectedIn(share, areUntouched ? 'all writers' : 'complete writers')
    return { ...share, ...(sizes && { sizes }) }
  }

  /** Adds to a part of the listing what verified reads must find. */
  withExpected(share: Listing): Listing {
    const hasUniqueId = this.#stage.context.isNewRun === true
    return { ...share, ...this.#expectedIn(share, hasUniqueId ? 'all writers' : 'complete writers') }
  }

  /** Works out sizes from the names. `trusted`: whose names surely stand for this plan's puts. Other objects keep their listed size. */
  #expectedIn(share: Listing, trusted: 'all writers' | 'complete writers'): Pick<Listing, 'mayBeForeign' | 'sizes'> {
    const { context } = this.#stage
    const complete = new Set(this.#completeWriters().map(({ agent }) => putNames(context, agent).agentTag))
    const putEntries = this.#op.op === 'get' ? makersFor(this.#op, this.#stage, context) : []
    const specs = joinedSizes(putEntries.map(({ sizes }) => sizes))

    const names = new ListedNames(share)
    const sizes = new Float64Array(new SharedArrayBuffer(8 * share.count))
    let mayBeForeign = trusted !== 'all writers'
    for (let at = 0; at < share.count; at++) {
      const name = this.#nameAt(names, at)
      const isOwn = name !== undefined && (trusted === 'all writers' || complete.has(name.agentTag))
      mayBeForeign ||= name === undefined
      sizes[at] = (isOwn ? sizeByName(name, specs, context) : null) ?? names.sizeOf(at)
    }
    return { mayBeForeign, ...(putEntries.length > 0 && { sizes: sizes.buffer }) }
  }
}

/** Returns the size that the put of this name had; null if unknown. `lane` modulo the number of entries is the put's entry: see `laneNumber`. */
function sizeByName(
  { laneTag, sequence, lane, number }: OwnName,
  specs: PutSizes,
  context: StageContext,
): number | null {
  const ofStage = specs[sequence] ?? []
  const spec = ofStage[Number(lane) % ofStage.length]
  return spec == null ? null : putSizeOf(spec, sizeSeedOf(context, laneTag), Number(number))
}
