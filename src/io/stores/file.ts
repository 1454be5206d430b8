/** Files. `direct:` bypasses the page cache (O_DIRECT). */

import { closeSync, constants, openSync, readSync, rmdirSync } from 'node:fs'
import { codeOf, IoError } from '../shared/errors.ts'
import { CHUNK_BYTES } from '../shared/limits.ts'
import { supports } from '../shared/schemes.ts'
import { asFolder, parseUri } from '../shared/uri.ts'
import { fsPath, showName } from '../system/names.ts'
import type { RowQueue } from '../system/queue.ts'
import { FLAG, KIND, ROW, ROW_WORD, UPPER_HALF } from '../system/rows.ts'
import { writeContents } from './contents.ts'
import { entriesOf } from './entries.ts'
import type { Folders, HeldFolder } from './folders.ts'
import type { Operation, RowStore, Step } from './operation.ts'
import type { ObjectRef } from './types.ts'

/** Names in one batch of a walk. */
const BATCH = 1024

const KINDS: Readonly<Partial<Record<Step, number>>> = {
  get: KIND.GET,
  put: KIND.PUT,
  stat: KIND.STAT,
  look: KIND.STAT,
  list: KIND.LIST,
  delete: KIND.REMOVE,
  rmdir: KIND.RMDIR,
}

export class FileStore implements RowStore {
  readonly base: string
  readonly hasFolders = true
  readonly #root: string
  readonly #folders: Folders
  readonly #number: number
  readonly #flags: number

  /** `number`: different for all stores of a thread. */
  constructor(base: string, folders: Folders, number: number) {
    const { path } = parseUri(base)
    this.base = asFolder(base)
    this.#root = asFolder(path)
    this.#folders = folders
    this.#number = number
    this.#flags = supports(base, 'direct') ? FLAG.DIRECT : 0
    if (this.#flags !== 0 && constants.O_DIRECT === undefined)
      throw new IoError('BAD_URI', `Cannot use ${base}: this system has no O_DIRECT`)
  }

  write(op: Operation, queue: RowQueue, slot: number, isAgain: boolean): void {
    const { words, times } = queue
    const { ref, step } = op
    const at = queue.at(slot)
    const word = 2 * at
    let flags = this.#flags
    let kind: number = KIND.RANGE
    if (step === 'get' && op.range > 0) {
      const isOpen = this.#writeRange(op, queue, at, isAgain)
      if (!isOpen) {
        flags |= FLAG.OPEN
        this.#writeName(op, queue, slot, word, ref.dir, ref.file, false)
      }
    } else {
      kind = KINDS[step] ?? KIND.REFUSED
      times[at + ROW.SIZE] = step === 'put' ? op.size : ref.size
      if (step === 'rmdir') this.#writeFolder(op, queue, slot, word, ref.dir)
      else this.#writeName(op, queue, slot, word, ref.dir, ref.file, step === 'put')
      if (step === 'put' && op.keeps) flags |= FLAG.KEEP
      if (step === 'put' && op.syncs) flags |= FLAG.SYNC
    }
    if (op.verifies) flags |= FLAG.VERIFY
    if (op.verifies || step === 'put') flags |= writeContents(op, this.base, words, word)
    words[word + ROW_WORD.KIND] = kind | (flags << UPPER_HALF)
  }

  /** Returns whether the file is already open. */
  #writeRange(
    { ref, range, pick, series, seriesMax }: Operation,
    queue: RowQueue,
    at: number,
    isAgain: boolean,
  ): boolean {
    const { words, times } = queue
    const { size } = ref
    const places = size < 0 ? 1 : Math.floor(size / range)
    times[at + ROW.OFFSET] = places > 1 ? Math.floor(pick * places) * range : 0
    times[at + ROW.LENGTH] = size < 0 ? range : Math.min(range, size)
    times[at + ROW.SIZE] = size
    times[at + ROW.PICK] = pick
    // The lane itself finds out which files of a series are open.
    if (series !== null) return false
    const mayStay = ref.number >= 0 && seriesMax === 0
    const file = mayStay ? queue.findFile(this.#number, ref) : -1
    const kept = mayStay && file < 0 ? ~file : file
    words[2 * at + ROW_WORD.FILE] = kept
    if (kept === file && file >= 0 && !isAgain) return true
    if (kept >= 0) queue.keepFile(kept, this.#number, ref)
    return false
  }

  #writeName(
    op: Operation,
    queue: RowQueue,
    slot: number,
    word: number,
    dir: string,
    name: string,
    create: boolean,
  ): void {
    const held = this.#folders.hold(dir === '' ? this.#root : this.#root + dir, create)
    // It stays open until the operation has ended.
    held.users++
    op.folder = held
    queue.words[word + ROW_WORD.FOLDER] = held.fd
    queue.writeName(slot, held.prefix, name)
  }

  #writeFolder(op: Operation, queue: RowQueue, slot: number, word: number, dir: string): void {
    const cut = dir.lastIndexOf('/', dir.length - 2) + 1
    this.#folders.forget(this.#root + dir)
    this.#writeName(op, queue, slot, word, dir.slice(0, cut), dir.slice(cut, -1), false)
  }

  end(op: Operation): void {
    const held = op.folder as HeldFolder | null
    if (held === null) return
    op.folder = null
    this.#folders.leave(held)
  }

  /** After a put found its folder missing: somebody has removed the one that is held open. It will be created again. */
  forgetFolder({ ref }: Operation): void {
    this.#folders.forget(ref.dir === '' ? this.#root : this.#root + ref.dir)
  }

  /** Reads `length` bytes at `offset` on this thread, in parts; an infinite length is the whole object. */
  *read(ref: ObjectRef, offset: number, length: number): Iterable<Buffer> {
    const folder = this.#folders.hold(ref.dir === '' ? this.#root : this.#root + ref.dir, false)
    const fd = openSync(fsPath(folder.prefix + ref.file), constants.O_RDONLY | constants.O_NOFOLLOW)
    const buffer = Buffer.alloc(CHUNK_BYTES)
    try {
      for (let at = 0; at < length; ) {
        const got = readSync(fd, buffer, 0, Math.min(CHUNK_BYTES, length - at), offset + at)
        if (got === 0) return
        yield buffer.subarray(0, got)
        at += got
      }
    } finally {
      closeSync(fd)
    }
  }

  /** Links aren't followed. */
  *walk(dir: string, links?: string[]): Iterable<readonly string[]> {
    const folders = [dir]
    for (let folder = folders.pop(); folder !== undefined; folder = folders.pop()) {
      let batch: string[] = []
      for (const entry of entriesOf(this.#folders.hold(this.#root + folder, false))) {
        if (entry.kind === 'folder') folders.push(`${folder}${entry.name}/`)
        else if (entry.kind === 'file') batch.push(folder + entry.name)
        else if (entry.kind === 'link') links?.push(folder + entry.name)
        if (batch.length === BATCH || (entry.kind === 'link' && (links?.length ?? 1) % BATCH === 0)) {
          yield batch
          batch = []
        }
      }
      if (batch.length > 0 || (links?.length ?? 0) > 0) yield batch
    }
  }

  /** Removes a folder if it is empty. */
  removeFolder(dir: string): void {
    if (dir === '') return
    const cut = dir.lastIndexOf('/', dir.length - 2) + 1
    try {
      rmdirSync(fsPath(this.#folders.hold(this.#root + dir.slice(0, cut), false).prefix + dir.slice(cut, -1)))
      this.#folders.forget(this.#root + dir)
    } catch (error) {
      if (!isUsed(error)) throw error
    }
  }

  async removeBase(levels: number): Promise<void> {
    const parts = this.#root.split('/').slice(0, -1)
    for (let depth = parts.length; depth > Math.max(1, parts.length - levels); depth--) {
      const folder = `${parts.slice(0, depth).join('/')}/`
      try {
        // Holding it checks that it is allowed.
        this.#folders.hold(folder, false)
        this.#folders.forget(folder)
        rmdirSync(fsPath(folder))
      } catch (error) {
        // EBUSY: it is a mount point.
        if (!isUsed(error) && codeOf(error) !== 'EBUSY') throw error
      }
    }
  }

  describe(ref: ObjectRef): string {
    return this.base + showName(ref.dir + ref.file)
  }

  close(): void {}
}

/** Why a folder can't be removed that nobody has to hear about: it contains objects of other agents, or somebody else's. */
export function isUsed(error: unknown): boolean {
  return ['ENOTEMPTY', 'EEXIST', 'ENOENT', 'ENOTDIR'].includes(codeOf(error))
}
