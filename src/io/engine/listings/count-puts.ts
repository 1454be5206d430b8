/** Counts one agent's puts by a listing, without changing them. It blocks the thread on files. */

import { isRemote } from '../../../shared/uri.ts'
import { type Acknowledged, type OrphanLane, OwnPuts } from '../../../work/inventory/acknowledged.ts'
import { isPutFolder, putNames, shardFolders } from '../../../work/objects/collections.ts'
import { patternsOf } from '../../../work/objects/glob.ts'
import type { ScriptPuts, Unlisted } from '../../lanes/jobs.ts'
import { askForAll } from './inquiry.ts'
import { type ListAccess, openReader, pagesIn, type Reader, withProfile } from './listing.ts'
import { RollCall } from './roll-call.ts'
import { acknowledgedIn } from './script-call.ts'

/** More shards than this aren't worth a listing each. */
export const LISTED_SHARDS_MAX = 256
const QUESTIONS_AT_ONCE = 16

/** An entry that has put or copied, and the credentials that see its objects. */
export type Maker = Pick<OrphanLane, 'op' | 'profile'>

export interface CountedPuts extends Unlisted {
  /** The agent's objects that the listings had. */
  readonly listed: number
}

interface Place {
  readonly folder: string
  readonly profile: string | null
  /** How the paths begin. A folder of files is always read whole. */
  readonly start: string
  readonly shards: number
}

/** Lists where these entries and scripts have put, and asks for the agent's puts that are absent. */
export async function countPuts(
  all: Acknowledged,
  makers: readonly Maker[],
  scripts: readonly ScriptPuts[],
  access: ListAccess,
): Promise<CountedPuts> {
  const { runTag, agentTag } = putNames(all.context, all.context.agent)
  const puts = new OwnPuts(all)
  const call = new RollCall(puts)
  using reader = await openReader(access)
  for (const { folder, profile, start, shards } of placesOf(makers, agentTag)) {
    const enters = (dir: string): boolean => isPutFolder(dir, { runTag, shards })
    for await (const { names } of pagesIn(folder, withProfile(reader, profile), { start, enters })) {
      for (const name of names) call.note(name)
    }
  }

  const absent = call.unlisted().map((put) => puts.objectOf(put))
  const found = await askForAll(absent, reader, QUESTIONS_AT_ONCE)
  for (const script of scripts) found.unlisted += await countMissing(script, reader)
  return { ...found, listed: call.listed }
}

/** Returns how many of a script's successful puts neither a listing has, nor a request for their names finds. */
async function countMissing(script: ScriptPuts, reader: Reader): Promise<number> {
  const { tag, profile } = script
  const absent = new Map(acknowledgedIn(script).map((one) => [one.folder + one.path, one]))
  const starts = absent.values().map(({ folder, path }) => folder + path.slice(0, path.indexOf(tag)))

  for (const folder of new Set(starts)) {
    for await (const { names } of pagesIn(folder, withProfile(reader, profile), { start: tag, enters: () => false })) {
      for (const name of names) absent.delete(folder + name)
    }
  }

  // A script may put one name with several sizes, so only its existence is asked for.
  const unsized = { profile, size: 0, contents: null, mayBeDeleted: true }
  const objects = absent.values().map(({ folder, path }) => ({ ...unsized, folders: [folder], path }))
  const found = await askForAll(objects, reader, QUESTIONS_AT_ONCE)
  return absent.size - found.foundByName
}

/** Returns each listing once. */
function placesOf(makers: readonly Maker[], agentTag: string): Place[] {
  const shards = Math.max(1, ...makers.map(({ op }) => op.prefixShards ?? 1))
  const places = makers.flatMap(({ op, profile }) =>
    patternsOf(op).flatMap(({ folder, prefix }) => {
      const isWhole = !isRemote(folder) || shards > LISTED_SHARDS_MAX
      const starts = isWhole ? [''] : ['', ...shardFolders(op.prefixShards)].map((dir) => dir + prefix + agentTag)
      return starts.map((start) => ({ folder, profile, start, shards }))
    }),
  )
  return [...new Map(places.map((place) => [`${place.folder} ${place.start}`, place])).values()]
}
