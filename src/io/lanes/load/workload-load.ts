/** Describes the load of a workload on one agent: see load.ts. Pure. */

import { sum } from '../../../shared/numbers.ts'
import { UNKNOWN_VARIANT } from '../../../work/contents/variants.ts'
import { leavesTrail } from '../../../work/inventory/blocks/trails.ts'
import type { Expected, ListedPart, PreparedPart, Source } from '../../../work/inventory/sources.ts'
import { hasBlocksAsItems, hasStretches, isOwnOp, laneGroups, needsRequests } from '../../../work/lanes/lane-plan.ts'
import { isNeighbour, withJobsOfEntry } from '../../../work/lanes/neighbour.ts'
import { loadNamesOf } from '../../../work/lanes/stage-loads.ts'
import { blockOf } from '../../../work/objects/amounts.ts'
import { agentFolder, collectionOf } from '../../../work/objects/collections.ts'
import { pathsOf, patternsOf } from '../../../work/objects/glob.ts'
import { allBelow, numberAt, type Selection } from '../../../work/objects/selection.ts'
import {
  partitionOf,
  type Rank,
  rankAmong,
  type Share,
  shareOf,
  stretchOf,
  weightedShare,
} from '../../../work/objects/shares.ts'
import { type SkewSpec, skewOf } from '../../../work/objects/skew.ts'
import { OPERATIONS, OPS, transferOf } from '../../../work/operations.ts'
import { hashNumbers } from '../../../work/random.ts'
import { isFixedRate } from '../../../work/rates.ts'
import type { ExecuteWork, OpName, WorkloadOp } from '../../../work/types.ts'
import { rowsOf } from '../counters/board.ts'
import type { Job } from '../jobs.ts'
import { sharedFiles, wholeFiles } from './job-shares.ts'
import { itemsOf, type LoadEntry, type LoadPart, type Naming, newEntry, newPart, regionOf } from './load.ts'

const ALONE: Rank = { agentIndex: 0, agents: 1 }
const DEFAULT_OVERLAP = 0.3

type Given = Pick<Job, 'context' | 'sources' | 'listings' | 'lanes'>

/** The objects of one collection or listing that an op may use. */
interface Group extends Expected {
  readonly naming: Naming
  readonly count: number
  /** This agent among those that perform the op on these objects. With a shift: the agent whose share it works on. */
  readonly rank: Rank
  /** The first position in the share of the first agent. */
  readonly rotation: number
  readonly run: number
  readonly numbers: Selection | null
}

const isSpread = ({ naming }: Group): boolean => naming.kind === 'listed' && naming.listing.isSpread === true

/**
 * Returns this agent's load for a workload: one entry for each op, with its objects and their order. Ops of other agents get empty entries.
 */
export function describeWorkload(job: Given, work: ExecuteWork): LoadEntry[] {
  const loadNames = loadNamesOf(work, job.context)
  const rows = rowsOf(work, loadNames)
  const groups = laneGroups(work, job.context)
  const lanesFor = (position: number): number =>
    Math.min(job.lanes, groups.find(({ ops }) => ops.includes(position))?.lanes ?? 0)

  return work.ops.map((spec, position) => {
    const op = OPS.indexOf(spec.op)
    const source = job.sources[position] ?? { kind: 'fresh', variant: UNKNOWN_VARIANT }
    const block = blockOf(spec)
    const describer = new Describer(job, work, spec, position)
    const choice: Choice = isOwnOp(spec, job.context) ? describer.describe(source) : { order: 'once', parts: [] }
    return newEntry({
      // Strings that came in a message are compared character by character, this constant isn't.
      name: OPS[op] ?? spec.op,
      op,
      row: rows.findIndex((row) => row.op === op && row.name === spec.name && row.load === loadNames.get(position)),
      step: spec.op === 'read' ? 'get' : (OPS[op] ?? spec.op),
      spec,
      position,
      block,
      isEpoch: work.isEpoch === true,
      limit: spec.concurrency !== null && spec.concurrency < lanesFor(position) ? spec.concurrency : 0,
      verifies: work.verify && transferOf(spec.op) === 'get' && !(source.kind === 'objects' && source.isSparse),
      ...choice,
    })
  })
}

/**
 * Returns the number of jobs that this agent wants, if it has enough lanes; undefined if the workload has no jobs. With `auto`, it is the
 * fewest files that any of its ops has, at least 1, and Infinity if none of its ops works on existing files.
 */
export function countJobs(job: Given, work: ExecuteWork): number | undefined {
  if (work.jobs !== 'auto') return work.jobs

  const files = work.ops.flatMap((spec, position) => {
    const source = job.sources[position]
    if (source?.kind !== 'objects' || !isOwnOp(spec, job.context) || spec.weight === 0 || isNeighbour(spec)) return []
    return new Describer(job, work, spec, position).countOwnFiles(source)
  })
  return Math.max(1, Math.min(...files))
}

/**
 * Returns the number of this agent's operations in one epoch, and for each op the bytes at the ends of files that the epoch leaves out
 * because they are less than a block. If the files have different sizes, it goes through all of them.
 */
export function measureEpoch(job: Given, work: ExecuteWork): { length: number; leftOut: number[] } {
  return { length: epochLength(job, work), leftOut: work.ops.map((_, position) => bytesLeftOut(job, work, position)) }
}

/** The operations of this agent in an epoch. */
function epochLength(job: Given, work: ExecuteWork): number {
  const lengthOf = (entry: LoadEntry): number =>
    entry.order === 'stretch' ? entry.stretchOf(0, 1).count : itemsOf(entry)
  return describeWorkload(job, work).reduce((sum, entry) => sum + lengthOf(entry), 0)
}

/** The bytes at the ends of files that an epoch leaves out, because they are less than a block. Of all agents' files. */
function bytesLeftOut(job: Given, work: ExecuteWork, position: number): number {
  const [spec, source] = [work.ops[position], job.sources[position]]
  if (spec === undefined || !OPERATIONS[spec.op].isOnBlocks || !isOwnOp(spec, job.context)) return 0
  const block = blockOf(spec)
  const restOf = (size: number): number => (size > block ? size % block : 0)
  if (source?.kind !== 'objects' || spec.blocks === 'written') return 0

  let bytes = 0
  for (const { listing } of source.listed) {
    for (const size of new Float64Array(job.listings[listing]?.sizes ?? new ArrayBuffer(0))) bytes += restOf(size)
  }
  for (const { set, numbers } of source.prepared) {
    const collection = collectionOf(set)
    const { count } = numbers
    if (collection.size.kind === 'fixed') bytes += count * restOf(collection.size.bytes)
    else for (let at = 0; at < count; at++) bytes += restOf(collection.sizeOf(numberAt(numbers, at)))
  }
  return bytes
}

type Choice = Pick<LoadEntry, 'order' | 'parts'> & Partial<LoadEntry>

type Objects = Extract<Source, { kind: 'objects' }>

class Describer {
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

  describe(source: Source): Choice {
    const { op, skew } = this.#spec
    if (source.kind === 'folders') return { order: 'fresh', parts: [this.#freshPart()] }
    if (source.kind === 'fresh') {
      const { variant, possibleSizes } = source
      return { order: 'fresh', parts: [{ ...this.#freshPart(), variant, possibleSizes }] }
    }

    const groups = this.#groupsOf(source)
    if (skew !== undefined) return this.#skewed(groups, skew)
    if (OPERATIONS[op].maker !== undefined) return this.#removals(groups)
    if (op === 'rename' && this.#renamesFromPiles(groups)) return { order: 'once', parts: this.#epochParts(groups) }
    if (hasStretches(this.#spec, this.#work)) return this.#stretches(groups)
    if (this.#work.jobs !== undefined) return this.#drawn(groups)
    if (this.#work.isEpoch === true) return { order: 'once', parts: this.#epochParts(groups), shuffle: this.#seed }
    const grows = this.#work.dynamicPutPool === true && transferOf(op) !== 'put'
    const parts = groups.map((group) => this.#randomPart(group)).filter(({ items }) => items > 0)
    return { order: 'random', parts, own: grows ? this.#makers('put') : [] }
  }

  countOwnFiles(source: Objects): number {
    const { parts, rank } = this.#toDivide(this.#groupsOf(source), (_, part) => [part])
    return stretchOf(allBelow(sum(parts, ({ count }) => count)), rank.agentIndex, rank.agents, false).count
  }

  /** The inventory counts on a delete taking its prepared objects first. */
  #groupsOf({ prepared, listed }: Objects): Group[] {
    return [...prepared.map((part) => this.#preparedGroup(part)), ...listed.map((part) => this.#listedGroup(part))]
  }

  /**
   * After the epoch, each lane gives back the names of its own pile. So all names must be in piles, and all lanes must have ended by then,
   * which is only certain in one thread. Otherwise renames use stretches, which spread as well, but in which no lane helps another.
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
    const own = isEpoch ? [] : this.#makers(OPERATIONS[op].maker ?? 'put')
    return { order: 'once', parts, own }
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

  /** The parts, and this agent's rank among those that still have to divide them. `itemsIn` gets a part whose items are files. */
  #toDivide(
    groups: readonly Group[],
    itemsIn: (group: Group, files: LoadPart) => LoadPart[],
  ): { parts: LoadPart[]; rank: Rank } {
    const { order, blocks } = this.#spec
    // If the files can be dealt out evenly, an agent gets those that it has prepared.
    const isEven = order !== 'interleaved' && groups.every(({ count, rank }) => count % rank.agents === 0)
    // One stretch can't go through files that different agents share.
    const isDealt = isEven || blocks === 'written' || groups.some(({ rank }) => rank.agents !== groups[0]?.rank.agents)

    return {
      parts: groups.flatMap((group) => itemsIn(group, isDealt ? this.#sharePart(group) : this.#wholePart(group))),
      rank: isDealt ? ALONE : (groups[0]?.rank ?? ALONE),
    }
  }

  /** A timed random job chooses one of its files, and then a block. So it needs no sizes ahead. */
  #drawn(groups: readonly Group[]): Choice {
    const { parts, rank } = this.#toDivide(groups, (group, files) => [files.count > 0 ? files : this.#wholePart(group)])
    return { order: 'drawn', parts, stretchOf: sharedFiles(parts, rank, this.#work) }
  }

  /** Agents divide the items first, then each divides its own among its jobs or lanes: so shares don't depend on the number of lanes. */
  #stretches(groups: readonly Group[]): Choice {
    const { order = 'random', op, blocks } = this.#spec
    const { isEpoch = false, sharesAsJobs = false } = this.#work
    const hasJobs = this.#work.jobs !== undefined
    const isInterleaved = order === 'interleaved'
    const { parts, rank } = this.#toDivide(
      groups,
      (group, files) => this.#writtenParts(group) ?? [this.#inBlocks(files)],
    )

    const all = { first: 0, step: 1, count: itemsOf({ parts }) }
    const wantsWholeFiles = (hasJobs || sharesAsJobs) && !isInterleaved && blocks !== 'written'
    const filesOfJob = wantsWholeFiles ? wholeFiles(parts, rank, this.#work) : null
    const own = filesOfJob?.(0, 1) ?? stretchOf(all, rank.agentIndex, rank.agents, isInterleaved)

    // At a fixed rate, the last blocks of a slow lane would wait for it while the others have ended. A sequential stretch stays with
    // its lane, whose open file reads ahead, and so do renames, which the lane takes back. If writes may end early, only the
    // stretches of the lanes tell which blocks they have reached.
    const isPaced = isFixedRate(this.#spec.rate ?? this.#work.rate)
    const needsTrail = this.#work.durationMs !== null && leavesTrail(this.#spec, this.#work)
    const sharesStretch = isEpoch && isPaced && !hasJobs && !needsTrail && order !== 'sequential' && op !== 'rename'
    return {
      order: 'stretch',
      sharesStretch,
      parts,
      shuffle: order === 'random' && op !== 'rename' ? this.#seed : -1,
      stretchOf(job, jobs) {
        if (sharesStretch) return own
        if (hasJobs && filesOfJob !== null) return filesOfJob(job, jobs)

        const stretch = stretchOf(own, job, jobs, isInterleaved)
        // With more lanes than blocks, they share some.
        return stretch.count > 0 || isEpoch || op === 'rename' ? stretch : own.count > 0 ? own : all
      },
    }
  }

  /** A file that is smaller than a block has one short block. Other files have whole blocks only. */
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
