/**
 * Cuts a large tree into subtrees for a cleanup. Each lane deletes a whole subtree, files first, so that its folders are empty
 * when it removes them: agents and lanes don't have to wait for each other. Pure.
 */

import type { SharingMode } from '../types.ts'
import { type Collection, Tree } from './collections.ts'
import { deletionShares, type Members, objectsIn, type Rank, rankAmong, type Share } from './shares.ts'

/** Enough for all lanes of an agent to finish at about the same time. */
const SUBTREES_PER_AGENT = 64

/** Divides a tree into the subtrees below the folders of one level, so that each lane of a cleanup can delete whole subtrees. */
export class Subtrees {
  readonly #tree: Tree
  /** Level of their top folders. */
  readonly level: number
  readonly count: number
  /** Number of objects in each. */
  readonly objects: number
  /** Number of objects in the folders above. They have the first numbers of the tree. */
  readonly objectsAbove: number

  constructor(tree: Tree, level: number) {
    this.#tree = tree
    this.level = level
    this.count = tree.width ** level
    this.objectsAbove = tree.foldersWithFiles(level - 1) * tree.run
    this.objects = (tree.count - this.objectsAbove) / this.count
  }

  /**
   * Cuts a tree at the first level with enough folders for this many agents. Null for a flat set, or if the tree has so few folders that
   * each agent can try to remove all of them.
   */
  static of(collection: Collection, agents: number): Subtrees | null {
    if (!(collection instanceof Tree)) return null
    const wanted = SUBTREES_PER_AGENT * agents
    for (let level = 1; level <= collection.depth; level++) {
      if (collection.width ** level >= wanted) return new Subtrees(collection, level)
    }
    return null
  }

  /** The number in the tree of an object in a subtree. */
  numberOf(subtree: number, position: number): number {
    const { run, width, depth, isFilled } = this.#tree
    let level = isFilled ? this.level : depth
    let size = width ** (level - this.level)
    let folder = Math.floor(position / run)
    for (; folder >= size; size *= width) {
      folder -= size
      level++
    }
    return (this.#tree.foldersWithFiles(level - 1) + subtree * size + folder) * run + (position % run)
  }

  /** Paths of the folders of a subtree, the deepest first. */
  *folders(subtree: number): Iterable<string> {
    const { width, depth } = this.#tree
    for (let level = depth; level >= this.level; level--) {
      const size = width ** (level - this.level)
      for (let i = 0; i < size; i++) yield this.#tree.folderAt(level, subtree * size + i)
    }
  }
}

/** Every `step`-th subtree of a collection, from `first`. */
export interface TreeShare extends Share {
  /** Index of the collection. */
  readonly collection: number
  readonly subtrees: Subtrees
}

/** What an agent deletes. */
export interface Deletion {
  /** Single objects of each collection. */
  readonly shares: readonly Share[]
  readonly trees: readonly TreeShare[]
  /** Number of objects in all of them. */
  readonly count: number
}

/** Returns what this agent deletes in a cleanup: its share of the subtrees of large trees, and of all other objects. */
export function deletionOf(sharing: SharingMode, collections: readonly Collection[], context: Members): Deletion {
  const rankOf = ({ sharers }: Collection): Rank =>
    sharing === 'isolated' ? { agentIndex: 0, agents: 1 } : rankAmong(sharers, context)
  const trees = collections.flatMap((collection, at): TreeShare[] => {
    const { agentIndex, agents } = rankOf(collection)
    const subtrees = Subtrees.of(collection, agents)
    if (subtrees === null) return []
    const count = Math.max(0, Math.ceil((subtrees.count - agentIndex) / agents))
    return [{ collection: at, subtrees, first: agentIndex, step: agents, count }]
  })
  const singly = collections.map(({ count, sharers }, at) => {
    const own = trees.find(({ collection }) => collection === at)
    return { count: own?.subtrees.objectsAbove ?? count, sharers }
  })
  const shares = deletionShares(sharing, singly, context)
  const inTrees = trees.reduce((sum, { count, subtrees }) => sum + count * subtrees.objects, 0)
  return { shares, trees, count: objectsIn(shares) + inTrees }
}
