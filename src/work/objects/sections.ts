/**
 * Cuts a collection into sections whose paths start alike. Each can be listed by itself on any object storage, so lanes and agents list
 * different ones at the same time, and other objects of the folder are left out. Pure.
 */

import { type Collection, shardFolder, Tree } from './collections.ts'
import { type Share, shareOf } from './shares.ts'

/** A section should fill several pages of a listing, because its last page is partly empty. */
const OBJECTS_MIN = 5000
/** Shards are worth a listing each from this many objects. */
const SHARD_OBJECTS_MIN = 2000
/** Sections aren't cut further to get more than this many. */
const SECTIONS_MAX = 1024

export interface Section {
  /** The paths of its objects start with this. */
  readonly start: string
  /** Their numbers. The names of each share follow each other in a listing. */
  readonly shares: readonly Share[]
}

/** Cuts a collection into sections whose paths start alike, so that each can be listed by itself. Each object is in exactly one. */
export function sectionsOf(collection: Collection): Section[] {
  if (collection instanceof Tree) return ofTree(collection)

  const { count, layout } = collection
  const areShardsLarge = layout.folders <= SECTIONS_MAX && count >= layout.folders * SHARD_OBJECTS_MIN
  const pieces = layout.folders === 1 || areShardsLarge ? byDigits(collection) : byShards(collection)
  const groups = Map.groupBy(
    pieces.filter(({ share }) => share.count > 0),
    ({ start }) => start,
  )
  return [...groups].map(([start, same]) => ({ start, shares: same.map(({ share }) => share) }))
}

interface Piece {
  readonly start: string
  readonly share: Share
}

function inShard(shard: number, shards: number, low: number, end: number): Share {
  return shareOf({ agentIndex: shard, agents: shards }, 0, low, end)
}

/** `prepared-0012` starts the numbers from 120,000 to 129,999. `prepared-1000` starts those from 10,000,000, and from 100,000,000. */
function byDigits({ count, layout: { prefix, digits, folders } }: Collection): Piece[] {
  const isTooFine = (span: number): boolean =>
    span < count && (span < folders * OBJECTS_MIN || folders * Math.ceil(count / span) > SECTIONS_MAX)
  let leading = digits
  while (leading > 0 && isTooFine(10 ** (digits - leading))) leading--

  const pieces: Piece[] = []
  for (let shard = 0; shard < folders; shard++) {
    for (let low = 0; low < count;) {
      const written = String(low).padStart(digits, '0')
      const span = 10 ** (written.length - leading)
      const end = Math.min(count, low - (low % span) + span)
      const start = shardFolder(shard, folders) + prefix + written.slice(0, leading)
      pieces.push({ start, share: inShard(shard, folders, low, end) })
      low = end
    }
  }
  return pieces
}

/** Small shards are listed together, by the first hexadecimal digits of their names. */
function byShards({ count, layout: { folders } }: Collection): Piece[] {
  let leading = 0
  if (count >= 256 * SHARD_OBJECTS_MIN) leading = 2
  else if (count >= 16 * SHARD_OBJECTS_MIN || folders <= 16) leading = 1

  return Array.from({ length: folders }, (_, shard) => shardFolder(shard, folders))
    .sort()
    .map((dir) => ({ start: dir.slice(0, leading), share: inShard(Number.parseInt(dir, 16), folders, 0, count) }))
}

/** One section for each folder of one level, with its subfolders, and one for the files of each folder above. */
function ofTree(tree: Tree): Section[] {
  const { width, depth, run, count, isFilled } = tree
  const { prefix } = tree.layout

  // The files of a folder can only be listed without its subfolders if their names start differently.
  const deepest = isFilled && tree.folderAt(1, 0).startsWith(prefix) ? 1 : depth
  let level = 0
  while (level < deepest && width > 1 && count / width ** (level + 1) >= OBJECTS_MIN) {
    if (level > 0 && width ** (level + 1) > SECTIONS_MAX) break
    level++
  }
  if (level === 0) return [{ start: commonStart(tree), shares: [{ first: 0, step: 1, count }] }]

  const filesOf = (at: number, position: number, folders: number): Share => ({
    first: (tree.foldersWithFiles(at - 1) + position * folders) * run,
    step: 1,
    count: folders * run,
  })
  const levels = Array.from({ length: depth }, (_, at) => at + 1).filter((at) => isFilled || at === depth)

  const above = levels
    .filter((at) => at < level)
    .flatMap((at) =>
      Array.from({ length: width ** at }, (_, position) => ({
        start: tree.folderAt(at, position) + prefix,
        shares: [filesOf(at, position, 1)],
      })),
    )
  const subtrees = Array.from({ length: width ** level }, (_, position) => ({
    start: tree.folderAt(level, position),
    shares: levels.filter((at) => at >= level).map((at) => filesOf(at, position, width ** (at - level))),
  }))
  return [...above, ...subtrees]
}

/** Returns the prefix that all paths of a collection have: the text before the first number, which may be padded with spaces. */
export function commonStart(collection: Collection): string {
  return collection.pathOf(0).replace(/[\d ].*/s, '')
}

/** Returns a function that gives the number of the object with a path, or -1. `includes` selects some objects by their numbers. */
export function numbersByPath(collection: Collection, includes: (number: number) => boolean): (path: string) => number {
  const { prefix, suffix } = collection.layout
  return (path) => {
    const digits = path.slice(path.lastIndexOf('/') + 1 + prefix.length, path.length - suffix.length)
    const number = Number(digits)
    if (!/^ *\d+$/.test(digits) || number >= collection.count || !includes(number)) return -1
    return collection.pathOf(number) === path ? number : -1
  }
}
