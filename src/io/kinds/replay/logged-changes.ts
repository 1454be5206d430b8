/** Finds the prepared objects that a log puts or deletes, so that all others stay expected after its replay. */

import { placeOf } from '../../../shared/uri.ts'
import { foldersOfSet } from '../../../work/inventory/places.ts'
import { collectionOf, type PreparedSet, setsIn } from '../../../work/objects/collections.ts'
import { OPS } from '../../../work/operations.ts'
import type { LoggedChange } from '../../../work/results/result-schema.ts'
import type { ExecuteWork } from '../../../work/types.ts'
import { forEachInSlices } from '../../engine/listings/listing.ts'
import type { ReplayLog } from '../../lanes/jobs.ts'
import { ListedNames } from '../../lanes/load/parts.ts'

/** Each agent's report has them. Beyond this many for one set and op, a range also takes in objects that the log doesn't name. */
const RANGES_MAX = 16

interface Range {
  first: number
  end: number
}

/** What one op does to one set. `isNamed`: by the number of a name in the log. */
interface Found extends Pick<LoggedChange, 'op'> {
  readonly ranges: Range[]
  isNamed?: Uint8Array
  objects: number
  min: number
  max: number
}

const nothingFound = (op: Found['op']): Found => ({ op, ranges: [], objects: 0, min: Number.MAX_SAFE_INTEGER, max: 0 })

/**
 * Returns which prepared objects a replay of the log puts or deletes: for each set and op, the ranges of their numbers, their count and
 * their sizes.
 */
export async function loggedChanges(log: ReplayLog, work: ExecuteWork): Promise<LoggedChange[]> {
  const sets = setsIn(work).map((set) => ({
    numberOf: numbersIn(set),
    put: nothingFound('put'),
    delete: nothingFound('delete'),
  }))
  if (sets.length === 0) return []

  const names = new ListedNames(log.names)
  const bases = log.names.bases.map(placeOf)
  const ops = new Uint8Array(log.ops)
  const sizes = new Float64Array(log.bytes)
  await forEachInSlices(new Uint32Array(log.nameOf), (name, at) => {
    const op = OPS[ops[at] ?? 0]
    if (op !== 'put' && op !== 'delete') return

    const place = bases[names.baseOf(name)] + names.pathOf(name)
    for (const set of sets) {
      const number = set.numberOf(place)
      if (number === null) continue

      const found = set[op]
      include(found.ranges, number)
      found.min = Math.min(found.min, sizes[at] ?? 0)
      found.max = Math.max(found.max, sizes[at] ?? 0)

      found.isNamed ??= new Uint8Array(log.names.count)
      if (found.isNamed[name] === 0) found.objects++
      found.isNamed[name] = 1
    }
  })

  return sets.flatMap((all, set) =>
    [all.put, all.delete].filter(({ objects }) => objects > 0).map(({ isNamed: _, ...found }) => ({ ...found, set })),
  )
}

/** The folder of an isolated agent may lie between the base and the path. */
function numbersIn(set: PreparedSet): (place: string) => number | null {
  const collection = collectionOf(set)
  const { prefix, suffix } = collection.layout
  const folders = foldersOfSet({ ...set, subfolder: '' })

  return (place) => {
    if (!folders.some((folder) => place.startsWith(folder))) return null

    const number = Number(place.slice(place.lastIndexOf('/') + 1 + prefix.length, place.length - suffix.length))
    const isInSet = Number.isInteger(number) && number >= 0 && number < collection.count
    return isInSet && place.endsWith(`/${collection.pathOf(number)}`) ? number : null
  }
}

/** Keeps the ranges sorted, and closes the smallest gap if they are too many. */
function include(ranges: Range[], number: number): void {
  const before = ranges.findLastIndex(({ first }) => first <= number)
  if (number < (ranges[before]?.end ?? 0)) return

  ranges.splice(before + 1, 0, { first: number, end: number + 1 })
  if (ranges.length <= RANGES_MAX) return

  const gaps = ranges.slice(1).map(({ first }, at) => first - (ranges[at] as Range).end)
  const at = gaps.indexOf(Math.min(...gaps))
  ranges.splice(at, 2, { first: (ranges[at] as Range).first, end: (ranges[at + 1] as Range).end })
}
