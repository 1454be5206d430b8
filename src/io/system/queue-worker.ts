/** Entry point of a worker that performs the requests of one lane, like native/lane.c and native/files.c. */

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
import type { Form } from '../../work/contents/form.ts'
import { halvingsFor } from '../../work/contents/repeats.ts'
import { UNKNOWN_VARIANT } from '../../work/contents/variants.ts'
import { CHUNK_BYTES, PAGE_BYTES } from '../../work/limits.ts'
import { PROGRESS_BYTES } from '../../work/progress.ts'
import type { DataSpec } from '../../work/types.ts'
import { ContentPools, fillPages } from '../contents/content.ts'
import { keyToWrite } from '../contents/content-key.ts'
import { guessUnit, pageAligned, SECTOR_MIN } from './direct-io.ts'
import { blockWhile, LEASE_LOOK_MS } from './lease.ts'
import { RequestQueue } from './queue.ts'
import {
  FLAG,
  HALT,
  KIND,
  MARK,
  MARK_TIME,
  REQUEST,
  REQUEST_WORD,
  RESULT,
  UPPER_HALF,
  WHEN_DUE,
} from './queue-layout.ts'
import { CLOSED, hasRequests, PATH_BYTES, type QueueWorkerData, UP } from './queue-workers.ts'
import { Schedule } from './schedule.ts'
import { takeParentClock } from './thread-clock.ts'
import { WorkerProgress } from './worker-progress.ts'
import { countFiles, endsWithZeros, hasHoles } from './worker-searches.ts'

const { O_RDONLY, O_WRONLY, O_CREAT, O_EXCL, O_TRUNC, O_NOFOLLOW = 0, O_NONBLOCK = 0, O_DIRECT = 0 } = constants
const SAFE = O_NOFOLLOW | O_NONBLOCK
const MODE = 0o666
const LOWER_HALF = 0xffff
const NAP_MS = 100
/** EAGAIN usually passes at once; from a pipe it may last forever. */
const TRIES_MAX = 100

const { memory, queueLength, bell, schedule: shared }: QueueWorkerData = workerData
const { files, transferBytes, isOnFuse }: QueueWorkerData = workerData
const schedule = shared === undefined ? null : new Schedule(shared)
const queue = new RequestQueue(memory, queueLength, PATH_BYTES)
const { words, times } = queue
const rings = new Int32Array(bell)
const toPlanner = takeParentClock()
const clock = (): number => performance.now() + toPlanner
const buffer = pageAligned(transferBytes + PAGE_BYTES)
const progress = new WorkerProgress(queue, clock)
const pools = new ContentPools()

interface HeldFile {
  readonly key: string
  readonly fd: number
  readonly size: number
  needsSync: boolean
  isWritten: boolean
  /** What direct I/O must be aligned to. Missing until a block needs less than a page. */
  unit?: number
}

/** By their place among the files that stay open. */
const held = new Map<number, HeldFile>()
/** Time that the current request has spent on contents, ms. */
let apart = 0
/** Direct I/O writes whole pages. FUSE takes any length, unless its program passes direct I/O on to a disk. */
let needsPadding = !isOnFuse

/** A result below 0 that isn't an error of the system. */
class Refusal extends Error {
  readonly result: number
  readonly detail: number

  constructor(result: number, detail = 0) {
    super()
    this.result = result
    this.detail = detail
  }
}

function persist<T>(call: () => T): T {
  for (let tries = 0; ; tries++) {
    try {
      return call()
    } catch (error) {
      const code = codeOf(error)
      if (code !== 'EINTR' && (code !== 'EAGAIN' || tries >= TRIES_MAX)) throw error
    }
  }
}

function isStopped(): boolean {
  return Atomics.load(words, MARK.STOP) !== 0
}

/** One request, with names for its parts. */
class Request {
  readonly at: number
  readonly kind: number
  readonly flags: number
  readonly size: number
  readonly path: Buffer

  readonly slot: number

  constructor(slot: number) {
    this.slot = slot
    this.at = queue.at(slot)
    const word = words[2 * this.at + REQUEST_WORD.KIND] ?? KIND.REFUSED
    this.kind = word & LOWER_HALF
    this.flags = word >>> UPPER_HALF
    this.size = times[this.at + REQUEST.SIZE] ?? 0
    this.path = queue.nameAt(slot)
  }

  has(flag: number): boolean {
    return (this.flags & flag) !== 0
  }

  get openFlags(): number {
    return SAFE | (this.has(FLAG.DIRECT) ? O_DIRECT : 0)
  }

  /** The most that one system call transfers. */
  get chunk(): number {
    return this.has(FLAG.IN_BLOCKS) ? Math.min(this.time(REQUEST.LENGTH), transferBytes) : CHUNK_BYTES
  }

  /** Of a rename. */
  get newPath(): Buffer {
    return Buffer.concat([this.path.subarray(0, this.path.lastIndexOf('/') + 1), queue.nameAt(this.slot, true)])
  }

  time(position: number): number {
    return times[this.at + position] ?? 0
  }

  word(position: number): number {
    return words[2 * this.at + position] ?? 0
  }

  /** Compares what was read; that time isn't part of the request's. */
  check(offset: number, length: number): void {
    if (!this.has(FLAG.VERIFY)) return
    const from = clock()
    const variant = this.has(FLAG.EXACT) ? this.word(REQUEST_WORD.VARIANT) >>> 0 : UNKNOWN_VARIANT
    const rules = { isFile: true, size: this.size, variant }
    const wrong = pools.for(this.spec).findWrong(this.key, offset, buffer.subarray(0, length), rules)
    apart += clock() - from
    if (wrong >= 0) throw new Refusal(RESULT.CORRUPT, wrong)
  }

  /** Reads stop at the planned size, so only this finds a file that has grown. */
  checkSize(fd: number): void {
    if (!this.has(FLAG.VERIFY) || this.size < 0) return

    const from = clock()
    const { size } = fstatSync(fd)
    apart += clock() - from
    if (size > this.size) throw new Refusal(RESULT.TOO_LONG, size)
  }

  get key(): { readonly name: number; readonly place: number } {
    return { name: this.word(REQUEST_WORD.NAME) >>> 0, place: this.word(REQUEST_WORD.PLACE) >>> 0 }
  }

  get form(): Form {
    const word = this.word(REQUEST_WORD.FORM)
    return { copies: word & LOWER_HALF, filled: word >>> UPPER_HALF }
  }

  get spec(): DataSpec {
    const { copies, filled } = this.form
    const compressFactor = PAGE_BYTES / Math.max(1, filled)
    return { fill: filled > 0 ? 'random' : 'zero', dedupFactor: copies, compressFactor }
  }
}

function openToRead(request: Request): number {
  return persist(() => openSync(request.path, O_RDONLY | request.openFlags))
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
      progress.call(wanted > CHUNK_BYTES, () => persist(() => readSync(fd, buffer, 0, wanted, offset + total))),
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
    const size = request.size < 0 && request.has(FLAG.DIRECT) ? fstatSync(fd).size : request.size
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

function hold(request: Request, place: number, key: string): HeldFile {
  release(place)
  const isWrite = request.kind === KIND.WRITE
  const fd = isWrite ? persist(() => openSync(request.path, O_WRONLY | request.openFlags)) : openToRead(request)
  const sizeToRead = (): number => (request.size < 0 ? fstatSync(fd).size : request.size)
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

/** Reads or writes a range. */
function block(request: Request): number {
  const [owner, number] = [request.word(REQUEST_WORD.OWNER), request.time(REQUEST.NUMBER)]
  const [place, key] = [owner === 0 ? -1 : (number + 7 * owner) % files, `${owner} ${number}`]
  const known = held.get(place)
  const file = known?.key === key ? known : hold(request, place, key)
  try {
    if (request.size < 0 && file.size === 0) throw new Refusal(RESULT.EMPTY)
    const length = Math.min(request.time(REQUEST.LENGTH), request.size < 0 ? file.size : request.size)
    const offset =
      request.size < 0
        ? Math.floor(request.time(REQUEST.PICK) * Math.floor(file.size / length)) * length
        : request.time(REQUEST.OFFSET)
    const isOdd = request.has(FLAG.DIRECT) && (offset % PAGE_BYTES !== 0 || length % PAGE_BYTES !== 0)
    if (isOdd) file.unit ??= guessUnit(request.path)
    try {
      return transfer(request, file, offset, length)
    } catch (error) {
      if (codeOf(error) !== 'EINVAL' || file.unit !== SECTOR_MIN) throw error
      // The disk has large sectors.
      file.unit = PAGE_BYTES
      return transfer(request, file, offset, length)
    }
  } finally {
    if (owner === 0) release(place)
  }
}

function transfer(request: Request, file: HeldFile, offset: number, length: number): number {
  const { fd, unit = 1 } = file
  if (offset % unit !== 0 || (request.kind === KIND.WRITE && length % unit !== 0))
    throw new Refusal(RESULT.MISALIGNED, unit)
  if (request.kind === KIND.WRITE) {
    writeAll(request, fd, offset, length, request.size < 0 ? file.size : request.size)
    // The first sync of a file also writes what an earlier stage has left in the cache.
    if (request.has(FLAG.SYNC)) progress.call(length > PROGRESS_BYTES || !file.isWritten, () => fdatasyncSync(fd))
    file.isWritten = true
    file.needsSync = request.has(FLAG.SYNC_END)
    return length
  }
  const total = readAll(request, fd, offset, length, file.unit)
  if (total < length && request.size >= 0) throw new Refusal(RESULT.TRUNCATED, offset + total)
  request.checkSize(fd)
  return total
}

/** Creates the file, or empties the one that is there. */
function openToWrite(request: Request): number {
  const flags = O_WRONLY | O_CREAT | request.openFlags
  try {
    return persist(() => openSync(request.path, flags | O_EXCL, MODE))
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
    return persist(() => openSync(path, flags, MODE))
  } catch (error) {
    const found = isOnFuse && codeOf(error) === 'EPERM' ? lstatSync(path) : null
    if (found === null || !found.isFile() || found.nlink > 1) throw error
    return persist(() => openSync(path, flags | O_TRUNC, MODE))
  }
}

/** A mounted bucket may report success, and keep the old size. */
function makeSparse(fd: number, size: number): void {
  progress.call(size > CHUNK_BYTES, () => ftruncateSync(fd, size))
  if (isOnFuse && fstatSync(fd).size < size) throw new Refusal(-os.constants.errno.ENOTSUP)
}

function writeFile(request: Request, fd: number): void {
  const { size } = request
  const isOdd = request.has(FLAG.DIRECT) && size % request.chunk !== 0
  const length = isOdd && needsPadding ? Math.ceil(size / PAGE_BYTES) * PAGE_BYTES : size
  try {
    writeAll(request, fd, 0, length, size)
  } catch (error) {
    if (!isOdd || needsPadding || codeOf(error) !== 'EINVAL') throw error
    needsPadding = true
    writeFile(request, fd)
  }
  if (length > size) ftruncateSync(fd, size)
}

function leaseEnd(): number {
  return times[MARK_TIME.LEASE] ?? 0
}

/** Waits for a lease, which isn't part of the request's time. False if the stage is stopped without one. */
function getsLease(): boolean {
  const from = clock()
  blockWhile(
    () => clock() >= leaseEnd() && !isStopped(),
    () => progress.note(),
  )
  apart += clock() - from
  return clock() < leaseEnd()
}

function put(request: Request): number {
  const fd = openToWrite(request)
  const isMuch = request.size > PROGRESS_BYTES
  try {
    if (request.has(FLAG.SPARSE)) makeSparse(fd, request.time(REQUEST.LENGTH))
    else writeFile(request, fd)
    if (request.has(FLAG.SYNC)) progress.call(isMuch, () => fsyncSync(fd))
  } catch (error) {
    closeSync(fd)
    // While this agent stood still, the others may have taken over its share.
    const isMadeUp = error instanceof Refusal && isStopped() && lstatSync(request.path).size === request.size
    if (!isMadeUp && getsLease()) unlinkSync(request.path)
    throw error
  }
  progress.call(isMuch, () => closeSync(fd))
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
    apart += clock() - from
    for (let done = 0; done < data.length;) {
      const write = (): number => writeSync(fd, data, done, data.length - done, offset + at + done)
      done += progress.call(data.length > CHUNK_BYTES, () => persist(write))
      if (at + done < length) progress.noteBytes(at + done)
    }
    at += data.length
  }
}

function perform(request: Request): number {
  switch (request.kind) {
    case KIND.NOTHING:
      for (let at = 0; at < request.size; at += CHUNK_BYTES) {
        if (at > 0 && isStopped()) throw new Refusal(RESULT.CANCELLED)
        progress.noteBytes(at)
        makeChunk(request, at, request.size - at, request.size)
      }
      return times[request.at + REQUEST.LENGTH] ?? 0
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
      progress.call(request.size < 0 || request.size > CHUNK_BYTES, () => unlinkSync(request.path))
      return 0
    case KIND.LIST:
      // A folder that was removed while it is open reads like an empty one.
      return (
        countFiles(request.path, () => progress.note()) ||
        (statSync(request.path).nlink === 0 ? -os.constants.errno.ENOENT : 0)
      )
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

function forgetHeld(): void {
  while (held.size > 0) {
    try {
      closeHeld()
    } catch {}
  }
}

function resultOf(request: Request): number {
  try {
    return perform(request)
  } catch (error) {
    // The storage may come back as another mount, which the open files don't belong to.
    if (codeOf(error) !== 'ENOENT') forgetHeld()
    // Node's permission model has refused the call, so the device isn't to blame.
    if (codeOf(error) === 'ERR_ACCESS_DENIED') return -os.constants.errno.EACCES
    if (!(error instanceof Refusal)) return -(errnoOf(codeOf(error)) ?? os.constants.errno.EIO)
    times[request.at + REQUEST.DETAIL] = error.detail
    return error.result
  }
}

/** Whether a prepare can keep the file: see `is_there` in native/files.c. */
function isThere(request: Request): boolean {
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

/** Waits with short sleeps: this thread has nothing else to do. */
function waitUntil(start: number): number {
  let at = clock()
  for (; at < start && !isStopped(); at = clock()) Atomics.wait(words, MARK.STOP, 0, Math.min(start - at, NAP_MS))
  return at
}

/** When the request is due and the lane is free. If that is before the deadline, a late timer doesn't cancel the request. */
function readyAtOf({ at }: Request, deadline: number): number {
  const resumeAt = Math.min(times[MARK_TIME.RESUME] ?? 0, deadline)
  if (schedule === null || times[at + REQUEST.START] !== WHEN_DUE)
    return Math.max(times[at + REQUEST.START] ?? 0, resumeAt, clock())

  const freeAt = waitUntil(resumeAt)
  if (freeAt >= deadline || isStopped()) return freeAt
  const dueAt = (times[MARK_TIME.START] ?? 0) + schedule.take()
  times[at + REQUEST.START] = dueAt
  return Math.max(dueAt, freeAt)
}

/** Returns when the request can begin, which is later if it had to wait for a lease. */
function withLease(readyAt: number, deadline: number): number {
  if (readyAt < leaseEnd()) return readyAt

  let at = waitUntil(Math.min(readyAt, deadline))
  while (at >= leaseEnd() && at < deadline && !isStopped()) at = waitUntil(at + LEASE_LOOK_MS)
  return Math.max(readyAt, at)
}

function runRequest(slot: number): void {
  const request = new Request(slot)
  const deadline = times[MARK_TIME.DEADLINE] ?? 0
  const start = withLease(readyAtOf(request, deadline), deadline)
  apart = 0
  const isKept = request.kind === KIND.PUT && request.has(FLAG.KEEP) && isThere(request)
  const begun = request.kind === KIND.CLOSE ? clock() : waitUntil(Math.min(start, deadline))
  const isOver = request.kind !== KIND.CLOSE && (start >= deadline || isStopped())
  words[MARK.BUSY_OP] = request.word(REQUEST_WORD.OP)
  times[MARK_TIME.DUE] = times[request.at + REQUEST.START] ?? 0
  progress.begin(begun)
  const result = isKept ? RESULT.KEPT : isOver ? RESULT.NOT_DONE : resultOf(request)
  times[request.at + REQUEST.MOVING] = progress.end(apart)
  times[request.at + REQUEST.BEGUN] = begun
  times[request.at + REQUEST.ENDED] = isKept || isOver ? begun : clock() - apart
  times[request.at + REQUEST.RESULT] = result
  const isAgain = slot === queue.extra
  const hasFailed = result < 0 && result !== RESULT.NOT_DONE && result !== RESULT.KEPT
  if (hasFailed || isAgain) Atomics.store(words, MARK.HALT, HALT.HALTED)
  if (!isAgain) Atomics.add(words, MARK.TAIL, 1)
  if (hasFailed || isAgain) ring()
}

function ring(): void {
  Atomics.add(rings, 0, 1)
  Atomics.notify(rings, 0)
}

Atomics.store(words, MARK.CLOSED, UP)
Atomics.notify(words, MARK.CLOSED)
for (let hasBegun = false; ;) {
  const seen = Atomics.load(words, MARK.CALLS)
  if (!hasRequests(words)) {
    if (Atomics.load(words, MARK.CLOSED) === CLOSED) break
    ring()
    Atomics.wait(words, MARK.CALLS, seen, NAP_MS)
    continue
  }
  if (!hasBegun) times[MARK_TIME.BEGUN] = waitUntil(times[MARK_TIME.START] ?? 0)
  hasBegun = true
  runRequest(Atomics.load(words, MARK.HALT) === HALT.AGAIN ? queue.extra : Atomics.load(words, MARK.TAIL) & queue.mask)
}
forgetHeld()
