/** Shares the prepared objects among the agents of a cleanup. Pure. */

import { isRemote } from '../../../shared/uri.ts'
import { type Collection, collectionsIn } from '../../../work/objects/collections.ts'
import { type Owned, ownedPrepared } from '../../../work/objects/ownership.ts'
import { commonStart, type Section, sectionsOf } from '../../../work/objects/sections.ts'
import { has, type Selection } from '../../../work/objects/selection.ts'
import { isIn, objectsIn, type Rank, rankAmong, type Share, stretchOf } from '../../../work/objects/shares.ts'
import { deletionOf, type TreeShare } from '../../../work/objects/subtrees.ts'
import type { CleanupWork, StageContext } from '../../../work/types.ts'
import type { Job } from '../../lanes/jobs.ts'

/** What one agent deletes. */
export interface PreparedShare {
  /** For each collection: the sections of this agent. It deletes those of their objects that are in its `Leftovers`. */
  readonly sections: readonly (readonly Section[])[]
  /** Only of files. */
  readonly trees: readonly TreeShare[]
  /** About how many objects that is. */
  readonly count: number
}

/** Returns the part of the prepared objects that this agent deletes in a cleanup. */
export function preparedShareOf(
  work: CleanupWork,
  { context, leftovers }: Pick<Job, 'context' | 'leftovers'>,
): PreparedShare {
  const collections = collectionsIn(work, context)
  const isOnObjects = collections.map(({ bases }) => bases.some(isRemote))
  const ofFiles = deletionOf(work.sharing, collections, context)

  const sections = collections.map((collection, at): Section[] => {
    const isShared = leftovers[at]?.isShared === true
    const all = { first: 0, step: 1, count: collection.count }
    if (leftovers[at]?.all.count === 0) return []
    if (isOnObjects[at] !== true)
      return [{ start: commonStart(collection), shares: isShared ? ofFiles.shares.slice(at, at + 1) : [all] }]
    if (work.sharing === 'isolated' || !isShared) return sectionsOf(collection)

    return sectionsIn(collection, stretchesOf(collection, at, context))
  })
  const trees = ofFiles.trees.filter(({ collection: at }) => isOnObjects[at] !== true && leftovers[at]?.isShared)

  const counts = leftovers.map(({ there, unsure }, at) => {
    const tree = trees.find(({ collection }) => collection === at)
    const numbers =
      objectsIn(sections[at]?.flatMap(({ shares }) => shares) ?? []) + (tree ? tree.count * tree.subtrees.objects : 0)
    return (numbers * (there.count + unsure.count)) / (collections[at]?.count ?? 1)
  })
  return { sections, trees, count: Math.round(counts.reduce((sum, count) => sum + count, 0)) }
}

/**
 * Returns a filter for listings that accepts the prepared objects which are in a section (the objects whose paths have one prefix) and have
 * one of these `numbers`. `at`: the index of the collection's base URI that is listed.
 */
export function rangeOf(collection: Collection, at: number, { start, shares }: Section, numbers: Selection): Owned {
  const includes = (number: number): boolean => has(numbers, number) && shares.some((share) => isIn(share, number))
  return { ...ownedPrepared(collection, at, includes), start }
}

/** The agent's stretch of the collection number `at`, or in a make-up its piece of the stretch of each lost agent. */
function stretchesOf({ count, sharers }: Collection, at: number, context: StageContext): Share[] {
  // With the same order for each collection, the first agent would get the objects of all that have only one.
  const pieceOf = (whole: Share, { agentIndex, agents }: Rank): Share =>
    stretchOf(whole, (agentIndex + at) % agents, agents, false)

  const { makeUp } = context
  const all = { first: 0, step: 1, count }
  const rank = rankAmong(sharers, context)
  if (makeUp === undefined) return [pieceOf(all, rank)]

  const began = makeUp.began.filter((agent) => sharers?.includes(agent) ?? true)
  return began.flatMap((agent, agentIndex) =>
    makeUp.lost.includes(agent) ? pieceOf(pieceOf(all, { agentIndex, agents: began.length }), rank) : [],
  )
}

/**
 * On object storage, an agent deletes names that follow each other, so it only lists those to find their versions and what is left.
 * `stretches`: positions among the objects of all sections.
 */
function sectionsIn(collection: Collection, stretches: readonly Share[]): Section[] {
  let before = 0
  const cut = ({ first, step, count }: Share): Share[] => {
    const pieces = stretches.flatMap((stretch) => {
      const from = Math.max(0, stretch.first - before)
      const end = Math.min(count, stretch.first + stretch.count - before)
      return from < end ? { first: first + from * step, step, count: end - from } : []
    })
    before += count
    return pieces
  }

  return sectionsOf(collection)
    .map(({ start, shares }) => ({ start, shares: shares.flatMap(cut) }))
    .filter(({ shares }) => shares.length > 0)
}
