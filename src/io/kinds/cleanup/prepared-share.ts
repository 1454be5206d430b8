/** Shares the prepared objects among the agents of a cleanup. Pure. */

import type { Job } from '../../lanes/jobs.ts'
import { type Collection, collectionsIn } from '../../shared/objects/collections.ts'
import { commonStart, type Section, sectionsOf } from '../../shared/objects/sections.ts'
import { objectsIn, type Share, seatAmong, stretchOf } from '../../shared/objects/shares.ts'
import { deletionOf, type TreeShare } from '../../shared/objects/subtrees.ts'
import type { CleanupWork } from '../../shared/types.ts'
import { isRemote } from '../../shared/uri.ts'

/** What one agent deletes. */
export interface PreparedShare {
  /** For each collection: its sections, with only this agent's objects. */
  readonly sections: readonly (readonly Section[])[]
  /** Only of files. */
  readonly trees: readonly TreeShare[]
  /** Number of objects in both. */
  readonly count: number
}

export function preparedShareOf(
  work: CleanupWork,
  { context, unmade }: Pick<Job, 'context' | 'unmade'>,
): PreparedShare {
  const collections = collectionsIn(work, context)
  const isOnObjects = collections.map(({ bases }) => bases.some(isRemote))
  const ofFiles = deletionOf(work.sharing, collections, context)

  const sections = collections.map((collection, at): Section[] => {
    const start = commonStart(collection)
    if (isOnObjects[at] !== true) return [{ start, shares: ofFiles.shares.slice(at, at + 1) }]
    if (work.sharing === 'isolated') return sectionsOf(collection)

    // With the same order for each collection, the first agent would get the objects of all that have only one.
    const { agentIndex, agents } = seatAmong(collection.sharers, context)
    const all = { first: 0, step: 1, count: collection.count }
    const own = sectionsIn(collection, stretchOf(all, (agentIndex + at) % agents, agents, false))

    // An agent that is late since its prepare may have created objects after the others had deleted them.
    const late = context.unfinished?.includes(context.agent) === true ? (unmade[at] ?? []) : []
    return late.length === 0 ? own : [...own, { start, shares: late }]
  })

  const trees = ofFiles.trees.filter(({ collection }) => isOnObjects[collection] !== true)
  const inTrees = trees.reduce((sum, { count, subtrees }) => sum + count * subtrees.objects, 0)
  return { sections, trees, count: inTrees + objectsIn(sections.flat().flatMap(({ shares }) => shares)) }
}

/**
 * On object storage, an agent deletes names that follow each other, so it only lists those to find their versions and what is left.
 * `stretch`: positions among the objects of all sections.
 */
function sectionsIn(collection: Collection, stretch: Share): Section[] {
  let before = 0
  const cut = ({ first, step, count }: Share): Share[] => {
    const from = Math.max(0, stretch.first - before)
    const end = Math.min(count, stretch.first + stretch.count - before)
    before += count
    return from < end ? [{ first: first + from * step, step, count: end - from }] : []
  }

  return sectionsOf(collection)
    .map(({ start, shares }) => ({ start, shares: shares.flatMap(cut) }))
    .filter(({ shares }) => shares.length > 0)
}
