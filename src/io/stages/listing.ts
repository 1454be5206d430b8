/** Lists objects that no prepare stage has created, in batches. If there are too many, it keeps an even sample. */

import type { Listing } from '../lanes/jobs.ts'
import { isMark } from '../lanes/leftovers.ts'
import { IoError } from '../shared/errors.ts'
import { patternsOf } from '../shared/glob.ts'
import { LISTED_OBJECTS_MAX } from '../shared/limits.ts'
import type { Random } from '../shared/random.ts'
import type { WorkloadOp } from '../shared/types.ts'
import type { Store } from '../stores/types.ts'
import { decodeName, encodeName } from '../system/names.ts'

interface Kept {
  readonly path: string
  readonly base: number
}

export interface ListedObjects {
  readonly listing: Listing
  /** Number of matching objects. Larger than `listing.count` if only a sample was kept. */
  readonly found: number
}

/** Objects that an op can choose from. Missing folders have no objects. `sorts`: all agents need the same order. */
export async function listObjects(
  op: Pick<WorkloadOp, 'uris' | 'pattern'>,
  open: (base: string) => Store,
  random: Random,
  signal: AbortSignal,
  keepMax = LISTED_OBJECTS_MAX,
  sorts = false,
): Promise<ListedObjects> {
  const kept: Kept[] = []
  let found = 0
  const bases: string[] = []
  for (const [base, { folder, prefix, rest, single }] of patternsOf(op).entries()) {
    bases.push(folder)
    if (single) {
      kept.push({ path: prefix, base })
      found++
      continue
    }
    for await (const batch of batchesOf(open(folder))) {
      signal.throwIfAborted()
      for (const path of batch) {
        if (!rest.test(path) || isMark(path)) continue
        found++
        // Reservoir sampling: each object has the same chance to be kept.
        const at = kept.length < keepMax ? kept.length : random.below(found)
        if (at < keepMax) kept[at] = { path: detached(path), base }
      }
    }
  }
  if (sorts) kept.sort((a, b) => a.base - b.base || (a.path < b.path ? -1 : 1))
  return { listing: await packNames(bases, kept), found }
}

/** Copies a name: as a part of a larger text it would keep the whole page of the listing in memory. */
function detached(name: string): string {
  return decodeName(encodeName(name))
}

/** A missing folder or bucket has no objects. */
export async function* batchesOf(store: Store): AsyncIterable<readonly string[]> {
  try {
    for await (const batch of store.walk('')) {
      yield batch
      // Listing files blocks this thread, so let others work in between.
      await new Promise((resolve) => setImmediate(resolve))
    }
  } catch (error) {
    if (isGone(error)) return
    throw error
  } finally {
    store.close()
  }
}

function isGone(error: unknown): boolean {
  return error instanceof Error && 'code' in error && (error.code === 'ENOENT' || error.code === 'NOT_FOUND')
}

/** Names between two pauses, in which the agent answers other peers. */
const PACKED_AT_ONCE = 20_000

export async function packNames(bases: readonly string[], names: readonly Kept[]): Promise<Listing> {
  // Names that aren't UTF-8 take up to 3 times their bytes by this count.
  const length = names.reduce((sum, { path }) => sum + Buffer.byteLength(path), 0)
  if (length > 2 ** 31) throw new IoError('BAD_WORK', 'The names of the listed objects take more than 2 GiB')
  const text = new SharedArrayBuffer(length)
  const offsets = new SharedArrayBuffer(4 * (names.length + 1))
  const baseOf = new SharedArrayBuffer(2 * names.length)
  const bytes = Buffer.from(text)
  const starts = new Uint32Array(offsets)
  const owners = new Uint16Array(baseOf)
  let at = 0
  for (const [i, { path, base }] of names.entries()) {
    starts[i] = at
    owners[i] = base
    at += path.isWellFormed() ? bytes.write(path, at) : encodeName(path).copy(bytes, at)
    if (i % PACKED_AT_ONCE === 0) await new Promise((resolve) => setImmediate(resolve))
  }
  starts[names.length] = at
  return { bases, count: names.length, text, offsets, baseOf }
}
