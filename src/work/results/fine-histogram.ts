/**
 * The histogram of one row over time: 16 cells for each power of two, from 1 ns to one hour. Such histograms add up exactly, so a
 * percentile stays true however rows or agents are joined. Pure, and without imports: browsers run it too.
 */

const CELL_BITS = 4
const CELLS_IN_OCTAVE = 1 << CELL_BITS

/** The last cell has the latencies of an hour, and all longer ones. */
const LATENCY_NS_MAX = 3_600_000_000_000
export const CELLS = cellOf(LATENCY_NS_MAX) + 1

/** How many latencies each cell has. It is never empty: undefined stands for a histogram without latencies. */
export interface FineHistogram {
  /** The cell of `counts[0]`. Empty cells at both ends are left out. */
  readonly first: number
  readonly counts: readonly number[]
}

/** Returns the cell that counts a latency. */
export function cellOf(ns: number): number {
  const value = Math.floor(Math.min(ns, LATENCY_NS_MAX))
  const bits = value < 2 ** 32 ? 32 - Math.clz32(value) : 64 - Math.clz32(value / 2 ** 32)
  const shift = Math.max(0, bits - CELL_BITS - 1)
  return shift * CELLS_IN_OCTAVE + Math.floor(value / 2 ** shift)
}

/** Returns the lowest latency that a cell counts, ns. */
export function cellStartNs(cell: number): number {
  const shift = Math.max(0, (cell >> CELL_BITS) - 1)
  return (cell - shift * CELLS_IN_OCTAVE) * 2 ** shift
}

/** Drops the empty cells at both ends. `first`: the cell of `counts[0]`. Undefined if all are empty. */
export function trimmed(counts: readonly number[], first = 0): FineHistogram | undefined {
  let from = 0
  let end = counts.length
  while (from < end && !((counts[from] as number) > 0)) from++
  while (from < end && !((counts[end - 1] as number) > 0)) end--
  if (from === end) return undefined
  return { first: first + from, counts: end - from === counts.length ? counts : counts.slice(from, end) }
}

/** Returns how many latencies a histogram has. */
export function countOf({ counts }: FineHistogram): number {
  let count = 0
  for (let at = 0; at < counts.length; at++) count += counts[at] as number
  return count
}

export function addHistograms(a: FineHistogram | undefined, b: FineHistogram | undefined): FineHistogram | undefined {
  return sumOfHistograms([a, b])
}

export function sumOfHistograms(all: readonly (FineHistogram | undefined)[]): FineHistogram | undefined {
  let first = Number.POSITIVE_INFINITY
  let end = 0
  for (const one of all) {
    if (one === undefined) continue
    first = Math.min(first, one.first)
    end = Math.max(end, one.first + one.counts.length)
  }
  if (end === 0) return undefined

  const counts = new Array<number>(end - first).fill(0)
  for (const one of all) if (one !== undefined) addInto(counts, one.counts, one.first - first)
  return { first, counts }
}

function addInto(sum: number[], counts: readonly number[], offset: number): void {
  for (let at = 0; at < counts.length; at++) sum[offset + at] = (sum[offset + at] as number) + (counts[at] as number)
}

/** Adds up histograms that come one by one, without a copy for each. */
export class HistogramSum {
  #first = 0
  #counts: number[] = []

  add(more: FineHistogram | undefined): void {
    if (more === undefined) return

    const offset = more.first - this.#first
    if (offset >= 0 && offset + more.counts.length <= this.#counts.length) {
      addInto(this.#counts, more.counts, offset)
      return
    }
    const wider = addHistograms(this.histogram, more) as FineHistogram
    this.#first = wider.first
    this.#counts = [...wider.counts]
  }

  /** The sum so far. Later additions don't change it. */
  get histogram(): FineHistogram | undefined {
    return this.#counts.length === 0 ? undefined : { first: this.#first, counts: [...this.#counts] }
  }
}

/**
 * Returns the latency that `percent` of all latencies don't exceed, ns. It is the middle of its cell, so it is at most 3.2 % too high or
 * too low. `maxNs`: the highest latency, if it is known. No percentile is above it.
 */
export function percentileOf(histogram: FineHistogram, percent: number, maxNs = Number.POSITIVE_INFINITY): number {
  const { first, counts } = histogram
  // Without the epsilon, rounding would make 99.9 % of 1000 into 1000 instead of 999.
  const wanted = Math.max(1, Math.ceil((percent / 100) * countOf(histogram) * (1 - Number.EPSILON * 4)))
  let at = 0
  for (let seen = counts[0] as number; seen < wanted && at < counts.length - 1; seen += counts[at] as number) at++

  return Math.min(maxNs, Math.floor((cellStartNs(first + at) + cellStartNs(first + at + 1)) / 2))
}

/** Its multiples are spread evenly between whole numbers. */
export const GOLDEN_RATIO = 0.618_033_988_75

/** Shares of a row's time, 0..1. */
export interface Shares {
  readonly from: number
  readonly until: number
}

/**
 * Returns the latencies that count for a part of a row's time. The parts of a row have whole counts, which add up to the row's. Each cell
 * is rounded differently, or else all cells with a single latency would fall into the same part. `rounding`: 0..1, that of the highest
 * cell. With 0.5, a single slow operation counts for the middle of its row.
 */
export function partOfHistogram(
  histogram: FineHistogram | undefined,
  { from, until }: Shares,
  rounding = 0.5,
): FineHistogram | undefined {
  if (histogram === undefined || (from === 0 && until === 1)) return histogram

  const { first, counts } = histogram
  const part = counts.map((count, at) => {
    const own = (rounding + (counts.length - 1 - at) * GOLDEN_RATIO) % 1
    return Math.floor(count * until + own) - Math.floor(count * from + own)
  })
  return trimmed(part, first)
}

/** A count is written in base 32. Its last digit is one of the first 32 characters, and each digit before that one of the others. */
const DIGITS = '0123456789abcdefghijklmnopqrstuvABCDEFGHIJKLMNOPQRSTUVWXYZwxyz_.'
const BASE = 32
/** The number after this character counts empty cells. */
const GAP = '~'.charCodeAt(0)
const GAP_CELLS_MIN = 3

const CODE_OF_DIGIT = Uint8Array.from(DIGITS, (digit) => digit.charCodeAt(0))
const DIGIT_OF_CODE = Int8Array.from({ length: 128 }, (_, code) => DIGITS.indexOf(String.fromCharCode(code)))

/**
 * Encodes a histogram as short text, which needs no quotes in a table or in JSON: its first cell, a colon, and the counts. "262:3~4Bc" has 3
 * latencies in cell 262, then 4 empty cells, and 44 latencies in cell 267. Undefined gives an empty text.
 */
export function histogramText(histogram: FineHistogram | undefined): string {
  if (histogram === undefined) return ''

  const { first, counts } = histogram
  const codes: number[] = []
  for (let at = 0; at < counts.length;) {
    let empty = 0
    while (counts[at + empty] === 0) empty++
    if (empty < GAP_CELLS_MIN) putNumber(codes, counts[at++] as number, 0)
    else {
      codes.push(GAP)
      putNumber(codes, empty, 0)
      at += empty
    }
  }
  return `${first}:${String.fromCharCode(...codes)}`
}

/** `firstDigit`: 0 if the number ends here, and BASE if more digits follow. */
function putNumber(codes: number[], value: number, firstDigit: number): void {
  if (value >= BASE) putNumber(codes, Math.floor(value / BASE), BASE)
  codes.push(CODE_OF_DIGIT[firstDigit + (value % BASE)] as number)
}

/** Decodes the text of `histogramText`. Null if it is damaged. */
export function histogramInText(text: string): FineHistogram | undefined | null {
  if (text === '') return undefined

  const colon = text.indexOf(':')
  const first = colon > 0 ? Number(text.slice(0, colon)) : Number.NaN
  if (!Number.isInteger(first) || first < 0) return null

  const counts: number[] = []
  let value = 0
  let isGap = false
  for (let at = colon + 1; at < text.length; at++) {
    const code = text.charCodeAt(at)
    const digit = DIGIT_OF_CODE[code] ?? -1
    if (digit >= BASE) value = value * BASE + digit - BASE
    else if (digit >= 0) {
      value = value * BASE + digit
      if (!Number.isFinite(value) || first + counts.length + (isGap ? value : 1) > CELLS) return null
      if (isGap) for (; value > 0; value--) counts.push(0)
      else counts.push(value)
      value = 0
      isGap = false
    } else if (code === GAP && value === 0 && !isGap) isGap = true
    else return null
  }
  return value === 0 && !isGap ? (trimmed(counts, first) ?? null) : null
}
