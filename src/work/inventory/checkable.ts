/** Says which of an agent's objects must still be as it has written them. In doubt, it expects nothing: a false loss is worse than none. Pure. */

import { kindOf } from '../../shared/schemes.ts'
import { placeOf } from '../../shared/uri.ts'
import { agentFolder, collectionOf, parentFolderOf } from '../objects/collections.ts'
import { has } from '../objects/selection.ts'
import { effectOf } from '../operations.ts'
import type { PutDoubt } from '../results/put-check.ts'
import { credentialsIn } from '../store-options.ts'
import type { ExecuteWork, StageContext, WorkloadOp } from '../types.ts'
import type { Acknowledged, LanePuts, WrittenObject } from './acknowledged.ts'
import { takesAway } from './choices.ts'
import { hasSizesOfSet, type Inventory, type Removal, type Written } from './inventory.ts'
import { madeBy } from './preparing.ts'
import { mayReach } from './tallies.ts'

/** Returns the entries that have put objects with new names on real storage since the last cleanup. */
export function storedPutsIn({ written }: Inventory): Written[] {
  return written.filter(({ op, sizes }) => {
    // The puts of scripts have no sizes here: only their kind knows their names.
    const isNumbered = op.op === 'put' && Object.keys(sizes).length > 0
    return isNumbered && op.uris.some((uri) => kindOf(uri) !== 'nothing')
  })
}

/** Returns why a missing or changed object may not be the storage's fault; null if nothing but the storage can explain it. */
export function doubtAboutPuts({ putDoubt }: Inventory, context: StageContext): PutDoubt | null {
  const { attempts, gone = [], unfinished = [], incarnation = 0, incarnations = {} } = context
  if (attempts !== undefined) return 'resume'

  const hasSuccessor = [incarnation, ...Object.values(incarnations)].some((number) => number > 0)
  return putDoubt ?? (gone.length > 0 || unfinished.length > 0 || hasSuccessor ? 'agent' : null)
}

/** Returns how many objects of this agent's puts must exist at least. The deletes of all agents may have taken this one's. */
export function putsLeftOf(inventory: Inventory, { agent }: StageContext): number {
  const counts = storedPutsIn(inventory).map(({ tally }) => (tally.made.get(agent) ?? 0) - tally.deletedMax)
  return counts.reduce((sum, count) => sum + Math.max(0, count), 0)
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
  { lots: ranges }: Inventory,
  { sharing, store, ops }: ExecuteWork,
  { agent }: StageContext,
): WrittenObject | null {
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
  if (own?.folder === undefined || own.range.author !== 'this run' || !has(madeBy(agent, own.range), own.number))
    return null

  const { folder, path, size } = own
  // Two endpoints or mounts may lead to one folder, so the plan may have changed the object under another URI.
  const mayBeSame = namesakes.filter((one) => lastFolderOf(one.folder ?? '') === lastFolderOf(folder))
  if (!mayBeSame.every((one) => one.range.state === 'there' && hasSizesOfSet(one.range) && one.size === size))
    return null
  // A stage only divides the objects of each range between its gets and its deletes.
  if (mayBeSame.length > 1 && ops.some(takesAway)) return null

  const profile = credentialsIn(store, folder)?.[0] ?? null
  return { folders: [folder], path, profile, size, contents: null, mayBeDeleted: false }
}

function lastFolderOf(folder: string): string {
  return folder.slice(parentFolderOf(folder).length)
}
