/**
 * Turns the description of a load into groups of files that are each used evenly. Pure. With many listed names it takes a while.
 *
 * A group doesn't name its files. It has a hash of their list, and `pieces`: for each rule that divides the list, the piece that the group
 * is in. Two groups with different pieces under the same rule have no data in common.
 */

import { leavesTrail } from '../../../../work/inventory/blocks/trails.ts'
import { PAGE_BYTES } from '../../../../work/limits.ts'
import { putNames } from '../../../../work/objects/collections.ts'
import { allBelow, numberAt } from '../../../../work/objects/selection.ts'
import type { Skew } from '../../../../work/objects/skew.ts'
import { hashHex } from '../../../../work/random.ts'
import type { ExecuteWork, StageContext } from '../../../../work/types.ts'
import type { LoadFiles } from '../../../lanes/jobs.ts'
import { itemsOf, type LoadEntry, type LoadPart } from '../../../lanes/load/load.ts'
import { ListedNames } from '../../../lanes/load/parts.ts'
import { describeWorkload } from '../../../lanes/load/workload-load.ts'
import {
  blocksOfEach,
  everyNth,
  type FileGroup,
  type FileList,
  listedFiles,
  preparedFiles,
  samplesBelow,
} from './groups.ts'
import { groupsOfLog } from './log-groups.ts'

/** Each band of a Zipf distribution ends at this many times its first rank. */
const BAND_FACTOR = 4
/** Files that are asked for their size. */
const SIZED_MAX = 8

/**
 * Describes the files that this agent will use in a workload or replay, to estimate cache hits. Each group has files that one op uses
 * equally often, with their number and their share of the op's operations. Deletes get no group, and neither do a workload's rmdirs.
 */
export function fileGroups(load: LoadFiles, work: ExecuteWork): FileGroup[] {
  const { context, logPart } = load
  if (logPart !== null) return groupsOfLog(logPart, work, context)

  return describeWorkload({ ...load, lanes: 1 }, work).flatMap((entry) =>
    entry.name === 'delete' || entry.name === 'rmdir'
      ? []
      : entry.parts.flatMap((part) => {
          const writer = leavesTrail(entry.spec, work) ? context.agent : part.written?.writer
          return groupsOfPart(entry, part, context).map((group) => byWriter(group, writer))
        }),
  )
}

/** An agent that reads the blocks of another writer finds none of its own in the cache. */
function byWriter(group: FileGroup, writer: string | undefined): FileGroup {
  return writer === undefined ? group : { ...group, pieces: { ...group.pieces, writer: hashHex(writer) } }
}

const isShuffled = ({ shuffle }: LoadEntry | LoadPart): boolean => shuffle >= 0

/** Returns the groups for one set of an entry's objects. They depend on the entry's `Order`: see lanes/load/load.ts. */
function groupsOfPart(entry: LoadEntry, part: LoadPart, context: StageContext): FileGroup[] {
  const { position = 0 } = entry
  const list = filesOf(part, position, context)

  if (entry.order === 'fresh') {
    const order = part.naming.kind === 'new' ? 'new' : 'sequential'
    return [{ ...list, position, order, share: 1, files: list.starts.length, items: list.starts.length }]
  }
  if (part.items === 0) return []

  const order = isShuffled(entry) ? 'shuffled' : 'sequential'
  const group: FileGroup = {
    ...list,
    position,
    order,
    share: part.items / itemsOf(entry),
    files: part.count,
    items: part.items,
  }

  if (entry.skew !== null) return inBands(group, entry.skew)
  if (entry.order === 'random') return atRandom(group, entry, part)
  if (entry.order === 'stretch') return [inStretch(inShare(group, part), entry, context)]
  if (entry.order === 'drawn') {
    const { blocks, ...unknown } = blocksIn(part, entry.block)
    const drawn: FileGroup = { ...group, ...unknown, order: 'random', items: blocks * part.count }
    return [inStretch(inShare(drawn, part), entry, context)]
  }
  if (!isShuffled(part)) return [inShare(group, part)]

  // The agent's share of an epoch is a random sample of all files.
  const whole = { ...group, files: part.all, items: part.all }
  return [asPiece(whole, ['epoch', part.shuffle, entry.spec?.agents], part.first)]
}

function filesOf({ naming, numbers }: LoadPart, position: number, context: StageContext): FileList {
  if (naming.kind === 'numbered') return preparedFiles(naming.collection, numbers ?? allBelow(naming.collection.count))
  if (naming.kind === 'folders') return { starts: naming.places.map(({ folder }) => folder), list: '', pieces: {} }

  if (naming.kind === 'new') {
    const maker = putNames(context, context.agent).agentTag
    const starts = naming.places.map(({ folder, prefix }) => (naming.shards > 1 ? folder : folder + prefix + maker))
    return { starts, list: '', pieces: { maker } }
  }

  const listed = listedFiles(naming.listing)
  const dealt = naming.listing.isDealt === true && {
    [`deal ${context.sequence} ${position}`]: String(context.agentIndex),
  }
  return { ...listed, pieces: { ...listed.pieces, ...dealt } }
}

/** Marks a group as one piece of its list. `rule`: all that decides how the list is divided. */
function asPiece(group: FileGroup, rule: readonly unknown[], piece: number): FileGroup {
  return { ...group, pieces: { ...group.pieces, [hashHex(JSON.stringify([group.list, rule]))]: String(piece) } }
}

/** Marks a group as this agent's share: every `step`th run of files, from `first`. */
function inShare(group: FileGroup, { first, step, run, numbers }: LoadPart): FileGroup {
  if (step === 1) return group
  if (numbers === null || numbers.table !== null || run > 1) return asPiece(group, ['share', step, run], first % step)

  // A prepare divides its files in the same way.
  return { ...group, pieces: { ...group.pieces, ...everyNth(numberAt(numbers, first), step * numbers.step) } }
}

/** Narrows a group to the stretch of items that this agent's jobs go through. */
function inStretch(group: FileGroup, entry: LoadEntry, { agents }: StageContext): FileGroup {
  const { first, step, count } = entry.stretchOf(0, 1)
  const all = itemsOf(entry)
  if (count === all) return group

  return asPiece(scaled(group, count / all), ['stretch', all, step, agents, entry.spec?.agents], first)
}

function scaled(group: FileGroup, factor: number): FileGroup {
  return { ...group, files: factor * group.files, items: factor * group.items }
}

/** One group for the agent's own partition, and one for its choices among all files. */
function atRandom(group: FileGroup, { block }: LoadEntry, part: LoadPart): FileGroup[] {
  const { blocks, ...unknown } = blocksIn(part, block)
  const among = (files: number, share: number): FileGroup => {
    return { ...group, ...unknown, order: 'random', files, items: files * blocks, share: share * group.share }
  }

  const own = inShare(among(part.count * part.run, 1 - part.foreign), part)
  return [own, among(part.end - part.low, part.foreign)].filter(({ share }) => share > 0)
}

/** Returns the blocks in each file, counted in whole pages or more. If sizes are unknown, it returns 1 and some files to ask for theirs. */
function blocksIn({ naming, numbers }: LoadPart, block: number): { blocks: number; unsized?: string[] } {
  if (block > 0 && naming.kind === 'numbered' && numbers !== null) {
    const sizes = samplesBelow(numbers.count).map((at) => naming.collection.sizeOf(numberAt(numbers, at)))
    return { blocks: blocksOfEach(sizes, Math.max(PAGE_BYTES, block)) }
  }
  if (block === 0 || naming.kind !== 'listed') return { blocks: 1 }

  const { listing } = naming
  const names = new ListedNames(listing)
  const samples = samplesBelow(listing.count)
  const sizes = samples.map((at) => names.sizeOf(at))
  if (!sizes.includes(-1)) return { blocks: blocksOfEach(sizes, Math.max(PAGE_BYTES, block)) }

  return {
    blocks: 1,
    unsized: samples.slice(-SIZED_MAX).map((at) => listing.bases[names.baseOf(at)] + names.pathOf(at)),
  }
}

/** One group for each band of ranks that are about equally hot. */
function inBands(group: FileGroup, skew: Skew): FileGroup[] {
  const bands = bandsOf(skew).filter(({ ranks }) => ranks > 0)
  const total = bands.reduce((sum, { weight }) => sum + weight, 0)

  return bands.map(({ ranks, weight }, at) => {
    const band: FileGroup = {
      ...scaled(group, ranks / skew.count),
      order: 'random',
      share: (group.share * weight) / total,
    }
    return asPiece(band, ['skew', skew.count, skew.hotRanks], at)
  })
}

/** Returns the number of ranks and the weight of each band: hot and cold, or for Zipf the ranks 1 to 3, 4 to 15, and so on. */
function bandsOf({ count, hotRanks, hotShare, exponent }: Skew): { ranks: number; weight: number }[] {
  if (hotRanks > 0) {
    return [
      { ranks: hotRanks, weight: hotShare },
      { ranks: count - hotRanks, weight: 1 - hotShare },
    ]
  }

  const bands = []
  for (let first = 1; first <= count; first *= BAND_FACTOR) {
    const ranks = Math.min(count + 1, first * BAND_FACTOR) - first
    const weights = samplesBelow(ranks).map((at) => (first + at) ** -exponent)
    bands.push({ ranks, weight: (ranks * weights.reduce((sum, one) => sum + one)) / weights.length })
  }
  return bands
}
