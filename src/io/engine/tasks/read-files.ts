/** Finds the files that one agent of a workload may read through the page cache. Pure. Its time grows with their number. */

import { supports } from '../../../shared/schemes.ts'
import { blockAt } from '../../../work/inventory/blocks/block-runs.ts'
import { Permutation } from '../../../work/objects/permutation.ts'
import { numberAt } from '../../../work/objects/selection.ts'
import type { Share } from '../../../work/objects/shares.ts'
import { transferOf } from '../../../work/operations.ts'
import type { ExecuteWork, WorkloadOp } from '../../../work/types.ts'
import type { LoadObjects } from '../../lanes/jobs.ts'
import { itemsOf, type LoadEntry, type LoadPart, type Naming } from '../../lanes/load/load.ts'
import { describeWorkload } from '../../lanes/load/workload-load.ts'

/** For each prepared set and each listing, by its index: a bit for the number of each file. */
export type ReadFiles = Record<'numbered' | 'listed', Map<number, Uint8Array>>

/** Tells whether an entry of a workload reads files through the page cache. */
export function readsCached({ op, uris }: WorkloadOp): boolean {
  return transferOf(op) === 'get' && uris.some((uri) => supports(uri, 'pageCache'))
}

/**
 * Returns bitmaps of the files that this agent may read through the page cache in a workload, without those known to be empty. It reads no
 * file itself.
 */
export function readFiles(load: LoadObjects, work: ExecuteWork): ReadFiles {
  const files: ReadFiles = { numbered: new Map(), listed: new Map() }

  for (const entry of describeWorkload({ ...load, lanes: 1 }, work)) {
    if (entry.spec === null || !readsCached(entry.spec)) continue

    let itemsBefore = 0
    for (const part of entry.parts) {
      mark(files, part, positionsOf(entry, part, itemsBefore))
      itemsBefore += part.items
    }
  }
  return files
}

/** The numbers whose bits are set. */
export function* numbersIn(bits: Uint8Array): Iterable<number> {
  for (let at = 0; at < bits.length; at++) {
    for (let byte = bits[at] ?? 0, bit = 0; byte > 0; byte >>= 1, bit++) if (byte & 1) yield 8 * at + bit
  }
}

function mark(files: ReadFiles, { naming, numbers }: LoadPart, positions: Iterable<number>): void {
  if (naming.kind !== 'numbered' && naming.kind !== 'listed') return

  const { count } = naming.kind === 'numbered' ? naming.collection : naming.listing
  const bits = files[naming.kind].get(naming.index) ?? new Uint8Array(Math.ceil(count / 8))
  files[naming.kind].set(naming.index, bits)

  for (const position of positions) {
    const number = numbers === null ? position : numberAt(numbers, position)
    const at = Math.floor(number / 8)
    if (!isKnownEmpty(naming, number)) bits[at] = (bits[at] ?? 0) | (1 << (number % 8))
  }
}

function isKnownEmpty(naming: Naming, number: number): boolean {
  return naming.kind === 'numbered' && naming.isSized && naming.collection.sizeOf(number) === 0
}

/** The positions in a part that this agent's lanes can choose, as in picker.ts. `itemsBefore`: those of the entry's earlier parts. */
function positionsOf(entry: LoadEntry, part: LoadPart, itemsBefore: number): Iterable<number> {
  if (entry.order === 'random') return inPartition(part)

  const takesAllItems = entry.order === 'once' || entry.order === 'skewed'
  const items = takesAllItems ? { first: 0, step: 1, count: itemsOf(entry) } : entry.stretchOf(0, 1)
  return withItems(part, { ...items, first: items.first - itemsBefore })
}

function* inPartition({ first, step, count, low, end, run, foreign }: LoadPart): Iterable<number> {
  if (foreign > 0) {
    for (let position = low; position < end; position++) yield position
    return
  }
  for (let unit = 0; unit < count; unit++) {
    const from = (first + unit * step) * run
    for (let position = Math.max(low, from); position < Math.min(end, from + run); position++) yield position
  }
}

/** The files that have one of `items`, which count from the start of the part. */
function* withItems(part: LoadPart, items: Share): Iterable<number> {
  const { written, starts, blocks, first, step, count } = part
  if (written !== undefined) {
    for (let item = 0; item < part.items; item++)
      if (hasAny(items, item, item + 1)) yield blockAt(written, item).position
    return
  }

  const order = part.shuffle < 0 ? null : new Permutation(part.all, part.shuffle)
  const firstItemOf = (file: number): number =>
    starts === null ? file * Math.max(1, blocks) : (starts[file] ?? part.items)
  for (let file = 0; file < count; file++) {
    const position = first + file * step
    if (hasAny(items, firstItemOf(file), firstItemOf(file + 1))) yield order?.at(position) ?? position
  }
}

/** Whether a share has a number from `low` to before `end`. */
function hasAny({ first, step, count }: Share, low: number, end: number): boolean {
  const index = Math.max(0, Math.ceil((low - first) / step))
  return index < count && first + index * step < end
}
