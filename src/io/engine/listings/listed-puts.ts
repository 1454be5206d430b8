/** Compares a listing with what the plan's puts have reported. */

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
import type { Matches } from './survey.ts'

interface ListingStage extends KnownPuts {
  readonly work: ExecuteWork
  readonly context: StageContext
  readonly reader: Reader
  readonly acknowledged?: Acknowledged
}

/** How many objects one agent has reported, and how many of its names the listing has. */
interface Maker {
  readonly agent: string
  readonly count: number
  listed: number
}

/** The parts of a name that a put of this plan gives. */
type OwnName = Record<'laneTag' | 'agentTag' | 'plan' | 'sequence' | 'lane' | 'number', string>

/**
 * Compares the listing of one op with the puts that the plan's agents have reported. It counts the missing objects, and works out the sizes
 * that reads should find.
 */
export class ListedPuts {
  readonly #op: WorkloadOp
  readonly #all: Matches
  readonly #stage: ListingStage
  readonly #tally: Tally
  readonly #ownName: RegExp
  /** By their tags. */
  readonly #makers: ReadonlyMap<string, Maker>
  /** The makers that use the listed storage. */
  readonly #here: readonly Maker[]

  constructor(op: WorkloadOp, all: Matches, stage: ListingStage) {
    const { context, written } = stage
    this.#op = op
    this.#all = all
    this.#stage = stage
    this.#tally = tallyFor(op, written)

    const agentTag = `(?<agentTag>${putNames(context, context.agent).runTag}[0-9a-f]+_)`
    const laneTag = `(?<laneTag>${agentTag}(?<plan>\\d+)_(?<sequence>\\d+)_(r\\d+_)?(?<lane>\\d+)_)`
    this.#ownName = new RegExp(`${laneTag}(?<number>\\d+)$`)

    this.#makers = new Map(
      [...this.#tally.made].map(([agent, count]) => [putNames(context, agent).agentTag, { agent, count, listed: 0 }]),
    )
    if (this.#makers.size > 0) this.#countByMaker()
    this.#here = [...this.#makers.values()].filter((maker) => this.#isOnThisStorage(maker))
  }

  /** The puts of an interrupted stage are in no tally, so they must not make up for lost ones. */
  #nameAt(names: ListedNames, number: number): OwnName | undefined {
    this.#stage.reader.beat()
    const name = this.#ownName.exec(names.pathOf(number))?.groups as OwnName | undefined
    if (name === undefined) return undefined

    const { context } = this.#stage
    const tag = Number(name.plan)
    const sequence = Number(name.sequence)
    return tag === planTagOf(context, sequence) && isTrustedPut(context, tag, sequence) ? name : undefined
  }

  #countByMaker(): void {
    const { listing } = this.#all
    const names = new ListedNames(listing)
    // Several endpoints may show the same object.
    const seen = listing.bases.length > 1 ? new Set<string>() : null

    for (let at = 0; at < listing.count; at++) {
      const { agentTag = '', laneTag = '', number = '' } = this.#nameAt(names, at) ?? {}
      const maker = this.#makers.get(agentTag)
      if (maker !== undefined && seen?.has(laneTag + number) !== true) maker.listed++
      seen?.add(laneTag + number)
    }
  }

  /** Without a proof, an agent with other endpoints, or of which nothing is to be seen, may have another storage. */
  #isOnThisStorage({ agent, listed }: Maker): boolean {
    const { sharers, uris } = this.#op
    if (agent === this.#stage.context.agent) return true
    if (sharers?.includes(agent) === false) return false
    return listed > 0 || uris.every((uri) => agentsAt(uri, this.#stage).includes(agent))
  }

  /**
   * Returns how many objects are missing at least; 0 or less if none is known to be. Any of them may be among the names that a sample has
   * left out.
   */
  countMissing(): number {
    const { found, listing } = this.#all
    const unlisted = this.#here.reduce((sum, { count, listed }) => sum + Math.max(0, count - listed), 0)
    return unlisted - this.#deletedHere() - (found - listing.count)
  }

  /** Names the puts of this agent that the listing lacks. A listing that is only a sample can't tell. */
  absent(): Absent {
    const { acknowledged, reader } = this.#stage
    const { found, listing } = this.#all
    const entries = [...new Set(acknowledged?.lanes.map(({ op }) => op))].filter((put) => findsAll(this.#op, put))
    if (acknowledged === undefined || entries.length === 0 || found > listing.count) return { count: 0, examples: [] }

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
    const { listing } = this.#all
    // A listing keeps a size of 0 as unknown. So that only counts if the listing has other sizes.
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
   * The most that deletes explain. If another agent has put 20 and deleted 5, and none is to be seen, those 5 explain nothing here: it
   * has another storage, or its own objects have used up 20 deletes.
   */
  #deletedHere(): number {
    const deleted = sumByAgent(this.#tally.deleted.values())
    const unseen = this.#makers.values().filter((maker) => maker.listed === 0 && !this.#here.includes(maker))
    const elsewhere = unseen.reduce((sum, { agent, count }) => sum + Math.min(count, deleted.get(agent) ?? 0), 0)
    return Math.min(this.#tally.deletedMax, totalOf(deleted) - elsewhere)
  }

  /** The makers that have exactly the names of their reports. Some names of the others may be from an earlier run with the same ID. */
  #completeMakers(): readonly Maker[] {
    const { found, listing } = this.#all
    if (found > listing.count) return []
    if (this.#tally.deletedMax === 0) return this.#here.filter(({ count, listed }) => listed === count)

    const unlisted = this.#here.reduce((sum, { count, listed }) => sum + count - listed, 0)
    return unlisted === this.#deletedHere() ? this.#here : []
  }

  /**
   * Adds the sizes that gets of whole objects must find to a part of the listing. They also save the request that finds the end of a file.
   */
  withSizes(share: Listing): Listing {
    const op = this.#op
    const { work, context, acknowledged } = this.#stage
    const trustsNames = acknowledged !== undefined && context.isNewRun === true
    const isKnown = work.checksPuts !== false && (trustsNames || this.#makers.size > 0)
    if (op.op !== 'get' || blockOf(op) > 0 || !isKnown) return share

    const { sizes } = this.#expectedIn(share, trustsNames)
    return { ...share, ...(sizes && { sizes }) }
  }

  /** Adds to a part of the listing what verified reads must find. */
  withExpected(share: Listing): Listing {
    return { ...share, ...this.#expectedIn(share, this.#stage.context.isNewRun === true) }
  }

  /** `trustsNames`: each name with this plan's tag has what the plan has put. Otherwise only those of complete makers do. */
  #expectedIn(share: Listing, trustsNames: boolean): Pick<Listing, 'mayBeForeign' | 'sizes'> {
    const { context } = this.#stage
    const complete = new Set(this.#completeMakers().map(({ agent }) => putNames(context, agent).agentTag))
    const makers = this.#op.op === 'get' ? makersFor(this.#op, this.#stage, context) : []
    const specs = joinedSizes(makers.map(({ sizes }) => sizes))

    const names = new ListedNames(share)
    const sizes = new Float64Array(new SharedArrayBuffer(8 * share.count))
    let mayBeForeign = !trustsNames
    for (let at = 0; at < share.count; at++) {
      const name = this.#nameAt(names, at)
      const isOwn = name !== undefined && (trustsNames || complete.has(name.agentTag))
      mayBeForeign ||= name === undefined
      sizes[at] = (isOwn ? sizeByName(name, specs, context) : null) ?? names.sizeOf(at)
    }
    return { mayBeForeign, ...(makers.length > 0 && { sizes: sizes.buffer }) }
  }
}

/** The number of the lane tells the entry: see `laneNumber` in lanes/load/picker.ts. */
function sizeByName(
  { laneTag, sequence, lane, number }: OwnName,
  specs: PutSizes,
  context: StageContext,
): number | null {
  const ofStage = specs[sequence] ?? []
  const spec = ofStage[Number(lane) % ofStage.length]
  return spec == null ? null : putSizeOf(spec, sizeSeedOf(context, laneTag), Number(number))
}
