/** Reads a log of `paceline capture` into a `Course`: its calls with their times and waits, and the files that exist before and after. */

import path from 'node:path'
import { plural } from '../../../../shared/format.ts'
import { IoError } from '../../../../shared/io-errors.ts'
import { jsonIn } from '../../../../shared/json-in.ts'
import {
  CALLS,
  CAPTURE_HEADER,
  type CallName,
  type CapturedCall,
  type CapturedRow,
  capturedRow,
  HOW,
} from '../../../../work/kinds/replay/captured-rows.ts'
import { REPLAYED_OPS_MAX } from '../../../../work/limits.ts'
import { OPS } from '../../../../work/operations.ts'
import { type AgentCause, causeOf } from '../../../../work/results/causes.ts'
import type { OpName } from '../../../../work/types.ts'
import { packNames } from '../../../engine/listings/listing.ts'
import { firstRows } from '../../../engine/scripts/log-lines.ts'
import { checkLength, eachWholeLine, unreadableLogError } from '../../../engine/scripts/log-rows.ts'
import { encodeName } from '../../../system/names.ts'
import { NAME_BYTES } from '../../../system/queue-layout.ts'
import { ABSENT, type Course, safePath } from '../course.ts'
import { Order } from './order.ts'
import { Rehearsal, type Rehearsed } from './rehearsal.ts'
import { shared, tracksOf } from './tracks.ts'

/** A replay that can't repeat more of its calls than this has done other work than was asked for. */
const SKIPPED_SHARE_MAX = 0.1
/** A smaller doubt about the recorded time hardly changes which copies keep up, so the time counts as exact. */
const DOUBT_SHARE_MIN = 0.03
/** A request has room for two such paths. */
const PATH_BYTES_MAX = NAME_BYTES / 2 - 1

/** The calls that results count under another name. */
const COUNTED_AS: Partial<Record<CallName, OpName>> = {
  symlink: 'link',
  chmod: 'setattr',
  chown: 'setattr',
  touch: 'setattr',
}

/** Tells by its first line whether a file is a captured log. False if it can't be read. */
export async function isCaptured(file: string): Promise<boolean> {
  const [first] = await firstRows(file, 1).catch(() => [])
  return first?.trim() === CAPTURE_HEADER
}

/** Reads a captured log. `speed` divides its pauses, and null leaves them out. Throws IoError BAD_LOG. */
export async function courseOfCapture(file: string, speed: number | null): Promise<Course> {
  try {
    const builder = new CourseBuilder(await checkLength([file], REPLAYED_OPS_MAX), speed)
    const isWhole = await eachWholeLine(file, 'the format of a captured log', (line, number) => {
      if (line.trim() === CAPTURE_HEADER) return true
      const { data: row } = capturedRow.safeParse(jsonIn(line))
      return row !== undefined && builder.add(row, `${path.basename(file)}:${number}`)
    })
    return await builder.finish(file, isWhole)
  } catch (error) {
    throw unreadableLogError(file, error)
  }
}

/** Takes the rows of one log in their order. */
class CourseBuilder {
  readonly #speed: number
  readonly #rehearsal = new Rehearsal()
  readonly #order = new Order()
  readonly #names = new Map<string, number>()
  readonly #safePaths = new Map<string, string>()
  readonly #unseen = new Set<string>()
  readonly #skipped = { count: 0, example: '' }
  /** By thread: its last call. */
  readonly #lastCalls = new Map<number, number>()
  /** By thread and other thread: the last call of the other that it has waited for. */
  readonly #awaited = new Map<number, Map<number, number>>()
  /** By call: the latest time at which it may have ended in the recording, ms. */
  readonly #latestEnds: Float64Array
  readonly #columns
  readonly #recording

  /** `most`: the rows of the log. */
  constructor(most: number, speed: number | null) {
    this.#speed = speed ?? Number.POSITIVE_INFINITY
    this.#latestEnds = new Float64Array(most)
    this.#columns = {
      ops: new Uint8Array(most),
      nameOf: new Uint32Array(most),
      bytes: new Float64Array(most),
      kinds: shared(Uint8Array, most),
      how: shared(Uint16Array, most),
      handles: shared(Int32Array, most),
      offsets: shared(Float64Array, most),
      targets: shared(Uint32Array, most),
    }
    this.#recording = {
      count: 0,
      threadOf: new Uint32Array(most),
      starts: new Float64Array(most),
      ends: new Float64Array(most),
      waits: new Map<number, number[]>(),
      follows: new Set<number>(),
    }
  }

  /** Returns false if the row names a call that doesn't come before it. `where` names its line. */
  add(row: CapturedRow, where: string): boolean {
    if (row.op === 'unseen') this.#unseen.add(row.what)
    else if (row.op === 'had') {
      const { tree } = this.#rehearsal
      const entry = tree.expect(this.#safe(row.file), row.bytes === undefined ? 'folder' : 'file')
      if (entry?.kind === 'file') tree.expectSize(entry, row.bytes ?? 0)
    } else if (row.after?.some((earlier) => earlier >= this.#recording.count)) return false
    else this.#addCall(row, where)
    return true
  }

  #safe(name: string): string {
    return this.#safePaths.getOrInsertComputed(name, () => safePath(name).replace(/\/$/, ''))
  }

  #numberOf(name: string): number {
    return this.#names.getOrInsert(name, this.#names.size)
  }

  #addCall(logged: CapturedCall, where: string): void {
    const file = this.#safe(logged.file ?? '')
    const to = logged.to === undefined ? undefined : this.#safe(logged.to)
    let call = this.#rehearsal.play({ ...logged, file, to })
    if (call === null) {
      // A look at the name takes its place, so that its thread keeps its times.
      call = this.#rehearsal.play({ ...logged, op: 'stat', file, to: undefined, handle: undefined, how: ['may-fail'] })
      this.#skipped.example ||= `${where} (${logged.op})`
      this.#skipped.count++
    }

    const at = this.#recording.count++
    this.#store(call as Rehearsed, at)
    this.#addTimes(logged, at, this.#order.waitsOf(call as Rehearsed, at, logged.thread))
  }

  #store({ op, file, to, place, offset, bytes, how }: Rehearsed, at: number): void {
    const columns = this.#columns
    columns.ops[at] = OPS.indexOf(COUNTED_AS[op] ?? (op as OpName))
    columns.nameOf[at] = this.#numberOf(file)
    columns.bytes[at] = bytes
    columns.kinds[at] = CALLS.indexOf(op)
    columns.how[at] = how.reduce((bits, word) => bits | (1 << HOW.indexOf(word)), 0)
    columns.handles[at] = place
    columns.offsets[at] = offset
    if (to !== undefined) columns.targets[at] = this.#numberOf(to)
  }

  /** Notes when a call began and ended, and which calls of other threads it waits for. `needed`: those that its names demand. */
  #addTimes({ thread, pause, took, doubt = 0, after = [] }: CapturedCall, at: number, needed: readonly number[]): void {
    const { threadOf, starts, ends, waits, follows } = this.#recording
    const last = this.#lastCalls.get(thread)
    const pausedAfter = last === undefined ? after : [last, ...after]
    // A call begins after its pause, and after the calls that it needs. The log's times are in µs.
    const startBy = (ends: Float64Array): number =>
      Math.max(latestOf(pausedAfter, ends) + pause / 1000 / this.#speed, latestOf(needed, ends))

    const start = startBy(ends)
    threadOf[at] = thread
    starts[at] = start
    ends[at] = start + took / 1000
    this.#latestEnds[at] = startBy(this.#latestEnds) + (took + doubt) / 1000
    this.#lastCalls.set(thread, at)
    if (after.length > 0) follows.add(at)

    const awaited = this.#awaited.getOrInsertComputed(thread, () => new Map())
    for (const earlier of [...after, ...needed]) {
      const other = threadOf[earlier] ?? 0
      if (other === thread || earlier <= (awaited.get(other) ?? -1)) continue
      awaited.set(other, earlier)
      waits.getOrInsert(at, []).push(earlier)
    }
  }

  async finish(file: string, isWhole: boolean): Promise<Course> {
    const { count, ends } = this.#recording
    if (count === 0) throw new IoError('BAD_LOG', `${file} has no operations: the program used no file in its folder`)

    const { tree, places, mostOpen } = this.#rehearsal
    const originals = tree.originals.map((entry) => ({ ...entry, origin: entry.origin ?? '' }))
    const originalFiles = originals.filter(({ kind }) => kind !== 'folder')
    const filesBefore = originalFiles.map(({ origin, firstSize }) => [this.#numberOf(origin), firstSize] as const)
    const filesAfter = [...tree.files()].map(([name, size]) => [this.#numberOf(name), size] as const)
    const folders = originals.filter(({ kind }) => kind === 'folder').map(({ origin }) => origin)
    const shorten = shortenerFor([...this.#names.keys()], file)
    const names = [...this.#names.keys()].map((name) => ({ path: shorten(name), base: 0 }))

    const { ops, nameOf, bytes, ...columns } = this.#columns
    const empty = new SharedArrayBuffer(0)
    return {
      log: {
        count,
        ops: sharedStart(ops, count),
        nameOf: sharedStart(nameOf, count),
        bytes: sharedStart(bytes, count),
        // The threads of a program share its files, so one agent plays a whole copy.
        ...{ shares: new SharedArrayBuffer(4 * count), sizes: empty, starts: empty, after: empty },
        names: await packNames([''], names),
        calls: { ...columns, ...tracksOf(this.#recording), handleCount: places },
        warnings: [...(isWhole ? [] : [causeOf('LOG_ENDS_EARLY', { where: file, count })]), ...this.#warnings()],
      },
      before: this.#sizesOf(filesBefore),
      after: this.#sizesOf(filesAfter),
      folders: folders.map((folder) => `${shorten(folder)}/`),
      peak: tree.peak,
      recordedMs: recordedTime(ends, this.#latestEnds),
      openFiles: mostOpen,
    }
  }

  #sizesOf(files: readonly (readonly [number, number])[]): Float64Array {
    const sizes = new Float64Array(this.#names.size).fill(ABSENT)
    for (const [name, size] of files) sizes[name] = size
    return sizes
  }

  #warnings(): AgentCause[] {
    const unseen =
      this.#unseen.size === 0 ? [] : [causeOf('CAPTURE_INCOMPLETE', { what: [...this.#unseen].join(' and ') })]
    const { count, example } = this.#skipped
    const all = this.#recording.count
    if (count > SKIPPED_SHARE_MAX * all) return [...unseen, causeOf('LOG_ROWS_MISSING', { count, all, example })]

    const rows = `${plural(count, 'call')} on files that another program had made or removed`
    return count === 0 ? unseen : [...unseen, causeOf('ROWS_SKIPPED', { rows })]
  }
}

/** Returns when the last of these calls has ended. */
function latestOf(calls: readonly number[], ends: Float64Array): number {
  return calls.reduce((most, call) => Math.max(most, ends[call] ?? 0), 0)
}

/** Returns the bounds of the time of all calls. Null if they have no times. */
function recordedTime(ends: Float64Array, latestEnds: Float64Array): Course['recordedMs'] {
  const lower = ends.reduce((most, end) => Math.max(most, end))
  const upper = latestEnds.reduce((most, end) => Math.max(most, end))
  if (upper === 0) return null
  return { lower, upper: upper - lower < DOUBT_SHARE_MIN * lower ? lower : upper }
}

/** Returns the first `length` numbers in shared memory. */
function sharedStart(numbers: Uint8Array | Uint32Array | Float64Array, length: number): SharedArrayBuffer {
  const bytes = new Uint8Array(numbers.buffer, 0, length * numbers.BYTES_PER_ELEMENT)
  const copy = new SharedArrayBuffer(bytes.length)
  new Uint8Array(copy).set(bytes)
  return copy
}

/** If a path is too long for a request, all long names in paths become numbers. Throws IoError BAD_LOG if that isn't enough. */
function shortenerFor(paths: readonly string[], file: string): (path: string) => string {
  const fits = (path: string): boolean => encodeName(path).length <= PATH_BYTES_MAX
  if (paths.every(fits)) return (path) => path

  const numbers = new Map<string, number>()
  const shorten = (path: string): string =>
    path.replace(/[^/]+/g, (name) => numbers.getOrInsert(name, numbers.size).toString(36))
  if (paths.map(shorten).every(fits)) return shorten
  throw new IoError('BAD_LOG', `${file} has folders that are nested too deeply. Capture one of its subfolders`)
}
