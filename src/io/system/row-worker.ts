/** Entry point of a worker that performs the rows of one lane, like native/lanes.c and native/files.c. */

import {
  closeSync,
  constants,
  fstatSync,
  fsyncSync,
  ftruncateSync,
  lstatSync,
  openSync,
  readdirSync,
  readSync,
  rmdirSync,
  unlinkSync,
  writeSync,
} from 'node:fs'
import os from 'node:os'
import { workerData } from 'node:worker_threads'
import { ContentPools, type Form, fillPages } from '../shared/content.ts'
import { errnoOf } from '../shared/errno.ts'
import { codeOf } from '../shared/errors.ts'
import { CHUNK_BYTES, PAGE_BYTES } from '../shared/limits.ts'
import type { DataSpec } from '../shared/types.ts'
import { RowQueue } from './queue.ts'
import { CLOSED, hasRows, PATH_BYTES, type RowWorkerData, UP } from './row-workers.ts'
import { FLAG, HALT, KIND, MARK, MARK_TIME, RESULT, ROW, ROW_WORD, UPPER_HALF } from './rows.ts'

const { O_RDONLY, O_WRONLY, O_CREAT, O_EXCL, O_NOFOLLOW = 0, O_NONBLOCK = 0, O_DIRECT = 0 } = constants
const SAFE = O_NOFOLLOW | O_NONBLOCK
const MODE = 0o666
const LOWER_HALF = 0xffff
const NAP_MS = 100
/** EAGAIN usually passes at once; from a pipe it may last forever. */
const TRIES_MAX = 100

const { memory, rows, files, bell, timeOrigin }: RowWorkerData = workerData
const queue = new RowQueue(memory, rows, files, PATH_BYTES)
const { words, times } = queue
const rings = new Int32Array(bell)
const toPlanner = performance.timeOrigin - timeOrigin
const clock = (): number => performance.now() + toPlanner
const buffer = pageAligned(CHUNK_BYTES)
const pools = new ContentPools()
const kept = new Map<number, number>()
/** Time that the current row has spent on contents, ms. */
let apart = 0

/** Both runtimes have it, but the type libraries of this project don't. */
declare const WebAssembly: { readonly Memory: new (size: { initial: number }) => { readonly buffer: ArrayBuffer } }

/** O_DIRECT needs memory that starts at a page, like that of WebAssembly. */
function pageAligned(bytes: number): Buffer {
  return Buffer.from(new WebAssembly.Memory({ initial: bytes / 65_536 }).buffer, 0, bytes)
}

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

const isStopped = (): boolean => Atomics.load(words, MARK.STOP) !== 0

/** One row, with names for its parts. */
class Row {
  readonly at: number
  readonly kind: number
  readonly flags: number
  readonly size: number
  readonly path: Buffer

  constructor(slot: number) {
    this.at = queue.at(slot)
    const word = words[2 * this.at + ROW_WORD.KIND] ?? KIND.REFUSED
    this.kind = word & LOWER_HALF
    this.flags = word >>> UPPER_HALF
    this.size = times[this.at + ROW.SIZE] ?? 0
    this.path = queue.nameAt(slot)
  }

  has(flag: number): boolean {
    return (this.flags & flag) !== 0
  }

  word(position: number): number {
    return words[2 * this.at + position] ?? 0
  }

  /** Compares what was read; that time isn't part of the row's. */
  check(offset: number, length: number): void {
    if (!this.has(FLAG.VERIFY)) return
    const from = clock()
    const wrong = pools.for(this.spec).findWrong(this.key, offset, buffer.subarray(0, length))
    apart += clock() - from
    if (wrong >= 0) throw new Refusal(RESULT.CORRUPT, wrong)
  }

  /** Reads stop at the planned size, so only this finds a file that has grown. */
  checkSize(fd: number): void {
    const size = this.has(FLAG.VERIFY) && this.size >= 0 ? fstatSync(fd).size : -1
    if (size > this.size) throw new Refusal(RESULT.TOO_LONG, size)
  }

  get key(): { readonly name: number; readonly place: number } {
    return { name: this.word(ROW_WORD.NAME) >>> 0, place: this.word(ROW_WORD.PLACE) >>> 0 }
  }

  get form(): Form {
    const word = this.word(ROW_WORD.COPIES)
    return { copies: word & LOWER_HALF, filled: this.has(FLAG.FILL) ? word >>> UPPER_HALF : 0 }
  }

  get spec(): DataSpec {
    const { copies, filled } = this.form
    const compressFactor = PAGE_BYTES / Math.max(1, filled)
    return { fill: filled > 0 ? 'random' : 'zero', dedupFactor: copies, compressFactor }
  }
}

function openToRead(row: Row): number {
  return persist(() => openSync(row.path, O_RDONLY | SAFE | (row.has(FLAG.DIRECT) ? O_DIRECT : 0)))
}

/** Reads up to `length` bytes at `offset`, or up to the end of the file. */
function readAll(row: Row, fd: number, offset: number, length: number): number {
  const unit = row.has(FLAG.DIRECT) ? PAGE_BYTES : 1
  let total = 0
  while (total < length) {
    if (total > 0 && isStopped()) throw new Refusal(RESULT.CANCELLED)
    const left = length - total
    const wanted = Math.min(CHUNK_BYTES, Math.ceil(left / unit) * unit)
    const got = Math.min(
      left,
      persist(() => readSync(fd, buffer, 0, wanted, offset + total)),
    )
    row.check(offset + total, got)
    total += got
    if (got === 0 || total % unit !== 0) break
  }
  return total
}

function get(row: Row): number {
  const fd = openToRead(row)
  try {
    const size = row.size < 0 && row.has(FLAG.DIRECT) ? fstatSync(fd).size : row.size
    const total = readAll(row, fd, 0, size < 0 ? Number.POSITIVE_INFINITY : size)
    if (total < size) throw new Refusal(RESULT.TRUNCATED, total)
    row.checkSize(fd)
    return total
  } finally {
    closeSync(fd)
  }
}

function range(row: Row): number {
  const file = row.word(ROW_WORD.FILE)
  let fd = kept.get(file) ?? -1
  if (file < 0 || fd < 0 || row.has(FLAG.OPEN)) {
    if (fd >= 0) closeSync(fd)
    kept.delete(file)
    fd = openToRead(row)
    if (file >= 0) kept.set(file, fd)
  }
  try {
    let [offset, length] = [times[row.at + ROW.OFFSET] ?? 0, times[row.at + ROW.LENGTH] ?? 0]
    if (row.size < 0) {
      const { size } = fstatSync(fd)
      if (size === 0) throw new Refusal(RESULT.EMPTY)
      const places = Math.floor(size / length)
      offset = places > 1 ? Math.floor((times[row.at + ROW.PICK] ?? 0) * places) * length : 0
      length = Math.min(length, size)
    }
    if (row.has(FLAG.DIRECT) && offset % PAGE_BYTES !== 0) throw new Refusal(RESULT.MISALIGNED, PAGE_BYTES)
    const total = readAll(row, fd, offset, length)
    if (total < length && row.size >= 0) throw new Refusal(RESULT.TRUNCATED, offset + total)
    row.checkSize(fd)
    return total
  } finally {
    if (file < 0) closeSync(fd)
  }
}

/** Creates the file, or empties the one that is there. */
function openToWrite(row: Row): number {
  const flags = O_WRONLY | O_CREAT | SAFE | (row.has(FLAG.DIRECT) ? O_DIRECT : 0)
  try {
    return persist(() => openSync(row.path, flags | O_EXCL, MODE))
  } catch (error) {
    if (codeOf(error) !== 'EEXIST') throw error
  }
  const fd = persist(() => openSync(row.path, flags, MODE))
  const stats = fstatSync(fd)
  if (stats.isFile() && stats.nlink === 1) {
    ftruncateSync(fd, 0)
    return fd
  }
  closeSync(fd)
  throw new Refusal(stats.isFile() ? RESULT.OTHER_LINKS : RESULT.NOT_A_FILE)
}

function put(row: Row): number {
  const fd = openToWrite(row)
  try {
    for (let at = 0; at < row.size; at += CHUNK_BYTES) writeChunk(row, fd, at)
    if (row.has(FLAG.DIRECT) && row.size % PAGE_BYTES !== 0) ftruncateSync(fd, row.size)
    if (row.has(FLAG.SYNC)) fsyncSync(fd)
  } catch (error) {
    closeSync(fd)
    unlinkSync(row.path)
    throw error
  }
  closeSync(fd)
  return row.size
}

/** Makes the contents from `at` on. Returns their length in whole pages. */
function makeChunk(row: Row, at: number): number {
  if (at > 0 && isStopped()) throw new Refusal(RESULT.CANCELLED)
  const pages = Math.ceil(Math.min(CHUNK_BYTES, row.size - at) / PAGE_BYTES) * PAGE_BYTES
  fillPages(buffer.subarray(0, pages), row.key, row.form, at / PAGE_BYTES)
  return pages
}

function writeChunk(row: Row, fd: number, at: number): void {
  const from = clock()
  const pages = makeChunk(row, at)
  apart += clock() - from
  const end = row.has(FLAG.DIRECT) ? pages : Math.min(CHUNK_BYTES, row.size - at)
  for (let done = 0; done < end; ) done += persist(() => writeSync(fd, buffer, done, end - done, at + done))
}

function countFiles(folder: Buffer): number {
  let files = 0
  for (const entry of readdirSync(folder, { withFileTypes: true, encoding: 'buffer' })) {
    if (entry.isFile()) files++
    else if (entry.isDirectory()) files += countFiles(Buffer.concat([folder, Buffer.from('/'), entry.name]))
  }
  return files
}

function perform(row: Row): number {
  switch (row.kind) {
    case KIND.NOTHING:
      for (let at = 0; at < row.size; at += CHUNK_BYTES) makeChunk(row, at)
      return times[row.at + ROW.LENGTH] ?? 0
    case KIND.RANGE:
      return range(row)
    case KIND.GET:
      return get(row)
    case KIND.PUT:
      return put(row)
    case KIND.STAT:
      return lstatSync(row.path).size
    case KIND.REMOVE:
      unlinkSync(row.path)
      return 0
    case KIND.LIST:
      return countFiles(row.path)
    case KIND.RMDIR:
      rmdirSync(row.path)
      return 0
    default:
      return -os.constants.errno.EINVAL
  }
}

function resultOf(row: Row): number {
  try {
    return perform(row)
  } catch (error) {
    if (!(error instanceof Refusal)) return -(errnoOf(codeOf(error)) ?? os.constants.errno.EIO)
    times[row.at + ROW.DETAIL] = error.detail
    return error.result
  }
}

function isThere({ path, size }: Row): boolean {
  try {
    return lstatSync(path).size === size
  } catch {
    return false
  }
}

/** Waits with short sleeps: this thread has nothing else to do. */
function waitUntil(start: number): number {
  let at = clock()
  for (; at < start && !isStopped(); at = clock()) Atomics.wait(words, MARK.STOP, 0, Math.min(start - at, NAP_MS))
  return at
}

function runRow(slot: number): void {
  const row = new Row(slot)
  const deadline = times[MARK_TIME.DEADLINE] ?? 0
  const start = Math.max(times[row.at + ROW.START] ?? 0, times[MARK_TIME.RESUME] ?? 0)
  apart = 0
  const isKept = row.kind === KIND.PUT && row.has(FLAG.KEEP) && isThere(row)
  const begun = waitUntil(Math.min(start, deadline))
  const isOver = begun >= deadline || isStopped()
  const result = isKept ? RESULT.KEPT : isOver ? RESULT.NOT_DONE : resultOf(row)
  times[row.at + ROW.BEGUN] = begun
  times[row.at + ROW.ENDED] = isKept || isOver ? begun : clock() - apart
  times[row.at + ROW.RESULT] = result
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
for (let hasBegun = false; ; ) {
  const seen = Atomics.load(words, MARK.CALLS)
  if (!hasRows(words)) {
    if (Atomics.load(words, MARK.CLOSED) === CLOSED) break
    ring()
    Atomics.wait(words, MARK.CALLS, seen, NAP_MS)
    continue
  }
  if (!hasBegun) times[MARK_TIME.BEGUN] = waitUntil(times[MARK_TIME.START] ?? 0)
  hasBegun = true
  runRow(Atomics.load(words, MARK.HALT) === HALT.AGAIN ? queue.extra : Atomics.load(words, MARK.TAIL) & queue.mask)
}
for (const fd of kept.values()) closeSync(fd)
