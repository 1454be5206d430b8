/** Files. `direct:` bypasses the page cache (O_DIRECT). */

import {
  closeSync,
  constants,
  fstatSync,
  lstatSync,
  openSync,
  readSync,
  renameSync,
  rmdirSync,
  unlinkSync,
} from 'node:fs'
import { codeOf, IoError, isFolderGone, orElse } from '../../shared/io-errors.ts'
import { supports } from '../../shared/schemes.ts'
import { asFolder, parseUri } from '../../shared/uri.ts'
import { UNKNOWN_VARIANT } from '../../work/contents/variants.ts'
import { CHUNK_BYTES, PAGE_BYTES } from '../../work/limits.ts'
import { parentFolderOf } from '../../work/objects/collections.ts'
import { OPERATIONS, OPS } from '../../work/operations.ts'
import { pageAligned } from '../system/direct-io.ts'
import { fsPath, showName } from '../system/names.ts'
import type { RequestQueue } from '../system/queue.ts'
import { FLAG, KIND, REQUEST, REQUEST_WORD, UPPER_HALF } from '../system/queue-layout.ts'
import { writeContents } from './contents.ts'
import { entriesOf } from './entries.ts'
import type { Folders, HeldFolder } from './folders.ts'
import type { Operation, QueueStore, Step } from './operation.ts'
import type { ObjectRef } from './types.ts'

/** Names in one batch of a walk. */
const BATCH = 1024

const KINDS: Readonly<Partial<Record<Step, number>>> = {
  ...Object.fromEntries(OPS.map((op) => [op, KIND[OPERATIONS[op].request ?? 'REFUSED']])),
  close: KIND.CLOSE,
}

/** Returns the KIND of request for a step; REFUSED if there is none. A get with a `range` of more than 0 bytes reads one block. */
export function kindOf(step: Step, range: number): number {
  return step === 'get' && range > 0 ? KIND.RANGE : (KINDS[step] ?? KIND.REFUSED)
}

/** Returns the FLAG bits of a request for these options of an operation. */
export function flagsOf({
  verifies,
  keeps,
  syncs,
  callBytes,
}: Pick<Operation, 'verifies' | 'keeps' | 'syncs' | 'callBytes'>): number {
  const sync = syncs === 'end' ? FLAG.SYNC_END : syncs ? FLAG.SYNC : 0
  return sync | (verifies ? FLAG.VERIFY : 0) | (keeps ? FLAG.KEEP : 0) | (callBytes > 0 ? FLAG.IN_BLOCKS : 0)
}

let aligned: Buffer | undefined

/** Each aligned buffer reserves much address space, so a thread has only one. */
function directBuffer(): Buffer {
  aligned ??= pageAligned(CHUNK_BYTES)
  return aligned
}

/** The last owner that this thread has given out. An owner stands for the files of one collection, opened for reading or for writing. */
let lastOwner = 0

/** The files below one folder. `write` puts an operation into a lane's queue; the other methods work on the calling thread. */
export class FileStore implements QueueStore {
  readonly base: string
  readonly hasFolders = true
  readonly #root: string
  readonly #folders: Folders
  /** Two for each collection: for reading and for writing. A lane finds a file that it keeps open by its owner and its number. */
  readonly #owners = new Map<number, number>()
  readonly #flags: number
  readonly #onListing: (() => void) | undefined

  /** `onListing`: called for each folder that any listing opens, and for each of its entries. */
  constructor(base: string, folders: Folders, onListing?: () => void) {
    const { path } = parseUri(base)
    this.base = asFolder(base)
    this.#root = asFolder(path)
    this.#folders = folders
    this.#onListing = onListing
    this.#flags = supports(base, 'direct') ? FLAG.DIRECT : 0
    if (this.#flags !== 0 && constants.O_DIRECT === undefined)
      throw new IoError('BAD_URI', `Cannot use ${base}: this system has no O_DIRECT`)
  }

  /** Writes an operation as the request in `slot`: first its sizes and flags, then its folder and names. */
  write(op: Operation, queue: RequestQueue, slot: number): void {
    const { words, times } = queue
    const { ref, step, range, renaming } = op
    const at = queue.at(slot)
    const word = 2 * at
    const kind = kindOf(step, range)
    let flags = this.#flags | flagsOf(op) | (op.region === null ? 0 : FLAG.DEVICE)
    times[at + REQUEST.SIZE] = step === 'put' ? op.size : ref.size
    if (kind === KIND.RANGE || kind === KIND.WRITE) {
      this.#writeBlock(op, queue, at)
      // Direct I/O can't write the end of a file that isn't a whole page.
      if (op.isPiece && range % PAGE_BYTES !== 0) flags &= ~FLAG.DIRECT
    } else if (step === 'put' && op.sparseBytes >= 0) {
      times[at + REQUEST.LENGTH] = op.sparseBytes
      flags |= FLAG.SPARSE | (op.isPiece || ref.collection?.isReserved === true ? FLAG.RESERVE : 0)
    } else times[at + REQUEST.LENGTH] = op.callBytes
    if (op.verifies && op.variant !== UNKNOWN_VARIANT) flags |= FLAG.EXACT
    if (op.verifies || step === 'put' || step === 'write') writeContents(op, this.base, words, word)
    words[word + REQUEST_WORD.KIND] = kind | (flags << UPPER_HALF)

    if (step === 'close') return
    // A cleanup names a folder by its path.
    if (step === 'rmdir' && ref.file === '') this.#writeFolder(op, queue, slot, ref.dir)
    else if (step !== 'rename' || renaming === null) this.#writeName(op, queue, slot, ref.dir, ref.file)
    else if (renaming.isBack) this.#writeName(op, queue, slot, ref.dir, renaming.other, ref.file)
    else this.#writeName(op, queue, slot, ref.dir, ref.file, renaming.other)
  }

  #writeBlock(op: Operation, { words, times }: RequestQueue, at: number): void {
    const { size, number, collectionIndex } = op.ref
    times[at + REQUEST.OFFSET] = op.offsetIn(size) + (op.region?.offset ?? 0)
    times[at + REQUEST.LENGTH] = size < 0 ? op.range : Math.min(op.range, size)
    times[at + REQUEST.PICK] = op.pick
    const staysOpen = number >= 0 && !op.isPiece
    if (!staysOpen) return

    // Owners below 0 are those of the lane's load.
    const key = 2 * collectionIndex + (op.step === 'write' ? 1 : 0)
    if (!this.#owners.has(key)) this.#owners.set(key, ++lastOwner)
    words[2 * at + REQUEST_WORD.OWNER] = this.#owners.get(key) ?? 0
    times[at + REQUEST.NUMBER] = number
  }

  #writeName(op: Operation, queue: RequestQueue, slot: number, dir: string, name: string, newName?: string): void {
    queue.writeName(slot, this.writeHeld(op, queue, slot, dir).prefix, name, newName)
  }

  /** Gives a request its folder, and holds that open until `end`. */
  writeHeld(op: Operation, queue: RequestQueue, slot: number, dir: string): HeldFolder {
    const held = this.#folders.hold(
      dir === '' ? this.#root : this.#root + dir,
      op.step === 'put' || op.step === 'mkdir',
    )
    held.users++
    op.folder = held
    queue.words[2 * queue.at(slot) + REQUEST_WORD.FOLDER] = held.fd
    return held
  }

  /** Names the folder `dir` as an entry of its parent, and stops holding it open. */
  #writeFolder(op: Operation, queue: RequestQueue, slot: number, dir: string): void {
    const parent = parentFolderOf(dir)
    this.#folders.forget(this.#root + dir)
    this.#writeName(op, queue, slot, parent, dir.slice(parent.length, -1))
  }

  end(op: Operation): void {
    const held = op.folder as HeldFolder | null
    if (held === null) return
    op.folder = null
    this.#folders.leave(held)
  }

  /** Closes the open folders that an error casts doubt on: a folder may have been removed, or its mount replaced. */
  forgetFolders({ ref, error }: Operation): void {
    if (error instanceof IoError) return
    if (['ENOENT', 'EEXIST', 'ENOTEMPTY', 'ENOTDIR'].includes(codeOf(error))) this.#folders.forget(this.#root + ref.dir)
    else this.#folders.close()
  }

  /** The path by which this thread reaches a file beside the object. */
  #pathOf(ref: ObjectRef, name = ref.file): string | Buffer {
    return fsPath(this.#folders.hold(this.#root + ref.dir, false).prefix + name)
  }

  sizeOf(ref: ObjectRef): number {
    return lstatSync(this.#pathOf(ref)).size
  }

  /** Gives a renamed file its own name again. Does nothing if it has that name. */
  renameBack({ ref, renaming }: Operation): void {
    try {
      if (renaming !== null) renameSync(this.#pathOf(ref, renaming.other), this.#pathOf(ref))
    } catch (error) {
      if (codeOf(error) !== 'ENOENT') throw error
    }
  }

  remove(ref: ObjectRef): void {
    unlinkSync(this.#pathOf(ref))
  }

  /** Removes a file if it can: the error that left it incomplete has been reported. */
  discard(ref: ObjectRef): void {
    orElse(() => this.remove(ref), undefined)
  }

  /** Yields the base's folders whose names begin with `start`, each after its subfolders, as paths below the base. `dir` is for recursion. */
  *foldersCalled(start: string, dir = '', onProgress?: () => void): Iterable<string> {
    const names: string[] = []
    for (const { kind, name } of this.#entriesOf(dir, dir !== '')) {
      onProgress?.()
      if (kind === 'folder' && (dir !== '' || name.startsWith(start))) names.push(name)
    }
    for (const name of names) {
      // Only the folders of lanes, which end with a d, have subfolders.
      if (dir === '' && name.endsWith('d')) yield* this.foldersCalled(start, `${name}/`, onProgress)
      yield `${dir}${name}/`
    }
  }

  /** Reads `length` bytes at `offset` on this thread, in parts; an infinite length is the whole object. `isDirect`: past the page cache, from the start of a page. */
  *read(ref: ObjectRef, offset: number, length: number, isDirect = false): Iterable<Buffer> {
    const fd = openSync(
      this.#pathOf(ref),
      constants.O_RDONLY | constants.O_NOFOLLOW | (isDirect ? constants.O_DIRECT : 0),
    )
    const buffer = isDirect ? directBuffer() : Buffer.alloc(CHUNK_BYTES)
    try {
      // A direct read at the end of a file isn't aligned, and may fail for that.
      const end = isDirect ? Math.min(length, fstatSync(fd).size - offset) : length
      for (let at = 0; at < end;) {
        const wanted = Math.min(CHUNK_BYTES, end - at)
        const asked = isDirect ? Math.ceil(wanted / PAGE_BYTES) * PAGE_BYTES : wanted
        const got = Math.min(wanted, readSync(fd, buffer, 0, asked, offset + at))
        if (got === 0) return
        yield buffer.subarray(0, got)
        at += got
      }
    } finally {
      closeSync(fd)
    }
  }

  /**
   * Yields the paths of all files below `dir`, in batches. Links aren't followed; their paths are added to `links`, and a batch may be
   * empty so that the caller gets to handle them.
   */
  *walk(dir: string, links?: string[], guide?: WalkGuide): Iterable<readonly string[]> {
    const folders = [dir]
    for (let folder = folders.pop(); folder !== undefined; folder = folders.pop()) {
      if (folder !== dir && guide?.enters(folder) === false) continue

      guide?.onProgress()
      let batch: string[] = []
      for (const entry of this.#entriesOf(folder, folder !== dir)) {
        guide?.onProgress()
        if (entry.kind === 'folder') {
          const path = `${folder}${entry.name}/`
          if (guide?.isLeaf?.(path) === true) batch.push(path)
          else folders.push(path)
        } else if (entry.kind === 'file') batch.push(folder + entry.name)
        else if (entry.kind === 'link') links?.push(folder + entry.name)
        const hasBatchOfLinks = entry.kind === 'link' && links !== undefined && links.length % BATCH === 0
        if (batch.length === BATCH || hasBatchOfLinks) {
          yield batch
          batch = []
        }
      }
      if (batch.length > 0 || (links?.length ?? 0) > 0) yield batch
    }
  }

  /** Another agent may remove a subfolder after the walk has seen its name. That must not end the walk. */
  *#entriesOf(folder: string, mayBeGone: boolean): ReturnType<typeof entriesOf> {
    let held: HeldFolder | undefined
    try {
      this.#onListing?.()
      held = this.#folders.hold(this.#root + folder, false)
      // It must stay open while this walk rests and others open their folders.
      held.users++
      for (const entry of entriesOf(held)) {
        this.#onListing?.()
        yield entry
      }
    } catch (error) {
      if (!mayBeGone || !isFolderGone(error)) throw error
      // A new folder may get its name.
      this.#folders.forget(this.#root + folder)
    } finally {
      if (held !== undefined) this.#folders.leave(held)
    }
  }

  /** Creates a folder with its parents, unless it is there. */
  makeFolder(dir: string): void {
    this.#folders.hold(this.#root + dir, true)
  }

  /** Removes a folder if it is empty. */
  removeFolder(dir: string): void {
    if (dir === '') return
    const parent = parentFolderOf(dir)
    try {
      rmdirSync(fsPath(this.#folders.hold(this.#root + parent, false).prefix + dir.slice(parent.length, -1)))
      this.#folders.forget(this.#root + dir)
    } catch (error) {
      if (!isHarmlessRmdirError(error)) throw error
    }
  }

  async removeBase(levels: number): Promise<void> {
    const parts = this.#root.split('/').slice(0, -1)
    try {
      // Holding the base checks that no link has changed. Whoever removes a folder also tries those above it.
      this.#folders.hold(this.#root, false)
      this.#folders.forget(this.#root)
      for (let depth = parts.length; depth > Math.max(1, parts.length - levels); depth--) {
        rmdirSync(fsPath(parts.slice(0, depth).join('/')))
      }
    } catch (error) {
      // EBUSY: it is a mount point.
      if (!isHarmlessRmdirError(error) && codeOf(error) !== 'EBUSY') throw error
    }
  }

  describe(ref: ObjectRef): string {
    return this.base + showName(ref.dir + ref.file)
  }
}

/** Whether a folder wasn't removed for a harmless reason: it is gone, or contains objects of other agents or of somebody else. */
export function isHarmlessRmdirError(error: unknown): boolean {
  return isFolderGone(error) || isNotEmpty(error)
}

/** Whether a folder wasn't removed because it has entries. */
export function isNotEmpty(error: unknown): boolean {
  return ['ENOTEMPTY', 'EEXIST'].includes(codeOf(error))
}

interface WalkGuide {
  /** Whether a subfolder is read. Its path ends with a slash. */
  enters(dir: string): boolean
  /** Whether a subfolder is yielded among the files, with its slash, instead of being read. */
  isLeaf?(dir: string): boolean
  /** Called for each folder and each of its entries. */
  onProgress(): void
}
