/** Drops the cached pages of files before a stage, so that its first reads come from the storage. */

import { dirname } from 'node:path'
import { IoError } from '../../../shared/io-errors.ts'
import { supports } from '../../../shared/schemes.ts'
import { parseUri } from '../../../shared/uri.ts'
import { urisOf } from '../../../work/lanes/lane-plan.ts'
import { agentFolder, collectionOf } from '../../../work/objects/collections.ts'
import { transferOf } from '../../../work/operations.ts'
import { type AgentCause, causeOf } from '../../../work/results/causes.ts'
import type { ExecuteWork } from '../../../work/types.ts'
import type { LoadObjects } from '../../lanes/jobs.ts'
import { ListedNames } from '../../lanes/load/parts.ts'
import { longWork, whileAnswering } from '../../system/answering.ts'
import { sleep } from '../../system/clock.ts'
import { encodeName } from '../../system/names.ts'
import { moduleAdvice, native } from '../../system/native.ts'
import { ownCacheWarning } from '../meters/own-caches.ts'
import { numbersIn, type ReadFiles } from '../tasks/read-files.ts'
import { compute, type Threads } from '../tasks/run-task.ts'

/** Files that the C module gets at once. */
const FILES = 10_000
const POLL_MS = 5
/** Folders whose file system is looked up. */
const JUDGED_MAX = 32
const END = Buffer.of(0)

/**
 * Drops these files from the page cache, and waits until their dirty pages are written. Returns a warning if this isn't possible here, or
 * if their file system may have a cache of its own; null otherwise.
 */
export async function dropCache(files: Iterable<string>, signal: AbortSignal): Promise<AgentCause | null> {
  const library = native()
  if (library === null) {
    return causeOf('CACHE_NOT_DROPPED', { reason: `that needs Paceline's own module (${moduleAdvice()})` })
  }
  let list: Buffer[] = []
  const drop = async (): Promise<void> => {
    if (library.drop(Buffer.concat(list)) !== 1) throw new IoError('FAILED', 'Could not drop cached files: no memory')
    list = []
    // It always pauses, so that the agent answers its peers between two batches.
    do await sleep(POLL_MS, signal)
    while (library.toDrop() > 0)
  }
  const folders = new Set<string>()
  for (const file of files) {
    if (folders.size < JUDGED_MAX) folders.add(dirname(file))
    list.push(encodeName(file), END)
    if (list.length >= 2 * FILES) await drop()
  }
  await drop()
  return ownCacheWarning(folders)
}

/**
 * Drops a workload's files from the page cache, within the workload's time limits. Returns a warning if they can't be dropped; null
 * otherwise. Throws IoError LANE_LOST if a mount hangs.
 */
export function dropForWorkload(
  files: Iterable<string>,
  work: ExecuteWork,
  signal: AbortSignal,
): Promise<AgentCause | null> {
  let taken = 0
  const counted = Iterator.from(files).map((file) => {
    taken++
    return file
  })

  const progress = (): number => taken - (native()?.toDrop() ?? 0)
  const watched = { ...longWork('Dropping cached files', urisOf(work), work, signal), progress }
  return whileAnswering(watched, (stop) => dropCache(counted, stop))
}

/** Paths of the files that this agent will read through the page cache. Files that the plan has made empty are left out. */
export async function pathsToRead(load: LoadObjects, work: ExecuteWork, threads: Threads): Promise<Iterable<string>> {
  return pathsOf(await compute(threads, 'readFiles', load, work), load, work)
}

function* pathsOf(files: ReadFiles, { sources, listings, context }: LoadObjects, work: ExecuteWork): Iterable<string> {
  const prepared = sources.flatMap((source) => (source.kind === 'objects' ? source.prepared : []))
  for (const [index, set] of new Map(prepared.map((part) => [part.index, part.set]))) {
    const collection = collectionOf(set, agentFolder(work.sharing, context.agent))
    yield* cachedPaths(collection.bases, collection, files.numbered.get(index))
  }

  for (const [index, listing] of listings.entries()) {
    yield* cachedPaths(listing.bases, new ListedNames(listing), files.listed.get(index))
  }
}

function* cachedPaths(
  bases: readonly string[],
  names: Pick<ListedNames, 'baseOf' | 'pathOf'>,
  bits: Uint8Array = new Uint8Array(),
): Iterable<string> {
  const folders = bases.map((base) => (supports(base, 'pageCache') ? parseUri(base).path : null))
  for (const number of numbersIn(bits)) {
    const folder = folders[names.baseOf(number)] ?? null
    if (folder !== null) yield folder + names.pathOf(number)
  }
}

/** Tells whether an entry of a workload reads data, as a get does. */
export function isRead(entry: { readonly op: string } | undefined): boolean {
  return entry !== undefined && transferOf(entry.op) === 'get'
}
