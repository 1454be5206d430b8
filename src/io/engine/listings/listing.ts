/** Reads the names in a folder of any storage, and packs names for the lanes. */

import { describeOpError, IoError } from '../../../shared/io-errors.ts'
import { isRemote } from '../../../shared/uri.ts'
import { patienceOf, type TimeLimits } from '../../../work/progress.ts'
import type { Containment } from '../../../work/types.ts'
import type { Listing } from '../../lanes/jobs.ts'
import { isMissing } from '../../lanes/lane.ts'
import { FileStore } from '../../stores/file.ts'
import type { ListedPage } from '../../stores/http/listing.ts'
import { Persistence } from '../../stores/http/persistence.ts'
import type { HttpStore } from '../../stores/http/store.ts'
import { Stores } from '../../stores/mod.ts'
import { openRemote, type RemoteSettings } from '../../stores/remote.ts'
import type { Store } from '../../stores/types.ts'
import { blockWhile, hasLapsed, type SharedLease } from '../../system/lease.ts'
import { encodeName } from '../../system/names.ts'

/** Positions in `ListAccess.counters`: the names so far, whether they match or not, and a number that changes with any progress. */
export const COUNTER = { NAMES: 0, BEATS: 1, LENGTH: 2 } as const
const BEAT_MS = 100

interface Kept {
  readonly path: string
  readonly base: number
}

/** Plain data, for a thread. */
export interface ListAccess {
  readonly containment: Containment
  readonly remote: RemoteSettings | null
  readonly limits: TimeLimits
  /** In shared memory. Only the thread that lists writes them. */
  readonly counters: Float64Array
  /** Default: the listing needs none. */
  readonly lease?: SharedLease | undefined
}

export interface Reader extends Disposable {
  /** `profile`: see `Remote.open`. */
  open(folder: string, profile?: string | null): Store
  /** Shows that the work goes on. */
  beat(): void
  /** Call it before a call on a file. Listings and requests wait by themselves. */
  blockUntilLeased(): void
  count(names: number): void
}

/**
 * Returns a Reader, which opens stores for listing and counts the progress. Its requests are retried while the storage is busy. A task
 * needs no `signal`: it is cancelled by ending its thread.
 */
export async function openReader(
  { containment, remote, limits, counters, lease }: ListAccess,
  signal?: AbortSignal,
): Promise<Reader> {
  const add = (counter: number, amount: number): void => {
    counters[counter] = (counters[counter] as number) + amount
  }
  const beat = (): void => add(COUNTER.BEATS, 1)
  const isHeld = (): boolean => lease !== undefined && hasLapsed(lease)
  const blockUntilLeased = (): void => blockWhile(isHeld, beat)

  const persistence = new Persistence({ limitMs: patienceOf(limits).silenceMs, isHeld })
  const client = remote && (await openRemote(remote, { limits, persistence, signal }))
  const stores = new Stores(containment, client, undefined, blockUntilLeased)

  // Requests have limits of their own, so waiting for one counts as progress. A call that hangs on a mount stops this timer too.
  const timer = setInterval(beat, BEAT_MS)
  return {
    open: (folder, profile) => stores.open(folder, profile),
    beat,
    blockUntilLeased,
    count: (names) => add(COUNTER.NAMES, names),
    [Symbol.dispose]() {
      clearInterval(timer)
      stores[Symbol.dispose]()
    },
  }
}

/** Returns the same reader, but it opens stores with the credentials of one tenant's profile; null for the agent's usual credentials. */
export function withProfile(reader: Reader, profile: string | null): Reader {
  return { ...reader, open: (folder) => reader.open(folder, profile) }
}

interface Wanted {
  /** For object storage: see `ListQuery`. */
  readonly start?: string
  readonly hasSizes?: boolean
  /** For files: it gets the paths of links, and says which subfolders are read. */
  readonly links?: string[]
  readonly enters?: (dir: string) => boolean
}

/**
 * Lists a folder or a bucket prefix recursively, and yields the names page by page. A missing folder or bucket has no objects. It blocks
 * the thread while it reads folders.
 */
export async function* pagesIn(folder: string, reader: Reader, wanted: Wanted = {}): AsyncIterable<ListedPage> {
  const { start = '', hasSizes = false, links, enters = () => true } = wanted
  const store = reader.open(folder)
  try {
    if (store instanceof FileStore) {
      for (const names of store.walk('', links, { enters, onProgress: reader.beat })) {
        reader.count(names.length)
        yield { names, sizes: [] }
      }
    } else if (isRemote(folder)) {
      for await (const page of (store as HttpStore).entries({ start, hasSizes })) {
        reader.count(page.names.length)
        yield page
      }
    }
  } catch (error) {
    if (isMissing(error)) return
    if (error instanceof IoError) error.message = describeOpError('list', folder, error)
    throw error
  }
}

/** Calls `act` for each item, and yields to the event loop after every `atOnce` items, so that the agent can answer other peers. */
export async function forEachInSlices<T>(
  items: Iterable<T>,
  act: (item: T, at: number) => void,
  atOnce = 20_000,
): Promise<void> {
  let at = 0
  for (const item of items) {
    act(item, at++)
    if (at % atOnce === 0) await new Promise((resolve) => setImmediate(resolve))
  }
}

/** Packs paths into a Listing in shared memory, for lanes in other threads. Throws IoError BAD_WORK if they take more than 2 GiB. */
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
  await forEachInSlices(names, ({ path, base }, i) => {
    starts[i] = at
    owners[i] = base
    at += path.isWellFormed() ? bytes.write(path, at) : encodeName(path).copy(bytes, at)
  })
  starts[names.length] = at
  return { bases, count: names.length, text, offsets, baseOf }
}
