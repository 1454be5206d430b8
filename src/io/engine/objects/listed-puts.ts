/** Compares a listing with what the plan's puts have reported. */

import type { Listing } from '../../lanes/jobs.ts'
import { ListedNames } from '../../lanes/load/parts.ts'
import { putNames } from '../../shared/objects/collections.ts'
import { onlySizeOf } from '../../shared/objects/sizes.ts'
import { type AgentCause, causeOf } from '../../shared/results/causes.ts'
import type { ExecuteWork, StageContext, WorkloadOp } from '../../shared/types.ts'
import { distinct, type Inventory, type PutSizes, type Tally } from '../inventory/inventory.ts'
import { performersAmong } from '../inventory/places.ts'
import { joinedSizes, makersFor } from '../inventory/puts.ts'
import { tallyFor } from '../inventory/tallies.ts'
import { findSizes } from './find-sizes.ts'
import type { Reader } from './listing.ts'
import type { Matches } from './survey.ts'

interface Stage extends Pick<Inventory, 'written'> {
  readonly work: ExecuteWork
  readonly context: StageContext
  readonly reader: Reader
}

/** What one agent has reported, and the positions of its objects in the listing. */
interface Maker {
  readonly agent: string
  readonly count: number
  readonly bytes: number
  readonly listed: number[]
}

export function verifiesSizes({ op }: WorkloadOp, { verify }: ExecuteWork): boolean {
  return verify && op === 'get'
}

export class ListedPuts {
  readonly #op: WorkloadOp
  readonly #all: Matches
  readonly #stage: Stage
  readonly #tally: Tally
  readonly #sizes: PutSizes
  /** Finds the agent's tag and the stage in a name. Names end with the numbers of the plan, a stage, a lane and a put. */
  readonly #ownName: RegExp
  /** By their tags. */
  readonly #makers: ReadonlyMap<string, Maker>

  constructor(op: WorkloadOp, all: Matches, stage: Stage) {
    const { work, context, written } = stage
    this.#op = op
    this.#all = all
    this.#stage = stage
    this.#tally = tallyFor(op, written, work)
    this.#sizes = verifiesSizes(op, work) ? joinedSizes(makersFor(op, stage, context).map(({ sizes }) => sizes)) : {}

    const { runTag } = putNames(context, context.agent)
    this.#ownName = new RegExp(`(${runTag}[0-9a-f]+_)${context.plan}_(\\d+)(_r\\d+)?(_\\d+){2}$`)
    this.#makers = new Map(
      [...this.#tally.made].map(([agent, total]) => [
        putNames(context, agent).agentTag,
        { agent, ...total, listed: [] },
      ]),
    )
    if (this.#makers.size > 0) this.#sortByMaker()
  }

  #sortByMaker(): void {
    const { listing } = this.#all
    const names = new ListedNames(listing)
    // Several endpoints may show the same object.
    const seen = listing.bases.length > 1 ? new Set<string>() : null

    for (let number = 0; number < listing.count; number++) {
      const [name = '', tag = ''] = this.#ownName.exec(names.pathOf(number)) ?? []
      if (seen?.has(name) !== true) this.#makers.get(tag)?.listed.push(number)
      seen?.add(name)
      this.#stage.reader.beat()
    }
  }

  /** An agent with other endpoints, or of which nothing is to be seen, may have another storage. */
  #isOnThisStorage({ agent, listed }: Maker): boolean {
    return agent === this.#stage.context.agent || (listed.length > 0 && (this.#op.sharers?.includes(agent) ?? true))
  }

  /** At least this many objects are missing, if it is above 0. Any of them may be among the names that a sample has left out. */
  countMissing(): number {
    const { found, listing } = this.#all
    const makers = [...this.#makers.values()].filter((maker) => this.#isOnThisStorage(maker))
    const unlisted = makers.reduce((sum, { count, listed }) => sum + Math.max(0, count - listed.length), 0)
    return unlisted - this.#deletedHere() - (found - listing.count)
  }

  /**
   * The most that deletes explain. If another agent has put 20 and deleted 5, and none is to be seen, those 5 explain nothing here: it
   * has another storage, or its own objects have used up 20 deletes.
   */
  #deletedHere(): number {
    const { deleted, deletedMax } = this.#tally
    const unseen = this.#makers.values().filter((maker) => maker.listed.length === 0 && !this.#isOnThisStorage(maker))
    const elsewhere = unseen.reduce((sum, { agent, count }) => sum + Math.min(count, deleted.get(agent) ?? 0), 0)
    return Math.min(deletedMax, deleted.values().reduce((sum, count) => sum + count, 0) - elsewhere)
  }

  /** Whether its names are exactly those of its reports. Otherwise some may be from an earlier run with the same ID. */
  #isComplete(maker: Maker | undefined): boolean {
    const { found, listing } = this.#all
    if (maker === undefined || this.#tally.deletedMax > 0 || found > listing.count) return false
    return maker.listed.length === maker.count && this.#isOnThisStorage(maker)
  }

  /** If sizes were drawn at random, only their sum is known. Each agent checks its own, and the first one those of agents that don't read. */
  async checkBytes(): Promise<AgentCause[]> {
    const { context, reader } = this.#stage
    if (Object.values(this.#sizes).every((sizes) => sizes === null || onlySizeOf(sizes) !== null)) return []

    const { listing } = this.#all
    const readers = performersAmong(context.agents, this.#op)
    const isOwn = ({ agent }: Maker): boolean => (readers.includes(agent) ? agent : readers[0]) === context.agent
    const makers = [...this.#makers.values()].filter((maker) => isOwn(maker) && this.#isComplete(maker))
    await findSizes(
      listing,
      makers.flatMap(({ listed }) => listed),
      reader,
    )

    const names = new ListedNames(listing)
    return makers.flatMap(({ agent, bytes: written, listed }) => {
      const found = listed.reduce((sum, number) => sum + names.sizeOf(number), 0)
      return found === written ? [] : causeOf('SIZES_DIFFER', { agent, uri: this.#op.uris.join(', '), found, written })
    })
  }

  /** Adds to a part of the listing what verified reads must find. */
  withExpected(share: Listing): Listing {
    const { context, reader } = this.#stage
    const isNewRun = context.isNewRun === true
    const names = new ListedNames(share)
    const sizes = new Float64Array(new SharedArrayBuffer(8 * share.count))

    let mayBeForeign = !isNewRun
    let knowsAll = share.count > 0
    for (let number = 0; number < share.count; number++) {
      const [, tag = '', sequence = ''] = this.#ownName.exec(names.pathOf(number)) ?? []
      const possible = isNewRun || this.#isComplete(this.#makers.get(tag)) ? this.#sizes[sequence] : null
      mayBeForeign ||= sequence === ''
      knowsAll &&= possible != null
      sizes[number] = (possible && onlySizeOf(possible)) ?? names.sizeOf(number)
      reader.beat()
    }

    const possibleSizes = distinct(Object.values(this.#sizes).flatMap((some) => some ?? []))
    return {
      ...share,
      mayBeForeign,
      ...(possibleSizes.length > 0 && { sizes: sizes.buffer }),
      ...(knowsAll && { possibleSizes }),
    }
  }
}
