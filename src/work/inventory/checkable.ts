/** Says which of an agent's objects must still be as it has written them. In doubt, it expects nothing: a false loss is worse than none. Pure. */

import { sum } from '../../shared/numbers.ts'
import { kindOf } from '../../shared/schemes.ts'
import { isRemote, placeOf } from '../../shared/uri.ts'
import { UNKNOWN_VARIANT } from '../contents/variants.ts'
import {
  agentFolder,
  type Collection,
  collectionOf,
  laneTag,
  parentFolderOf,
  stageTag,
} from '../objects/collections.ts'
import { patternsOf } from '../objects/glob.ts'
import { has } from '../objects/selection.ts'
import { effectOf } from '../operations.ts'
import type { Suspect } from '../results/put-check.ts'
import { credentialsIn } from '../store-options.ts'
import type { CleanupWork, ExecuteWork, StageContext, StoreOptions, WorkloadOp } from '../types.ts'
import type { Acknowledged, LanePuts, OrphanLane, WrittenObject } from './acknowledged.ts'
import { mayAffect } from './changes.ts'
import { takesAway } from './choices.ts'
import { hasSizesOfSet, type Inventory, type ObjectRange, type Removal, type Written } from './inventory.ts'
import { isMadeBy } from './preparing.ts'
import { distinctForms } from './puts.ts'
import { mayReach } from './tallies.ts'

/** Returns the entries that have put or copied objects under new names on real storage since the last cleanup. */
export function storedPutsIn({ written }: Inventory): Written[] {
  return written.filter(({ op, stages }) => {
    const isCounted = stages.length > 0 || op.op === 'copy'
    return isCounted && op.uris.some((uri) => kindOf(uri) !== 'nothing')
  })
}

/** Tells whether objects that this run has prepared must still be on real storage. */
export function hasOwnPrepared({ ranges }: Inventory): boolean {
  return ranges.some(
    ({ state, author, set }) =>
      state === 'there' &&
      author === 'this run' &&
      set.isKept !== true &&
      set.baseUris.every((uri) => kindOf(uri) !== 'nothing'),
  )
}

/** Returns what may have removed or changed an object of the run, besides the storage; null if nothing can have. */
export function suspectIn({ suspect }: Inventory, context: StageContext): Suspect | null {
  const { attempts, gone = [], unfinished = [], incarnation = 0, incarnations = {} } = context
  if (attempts !== undefined) return 'resume'

  const hasSuccessor = [incarnation, ...Object.values(incarnations)].some((number) => number > 0)
  return suspect ?? (gone.length > 0 || unfinished.length > 0 || hasSuccessor ? 'agent' : null)
}

/** Returns how many objects of an agent's puts with these entries must exist at least. The deletes of all agents may have taken them. */
export function putsLeftOf(entries: readonly Written[], agent: string): number {
  const counts = entries.map(({ tally }) => (tally.made.get(agent) ?? 0) - tally.deletedMax)
  return counts.reduce((sum, count) => sum + Math.max(0, count), 0)
}

/**
 * Returns the objects that this agent has put or copied, minus those that it has deleted. They may be other agents' objects, so only the
 * sum over all agents says how many must be left. The deletes of agents that have gone count for each of the others.
 */
export function balanceOf(inventory: Inventory, { agent, agents }: StageContext): number {
  const tallies = storedPutsIn(inventory).map(({ tally }) => tally)
  const made = sum(tallies, (tally) => (tally.made.get(agent) ?? 0) + (tally.copied.get(agent) ?? 0))

  // A delete that reaches several entries is in each of their tallies.
  const deletedByPath = new Map<string, number>()
  for (const [path, counts] of tallies.flatMap(({ deleted }) => [...deleted])) {
    const own = sum([...counts], ([deleter, count]) => (deleter === agent || !agents.includes(deleter) ? count : 0))
    deletedByPath.set(path, Math.max(own, deletedByPath.get(path) ?? 0))
  }
  return made - sum([...deletedByPath.values()], (count) => count)
}

/**
 * Returns the lanes on object storage in which other processes of these agents may have put since the last cleanup. `ownStages`: the
 * `stageTag` of each stage that this process has run itself.
 */
export function orphanLanesOf(
  inventory: Inventory,
  { store }: CleanupWork,
  context: StageContext,
  { agents, ownStages }: { readonly agents: readonly string[]; readonly ownStages: ReadonlySet<string> },
): OrphanLane[] {
  const lanes: OrphanLane[] = []
  for (const { op, stages } of storedPutsIn(inventory).filter((one) => one.op.uris.every(isRemote))) {
    const profile = profileFor(op, store)

    for (const stage of stages.filter(({ sequence }) => sequence > (inventory.cleanedAt ?? 0))) {
      const performers = agents.filter((agent) => stage.agents.includes(agent))
      const writers = performers.flatMap((agent) => writersOf({ ...context, agent, sequence: stage.sequence }))

      for (const writer of writers.filter((one) => !ownStages.has(stageTag(one)))) {
        for (let index = 0; index < stage.lanes; index++) {
          const lane = index * stage.entries + stage.position
          lanes.push({ op, lane, tag: laneTag(writer, lane), profile })
        }
      }
    }
  }
  return lanes
}

/** Returns a profile with which an entry has put; null for the agent's usual credentials. */
export function profileFor(op: WorkloadOp, store: StoreOptions | undefined): string | null {
  return (op.credentials ?? credentialsIn(store, op.uris[0] ?? ''))?.[0] ?? null
}

/** Returns the context of the process that began an agent's stage, and of each restarted one that may have entered it later. */
function writersOf({ lateByMs: _, ...context }: StageContext): StageContext[] {
  const restarts = context.incarnations?.[context.agent] ?? 0
  return [context, ...Array.from({ length: restarts }, (_, at) => ({ ...context, incarnation: at + 1, lateByMs: 0 }))]
}

/** Tells whether `op` may work on the objects of `put`. The path of an agent with another target may lead anywhere. */
export function mayTake(op: WorkloadOp, put: WorkloadOp, context: StageContext): boolean {
  return op.sharers !== undefined || mayReach(op, put, context)
}

/** Returns those of an agent's puts that no cleanup has deleted, with what other stages may have done to them. */
export function checkablePuts(all: readonly LanePuts[], inventory: Inventory, context: StageContext): Acknowledged {
  const { cleanedAt = 0, removals, written, putsVariant: variant } = inventory
  const rewrites = written.filter(({ op }) => effectOf(op) === 'rewrite')
  const byEntry = Map.groupBy(
    all.filter(({ sequence }) => sequence > cleanedAt),
    ({ op }) => op,
  )

  const lanes = [...byEntry].flatMap(([put, own]) => {
    const reaches = ({ op }: Pick<Removal, 'op'>): boolean => mayTake(op, put, context)
    const listedUpTo = Math.max(0, ...removals.filter(reaches).map(({ putsUpTo }) => putsUpTo))
    const mayBeRewritten = rewrites.some(reaches)
    return own.map((lane) => ({ ...lane, mayBeDeleted: lane.sequence <= listedUpTo, mayBeRewritten }))
  })

  const { run, agent, seed } = context
  return { context: { run, agent, seed }, lanes, variant }
}

/** Returns the prepared object with this URI, if this agent has written it in this run, and the plan hasn't removed or replaced it. */
export function ownPreparedAt(
  uri: string,
  inventory: Inventory,
  work: ExecuteWork,
  context: StageContext,
): WrittenObject | null {
  const found = findPrepared(uri, inventory, work, context)
  // A stage only divides the objects of each range between its gets and its deletes.
  return found === null || (found.mayHaveAlias && work.ops.some(takesAway)) ? null : found.object
}

/**
 * The same for an object that this agent of a cleanup will delete, with its contents if only its prepare has written them. `collection`
 * is one of the cleanup's.
 */
export function preparedBeforeCleanup(
  collection: Collection,
  number: number,
  inventory: Inventory,
  work: CleanupWork,
  context: StageContext,
): WrittenObject | null {
  const folder = collection.bases[collection.baseOf(number)] ?? ''
  const found = findPrepared(folder + collection.pathOf(number), inventory, work, context)
  if (found === null || found.range.makers.arePresumed || kindOf(folder) === 'nothing') return null

  const { object, range, mayHaveAlias, hasNamesakes } = found
  const reaches = ({ op }: Pick<Removal, 'op'>): boolean =>
    op.sharers !== undefined ||
    patternsOf(op).some((pattern) => mayAffect(folder, pattern, context.targets ?? [], (uri) => uri))

  // An agent that has it under another URI, or has prepared it before, may delete it first.
  const hasStrangers = context.agents.some((agent) => collection.sharers?.includes(agent) === false)
  const hasOtherMakers = hasStrangers || range.formerMakers.length > 0
  // Any of several profiles may have written it, and each may see other objects.
  const hasProfiles = (credentialsIn(work.store, folder)?.length ?? 0) > 1
  const mayBeDeleted = hasOtherMakers || hasNamesakes || hasProfiles || inventory.removals.some(reaches)

  const mayBeRewritten =
    mayHaveAlias ||
    range.formerMakers.length > 0 ||
    range.otherSizes.length > 0 ||
    inventory.written.some((one) => effectOf(one.op) === 'rewrite' && reaches(one))
  const { data } = range.set
  const isKnown = !mayBeRewritten && range.filling === 'whole' && distinctForms([data, ...range.forms]).length === 1
  return { ...object, contents: isKnown ? { data, variant: UNKNOWN_VARIANT } : null, mayBeDeleted }
}

interface Prepared {
  /** Only with its size. */
  readonly object: WrittenObject
  readonly range: ObjectRange
  /** Another set has an object with its name. */
  readonly hasNamesakes: boolean
  /** That set's folder has the same name too, so it may be this one. */
  readonly mayHaveAlias: boolean
}

function findPrepared(
  uri: string,
  { ranges }: Inventory,
  { sharing, store }: ExecuteWork | CleanupWork,
  { agent }: StageContext,
): Prepared | null {
  const namesakes = ranges
    .filter(({ state }) => state !== 'cleaned')
    .flatMap((range) => {
      const collection = collectionOf(range.set, agentFolder(sharing, agent))
      const { prefix, suffix } = collection.layout
      const number = Number(uri.slice(uri.lastIndexOf('/') + 1 + prefix.length, uri.length - suffix.length))
      const path = Number.isInteger(number) && has(range.numbers, number) ? collection.pathOf(number) : null
      if (path === null || !uri.endsWith(`/${path}`)) return []

      return {
        range,
        number,
        path,
        size: collection.sizeOf(number),
        folder: collection.bases[collection.baseOf(number)],
      }
    })

  const own = namesakes.find(({ folder = '', path }) => placeOf(folder + path) === placeOf(uri))
  if (own?.folder === undefined || own.range.author !== 'this run' || !isMadeBy(agent, own.range, own.number))
    return null

  const { folder, path, size } = own
  // Two endpoints or mounts may lead to one folder, so the plan may have changed the object under another URI.
  const mayBeSame = namesakes.filter((one) => lastFolderOf(one.folder ?? '') === lastFolderOf(folder))
  if (!mayBeSame.every((one) => one.range.state === 'there' && hasSizesOfSet(one.range) && one.size === size))
    return null

  const profile = credentialsIn(store, folder)?.[0] ?? null
  const object = { folders: [folder], path, profile, size, contents: null, mayBeDeleted: false }
  return { object, range: own.range, hasNamesakes: namesakes.length > 1, mayHaveAlias: mayBeSame.length > 1 }
}

function lastFolderOf(folder: string): string {
  return folder.slice(parentFolderOf(folder).length)
}
