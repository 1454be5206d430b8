/** Makes the course of a log of whole objects, as servers and benchmarks write it. */

import { plural } from '../../../shared/format.ts'
import { kindOf } from '../../../shared/schemes.ts'
import type { LogOfCopies } from '../../../work/kinds/replay/data.ts'
import { OPS } from '../../../work/operations.ts'
import { causeOf } from '../../../work/results/causes.ts'
import { forEachInSlices, packNames } from '../../engine/listings/listing.ts'
import type { ReplayRows } from '../../engine/scripts/replay-rows.ts'
import { packed, placesIn, readInOrder } from '../../engine/scripts/schedule.ts'
import { ABSENT, type Course, safePath } from './course.ts'

/** Reads the log, which this host has in `file`. Throws IoError BAD_LOG. */
export async function courseOfObjects(spec: LogOfCopies, file: string): Promise<Course> {
  const { rows, order } = await readInOrder(file, spec.putBytes)
  nameMarkers(rows)
  const isOnFiles = kindOf(spec.base) === 'files'
  const { names } = await placesIn(spec.base, [...rows.uris.keys()], spec.from, spec.log)
  const safe = names.map(({ path }) => safePath(path))
  const paths = isOnFiles ? besideFolders(safe) : safe

  const before = await sizesBefore(rows, order)
  const { playable, after, peak } = await follow(rows, order, before, isOnFiles)
  const log = await packed(rows, playable, { before })
  const starts = new Float64Array(log.starts)
  for (const [at, start] of starts.entries()) starts[at] = start / (spec.speed ?? 1)
  const lastMs = starts.at(-1) ?? 0

  const lacking = order.length - playable.length
  const skipped = causeOf('ROWS_SKIPPED', { rows: `${plural(lacking, 'operation')} on objects that it had deleted` })
  return {
    log: {
      ...log,
      // The hosts may have their own disks, so one agent does all that concerns an object.
      shares: log.nameOf,
      names: await packNames(
        [''],
        paths.map((path) => ({ path, base: 0 })),
      ),
      warnings: [...rows.warnings, ...(lacking > 0 ? [skipped] : [])],
    },
    before,
    after,
    folders: paths.filter((path) => path.endsWith('/')),
    peak,
    recordedMs: spec.speed === null || lastMs === 0 ? null : { lower: lastMs, upper: lastMs },
    openFiles: 0,
  }
}

/** Gives an object such as `photos/`, which marks a folder, a name inside that folder. The name with the slash is left to listings. */
function nameMarkers({ uris, names, ops, count }: ReplayRows): void {
  const folders = new Map(uris.entries().flatMap(([uri, name]) => (uri.endsWith('/') ? [[name, uri] as const] : [])))
  for (let at = 0; at < count && folders.size > 0; at++) {
    const folder = folders.get(names[at] ?? 0)
    if (folder !== undefined && OPS[ops[at] ?? 0] !== 'list') names[at] = uris.getOrInsert(`${folder}%`, uris.size)
  }
}

/** A bucket can have the objects `a` and `a/b`. On a file system, the first needs another name. */
function besideFolders(paths: readonly string[]): string[] {
  const folders = new Set<string>()
  for (const path of paths) {
    for (let cut = path.lastIndexOf('/'); cut > 0 && !folders.has(path.slice(0, cut));) {
      folders.add(path.slice(0, cut))
      cut = path.lastIndexOf('/', cut - 1)
    }
  }
  return paths.map((path) => (folders.has(path) ? `${path}%` : path))
}

/** An object must exist if the log uses it before it puts it. It has the size that the log states, or else that of its largest get. */
async function sizesBefore(rows: ReplayRows, order: Uint32Array): Promise<Float64Array> {
  const before = new Float64Array(rows.uris.size).fill(ABSENT)
  const hasChanged = new Uint8Array(rows.uris.size)

  await forEachInSlices(order, (at) => {
    const [op, name] = [OPS[rows.ops[at] ?? 0], rows.names[at] ?? 0]
    if (op === 'list' || hasChanged[name] === 1) return

    const read = op === 'get' ? (rows.bytes[at] ?? 0) : 0
    if (op !== 'put') before[name] = Math.max(before[name] ?? 0, read, rows.sizes.get(name) ?? 0)
    if (op === 'put' || op === 'delete') hasChanged[name] = 1
  })
  return before
}

/** Follows the objects through the log. It leaves out what would fail on a deleted object: another server has written that again. */
async function follow(rows: ReplayRows, order: Uint32Array, before: Float64Array, isOnFiles: boolean) {
  const after = before.slice()
  const now = { bytes: 0, inodes: 0 }
  const count = (size: number, sign: number): void => {
    if (size === ABSENT) return
    now.bytes += sign * size
    now.inodes += sign
  }
  for (const size of before) count(size, 1)

  const peak = { ...now }
  const playable = new Uint32Array(order.length)
  let length = 0
  await forEachInSlices(order, (at) => {
    const [op, name] = [OPS[rows.ops[at] ?? 0], rows.names[at] ?? 0]
    const size = after[name] ?? ABSENT
    const needsObject = op === 'get' || op === 'stat' || (op === 'delete' && isOnFiles)
    if (size === ABSENT && needsObject) return

    playable[length++] = at
    if (op !== 'put' && op !== 'delete') return
    after[name] = op === 'put' ? (rows.bytes[at] ?? 0) : ABSENT
    count(size, -1)
    count(after[name], 1)
    peak.bytes = Math.max(peak.bytes, now.bytes)
    peak.inodes = Math.max(peak.inodes, now.inodes)
  })
  return { playable: playable.subarray(0, length), after, peak }
}
