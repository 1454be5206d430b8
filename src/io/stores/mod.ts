/** Opens stores for the lanes of a thread. */

import { IoError } from '../../shared/io-errors.ts'
import { asFolder, isRemote, parseUri } from '../../shared/uri.ts'
import type { Containment } from '../../work/types.ts'
import { FileStore } from './file.ts'
import { Folders } from './folders.ts'
import { NullStore } from './null.ts'
import type { Remote } from './remote.ts'
import type { Store } from './types.ts'

/** Folders that one thread keeps open, at most. */
export const HELD_FOLDERS_MAX = 4096

/**
 * Creates and caches the stores of one thread by base URI: for files, object storage or `null:`. Opening a store doesn't touch the storage.
 */
export class Stores {
  readonly #stores = new Map<string, Store>()
  readonly #folders: Folders
  readonly #remote: Remote | null
  readonly #onListing: (() => void) | undefined

  /**
   * `remote`: closed with the stores; null if nothing is on object storage. `foldersMax`: how many folders stay open.
   * `onListing`: see `FileStore`.
   */
  constructor(containment: Containment, remote: Remote | null, foldersMax = HELD_FOLDERS_MAX, onListing?: () => void) {
    this.#folders = new Folders(containment, foldersMax)
    this.#remote = remote
    this.#onListing = onListing
  }

  /** Returns the store for a URI, and creates it at the first call. `profile`: see `Remote.open`. */
  open(uri: string, profile?: string | null): Store {
    const base = asFolder(uri)
    const key = profile != null && isRemote(base) ? `${profile} ${base}` : base
    return this.#stores.getOrInsertComputed(key, () => this.#create(base, profile))
  }

  /** This store and those opened so far that reach the same objects through other hosts. */
  alternativesTo(store: Store): readonly Store[] {
    if (store.place === undefined) return [store]
    return [...this.#stores.values()].filter(({ place }) => place === store.place)
  }

  #create(base: string, profile?: string | null): Store {
    const { scheme } = parseUri(base)
    if (scheme === 'null') return new NullStore(base)
    if (!isRemote(base)) return new FileStore(base, this.#folders, this.#onListing)
    if (this.#remote === null) throw new IoError('BAD_WORK', `${base} was not expected: there is no client for it`)
    return this.#remote.open(base, profile)
  }

  /** Ends requests that are under way; files have none. */
  cancel(): void {
    this.#remote?.cancel()
  }

  [Symbol.dispose](): void {
    this.#stores.clear()
    this.#folders.close()
    this.#remote?.close()
  }
}
