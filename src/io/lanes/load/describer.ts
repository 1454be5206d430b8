/**
 * Decides which objects one op of a workload uses on this agent, and in which order: see load.ts for the words. Pure.
 *
 * Each collection or listing of the op becomes a `Group`. `describe` chooses the order, and the method for that order turns the groups
 * into parts: either all objects of a group (`#wholePart`), or this agent's share of them (`#sharePart`).
 */

import { sum } from '../../../shared/numbers.ts'
import { UNKNOWN_VARIANT } from '../../../work/contents/variants.ts'
import type { Expected, ListedPart, PreparedPart, Source } from '../../../work/inventory/sources.ts'
import { hasBlocksAsItems, hasStretches, isOwnOp, needsRequests } from '../../../work/lanes/lane-plan.ts'
import { withJobsOfEntry } from '../../../work/lanes/neighbour.ts'
import { blockOf } from '../../../work/objects/amounts.ts'
import { agentFolder, collectionOf } from '../../../work/objects/collections.ts'
import { pathsOf, patternsOf } from '../../../work/objects/glob.ts'
import { allBelow, numberAt, type Selection } from '../../../work/objects/selection.ts'
import {
  partitionOf,
  stretchOf as pieceOf,
  type Rank,
  rankAmong,
  type Share,
  shareOf,
  weightedShare,
} from '../../../work/objects/shares.ts'
import { type SkewSpec, skewOf } from '../../../work/objects/skew.ts'
import { OPERATIONS, transferOf } from '../../../work/operations.ts'
import { hashNumbers } from '../../../work/random.ts'
import type { ExecuteWork, OpName, WorkloadOp } from '../../../work/types.ts'
import type { Job } from '../jobs.ts'
import { sharedFiles } from './job-shares.ts'
import { itemsOf, type LoadEntry, type LoadPart, type Naming, newPart, regionOf } from './load.ts'
import { divideIntoStretches } from './stretches.ts'

/** The rank of an agent that shares some objects with no other. */
const ALONE: Rank = { agentIndex: 0, agents: 1 }
const DEFAULT_OVERLAP = 0.3

export type Given = Pick<Job, 'context' | 'sources' | 'listings' | 'lanes'>

/** The objects of one collection or listing that an op may use. */
interface Group extends Expected {
  readonly naming: Naming
  readonly count: number
  /** This agent among those that perform the op on these objects. With a shift: the agent whose share it works on. */
  readonly rank: Rank
  /** The first position in the share of the first agent. */
  readonly rotation: number
  /** Objects in one folder, which all belong to one agent's partition. */
  readonly run: number
  readonly numbers: Selection | null
}

/** Tells whether lanes that use each name once spread over the group's folders, as after puts with `folder: per_lane`. */
const isSpread = ({ naming }: Group): boolean => naming.kind === 'listed' && naming.listing.isSpread === true

/** Returns this agent's rank among those that have the same parts, and still have to divide their items. Dealt files are its alone. */
function rankInParts(groups: readonly Group[], areFilesDealt: boolean): Rank {
  return areFilesDealt ? ALONE : (groups[0]?.rank ?? ALONE)
}

export type Choice = Pick<LoadEntry, 'order' | 'parts'> & Partial<LoadEntry>

type Objects = Extract<Source, { kind: 'objects' }>

export class Describer {
  readonly #job: Given
  readonly #work: ExecuteWork
  readonly #spec: WorkloadOp
  readonly #position: number
  /** For orders that differ from stage to stage. */
  readonly #seed: number

  constructor(job: Given, work: ExecuteWork, spec: WorkloadOp, position: number) {
    this.#job = job
    this.#work = withJobsOfEntry(work, spec)
    this.#spec = spec
    this.#position = position
    this.#seed = hashNumbers(job.context.seed, job.context.sequence)
  }

  /**
   * Returns the op's order and parts. The first rule that applies decides, and each has a row below. An epoch is a stage that uses each item once.
   *
   * | example                                                                | order     | a lane takes                          |
   * | ---------------------------------------------------------------------- | --------- | ------------------------------------- |
   * | `list`                                                                 | `fresh`   | the op's folders in turn              |
   * | `put` of new objects, `mkdir`                                          | `fresh`   | a new name                            |
   * | `get` or `read` with a skew                                            | `skewed`  | any item, and the hot ones more often |
   * | `delete`, `rmdir`                                                      | `once`    | the next object that is left          |
   * | `rename` in an epoch, of files in the lanes' own folders               | `once`    | the next name of its pile             |
   * | other renames; `read` or `write` that is sequential, or is in an epoch | `stretch` | the next item of its stretch          |
   * | random `read` or `write` with `jobs`                                   | `drawn`   | any file of its job, then a block     |
   * | `get` in an epoch                                                      | `once`    | the next of the agent's objects       |
   * | the rest, such as a timed `get`, or a random `read` without `jobs`     | `random`  | any object                            |
   */
  describe(source: Source): Choice {
    const { op, skew } = this.#spec
    if (source.kind === 'folders') return { order: 'fresh', parts: [this.#freshPart()] }
    if (source.kind === 'fresh') {
      const { variant, possibleSizes } = source
      return { order: 'fresh', parts: [{ ...this.#freshPart(), variant, possibleSizes }] }
    }

    const groups = this.#groupsOf(source)
    if (skew !== undefined) return this.#skewed(groups, skew)
    const removesObjects = OPERATIONS[op].maker !== undefined
    if (removesObjects) return this.#removals(groups)
    if (op === 'rename' && this.#renamesFromPiles(groups)) return { order: 'once', parts: this.#epochParts(groups) }
    if (hasStretches(this.#spec, this.#work)) return this.#stretches(groups)
    if (this.#work.jobs !== undefined) return this.#drawn(groups)
    if (this.#work.isEpoch === true) return { order: 'once', parts: this.#epochParts(groups), shuffle: this.#seed }
    return this.#random(groups)
  }

  /** Returns how many of the op's files are this agent's when the agents divide them. */
  countOwnFiles(source: Objects): number {
    const groups = this.#groupsOf(source)
    const areFilesDealt = this.#areFilesDealt(groups)
    const files = sum(groups, (group) => this.#filesOf(group, areFilesDealt).count)
    const { agentIndex, agents } = rankInParts(groups, areFilesDealt)
    return pieceOf(allBelow(files), agentIndex, agents, false).count
  }

  /** Prepared objects come first: the inventory counts on a delete taking them before listed ones. */
  #groupsOf({ prepared, listed }: Objects): Group[] {
    return [...prepared.map((part) => this.#preparedGroup(part)), ...listed.map((part) => this.#listedGroup(part))]
  }

  /**
   * Tells whether renames take their files from piles (piles.ts) instead of stretches, in which no lane helps another. After the epoch, each
   * lane renames its own pile back. So all names must be in piles, and all lanes must have ended, which is only certain in one thread.
   */
  #renamesFromPiles(groups: readonly Group[]): boolean {
    return this.#work.isEpoch === true && groups.every(isSpread) && !needsRequests(this.#work)
  }

  #freshPart(): LoadPart {
    const { op, data, prefixShards = 1, hasLaneFolders = false } = this.#spec
    const places = patternsOf(this.#spec)
    if (op !== 'put' && op !== 'mkdir') return newPart({ kind: 'folders', places }, [data])
    return newPart({ kind: 'new', places, maker: this.#position, shards: prefixShards, hasLaneFolders }, [data])
  }

  #preparedGroup({ set, index, isSized, ...part }: PreparedPart): Group {
    const collection = collectionOf(set, agentFolder(this.#work.sharing, this.#job.context.agent))
    const naming = { kind: 'numbered', collection, index, isSized } as const
    return { ...part, naming, rank: this.#rankAmong(set.sharers), count: part.numbers.count }
  }

  #listedGroup({ listing: index, sharers, forms, variant, possibleSizes, written }: ListedPart): Group {
    const listing = this.#job.listings[index]
    if (listing === undefined) throw new RangeError(`Listing ${index} is missing`)

    return {
      naming: { kind: 'listed', listing, index },
      forms,
      variant: listing.mayBeForeign === true ? UNKNOWN_VARIANT : variant,
      possibleSizes,
      written,
      rank: listing.isDealt === true ? ALONE : this.#rankAmong(sharers),
      count: listing.count,
      rotation: 0,
      run: 1,
      numbers: null,
    }
  }

  /** Returns this agent's position among the sharers that perform the op. In a training, each is weighted by its accelerators. */
  #rankAmong(sharers: readonly string[] | undefined): Rank {
    const { sharing, shift = 0, pace } = this.#work
    if (sharing === 'isolated') return ALONE
    const { context } = this.#job
    const performers = (sharers ?? context.agents).filter((agent) => isOwnOp(this.#spec, { agent }))
    const { agentIndex, agents } = rankAmong(performers, context)
    const rank = { agentIndex: (agentIndex + shift) % agents, agents }
    if (pace?.ofAgents === undefined) return rank

    const { own, usual } = pace.ofAgents
    const accelerators = new Map(own)
    const present = context.agents.filter((agent) => agent === context.agent || performers.includes(agent))
    return { ...rank, weights: present.map((agent) => accelerators.get(agent) ?? usual) }
  }

  #partOf(
    { naming, forms, variant, possibleSizes, numbers }: Group,
    share: Share,
    more: Partial<LoadPart> = {},
  ): LoadPart {
    return newPart(naming, forms, share, { numbers, variant, possibleSizes, ...more })
  }

  /** What the agent of the group's rank has created in the prepare. */
  #sharePart(group: Group): LoadPart {
    return this.#partOf(group, shareOf(group.rank, group.rotation, 0, group.count))
  }

  #wholePart(group: Group): LoadPart {
    return this.#partOf(group, { first: 0, step: 1, count: group.count })
  }

  /** Only with `blocks: written`. The inventory has dealt them out among the agents. */
  #writtenParts(group: Group): LoadPart[] | undefined {
    return group.written?.map((written) => ({ ...this.#wholePart(group), written, items: written.share.count }))
  }

  #random(groups: readonly Group[]): Choice {
    const usesNewPuts = this.#work.dynamicPutPool === true && transferOf(this.#spec.op) !== 'put'
    const parts = groups.map((group) => this.#randomPart(group)).filter(({ items }) => items > 0)
    return { order: 'random', parts, makers: usesNewPuts ? this.#makers('put') : [] }
  }

  #randomPart(group: Group): LoadPart {
    const { pathSelection, partitionOverlap = DEFAULT_OVERLAP, shift } = this.#work
    const shifted = shift === undefined ? null : this.#sharePart(group)
    if (shifted !== null && shifted.count > 0) return shifted
    const selection = regionOf(group.naming) === null ? pathSelection : 'random'
    const rule = { selection, overlap: partitionOverlap, ...group.rank }
    return { ...this.#wholePart(group), ...partitionOf(group.run, { first: 0, end: group.count }, rule) }
  }

  /** Every agent has all items, in the same order. */
  #skewed(groups: readonly Group[], spec: SkewSpec): Choice {
    const parts = groups.flatMap((group) => this.#writtenParts(group) ?? this.#inBlocks(this.#wholePart(group)))
    const items = itemsOf({ parts })
    return items === 0 ? { order: 'once', parts: [] } : { order: 'skewed', parts, skew: skewOf(spec, items) }
  }

  /** All agents shuffle the objects alike, and each takes its share. A shift needs the same shares as the stage before. */
  #epochParts(groups: readonly Group[]): LoadPart[] {
    let before = 0
    return groups.map((group, at) => {
      if (isSpread(group)) return { ...this.#sharePart(group), hasPiles: true }
      if (this.#work.shift !== undefined) return this.#sharePart(group)

      const { weights, agentIndex } = group.rank
      const share =
        weights === undefined
          ? shareOf(group.rank, -before, 0, group.count)
          : weightedShare(weights, agentIndex, before, group.count)
      before += group.count
      return this.#partOf(group, share, { all: group.count, shuffle: hashNumbers(this.#seed, at) })
    })
  }

  /** Takes the existing objects first, then those that the lane itself has created. */
  #removals(groups: readonly Group[]): Choice {
    const { isEpoch = false } = this.#work
    const { op } = this.#spec
    // They are dealt out among the agents already.
    const parts = groups.map((group) => ({ ...this.#wholePart(group), hasPiles: isSpread(group) }))
    const makers = isEpoch ? [] : this.#makers(OPERATIONS[op].maker ?? 'put')
    return { order: 'once', parts, makers }
  }

  /** The entries of this kind whose new objects match the op's pattern. */
  #makers(kind: OpName): number[] {
    const paths = pathsOf(this.#spec)
    return this.#work.ops.flatMap((maker, position) => {
      if (maker.op !== kind || this.#job.sources[position]?.kind !== 'fresh') return []
      const isUsed =
        maker.uris[0] === this.#spec.uris[0] ||
        patternsOf(maker).some(({ folder, prefix }) => paths.test(`${folder}${prefix}obj_0`))
      return isUsed ? [position] : []
    })
  }

  /**
   * Tells how the agents divide the op's files in the orders `drawn` and `stretch`. True: the files are dealt out like cards, and an agent's
   * parts hold only its own. False: the parts of every agent hold all files, and each agent takes a piece of their items.
   */
  #areFilesDealt(groups: readonly Group[]): boolean {
    const { order, blocks } = this.#spec
    // If the files can be dealt out evenly, an agent gets those that it has prepared.
    const isEven = order !== 'interleaved' && groups.every(({ count, rank }) => count % rank.agents === 0)
    // One stretch can't go through files that different agents share.
    const haveDifferentSharers = groups.some(({ rank }) => rank.agents !== groups[0]?.rank.agents)
    return isEven || blocks === 'written' || haveDifferentSharers
  }

  #filesOf(group: Group, areFilesDealt: boolean): LoadPart {
    return areFilesDealt ? this.#sharePart(group) : this.#wholePart(group)
  }

  /** A timed random job chooses one of its files, and then a block. So it needs no sizes ahead. */
  #drawn(groups: readonly Group[]): Choice {
    const areFilesDealt = this.#areFilesDealt(groups)
    const parts = groups.map((group) => {
      const files = this.#filesOf(group, areFilesDealt)
      // An agent that is dealt none of a group's files uses all of them.
      return files.count > 0 ? files : this.#wholePart(group)
    })
    return { order: 'drawn', parts, stretchOf: sharedFiles(parts, rankInParts(groups, areFilesDealt), this.#work) }
  }

  /** Each job or lane goes through its own items: blocks, or for a rename files. */
  #stretches(groups: readonly Group[]): Choice {
    const { order = 'random', op } = this.#spec
    const areFilesDealt = this.#areFilesDealt(groups)
    const parts = groups.flatMap(
      (group) => this.#writtenParts(group) ?? this.#inBlocks(this.#filesOf(group, areFilesDealt)),
    )
    const shuffle = order === 'random' && op !== 'rename' ? this.#seed : -1
    const stretches = divideIntoStretches(parts, rankInParts(groups, areFilesDealt), this.#spec, this.#work)
    return { order: 'stretch', parts, shuffle, ...stretches }
  }

  /** Makes the items blocks, if the op needs that. Files have whole blocks only, but one that is smaller than a block has a short one. */
  #inBlocks(part: LoadPart): LoadPart {
    if (!hasBlocksAsItems(this.#spec, this.#work)) return part

    const block = blockOf(this.#spec)
    const blocksIn = (size: number): number => Math.max(1, Math.floor(size / block))
    const { naming, first, step, count, numbers } = part
    if (naming.kind === 'numbered' && naming.collection.size.kind === 'fixed') {
      const blocks = blocksIn(naming.collection.size.bytes)
      return { ...part, blocks, items: blocks * count }
    }
    const listed = new Float64Array((naming.kind === 'listed' && naming.listing.sizes) || new ArrayBuffer(0))
    const starts = new Float64Array(count)
    let items = 0
    for (let at = 0; at < count; at++) {
      const number = numbers === null ? first + at * step : numberAt(numbers, first + at * step)
      starts[at] = items
      items += blocksIn(naming.kind === 'numbered' ? naming.collection.sizeOf(number) : (listed[number] ?? 0))
    }

    // If all files have as many blocks, a division finds the file of an item sooner than a search.
    const blocks = items / count
    const areEqual = count > 0 && starts.every((start, at) => start === at * blocks)
    return areEqual ? { ...part, blocks, items } : { ...part, starts, items }
  }
}
