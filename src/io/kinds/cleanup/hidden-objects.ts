/**
 * Ends a cleanup: removes what listings don't show, such as old versions and unfinished uploads, also those of agents that were killed.
 * Then it finds objects that stay because this run didn't create them.
 */

import { isMissing, isStopped, type LaneContext, storesOf } from '../../lanes/lane.ts'
import { describeOpError } from '../../shared/errors.ts'
import {
  agentFolder,
  type Collection,
  collectionsIn,
  putNames,
  shardFolders,
} from '../../shared/objects/collections.ts'
import { putPatternsOf } from '../../shared/objects/glob.ts'
import { seatAmong } from '../../shared/objects/shares.ts'
import { type Diagnostic, diagnostic } from '../../shared/results/diagnostics.ts'
import type { CleanupWork } from '../../shared/types.ts'
import { asFolder, levelsBelow } from '../../shared/uri.ts'
import type { Owned, Store } from '../../stores/types.ts'

/** Maximum number of names to look at, because the plan's folders may contain any number of other objects. */
const NAMES_MAX = 10_000
const EXAMPLES = 3

/** Call it after the agent's last lane has ended. One note for each folder in which something stays. Only one agent looks at a shared folder. */
export async function leftovers(lane: LaneContext, work: CleanupWork): Promise<Diagnostic[]> {
  if (!isStopped(lane)) for (const [store, owned] of ownedIn(lane, work)) await removeHidden(lane, work, store, owned)
  const { context } = lane.job
  const collections = collectionsIn(work, context)
  const puts = seatAmong(work.putSharers, context).agentIndex === 0 ? putPatternsOf(work) : []
  const bases = collections.flatMap(({ bases, sharers }) =>
    work.sharing === 'isolated' || seatAmong(sharers, context).agentIndex === 0 ? bases : [],
  )
  const folders = [...new Set([...bases, ...puts.map(({ folder }) => folder)])]
  const outermost = folders.filter((folder) => !folders.some((other) => other !== folder && folder.startsWith(other)))
  const isOurs = ownNames(lane, work, collections)
  const notes: Diagnostic[] = []
  for (const folder of outermost) {
    const note = await lookAt(lane, folder, isOurs)
    if (note !== null) notes.push(note)
  }
  return notes
}

function* ownedIn(lane: LaneContext, work: CleanupWork): Iterable<readonly [Store, Owned]> {
  for (const { collection, stores } of storesOf(lane)) {
    const first = { dir: '', name: '' }
    collection.locate(0, first)
    let folders: ReadonlySet<string> | undefined
    const owned: Owned = {
      // The names differ only in numbers, which may be padded with spaces.
      start: (first.dir + first.name).replace(/[\d ].*/s, ''),
      hasObject: (path) => hasObject(collection, path),
      hasFolder(path) {
        folders ??= new Set(collection.folders(Number.POSITIVE_INFINITY))
        return folders.has(path)
      },
    }
    for (const store of stores) yield [store, owned]
  }
  const { runTag } = putNames(lane.job.context, lane.job.context.agent)
  const shards = new Set(shardFolders(work.putShards))
  for (const { folder, prefix } of putPatternsOf(work)) {
    const isPut = (path: string): boolean => path.startsWith(prefix + runTag, path.lastIndexOf('/') + 1)
    yield [lane.openStore(folder), { start: '', hasObject: isPut, hasFolder: (path) => shards.has(path) }]
  }
}

async function removeHidden(lane: LaneContext, work: CleanupWork, store: Store, owned: Owned): Promise<void> {
  // A missing bucket has been reported, and some servers have no list of uploads.
  const warn = (what: 'UPLOADS_LEFT' | 'VERSIONS_LEFT' | 'FOLDER_NOT_REMOVED') => (error: unknown) => {
    if (isMissing(error)) return
    lane.warn(diagnostic(what, { folder: store.base, reason: describeOpError('clean up', store.base, error) }))
  }
  await store.abortUploads?.(owned).catch(warn('UPLOADS_LEFT'))
  await store.removeHidden?.(owned).catch(warn('VERSIONS_LEFT'))
  // The user may have made the folders of a file system, so they only go if the plan says so.
  if (store.hasFolders === true && work.removesFolders !== true) return
  const { targets = [] } = lane.job.context
  const hasTarget = work.removesFolders === true && targets.some((target) => store.base.startsWith(asFolder(target)))
  await store.removeBase?.(levelsBelow(store.base, targets) + Number(hasTarget)).catch(warn('FOLDER_NOT_REMOVED'))
}

/** Whether a collection has an object with this path. Its number is part of the name. */
function hasObject(collection: Collection, path: string): boolean {
  const place = { dir: '', name: '' }
  return (path.match(/\d+/g) ?? []).some((digits) => {
    const number = Number(digits)
    if (number >= collection.count) return false
    collection.locate(number, place)
    return place.dir + place.name === path
  })
}

async function lookAt(lane: LaneContext, folder: string, isOurs: (uri: string) => boolean): Promise<Diagnostic | null> {
  const others: string[] = []
  let seen = 0
  try {
    for await (const batch of lane.openStore(folder).walk('')) {
      for (const name of batch) if (!isOurs(folder + name) && !isMark(name)) others.push(name)
      seen += batch.length
      if (seen >= NAMES_MAX) break
    }
  } catch (error) {
    // If the folder can't be listed, the deletes have already reported it.
    if (!isMissing(error)) return null
  }
  if (others.length === 0) return null
  const count = seen >= NAMES_MAX ? `at least ${others.length}` : others.length
  const examples = others.slice(0, EXAMPLES).join(', ') + (others.length > EXAMPLES ? ', …' : '')
  return diagnostic('OBJECTS_STAY', { count, folder, examples })
}

/** Files of the validation, of this run or another one. */
export function isMark(name: string): boolean {
  return name.startsWith('.paceline-', name.lastIndexOf('/') + 1)
}

/** Tests whether an object belongs to this run: other agents may still be deleting theirs. */
function ownNames(
  { job: { context } }: LaneContext,
  work: CleanupWork,
  collections: readonly Collection[],
): (uri: string) => boolean {
  const { runTag } = putNames(context, context.agent)
  const agents =
    work.sharing === 'isolated' ? context.agents.map((agent) => `/${agentFolder(work.sharing, agent)}`) : []
  const place = { dir: '', name: '' }
  return (uri) => {
    const cut = uri.lastIndexOf('/') + 1
    const name = uri.slice(cut)
    if (name.includes(runTag) || agents.some((folder) => uri.includes(folder))) return true
    const numbers = (name.match(/\d+/g) ?? []).map(Number)
    return collections.some((collection) =>
      numbers.some((number) => {
        if (number >= collection.count) return false
        collection.locate(number, place)
        return place.name === name && uri === `${collection.bases[collection.baseOf(number)]}${place.dir}${name}`
      }),
    )
  }
}
