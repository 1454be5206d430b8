/**
 * Finds the blocks of one file that lie completely in written bytes, for any block size. Pure.
 *
 * It doesn't go through the blocks. Three interleaved lanes repeat with a period of three blocks, so the file is folded into rows of
 * that length, in which each lane has written a column. A block of the read is written in the rows that all its columns have.
 */

import { lastUpTo } from '../../objects/selection.ts'

/** `count` pieces of `bytes`, one in each `period`, from byte `start` on. */
export interface Stripe {
  readonly start: number
  readonly bytes: number
  readonly period: number
  readonly count: number
  readonly owner: number
}

/** `rows` times `width` blocks. Each row begins `step` blocks after the one before. */
export interface Patch {
  readonly block: number
  readonly width: number
  readonly step: number
  readonly rows: number
  /** Of the last stripe that has the first byte of the block. */
  readonly owner: number
}

export interface Cover {
  readonly patches: readonly Patch[]
  /** All written bytes, also those that fill no block. */
  readonly bytes: number
  /** Some stripes were left out: see COLUMNS_MAX. */
  readonly isPartial: boolean
}

/** The rows from `top` to before `bottom`. */
interface Rows {
  readonly top: number
  readonly bottom: number
  readonly owner: number
}

/** The bytes from `left` to before `right` in each of its rows. */
interface Column extends Rows {
  readonly left: number
  readonly right: number
}

/** The bytes from `from` to before `to`, in rows of `rowBytes`. Each row begins with a block. */
interface Zone {
  readonly from: number
  readonly to: number
  readonly rowBytes: number
}

/** Periods without a common divisor give a column for each block. More than this many in one zone would take too much memory. */
const COLUMNS_MAX = 1_000_000
/** A zone ends where a lane has ended, so that reads stay near the order of the file. With many lanes, at this many places. */
const ENDS_MAX = 8

const endOf = ({ start, bytes, period, count }: Stripe): number => start + (count - 1) * period + bytes
const rising = (numbers: readonly number[]): number[] => [...new Set(numbers)].sort((a, b) => a - b)
const commonDivisor = (a: number, b: number): number => (b === 0 ? a : commonDivisor(b, a % b))

/**
 * Finds the blocks of `block` bytes that the written stripes cover completely, in a file of `size` bytes. `stripes` has the oldest first;
 * they may reach beyond the file on both sides.
 */
export function coverOf(stripes: readonly Stripe[], block: number, size: number): Cover {
  const [only] = stripes
  // Of many small files, nearly all are like this.
  if (stripes.length === 1 && only?.start === 0 && only.bytes === size) {
    const whole = { block: 0, width: Math.floor(size / block), step: 0, rows: 1, owner: only.owner }
    return { patches: [whole], bytes: size, isPartial: false }
  }

  const borders = bordersOf(stripes, block, size)
  const covers = borders.slice(1).map((to, at) => coverBetween(borders[at] as number, to, stripes, block))
  return {
    patches: covers.flatMap(({ patches }) => patches),
    bytes: covers.reduce((sum, { bytes }) => sum + bytes, 0),
    isPartial: covers.some(({ isPartial }) => isPartial),
  }
}

function bordersOf(stripes: readonly Stripe[], block: number, size: number): number[] {
  const periodic = stripes.filter(({ count }) => count > 1)
  const places = [...Map.groupBy(periodic, ({ period }) => period)].flatMap(([period, same]) => {
    const first = same.reduce((least, { start }) => Math.min(least, start), size)
    const ends = rising(same.map((one) => Math.ceil(endOf(one) / period) * period))
    const every = Math.ceil(ends.length / ENDS_MAX)
    return [first, ...ends.filter((_, at) => at % every === 0 || at === ends.length - 1)]
  })

  const inner = places.map((place) => Math.floor(place / block) * block).filter((place) => place > 0 && place < size)
  return rising([0, ...inner, size])
}

function coverBetween(from: number, to: number, all: readonly Stripe[], block: number): Cover {
  const stripes = all.flatMap((stripe) => clipped(stripe, from, to))
  const periods = new Set(stripes.filter(({ count }) => count > 1).map(({ period }) => period))

  let rowBytes = periods.size === 0 ? to - from : block
  for (const period of periods) rowBytes = Math.min(to - from, (rowBytes / commonDivisor(rowBytes, period)) * period)
  const zone = { from, to, rowBytes }

  if (periods.size > 0 && stripes.reduce((sum, stripe) => sum + piecesInRow(stripe, zone), 0) > COLUMNS_MAX) {
    const longest = Math.max(...periods)
    const simpler = stripes.filter(({ period, count }) => count === 1 || period < longest)
    return { ...coverBetween(from, to, simpler, block), isPartial: true }
  }

  const columns = stripes.flatMap((stripe) => columnsOf(stripe, zone))
  const slices = slicesOf(columns, rowBytes)
  const bytes = slices.reduce((sum, { left, right, written }) => sum + (right - left) * countRows(written), 0)
  return { patches: patchesOf(slices, zone, block), bytes, isPartial: false }
}

/** The whole pieces between two bytes, and what is left of the two pieces that these may cut. */
function clipped(stripe: Stripe, from: number, to: number): Stripe[] {
  const { start, bytes, period, count } = stripe
  const restOf = (piece: number): Stripe[] => {
    const first = Math.max(from, start + piece * period)
    const end = Math.min(to, start + piece * period + bytes)
    return piece >= 0 && piece < count && first < end ? [{ ...stripe, start: first, bytes: end - first, count: 1 }] : []
  }
  if (count === 1) return restOf(0)

  const first = Math.max(0, Math.ceil((from - start) / period))
  const end = Math.min(count, Math.floor((to - bytes - start) / period) + 1)
  const whole = first < end ? [{ ...stripe, start: start + first * period, count: end - first }] : []
  return [...restOf(first - 1), ...whole, ...restOf(end)]
}

function piecesInRow({ period, count }: Stripe, { from, to, rowBytes }: Zone): number {
  return count === 1 || rowBytes === to - from ? count : Math.min(count, rowBytes / period)
}

function columnsOf(stripe: Stripe, zone: Zone): Column[] {
  const { start, bytes, period, count, owner } = stripe
  const { from, rowBytes } = zone
  const pieces = piecesInRow(stripe, zone)

  const columns: Column[] = []
  for (let piece = 0; piece < pieces; piece++) {
    const offset = start - from + piece * period
    const rows = Math.ceil((count - piece) / pieces)
    const left = offset % rowBytes
    const top = Math.floor(offset / rowBytes)
    columns.push({ left, right: Math.min(rowBytes, left + bytes), top, bottom: top + rows, owner })

    // It may go on in the next rows.
    const last = Math.floor((offset + bytes) / rowBytes)
    if (last > top + 1) columns.push({ left: 0, right: rowBytes, top: top + 1, bottom: last, owner })
    if (last > top) columns.push({ left: 0, right: (offset + bytes) % rowBytes, top: last, bottom: last + rows, owner })
  }
  return columns
}

/** A part of each row in which no column begins or ends. */
interface Slice {
  readonly left: number
  readonly right: number
  written: readonly Rows[]
}

function slicesOf(columns: readonly Column[], rowBytes: number): Slice[] {
  const cuts = rising([0, rowBytes, ...columns.flatMap(({ left, right }) => [left, right])])
  const slices = cuts.slice(1).map((right, at): Slice => ({ left: cuts[at] as number, right, written: [] }))

  for (const column of columns) {
    for (const slice of slices.slice(lastUpTo(cuts, column.left), lastUpTo(cuts, column.right))) {
      slice.written = overwritten(slice.written, column)
    }
  }
  return slices
}

/** The rows stay in order, and neighbours of one owner are joined. */
function overwritten(older: readonly Rows[], newer: Rows): Rows[] {
  const above = older.flatMap((rows) => between(rows, 0, newer.top))
  const below = older.flatMap((rows) => between(rows, newer.bottom, Number.POSITIVE_INFINITY))

  const all: Rows[] = []
  for (const rows of [...above, newer, ...below]) {
    const last = all.at(-1)
    if (last?.bottom === rows.top && last.owner === rows.owner) all[all.length - 1] = { ...last, bottom: rows.bottom }
    else all.push(rows)
  }
  return all
}

function between(rows: Rows, top: number, bottom: number): Rows[] {
  const common = { top: Math.max(top, rows.top), bottom: Math.min(bottom, rows.bottom), owner: rows.owner }
  return common.top < common.bottom ? [common] : []
}

function countRows(all: readonly Rows[]): number {
  return all.reduce((sum, { top, bottom }) => sum + bottom - top, 0)
}

/** In the order of their first blocks. */
function patchesOf(slices: readonly Slice[], { from, rowBytes }: Zone, block: number): Patch[] {
  const step = Math.floor(rowBytes / block)
  const lefts = slices.map(({ left }) => left)
  // By the block after the first row of each, where a neighbour would begin.
  const patches = new Map<number, Patch>()

  for (let place = 0; place < step;) {
    const touched = slices.slice(lastUpTo(lefts, place * block), lastUpTo(lefts, (place + 1) * block - 1) + 1)
    const width = Math.max(1, Math.floor((touched[0] as Slice).right / block) - place)
    const complete = touched
      .map(({ written }) => written)
      .reduce((some, others) => some.flatMap((rows) => others.flatMap(({ top, bottom }) => between(rows, top, bottom))))

    for (const { top, bottom, owner } of complete) {
      const patch = { block: from / block + top * step + place, width, step, rows: bottom - top, owner }
      const before = patches.get(patch.block)
      const continues = before?.rows === patch.rows && before.owner === owner
      if (continues) patches.delete(patch.block)
      patches.set(patch.block + width, continues ? { ...before, width: before.width + width } : patch)
    }
    place += width
  }

  return [...patches.values()]
    .map((patch) => (patch.width === step ? { ...patch, width: step * patch.rows, rows: 1 } : patch))
    .sort((a, b) => a.block - b.block)
}
