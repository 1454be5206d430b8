/**
 * One lane's thread for files and raw devices. It makes and checks the contents in its own memory, so only wrong data travels to the
 * caller. No file stays open between two calls: the file system may be unmounted and mounted again.
 */

import * as fs from 'node:fs'
import path from 'node:path'
import { workerData } from 'node:worker_threads'
import { codeOf, IoError } from '../../../shared/io-errors.ts'
import type { Disk, Home, Witness } from '../../../work/kinds/integrity/data.ts'
import { PAGE_BYTES } from '../../../work/limits.ts'
import type { Containment } from '../../../work/types.ts'
import { blockUntilPermitted, type Permit } from '../../engine/targets/permit.ts'
import { inFolder, namesIn, serve, tellProgress, withFile } from '../../stores/file-thread.ts'
import { Folders, type HeldFolder } from '../../stores/folders.ts'
import { pageAligned } from '../../system/direct-io.ts'
import { deviceCalls } from './device-calls.ts'
import { hasMount, homeOf, isBack } from './disk.ts'
import { isRight } from './judge.ts'
import { fillContents, type Version } from './sectors.ts'

export interface FileSettings {
  readonly containment: Containment
  readonly size: number
  readonly syncs: boolean
  /** Writes use O_DIRECT too. */
  readonly isDirect: boolean
}

/** `ownMs`: how long the check took. `isCached`: the file system refused O_DIRECT. */
export interface Checked {
  readonly data: Uint8Array | null | 'right'
  readonly ownMs: number
  readonly isCached: boolean
}

export type FileCalls = typeof calls

const { O_RDONLY, O_WRONLY, O_CREAT, O_DIRECT = 0 } = fs.constants

const { containment, size, syncs, isDirect } = workerData.settings as FileSettings
const folders = new Folders(containment, 2)
/** Whole pages and more than `size`, so that a read notices a file that is too long. */
const bufferBytes = (Math.floor(size / PAGE_BYTES) + 1) * PAGE_BYTES
/** Not a Buffer, whose `slice` wouldn't copy. */
const aligned = new Uint8Array(pageAligned(bufferBytes).buffer, 0, bufferBytes)
const contents = aligned.subarray(0, size)
/** Becomes true for good once the file system has refused O_DIRECT. */
let isCached = O_DIRECT === 0

function syncFolder(place: string): void {
  try {
    withFile(`${place}/.`, O_RDONLY, fs.fsyncSync)
  } catch (error) {
    // Some network file systems have no fsync for folders: their servers store new names at once.
    if (!['EINVAL', 'ENOTSUP'].includes(codeOf(error))) throw error
  }
}

/** The folder must survive a power failure even with `sync: false`: without it, an audit can't tell a loss from a missing mount. */
function create(folder: string, former?: Disk): Home | undefined {
  if (former !== undefined && !hasMount(folder, former)) {
    throw new IoError('NOT_REACHABLE', `nothing is mounted on ${former.mountPoint} since this agent came back`)
  }
  inFolder(folders, folder, ({ prefix }) => syncFolder(prefix), true)
  for (let place = path.dirname(folder); place !== '/'; place = path.dirname(place)) {
    try {
      syncFolder(place)
    } catch {
      // This process may not open that folder, so it didn't create anything in it.
      break
    }
  }
  return homeOf(folder)
}

/** Reads a whole file into the thread's memory, which the next call overwrites. */
function readAll(fd: number): Uint8Array {
  let length = 0
  for (let more = 1; more > 0 && length < size; length += more)
    more = fs.readSync(fd, aligned, length, bufferBytes - length, length)
  return aligned.subarray(0, length)
}

/**
 * Returns a file's bytes, or null if it is missing. A missing folder throws NOT_REACHABLE, because the file system may only be unmounted,
 * unless a witness shows that it is mounted: the folder of a later run, or the writer's disk.
 */
function read(folder: string, name: string, { folder: later, disk }: Witness): Uint8Array | null {
  try {
    return readUnderWitness(folder, name, later)
  } catch (error) {
    if (codeOf(error) !== 'NOT_REACHABLE' || disk === undefined) throw error
    // The disk may be mounted or unmounted at any moment, so it must be there before and after the look.
    const isMissing = isBack(folder, disk) && fs.lstatSync(folder, { throwIfNoEntry: false }) === undefined
    if (isMissing && isBack(folder, disk)) return null
    throw error
  }
}

/** If the folder `witness` is there, the file system is mounted, and a missing folder means missing files. */
function readUnderWitness(folder: string, name: string, witness?: string): Uint8Array | null {
  const attempt = (): Uint8Array | null => inFolder(folders, folder, (held) => readIn(folder, held, name))
  if (witness === undefined) return attempt()
  return inFolder(folders, witness, ({ prefix }) => {
    try {
      return attempt()
    } catch (error) {
      // This path leads through the witness, which stays open, so it can't end in an empty mount point.
      const sibling = `${prefix}../${path.basename(folder)}`
      if (codeOf(error) === 'NOT_REACHABLE' && fs.lstatSync(sibling, { throwIfNoEntry: false }) === undefined)
        return null
      throw error
    }
  })
}

/** Reads a file with O_DIRECT if possible, and otherwise through the cache. Null if the file is missing. */
function readIn(folder: string, { prefix }: HeldFolder, name: string): Uint8Array | null {
  try {
    if (!isCached) return withFile(prefix + name, O_RDONLY | O_DIRECT, readAll)
  } catch (error) {
    if (codeOf(error) !== 'EINVAL' && codeOf(error) !== 'ENOENT') throw error
  }
  try {
    const data = withFile(prefix + name, O_RDONLY, readAll)
    // A file of an odd length can fail a direct read where others don't. So only one of the right size tests for O_DIRECT.
    if (isCached || data.length !== size) return data
    const copy = data.slice()
    isCached = !readsDirectly(prefix + name)
    return copy
  } catch (error) {
    if (codeOf(error) !== 'ENOENT') throw error
    // If the folder has gone meanwhile, this throws. Opening it makes an NFS client ask the server at the next read, so that a loss
    // is never judged from the client's memory of a missing name.
    return inFolder(folders, folder, (held) => withFile(`${held.prefix}.`, O_RDONLY, () => null))
  }
}

function readsDirectly(file: string): boolean {
  try {
    withFile(file, O_RDONLY | O_DIRECT, readAll)
    return true
  } catch (error) {
    return codeOf(error) !== 'EINVAL'
  }
}

/** Overwrites a file in place. After a truncation, a crash could leave less than the acknowledged version. */
function write({ prefix }: HeldFolder, name: string, isNew: boolean): void {
  withFile(prefix + name, O_WRONLY | (isNew ? O_CREAT : 0) | (isDirect ? O_DIRECT : 0), (fd) => {
    for (let at = 0; at < size;) at += fs.writeSync(fd, aligned, at, size - at, at)
    if (syncs) fs.fsyncSync(fd)
  })
  if (syncs && isNew) syncFolder(prefix)
}

function remove(folder: string, names: readonly string[], permit?: Permit): void {
  inFolder(folders, folder, ({ prefix }) => {
    for (const name of names) {
      blockUntilPermitted(permit)
      fs.rmSync(prefix + name, { force: true })
      tellProgress()
    }
  })
  blockUntilPermitted(permit)
  try {
    fs.rmdirSync(folder)
  } catch {
    // It holds evidence, or objects of other agents. The last agent removes it.
  }
}

const asBuffer = ({ buffer, byteOffset, length }: Uint8Array): Buffer => Buffer.from(buffer, byteOffset, length)

/** Makes the contents of the next write. Returns how long that took, ms. */
function fill(object: Version): number {
  const beganAt = performance.now()
  fillContents(asBuffer(contents), object, object.version)
  return performance.now() - beganAt
}

function check(data: Uint8Array | null, expected: Version): Checked {
  const beganAt = performance.now()
  const returned = data && (isRight(asBuffer(data), expected) ? 'right' : data.slice())
  return { data: returned, ownMs: performance.now() - beganAt, isCached }
}

const device = deviceCalls(containment, contents, syncs)

/** What access.ts can ask of this thread. Writes return how long it took to make the contents, ms. */
const calls = {
  closeDevice: device.closeDevice,
  findDevice: device.findDevice,
  readDevice: (uri: string, offset: number, expected: Version, disk?: Disk) =>
    check(device.readDevice(uri, offset, expected.run, disk), expected),
  writeDevice(uri: string, offset: number, object: Version): number {
    const ownMs = fill(object)
    device.writeDevice(uri, offset)
    return ownMs
  },
  create,
  remove,
  read: (folder: string, expected: Version, witness: Witness = {}) =>
    check(read(folder, expected.name, witness), expected),
  write(folder: string, object: Version, isNew: boolean): number {
    const ownMs = fill(object)
    inFolder(folders, folder, (held) => write(held, object.name, isNew))
    return ownMs
  },
  list: (folder: string) => inFolder(folders, folder, namesIn),
  // For bucket-contents.ts.
  fillMemory: (memory: ArrayBuffer, object: Version) =>
    [fillContents(Buffer.from(memory), object, object.version).buffer] as const,
  checkMemory: (memory: ArrayBuffer, expected: Version) => [memory, isRight(Buffer.from(memory), expected)] as const,
}

serve(calls)
