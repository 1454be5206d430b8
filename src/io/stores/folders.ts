/**
 * Keeps folders open after checking that they are allowed. Files are opened through the open folder, so a symbolic link put into
 * the path later has no effect. Systems without `/proc/self/fd` (or sandboxes that hide it) check before each operation whether
 * the path still leads to the same folder; a link put there within the next microseconds would be followed.
 */

import {
  closeSync,
  constants,
  existsSync,
  fstatSync,
  lstatSync,
  mkdirSync,
  openSync,
  readlinkSync,
  statSync,
} from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { codeOf, IoError } from '../../shared/io-errors.ts'
import { resolvePath } from '../../shared/system/paths.ts'
import { asFolder } from '../../shared/uri.ts'
import type { Containment } from '../../work/types.ts'
import { allowedRoot, checkNotBelowDevice, checkOutsideDev, refusal } from '../system/containment.ts'
import { closingFile } from '../system/disposables.ts'
import { decodeName, fsPath } from '../system/names.ts'
import { native } from '../system/native.ts'
import { systemError } from '../system/system-error.ts'

/**
 * O_PATH only walks the path, as an application does on its way to a file. A real open would make an NFS client ask the server about
 * the folder, which adds a request and hides stale names. Node has no constant for it.
 */
const O_PATH = process.platform === 'linux' ? 0o10000000 : 0
const FOLDER_FLAGS = O_PATH | (constants.O_DIRECTORY ?? 0)

export interface HeldFolder {
  /** Only for calls on names in the folder: it can't be read or synced. -1 if the system can't keep folders open. */
  readonly fd: number
  /** Ends with a slash; names are appended to it. */
  readonly prefix: string
  /** Device and inode at the time of the check; '' for an open folder. */
  readonly identity: string
  /** Operations under way in the folder. It is closed after the last one. */
  users: number
  isForgotten: boolean
}

/** The open folders of one thread. To keep one open, raise its `users`, and call `leave` afterwards. */
export class Folders {
  readonly #containment: Containment
  readonly #heldMax: number
  readonly #held = new Map<string, HeldFolder>()
  /** Whether the system tells where an open folder is. Otherwise no folder stays open, and each use checks its path again. */
  readonly canHold: boolean
  /** The folder of the last `hold`, which saves most look-ups in `#held`. */
  #lastFolder = ''
  #last: HeldFolder | null = null

  /** `heldMax`: how many folders stay open. */
  constructor(containment: Containment, heldMax: number, canHold = openPlaces() !== null) {
    this.#containment = containment
    this.#heldMax = heldMax
    this.canHold = canHold
  }

  /** Opens `folder`, an absolute path that ends with a slash. Throws IoError NOT_ALLOWED, or a system error such as ENOENT. */
  hold(folder: string, create: boolean): HeldFolder {
    if (this.#lastFolder === folder && this.#last !== null && this.canHold) return this.#last
    const held = this.#held.get(folder)
    if (held !== undefined && (this.canHold || identityOf(held.prefix) === held.identity)) {
      this.#lastFolder = folder
      this.#last = held
      return held
    }
    const fresh = this.#open(folder, create)
    this.#remember(folder, fresh)
    return fresh
  }

  #open(folder: string, create: boolean): HeldFolder {
    try {
      return this.#openChecked(folder)
    } catch (error) {
      if (codeOf(error) === 'ENOTDIR') checkNotBelowDevice(`file://${folder}`, resolvePath(folder))
      if (!create || codeOf(error) !== 'ENOENT') throw error
    }
    checkOutsideDev(`file://${folder}`)
    this.#make(folder)
    return this.#openChecked(folder)
  }

  /** Opens first and then asks where the folder is, so nothing can change in between. */
  #openChecked(folder: string): HeldFolder {
    if (!this.canHold) return this.#checkByPath(folder)

    const fd = openSync(fsPath(folder), FOLDER_FLAGS)
    try {
      const place = decodeName(openPlaces()?.of(fd) ?? readlinkSync(`/proc/self/fd/${fd}`, 'buffer'))
      checkNotRemoved(folder, fd, place)
      this.#allowedRoot(folder, place)
      return newlyHeld(fd, openPlaces()?.areUsable === false ? asFolder(place) : `/proc/self/fd/${fd}/`, '')
    } catch (error) {
      closeSync(fd)
      throw error
    }
  }

  /** For systems that can't hold folders: checks where the path leads, and that it has led to the same folder all the while. */
  #checkByPath(folder: string): HeldFolder {
    const before = statSync(fsPath(folder))
    const resolved = resolvePath(folder)
    this.#allowedRoot(folder, resolved)
    const identity = identityOf(resolved)
    if (identity !== `${before.dev} ${before.ino}`)
      throw refusal(`file://${folder}`, `file://${resolved}`, this.#containment)
    closeSync(openSync(fsPath(resolved), FOLDER_FLAGS))
    return newlyHeld(-1, asFolder(resolved), identity)
  }

  /** Returns the allowed folder that contains `resolved`. Throws IoError NOT_ALLOWED if there is none. */
  #allowedRoot(folder: string, resolved: string): string {
    const root = allowedRoot(this.#containment, resolved)
    if (root === null) throw refusal(`file://${folder}`, `file://${resolved}`, this.#containment)
    return root
  }

  /** Creates missing folders one by one, each inside its open parent. An allowed folder itself is created with its parents. */
  #make(folder: string): void {
    const plain = folder.replace(/\/+$/, '')
    const resolved = resolvePath(plain)
    const root = this.#allowedRoot(folder, resolved)
    if (resolved === root) {
      makeWithParents(root)
      return
    }
    const parent = this.#open(`${path.dirname(resolved)}/`, true)
    try {
      makeIfMissing(parent.prefix + path.basename(resolved))
    } finally {
      if (parent.fd >= 0) closeSync(parent.fd)
    }
  }

  #remember(folder: string, held: HeldFolder): void {
    this.forget(folder)
    const [oldest] = this.#held.size >= this.#heldMax ? this.#held.keys() : []
    if (oldest !== undefined) this.forget(oldest)
    this.#held.set(folder, held)
    this.#lastFolder = folder
    this.#last = held
  }

  /** Closes a folder as soon as no operation uses it. Call it after the folder was removed, or to have it checked again. */
  forget(folder: string): void {
    const held = this.#held.get(folder)
    if (held === undefined) return
    this.#held.delete(folder)
    held.isForgotten = true
    if (held.users === 0 && held.fd >= 0) closeSync(held.fd)
    this.#last = null
  }

  /** Notes that an operation in the folder has ended. After the last one, a forgotten folder is closed. */
  leave(held: HeldFolder): void {
    held.users--
    if (held.users === 0 && held.isForgotten && held.fd >= 0) closeSync(held.fd)
  }

  close(): void {
    for (const folder of [...this.#held.keys()]) this.forget(folder)
  }
}

/** Another agent may have removed the folder just now. Linux then adds a word to its path, which would look like a place that isn't allowed. */
function checkNotRemoved(folder: string, fd: number, place: string): void {
  if (!place.endsWith(' (deleted)')) return
  if (lstatSync(fsPath(place), { throwIfNoEntry: false })?.ino === fstatSync(fd).ino) return

  throw systemError(os.constants.errno.ENOENT, 'open', folder)
}

function newlyHeld(fd: number, prefix: string, identity: string): HeldFolder {
  return { fd, prefix, identity, users: 0, isForgotten: false }
}

/** Like `mkdirSync` with `recursive`, which never returns on Node if a file system such as /proc answers ENOENT. */
function makeWithParents(folder: string): void {
  const parent = path.dirname(folder)
  if (!existsSync(parent)) makeWithParents(parent)
  makeIfMissing(folder)
}

function makeIfMissing(folder: string): void {
  try {
    mkdirSync(folder)
  } catch (error) {
    // Another lane or agent has just created it.
    if (codeOf(error) !== 'EEXIST') throw error
  }
}

/** Links aren't followed. */
function identityOf(folder: string): string {
  const { dev, ino } = lstatSync(fsPath(folder.replace(/\/+$/, '') || '/'))
  return `${dev} ${ino}`
}

/** Where open folders are, according to /proc. */
interface OpenPlaces {
  of(fd: number): Buffer
  /** Whether files can be opened below `/proc/self/fd/N/`. Deno permits that only with `-A`. */
  readonly areUsable: boolean
}

/** Undefined before the first look; null if the system doesn't tell. */
let knownPlaces: OpenPlaces | null | undefined

function openPlaces(): OpenPlaces | null {
  if (knownPlaces === undefined) knownPlaces = findOpenPlaces()
  return knownPlaces
}

function findOpenPlaces(): OpenPlaces | null {
  try {
    using root = closingFile(openSync('/', FOLDER_FLAGS))
    if (readlinkSync(`/proc/self/fd/${root.fd}`) === '/') {
      // Node's permission model may allow reads everywhere, and writes only in the target.
      const areUsable = process.permission?.has('fs.write', `/proc/self/fd/${root.fd}/file`) !== false
      return { of: (open) => readlinkSync(`/proc/self/fd/${open}`, 'buffer'), areUsable }
    }
  } catch {
    // Deno may not look there, but the C module may.
  }
  const library = native()
  if (library === null || library.placeOf(-1, pathBuffer) < 0) return null
  const read = (fd: number): Buffer => {
    const length = library.placeOf(fd, pathBuffer)
    if (length < 0) throw new IoError('NOT_REACHABLE', 'The path of an open folder is hidden')
    return pathBuffer.subarray(0, length)
  }
  return { of: read, areUsable: false }
}

/** Linux allows no longer paths. */
const pathBuffer = Buffer.alloc(4096)
