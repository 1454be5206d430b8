/** Prepares the operations of a log for a replay: in order of time, shared among the agents, with the places of their objects. */

import { IoError } from '../../../shared/io-errors.ts'
import { kindOf, schemeOf } from '../../../shared/schemes.ts'
import { asFolder, parseUri } from '../../../shared/uri.ts'
import { isWriting, OPS } from '../../../work/operations.ts'
import type { LoggedOps } from '../../../work/types.ts'
import type { ReplayLog } from '../../lanes/jobs.ts'
import { forEachInSlices, packNames } from '../listings/listing.ts'
import { readReplayRows } from './log-rows.ts'
import type { ReplayRows } from './replay-rows.ts'

const [PUT, DELETE] = [OPS.indexOf('put'), OPS.indexOf('delete')]

/**
 * Reads an operation log for a replay: sorts its operations by time, maps their objects to the target, and packs them into shared memory.
 * Throws IoError BAD_LOG if the log can't be read, or says nothing about the places of its objects. `file`: where this host has the log.
 */
export async function readReplayLog({ log, from, target, putBytes }: LoggedOps, file = log): Promise<ReplayLog> {
  const { rows, order } = await readInOrder(file, putBytes)
  const objects = [...rows.uris.keys()]
  const { bases, names } = await (target === null ? placesOf(objects, log) : placesIn(target, objects, from, log))
  return { ...(await packed(rows, order)), names: await packNames(bases, names), warnings: rows.warnings }
}

/** Reads the rows of a log, with their positions in order of time. `putBytes`: for the puts that lack a size. Throws IoError BAD_LOG. */
export async function readInOrder(log: string, putBytes?: number): Promise<{ rows: ReplayRows; order: Uint32Array }> {
  const rows = await readReplayRows(log)
  for (const [at, bytes] of rows.bytes.entries()) {
    if (!Number.isNaN(bytes)) continue
    if (putBytes === undefined) {
      const advice = 'Give their size with --put-size, or in a plan with put_size'
      throw new IoError('BAD_LOG', `${log} doesn't say how large its puts were. ${advice}`)
    }
    rows.bytes[at] = putBytes
  }
  return { rows, order: await positionsByTime(rows.starts.subarray(0, rows.count)) }
}

/** Packs a stage's own operations into a log for lanes to replay. They must be in order, and their objects directly in `folders`. */
export async function ownLog(rows: ReplayRows, folders: readonly string[]): Promise<ReplayLog> {
  const names: { path: string; base: number }[] = []
  await forEachInSlices(rows.uris.keys(), (uri) => {
    const cut = uri.lastIndexOf('/') + 1
    names.push({ path: uri.slice(cut), base: folders.indexOf(uri.slice(0, cut)) })
  })
  const order = new Uint32Array(rows.count).map((_, at) => at)
  return { ...(await packed(rows, order, { first: 0 })), names: await packNames(folders, names), warnings: [] }
}

const DIGIT_BITS = 16

/** Returns the positions in order of time. It is a stable radix sort by microseconds, because that can yield to the event loop. */
async function positionsByTime(starts: Float64Array): Promise<Uint32Array> {
  let [first, last] = [Number.POSITIVE_INFINITY, 0]
  for (const start of starts) {
    if (start < first) first = start
    if (start > last) last = start
  }
  let order = Uint32Array.from({ length: starts.length }, (_, at) => at)
  let next = new Uint32Array(starts.length)
  for (let unit = 1; unit <= (last - first) * 1000; unit *= 2 ** DIGIT_BITS) {
    const digitOf = (at: number): number =>
      Math.floor(Math.floor(((starts[at] ?? 0) - first) * 1000) / unit) % 2 ** DIGIT_BITS
    // It first counts each digit. The sums of those counts then say where the next row with a digit goes.
    const places = new Uint32Array(2 ** DIGIT_BITS + 1)
    await forEachInSlices(order, (at) => {
      const value = digitOf(at)
      places[value + 1] = (places[value + 1] ?? 0) + 1
    })
    for (let value = 1; value < places.length; value++) places[value] = (places[value] ?? 0) + (places[value - 1] ?? 0)
    const sortedSoFar = next
    await forEachInSlices(order, (at) => {
      const value = digitOf(at)
      sortedSoFar[places[value] ?? 0] = at
      places[value] = (places[value] ?? 0) + 1
    })
    ;[order, next] = [next, order]
  }
  return order
}

interface Packing {
  /** The time of the log at which the replay begins. Default: that of the first row. */
  readonly first?: number
  /** The size of each object before the log; -1 if there is none. Default: unknown. */
  readonly before?: Float64Array
}

/** Returns the rows at these positions in shared memory. `ReplayLog` describes the columns. */
export async function packed(
  rows: ReplayRows,
  order: Uint32Array,
  { first = rows.starts[order[0] ?? 0] ?? 0, before }: Packing = {},
): Promise<Omit<ReplayLog, 'names' | 'warnings'>> {
  const count = order.length
  const ops = new Uint8Array(new SharedArrayBuffer(count))
  const words = () => new Uint32Array(new SharedArrayBuffer(4 * count))
  const doubles = () => new Float64Array(new SharedArrayBuffer(8 * count))
  const [nameOf, after, shares] = [words(), words(), words()]
  const [bytes, sizes, starts] = [doubles(), doubles(), doubles()]

  // For each object: its size, and its operations and writes up to the current row.
  const sizeNow = before?.slice() ?? new Float64Array(rows.uris.size).fill(-1)
  const [opsSoFar, writesSoFar] = [new Uint32Array(rows.uris.size), new Uint32Array(rows.uris.size)]
  await forEachInSlices(order, (from, to) => {
    const [op, name] = [rows.ops[from] ?? 0, rows.names[from] ?? 0]
    ops[to] = op
    nameOf[to] = name
    bytes[to] = rows.bytes[from] ?? 0
    starts[to] = (rows.starts[from] ?? 0) - first
    sizes[to] = sizeNow[name] ?? -1
    if (op === PUT || op === DELETE) sizeNow[name] = op === PUT ? (bytes[to] ?? 0) : -1

    const isWrite = isWriting(op)
    after[to] = (isWrite ? opsSoFar[name] : writesSoFar[name]) ?? 0
    opsSoFar[name] = (opsSoFar[name] ?? 0) + 1
    if (isWrite) writesSoFar[name] = (writesSoFar[name] ?? 0) + 1
  })
  // One agent does everything on an object that changes, because only there the order is kept.
  await forEachInSlices(nameOf, (name, at) => {
    shares[at] = (writesSoFar[name] ?? 0) > 0 ? name : at
  })
  return {
    count,
    ops: ops.buffer,
    nameOf: nameOf.buffer,
    bytes: bytes.buffer,
    sizes: sizes.buffer,
    starts: starts.buffer,
    after: after.buffer,
    shares: shares.buffer,
  }
}

interface Places {
  readonly bases: readonly string[]
  /** Paths below one of the bases. */
  readonly names: readonly { readonly path: string; readonly base: number }[]
}

/** Objects in another place: `target` stands for `from`, by default the folder that all have in common. */
export async function placesIn(
  target: string,
  uris: readonly string[],
  from: string | null,
  log: string,
): Promise<Places> {
  let prefix = from ?? uris[0] ?? ''
  if (from === null) {
    await forEachInSlices(uris, (uri) => {
      prefix = inCommon(prefix, uri)
    })
  }
  const names: { path: string; base: number }[] = []
  await forEachInSlices(uris, (uri) => {
    const start = spelledLike(uri, prefix)
    // An object can't be the folder that the target stands for.
    if (!uri.startsWith(start) || (uri === start && !uri.endsWith('/'))) {
      throw new IoError('BAD_LOG', `${log} has an object outside ${prefix}, which the target stands for: ${uri}`)
    }
    // A name must not lead out of the target, so each `..` between slashes is escaped.
    names.push({ path: uri.slice(start.length).replace(/(?<=^|\/)\.\.(?=\/|$)/g, '%2E%2E'), base: 0 })
  })
  return { bases: [asFolder(target)], names }
}

/** A path names a folder, whether the log has reached it with file:// or with direct://. */
function spelledLike(uri: string, from: string): string {
  return from.startsWith('/') && kindOf(uri) === 'files' ? `${schemeOf(uri)}://${asFolder(from)}` : from
}

/** Objects where they were: on each storage, below the folder that they have in common. */
async function placesOf(uris: readonly string[], log: string): Promise<Places> {
  const roots = new Map<string, { readonly base: number; folder: string }>()
  await forEachInSlices(uris, (uri) => {
    if (!/^\w+:\/\//.test(uri)) {
      throw new IoError('BAD_LOG', `${log} doesn't say where ${uri} is: add a target, such as s3://bucket/`)
    }
    const root = rootOf(uri)
    const known = roots.get(root)
    if (known === undefined) roots.set(root, { base: roots.size, folder: inCommon(uri, uri) })
    else known.folder = inCommon(known.folder, uri)
  })
  const names: { path: string; base: number }[] = []
  await forEachInSlices(uris, (uri) => {
    const { base, folder } = roots.get(rootOf(uri)) ?? { base: 0, folder: '' }
    names.push({ path: uri.slice(folder.length), base })
  })
  return { bases: [...roots.values()].map(({ folder }) => folder), names }
}

/** `file:///`, or the bucket. */
function rootOf(uri: string): string {
  const { scheme, path } = parseUri(uri)
  return `${scheme}://${path.slice(0, path.indexOf('/') + 1)}`
}

/** The longest folder that both have in common: ends with a slash, or is empty. */
function inCommon(one: string, other: string): string {
  let common = one
  while (!other.startsWith(common)) common = common.slice(0, -1)
  return common.slice(0, common.lastIndexOf('/') + 1)
}
