/** The system calls with which queue-worker.ts performs a request, like native/files.c. Only that worker may load this file. */

import {
  closeSync,
  constants,
  fdatasyncSync,
  fstatSync,
  fsyncSync,
  ftruncateSync,
  lstatSync,
  lutimesSync,
  mkdirSync,
  openSync,
  readSync,
  renameSync,
  rmdirSync,
  statSync,
  unlinkSync,
  writeSync,
} from 'node:fs'
import os from 'node:os'
import { workerData } from 'node:worker_threads'
import { errnoOf } from '../../shared/errno.ts'
import { codeOf } from '../../shared/io-errors.ts'
import { halvingsFor } from '../../work/contents/repeats.ts'
import { CHUNK_BYTES, PAGE_BYTES } from '../../work/limits.ts'
import { PROGRESS_BYTES } from '../../work/progress.ts'
import { fillPages } from '../contents/content.ts'
import { keyToWrite } from '../contents/content-key.ts'
import { guessUnit, SECTOR_MIN } from './direct-io.ts'
import { blockWhile } from './lease.ts'
import { FLAG, KIND, REQUEST, REQUEST_WORD, RESULT } from './queue-layout.ts'
import type { QueueWorkerData } from './queue-workers.ts'
import { buffer, clock, isStopped, leaseEnd, progress, queue, Refusal, type Request } from './worker-request.ts'
import { countFiles, endsWithZeros, hasHoles } from './worker-searches.ts'

const { O_RDONLY, O_WRONLY, O_CREAT, O_EXCL, O_TRUNC } = constants
const MODE = 0o666
/** EAGAIN usually passes at once; from a pipe it may last forever. */
const TRIES_MAX = 100
/** A file without an owner is closed after its request. */
const NO_OWNER = 0
const PLACE_FOR_ONE_REQUEST = -1
/** The files of different owners begin this many places apart, so that a few of each don't replace one another. */
const OWNER_STRIDE = 7

const { files, isOnFuse }: QueueWorkerData = workerData

interface HeldFile {
  readonly key: string
  readonly fd: number
  readonly size: number
  needsSync: boolean
  isWritten: boolean
  /** What direct I/O must be aligned to. Missing until a block needs less than a page. */
  unit?: number
}

/**
 * The files that stay open between requests, in a table with `files` places. An owner (a set of files) and a number identify a file and
 * give its place. A file replaces the one that has its place.
 */
const held = new Map<number, HeldFile>()
/** Direct I/O writes whole pages. FUSE takes any length, unless its program passes direct I/O on to a disk. */
let needsPadding = !isOnFuse

/** Makes a system call again if it was interrupted, or asks for another try. */
function retrying<T>(call: () => T): T {
  for (let tries = 0; ; tries++) {
    try {
      return call()
    } catch (error) {
      const code = codeOf(error)
      if (code !== 'EINTR' && (code !== 'EAGAIN' || tries >= TRIES_MAX)) throw error
    }
  }
}

function openToRead(request: Request): number {
  return retrying(() => openSync(request.path, O_RDONLY | request.openFlags))
}

/** Reads up to `length` bytes at `offset`, or up to the end of the file. */
function readAll(request: Request, fd: number, offset: number, length: number, directUnit = PAGE_BYTES): number {
  const unit = request.has(FLAG.DIRECT) ? directUnit : 1
  let total = 0
  while (total < length) {
    if (total > 0 && isStopped()) throw new Refusal(RESULT.CANCELLED)
    const left = length - total
    const wanted = Math.min(request.chunk, Math.ceil(left / unit) * unit)
    const got = Math.min(
      left,
      progress.call(wanted > CHUNK_BYTES, () => retrying(() => readSync(fd, buffer, 0, wanted, offset + total))),
    )
    request.check(offset + total, got)
    total += got
    if (total < length) progress.noteBytes(total)
    if (got === 0 || (got < wanted && total % unit !== 0)) break
  }
  return total
}

function get(request: Request): number {
  const fd = openToRead(request)
  try {
    const size = !request.isSizeKnown && request.has(FLAG.DIRECT) ? fstatSync(fd).size : request.size
    const total = readAll(request, fd, 0, size < 0 ? Number.POSITIVE_INFINITY : size)
    if (total < size) throw new Refusal(RESULT.TRUNCATED, total)
    request.checkSize(fd)
    return total
  } finally {
    closeSync(fd)
  }
}

/** Returns the size of a file that may be written. */
function writableSize(fd: number, isDevice = false): number {
  const stats = fstatSync(fd)
  if (isDevice ? stats.isBlockDevice() : stats.isFile() && stats.nlink === 1) return stats.size
  closeSync(fd)
  throw new Refusal(stats.isFile() && !isDevice ? RESULT.OTHER_LINKS : RESULT.NOT_A_FILE)
}

/** Closes the file at a place of `held`, and first syncs it if a write has asked for that. */
function release(place: number): void {
  const file = held.get(place)
  if (file === undefined) return
  held.delete(place)
  try {
    if (file.needsSync) progress.call(true, () => fdatasyncSync(file.fd))
  } finally {
    progress.call(file.isWritten, () => closeSync(file.fd))
  }
}

function closeHeld(): number {
  for (const place of [...held.keys()]) release(place)
  return 0
}

/** Opens the request's file, and puts it at a place of `held`. */
function hold(request: Request, place: number, key: string): HeldFile {
  release(place)
  const isWrite = request.kind === KIND.WRITE
  const fd = isWrite ? retrying(() => openSync(request.path, O_WRONLY | request.openFlags)) : openToRead(request)
  const sizeToRead = (): number => (request.isSizeKnown ? request.size : fstatSync(fd).size)
  const file = {
    key,
    fd,
    size: isWrite ? writableSize(fd, request.has(FLAG.DEVICE)) : sizeToRead(),
    needsSync: false,
    isWritten: false,
  }
  held.set(place, file)
  return file
}

const sizeOf = (request: Request, file: HeldFile): number => (request.isSizeKnown ? request.size : file.size)

/** Reads or writes a block. In a file whose size wasn't known ahead, PICK (0 to 1) chooses the block. */
function block(request: Request): number {
  const [owner, number] = [request.word(REQUEST_WORD.OWNER), request.time(REQUEST.NUMBER)]
  const staysOpen = owner !== NO_OWNER
  const place = staysOpen ? (number + OWNER_STRIDE * owner) % files : PLACE_FOR_ONE_REQUEST
  const key = `${owner} ${number}`
  const known = held.get(place)
  const file = known?.key === key ? known : hold(request, place, key)
  try {
    if (!request.isSizeKnown && file.size === 0) throw new Refusal(RESULT.EMPTY)
    const length = Math.min(request.time(REQUEST.LENGTH), sizeOf(request, file))
    const offset = request.isSizeKnown
      ? request.time(REQUEST.OFFSET)
      : Math.floor(request.time(REQUEST.PICK) * Math.floor(file.size / length)) * length
    const isUnaligned = request.has(FLAG.DIRECT) && (offset % PAGE_BYTES !== 0 || length % PAGE_BYTES !== 0)
    if (isUnaligned) file.unit ??= guessUnit(request.path)
    try {
      return transfer(request, file, offset, length)
    } catch (error) {
      if (codeOf(error) !== 'EINVAL' || file.unit !== SECTOR_MIN) throw error
      // The disk has large sectors.
      file.unit = PAGE_BYTES
      return transfer(request, file, offset, length)
    }
  } finally {
    if (!staysOpen) release(place)
  }
}

function transfer(request: Request, file: HeldFile, offset: number, length: number): number {
  const { fd, unit = 1 } = file
  if (offset % unit !== 0 || (request.kind === KIND.WRITE && length % unit !== 0))
    throw new Refusal(RESULT.MISALIGNED, unit)
  if (request.kind === KIND.WRITE) {
    writeAll(request, fd, offset, length, sizeOf(request, file))
    // The first sync of a file also writes what an earlier stage has left in the cache.
    if (request.has(FLAG.SYNC)) progress.call(length > PROGRESS_BYTES || !file.isWritten, () => fdatasyncSync(fd))
    file.isWritten = true
    file.needsSync = request.has(FLAG.SYNC_END)
    return length
  }
  const total = readAll(request, fd, offset, length, file.unit)
  if (total < length && request.isSizeKnown) throw new Refusal(RESULT.TRUNCATED, offset + total)
  request.checkSize(fd)
  return total
}

/** Creates the file, or empties the one that is there. */
function openToWrite(request: Request): number {
  const flags = O_WRONLY | O_CREAT | request.openFlags
  try {
    return retrying(() => openSync(request.path, flags | O_EXCL, MODE))
  } catch (error) {
    if (codeOf(error) !== 'EEXIST') throw error
  }
  const fd = openExisting(request.path, flags)
  const size = writableSize(fd)
  if (size > 0) progress.call(size > CHUNK_BYTES, () => ftruncateSync(fd, 0))
  return fd
}

/** A mounted bucket only replaces a file if the open empties it. */
function openExisting(path: Buffer, flags: number): number {
  try {
    return retrying(() => openSync(path, flags, MODE))
  } catch (error) {
    const found = isOnFuse && codeOf(error) === 'EPERM' ? lstatSync(path) : null
    if (found === null || !found.isFile() || found.nlink > 1) throw error
    return retrying(() => openSync(path, flags | O_TRUNC, MODE))
  }
}

/** A mounted bucket may report success, and keep the old size. */
function makeSparse(fd: number, size: number): void {
  progress.call(size > CHUNK_BYTES, () => ftruncateSync(fd, size))
  if (isOnFuse && fstatSync(fd).size < size) throw new Refusal(-os.constants.errno.ENOTSUP)
}

/** Writes a whole file. If direct I/O needs padding, it writes up to the end of the last page and then cuts the file. */
function writeFile(request: Request, fd: number): void {
  const { size } = request
  const isUnaligned = request.has(FLAG.DIRECT) && size % request.chunk !== 0
  const length = isUnaligned && needsPadding ? Math.ceil(size / PAGE_BYTES) * PAGE_BYTES : size
  try {
    writeAll(request, fd, 0, length, size)
  } catch (error) {
    if (!isUnaligned || needsPadding || codeOf(error) !== 'EINVAL') throw error
    needsPadding = true
    writeFile(request, fd)
  }
  if (length > size) ftruncateSync(fd, size)
}

/** Waits for a lease, which isn't part of the request's time. False if the stage is stopped without one. */
function getsLease(request: Request): boolean {
  const from = clock()
  blockWhile(
    () => clock() >= leaseEnd() && !isStopped(),
    () => progress.note(),
  )
  request.unmeasuredMs += clock() - from
  return clock() < leaseEnd()
}

/** Creates or replaces a file. After a failure, it removes the incomplete file. */
function put(request: Request): number {
  const fd = openToWrite(request)
  const isLarge = request.size > PROGRESS_BYTES
  try {
    if (request.has(FLAG.SPARSE)) makeSparse(fd, request.time(REQUEST.LENGTH))
    else writeFile(request, fd)
    if (request.has(FLAG.SYNC)) progress.call(isLarge, () => fsyncSync(fd))
  } catch (error) {
    closeSync(fd)
    // While this agent stood still, the others may have taken over its share.
    const isCompletedByOthers = error instanceof Refusal && isStopped() && lstatSync(request.path).size === request.size
    if (!isCompletedByOthers && getsLease(request)) unlinkSync(request.path)
    throw error
  }
  progress.call(isLarge, () => closeSync(fd))
  return request.has(FLAG.SPARSE) ? 0 : request.size
}

/** Makes the contents of up to one chunk at `offset` of a file of `size` bytes, and returns them. */
function makeChunk(request: Request, offset: number, left: number, size: number): Buffer {
  const { form } = request
  const key = keyToWrite(request.key, size)
  const skip = offset % PAGE_BYTES
  const end = skip + Math.min(request.chunk, left)
  const edition = { ...key, halvings: halvingsFor(size, form.copies), variant: request.word(REQUEST_WORD.VARIANT) }
  fillPages(buffer.subarray(0, Math.ceil(end / PAGE_BYTES) * PAGE_BYTES), edition, form, (offset - skip) / PAGE_BYTES)
  return buffer.subarray(skip, end)
}

function writeAll(request: Request, fd: number, offset: number, length: number, size: number): void {
  for (let at = 0; at < length;) {
    if (at > 0 && isStopped()) throw new Refusal(RESULT.CANCELLED)
    const from = clock()
    const data = makeChunk(request, offset + at, length - at, size)
    request.unmeasuredMs += clock() - from
    for (let done = 0; done < data.length;) {
      const write = (): number => writeSync(fd, data, done, data.length - done, offset + at + done)
      done += progress.call(data.length > CHUNK_BYTES, () => retrying(write))
      if (at + done < length) progress.noteBytes(at + done)
    }
    at += data.length
  }
}

function list({ path }: Request): number {
  const count = countFiles(path, () => progress.note())
  // A folder that was removed while it is open reads like an empty one.
  const isRemoved = count === 0 && statSync(path).nlink === 0
  return isRemoved ? -os.constants.errno.ENOENT : count
}

function perform(request: Request): number {
  switch (request.kind) {
    case KIND.NOTHING:
      for (let at = 0; at < request.size; at += CHUNK_BYTES) {
        if (at > 0 && isStopped()) throw new Refusal(RESULT.CANCELLED)
        progress.noteBytes(at)
        makeChunk(request, at, request.size - at, request.size)
      }
      return request.time(REQUEST.LENGTH)
    case KIND.RANGE:
    case KIND.WRITE:
      return block(request)
    case KIND.GET:
      return get(request)
    case KIND.PUT:
      return put(request)
    case KIND.STAT:
      return lstatSync(request.path).size
    case KIND.REMOVE:
      progress.call(!request.isSizeKnown || request.size > CHUNK_BYTES, () => unlinkSync(request.path))
      return 0
    case KIND.LIST:
      return list(request)
    case KIND.RMDIR:
      rmdirSync(request.path)
      return 0
    case KIND.MKDIR:
      mkdirSync(request.path)
      return 0
    case KIND.RENAME:
      renameSync(request.path, request.newPath)
      return 0
    case KIND.SETATTR:
      lutimesSync(request.path, new Date(), new Date())
      return 0
    case KIND.CLOSE:
      return closeHeld()
    default:
      return -os.constants.errno.EINVAL
  }
}

/** Closes all held files, and ignores their errors. */
export function forgetHeld(): void {
  while (held.size > 0) {
    try {
      closeHeld()
    } catch {}
  }
}

/** Performs a request. Returns bytes, a size or a count; after a failure, -errno or one of RESULT. */
export function resultOf(request: Request): number {
  try {
    return perform(request)
  } catch (error) {
    // The storage may come back as another mount, which the open files don't belong to.
    if (codeOf(error) !== 'ENOENT') forgetHeld()
    // Node's permission model has refused the call, so the device isn't to blame.
    if (codeOf(error) === 'ERR_ACCESS_DENIED') return -os.constants.errno.EACCES
    if (!(error instanceof Refusal)) return -(errnoOf(codeOf(error)) ?? os.constants.errno.EIO)
    queue.times[request.at + REQUEST.DETAIL] = error.detail
    return error.result
  }
}

/** Whether a prepare can keep the file: see `is_there` in native/files.c. */
export function isThere(request: Request): boolean {
  // The look may hang too.
  progress.begin(clock())
  try {
    const { size, blocks } = lstatSync(request.path)
    if (size !== request.size) return false
    if (size === 0 || (request.has(FLAG.SPARSE) && !request.has(FLAG.RESERVE))) return true
    if (blocks * 512 < size) return !hasHoles(request.path, size)

    // The first piece of a large file reserves less than its size, and is followed by contents.
    if (request.has(FLAG.SPARSE) && request.time(REQUEST.LENGTH) === size) return true
    return request.form.filled === 0 || !endsWithZeros(request.path, size, buffer)
  } catch {
    return false
  } finally {
    progress.end()
  }
}
