/** Counts the objects of puts, so that a listing shows if the storage has lost some. In doubt, it expects fewer. Pure. */

import { kindOf } from '../../shared/schemes.ts'
import { asFolder, isRemote, placeOf } from '../../shared/uri.ts'
import { pathsOf, patternsOf, stateIn } from '../objects/glob.ts'
import { effectOf } from '../operations.ts'
import type { ExecuteWork, WorkloadOp } from '../types.ts'
import { mayAffect } from './changes.ts'
import { type Choice, takesAway } from './choices.ts'
import { mayHaveFailedToTake, type Outcome } from './effects.ts'
import { type CountsByAgent, type Crew, type Inventory, NO_TALLY, type Tally, type Written } from './inventory.ts'
import { foldersOfSet, performersAmong, sharersIn } from './places.ts'
import { isFed, keyOf } from './puts.ts'

/** What a listing is compared with. */
export interface KnownPuts extends Pick<Inventory, 'written' | 'commonFolders'> {}

/**
 * Returns what is needed to check a listing for lost objects: the records of earlier writes, and which agents share each folder. Marker
 * files prove that they share one. So do the plan's `isShared` and its lock files, for all folders below the targets.
 */
export function knownPutsOf(inventory: Inventory, { isShared }: ExecuteWork, crew: Crew): KnownPuts {
  const { written, commonFolders, seeingLocks, ranges } = inventory
  const locked = seeingLocks.includes(crew.agent) ? ranges.filter(({ set }) => set.sharers === undefined) : []

  const targets = (crew.targets ?? []).map((uri) => {
    const place = placeOf(asFolder(uri))
    if (isShared === true) return { place, agents: written.flatMap(({ agents }) => agents) }

    const hasLock = locked.some(({ set }) => foldersOfSet(set).some((folder) => folder.startsWith(place)))
    return { place, agents: hasLock ? seeingLocks : [] }
  })
  return { written, commonFolders: [...commonFolders, ...targets] }
}

/** Returns the inventory in which each entry of `written` has the tally (the counts of its puts and deletes) that `tallyOf` gives. */
export function withTallies(inventory: Inventory, tallyOf: (one: Written) => Tally): Inventory {
  return { ...inventory, written: inventory.written.map((one) => ({ ...one, tally: tallyOf(one) })) }
}

/** Returns how many objects all agents together have put, without subtracting deletes. */
export function countIn({ made }: Tally): number {
  return totalOf(made)
}

export function totalOf(counts: CountsByAgent): number {
  return counts.values().reduce((sum, count) => sum + count, 0)
}

/**
 * Returns a put's counts of created and deleted objects, after adding what a workload has put and deleted at its path. The counts are reset
 * to none if nobody knows how many objects were removed. `choices` has a list for each op of the workload.
 */
export function tallyAfter(
  { op: put, tally }: Written,
  work: ExecuteWork,
  choices: readonly (readonly Choice[])[],
  outcome: Outcome,
): Tally {
  const { crew, receipts, lostTotals } = outcome
  const agents = sharersIn(crew, work.sharing, undefined)

  const entries = work.ops.map((op, at) => ({ op, at }))
  const countsOf = ({ op, at }: (typeof entries)[number], ifUntold: number): CountsByAgent => {
    // A lost host may take its files with it, but not its objects.
    const lost = op.op === 'put' && op.uris.every(isRemote) ? lostTotals : undefined
    const totalBy = (agent: string): number =>
      (receipts.get(agent)?.forInventory?.totals ?? lost?.get(agent))?.[at] ?? ifUntold
    return new Map(performersAmong(agents, op).map((agent) => [agent, totalBy(agent)]))
  }

  const makers = entries.filter(({ op, at }) => {
    const hasNewNames = op.op === 'put' && op.versions === undefined && choices[at]?.length === 0
    return hasNewNames && keyOf(op) === keyOf(put)
  })
  const made = sumByAgent([tally.made, ...makers.map((entry) => countsOf(entry, 0))])
  const copiers = entries.filter(({ op }) => op.op === 'copy' && keyOf(op) === keyOf(put))
  const copied = sumByAgent([tally.copied, ...copiers.map((entry) => countsOf(entry, 0))])

  if (hasFailedTaker(put, work, choices, outcome)) return NO_TALLY

  const deleted = new Map(tally.deleted)
  let inAll = tally.deletedMax
  for (const entry of takersOf(put, work, choices, crew).filter(({ op }) => effectOf(op) === 'remove')) {
    const counts = countsOf(entry, Number.POSITIVE_INFINITY)
    const path = entry.op.uris.join()
    deleted.set(path, sumByAgent([deleted.get(path) ?? new Map(), counts]))
    inAll += totalOf(counts)
  }
  return Number.isFinite(inAll) ? { made, copied, deleted, deletedMax: Math.min(inAll, totalOf(made)) } : NO_TALLY
}

/** Tells whether an entry that may delete or rename the objects of `put` may have failed to, or has an agent that didn't finish. */
function hasFailedTaker(
  put: WorkloadOp,
  work: ExecuteWork,
  choices: readonly (readonly Choice[])[],
  outcome: Outcome,
): boolean {
  const agents = sharersIn(outcome.crew, work.sharing, undefined)
  return takersOf(put, work, choices, outcome.crew).some(({ op }) =>
    performersAmong(agents, op).some((agent) => mayHaveFailedToTake(outcome.receipts.get(agent))),
  )
}

function takersOf(
  put: WorkloadOp,
  work: ExecuteWork,
  choices: readonly (readonly Choice[])[],
  crew: Crew,
): { op: WorkloadOp; at: number }[] {
  return work.ops.flatMap((op, at) => {
    const takesOnlyPrepared = choices[at]?.some(({ range }) => range.state === 'there') === true && !isFed(op, work)
    return takesAway(op) && !takesOnlyPrepared && mayReach(op, put, crew) ? { op, at } : []
  })
}

/** Adds up several counts, agent by agent. */
export function sumByAgent(all: Iterable<CountsByAgent>): CountsByAgent {
  const sums = new Map<string, number>()
  for (const counts of all) {
    for (const [agent, count] of counts) sums.set(agent, (sums.get(agent) ?? 0) + count)
  }
  return sums
}

/** Tells whether the path of `op` may match objects that `put` creates, also through another mount or endpoint. */
export function mayReach(op: WorkloadOp, put: WorkloadOp, { targets = [] }: Crew): boolean {
  const patterns = patternsOf(op)
  return patternsOf(put).some(({ folder }) => patterns.some((one) => mayAffect(folder, one, targets, (uri) => uri)))
}

/**
 * Adds up the counts of created and deleted objects of the earlier puts whose objects the op's path all matches. They tell how many objects
 * a listing must find.
 */
export function tallyFor(op: WorkloadOp, written: readonly Written[]): Tally {
  const all = written.filter((one) => findsAll(op, one.op))
  // A delete that reaches several entries is in each of their tallies. The oldest tally has all of it, and comes last.
  const deletes = all.flatMap(({ tally }) => [...tally.deleted]).sort(([, a], [, b]) => totalOf(a) - totalOf(b))

  return {
    ...NO_TALLY,
    made: sumByAgent(all.map(({ tally }) => tally.made)),
    deletedMax: all.reduce((sum, { tally }) => sum + tally.deletedMax, 0),
    deleted: new Map(deletes),
  }
}

/**
 * Tells whether the path of `op` surely matches all objects that `put` creates. `new/`, `new/a-*` and `**` may; `new/*7` doesn't. False if
 * their credentials differ, because those may see other objects.
 */
export function findsAll(op: WorkloadOp, put: WorkloadOp): boolean {
  const tails = patternsOf(op).map(({ folder, prefix }, at) => op.uris[at]?.slice(folder.length + prefix.length) ?? '')
  if (op.op === 'rmdir' || !tails.every((tail) => /^([*/]*\*)?$/.test(tail))) return false
  if (String(op.credentials) !== String(put.credentials)) return false

  const paths = pathsOf(op)
  return patternsOf(put).every(
    ({ folder, prefix }) =>
      kindOf(folder) !== 'nothing' && paths.after(stateIn(paths, [folder]), `${prefix}obj_`).isMatch,
  )
}
