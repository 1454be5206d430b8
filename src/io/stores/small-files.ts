/** Small text files in one folder, on a file system or in object storage. Nothing stays open, and nothing blocks the thread. */

import { randomBytes } from 'node:crypto'
import { constants } from 'node:fs'
import { lstat, lutimes, open, opendir, realpath, rm, rmdir, writeFile } from 'node:fs/promises'
import os from 'node:os'
import { dirname, resolve } from 'node:path'
import { codeOf, isRefusal } from '../../shared/io-errors.ts'
import { asFolder, isRemote, parseUri } from '../../shared/uri.ts'
import type { StoreOptions } from '../../work/types.ts'
import { now } from '../system/clock.ts'
import { checkAllowed } from '../system/containment.ts'
import { systemError } from '../system/system-error.ts'
import { MayBeMissing } from './http/faults.ts'
import type { Persistence } from './http/persistence.ts'
import type { HttpStore } from './http/store.ts'
import { openForFewRequests, type StorageAccess, settingsFor } from './remote.ts'
import { callIfExists, ObjectRef } from './types.ts'

/** Longer files aren't ours. */
const TEXT_BYTES_MAX = 1024
/** A search for names gives up after this many others. */
const NAMES_MAX = 100_000
/** Without truncating: a reader sees the first line at any moment. */
const IN_PLACE = constants.O_WRONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK

export interface SmallFile {
  /** The first line. Null if the file is there but can't be read. */
  readonly text: string | null
  /** A second line of text, which `touch` may change. Empty if there is none. */
  readonly holder: string
  /** Changes with each write and touch. */
  readonly stamp: string
}

export interface SmallFiles {
  /** Grows with each answer of the storage. A wait for several requests only gives up if this stands still. */
  readonly answers: number
  /** How long one request of the last `read` took, ms. */
  readonly readMs: number
  /** Null if there is no such file. */
  read(name: string): Promise<SmallFile | null>
  /** Whether the storage says that there is no such file, of any size. Other errors give false. */
  lacks(name: string): Promise<boolean>
  write(name: string, text: string, holder?: string): Promise<void>
  /** Changes the stamp of a file that contains `text`, and sets its holder. The file is there all the time, if the storage allows that. */
  touch(name: string, text: string, holder?: string): Promise<void>
  remove(name: string): Promise<void>
  namesStartingWith(start: string): Promise<string[]>
  /** Returns those of these names that exist, however large the folder is. They all begin with `start`. */
  existingAmong(names: readonly string[], start: string): Promise<string[]>
  /** See `Store`. */
  removeBase(levels: number): Promise<void>
  close(): void
}

/** Opens a folder for files such as locks and markers. Throws if the folder isn't allowed, or doesn't exist on a file system. */
export async function openSmallFiles(
  uri: string,
  access: StorageAccess,
  options: StoreOptions = {},
): Promise<SmallFiles> {
  const { containment } = access
  if (!isRemote(uri)) {
    const folder = await realpath(parseUri(uri).path)
    checkAllowed(`file://${folder}`, containment)
    return new OnFileSystem(folder, resolve(parseUri(uri).path))
  }
  checkAllowed(uri, containment)
  // Other runs must be able to read the files: no archive class, and no key that only we have.
  const encryption = options.encryption === 'sse-c' ? undefined : options.encryption
  const settings = await settingsFor([uri], access, { ...options, storageClass: undefined, encryption })
  const remote = await openForFewRequests(settings)
  return new InBucket(remote.open(asFolder(uri)), remote.persistence, remote.close)
}

/** Mounts of object stores only show a file after it is closed, and can't delete an open one. */
class OnFileSystem implements SmallFiles {
  answers = 0
  readMs = 0
  readonly #folder: string
  readonly #named: string

  /** `folder`: without links. `named`: as the plan writes it. */
  constructor(folder: string, named: string) {
    this.#named = named
    this.#folder = folder
  }

  /** Returns a file's path. Throws ENOENT if the folder leads elsewhere now: a command of the plan may have put a link there. */
  async #pathOf(name: string): Promise<string> {
    const real = await realpath(this.#folder)
    this.answers++
    if (real === this.#folder) return asFolder(this.#folder) + name
    throw systemError(os.constants.errno.ENOENT, 'open', this.#folder)
  }

  async read(name: string): Promise<SmallFile | null> {
    try {
      const path = await this.#pathOf(name)
      const askedAt = now()
      const stats = await lstat(path).finally(() => {
        this.readMs = now() - askedAt
      })
      if (!stats.isFile()) return null
      const [text = null, holder = ''] = await linesOf(path).catch(() => [])
      // Opening the file has made NFS ask the server for its times.
      return { text, holder, stamp: `${(await lstat(path)).mtimeMs}` }
    } catch (error) {
      return nullIfGone(error)
    }
  }

  async lacks(name: string): Promise<boolean> {
    return await lstat(await this.#pathOf(name)).then(
      () => false,
      (error) => codeOf(error) === 'ENOENT',
    )
  }

  async write(name: string, text: string, holder = ''): Promise<void> {
    await this.remove(name)
    await writeFile(await this.#pathOf(name), contentOf(text, holder), { flag: 'wx' }).catch(async (error) => {
      // Somebody else is writing it at the same moment.
      if (codeOf(error) === 'EEXIST') return

      // A full disk still creates the file. Without its text, no run would know it as its own.
      if (['ENOSPC', 'EDQUOT'].includes(codeOf(error))) await this.remove(name)
      throw error
    })
  }

  async touch(name: string, text: string, holder = ''): Promise<void> {
    const path = await this.#pathOf(name)
    const change = async (): Promise<void> => {
      const [, former = ''] = await linesOf(path)
      if (former !== holder) await writeFile(path, `${text}\n${holder}\n`, { flag: IN_PLACE })
      const at = new Date()
      await lutimes(path, at, at)
    }
    // Some mounts of object stores can't change a file at all.
    await change().catch(() => this.write(name, text, holder))
  }

  async remove(name: string): Promise<void> {
    await rm(await this.#pathOf(name), { force: true })
  }

  async namesStartingWith(start: string): Promise<string[]> {
    const names: string[] = []
    let seen = 0
    for await (const { name } of await opendir(await this.#pathOf(''), { bufferSize: 1024 })) {
      if (name.startsWith(start)) names.push(name)
      this.answers++
      if (++seen === NAMES_MAX) break
    }
    return names
  }

  async existingAmong(names: readonly string[]): Promise<string[]> {
    const folder = await this.#pathOf('')
    const found: string[] = []
    // One after the other: a mount that hangs then holds only one of the runtime's threads for files.
    for (const name of names) {
      if ((await lstat(folder + name).catch(nullIfGone)) !== null) found.push(name)
      this.answers++
    }
    return found
  }

  /** Throws at the first folder that isn't empty, or is a link: the folders above a link's destination aren't the plan's. */
  async removeBase(levels: number): Promise<void> {
    if (levels === 0 || (await realpath(this.#named)) !== this.#folder) return

    let folder = this.#named
    for (let level = 0; level < levels; level++) {
      await rmdir(folder)
      folder = dirname(folder)
    }
  }

  close(): void {}
}

function nullIfGone(error: unknown): null {
  if (codeOf(error) === 'ENOENT' || codeOf(error) === 'ESTALE') return null
  throw error
}

const contentOf = (text: string, holder: string): string => (holder === '' ? text : `${text}\n${holder}\n`)

async function linesOf(path: string): Promise<string[]> {
  await using file = await open(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK)
  const { buffer, bytesRead } = await file.read(Buffer.alloc(TEXT_BYTES_MAX), 0, TEXT_BYTES_MAX, 0)
  return buffer.toString('utf8', 0, bytesRead).split('\n')
}

/** The second line of an object is its stamp: the times of objects only count seconds. The third is its holder. */
class InBucket implements SmallFiles {
  readMs = 0
  readonly #store: HttpStore
  readonly #persistence: Persistence
  readonly close: () => void
  /** The version that this agent has written last, by name, if the storage tells. */
  readonly #versions = new Map<string, string | undefined>()
  /**
   * Whether touches leave old versions. `none`: a look has found none, so no further touch looks. `stuck`: the storage has refused to
   * delete one, so touches write nothing any more: their versions would pile up.
   */
  #history: 'possible' | 'none' | 'stuck' = 'possible'

  constructor(store: HttpStore, persistence: Persistence, close: () => void) {
    this.#store = store
    this.#persistence = persistence
    this.close = close
  }

  get answers(): number {
    return this.#persistence.successes
  }

  async read(name: string): Promise<SmallFile | null> {
    const body = await this.#contentsOf(name).catch((error) => {
      // AWS answers this for a missing object if the credentials may not list the bucket.
      if (codeOf(error) !== 'FORBIDDEN') throw error
      return null
    })
    const [text = '', stamp, holder = ''] = body?.toString('utf8', 0, TEXT_BYTES_MAX).split('\n') ?? []
    return stamp === undefined ? null : { text, holder, stamp }
  }

  /** After a status of 500, the object is only missing if a listing lacks it, and a second get, for a listing that lags, fails too. */
  async #contentsOf(name: string): Promise<Buffer | null> {
    const first = await this.#get(name)
    if (first !== 'may be missing') return first

    const isListed = await this.#isListed(name).catch(() => true)
    if (isListed) return await this.#store.read(name)

    const second = await this.#get(name)
    return second === 'may be missing' ? null : second
  }

  async #get(name: string): Promise<Buffer | null | 'may be missing'> {
    const askedAt = now()
    try {
      const body = await this.#store.read(name, callIfExists())
      this.readMs = now() - askedAt
      return body
    } catch (error) {
      if (error instanceof MayBeMissing) return 'may be missing'
      throw error
    }
  }

  /** A name comes before all others that start with it, so the first page is enough. */
  async #isListed(name: string): Promise<boolean> {
    for await (const page of this.#store.walk(name)) return page.includes(name)
    return false
  }

  async lacks(name: string): Promise<boolean> {
    return await this.#store.stat(ObjectRef.named(name)).then(
      () => false,
      (error) => codeOf(error) === 'NOT_FOUND',
    )
  }

  async write(name: string, text: string, holder = ''): Promise<void> {
    const body = contentOf(`${text}\n${randomBytes(8).toString('hex')}`, holder)
    this.#versions.set(name, await this.#store.write(name, Buffer.from(body)))
  }

  /** In a bucket with versions, it deletes the version that it has replaced. */
  async touch(name: string, text: string, holder = ''): Promise<void> {
    if (this.#history === 'stuck') return
    const replaced = this.#versions.get(name)
    await this.write(name, text, holder)
    try {
      if (replaced !== undefined) await this.#store.removeVersion(name, replaced)
      else if (this.#history === 'possible' && (await this.#store.removeOld(name)) === 0) this.#history = 'none'
    } catch (error) {
      if (isRefusal(error)) this.#history = 'stuck'
      throw error
    }
  }

  async remove(name: string): Promise<void> {
    await this.#store.erase(name, this.#versions.get(name))
  }

  async namesStartingWith(start: string): Promise<string[]> {
    return (await Array.fromAsync(this.#store.walk(start))).flat()
  }

  async existingAmong(names: readonly string[], start: string): Promise<string[]> {
    try {
      return (await this.namesStartingWith(start)).filter((name) => names.includes(name))
    } catch (error) {
      // The credentials may not allow a listing.
      if (!isRefusal(error)) throw error
      const files = await Promise.all(names.map((name) => this.read(name)))
      return names.filter((_, at) => files[at] !== null)
    }
  }

  removeBase(levels: number): Promise<void> {
    return this.#store.removeBase(levels)
  }
}
