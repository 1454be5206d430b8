/**
 * HDR histograms of nanoseconds with 3 significant digits, from 1 ns to one hour. They are plain arrays of counts, so that lanes
 * can record into shared memory with two additions. As text they are HdrHistogram V2, compressed, base64, which other HDR tools
 * can read. Pure.
 */

import { deflateSync, inflateSync, type ZlibOptions } from 'node:zlib'
import { IoError } from '../../shared/io-errors.ts'

/** One hour. Longer latencies are counted as one hour; the mean stays right, because it comes from an exact sum. */
export const HISTOGRAM_MAX_NS = 3_600_000_000_000

const SIGNIFICANT_DIGITS = 3
/** Values below 2^11 are exact; above, each power of two has 2^10 counters. */
const HALF_BITS = 10
const TWO_POW_31 = 2147483648

/** Counters of one histogram. */
export const HISTOGRAM_LENGTH = histogramIndex(HISTOGRAM_MAX_NS) + 1

/** Counters of a coarse histogram with an eighth of the resolution, which is cheap enough to read every second. */
export const COARSE_LENGTH = (HISTOGRAM_LENGTH >> 3) + 1

/** Returns the index of the histogram's counter for a latency. 0 <= ns <= HISTOGRAM_MAX_NS; fractions are dropped. */
export function histogramIndex(ns: number): number {
  if (ns < TWO_POW_31) {
    const value = ns | 0
    const shift = 31 - HALF_BITS - Math.clz32(value)
    return shift <= 0 ? value : (shift << HALF_BITS) + (value >>> shift)
  }
  const high = Math.floor(ns / TWO_POW_31)
  const shift = 62 - HALF_BITS - Math.clz32(high)
  return (shift << HALF_BITS) + Math.floor(ns / 2 ** shift)
}

/** Builds a histogram from latencies in ns, each with how often it occurred. If `counts` is given, it adds to that and returns it. */
export function countsOf(
  latencies: Iterable<readonly [ns: number | string, times: number]>,
  counts: Float64Array = new Float64Array(HISTOGRAM_LENGTH),
): Float64Array {
  for (const [ns, times] of latencies) {
    const at = histogramIndex(Math.min(Number(ns), HISTOGRAM_MAX_NS))
    counts[at] = (counts[at] ?? 0) + times
  }
  return counts
}

/**
 * Whether a latency is that of the last counter, also of a coarse histogram. The true one may then be any longer. A value above that
 * counter doesn't come from a histogram, and is exact.
 */
export function isCapped(ns: number): boolean {
  const first = (COARSE_LENGTH - 1) << 3
  return ns >= lowestAt(first) && ns <= lowestAt(first + 8)
}

/** Returns the lowest latency, in ns, that the histogram's counter at this index counts. */
export function lowestAt(index: number): number {
  const shift = Math.max(0, (index >> HALF_BITS) - 1)
  return (index - (shift << HALF_BITS)) * 2 ** shift
}

/** Returns the highest latency, in ns, that the histogram's counter at this index counts. */
export function highestAt(index: number): number {
  const shift = Math.max(0, (index >> HALF_BITS) - 1)
  return lowestAt(index) + 2 ** shift - 1
}

export interface Counts {
  readonly length: number
  readonly [index: number]: number
}

export function totalOf(counts: Counts): number {
  let total = 0
  for (let i = 0; i < counts.length; i++) total += counts[i] ?? 0
  return total
}

/**
 * The value that `percent` of all values don't exceed, ns; 0 for an empty histogram. `scale` is 8 for coarse histograms.
 */
export function valueAtPercentile(counts: Counts, percent: number, total: number, scale: 1 | 8 = 1): number {
  const at = positionOf(counts, percent, total)
  return at < 0 ? 0 : highestAt(at * scale + scale - 1)
}

/** The counter that contains a percentile; -1 if there is none. */
function positionOf(counts: Counts, percent: number, total: number): number {
  // Without the epsilon, rounding would make 99.9 % of 1000 into 1000 instead of 999.
  const wanted = Math.max(1, Math.ceil((percent / 100) * total * (1 - Number.EPSILON * 4)))
  let seen = 0
  for (let i = 0; i < counts.length; i++) {
    seen += counts[i] ?? 0
    if (seen >= wanted) return i
  }
  return -1
}

/** Values are in ns, and 0 if the histogram is empty. */
export interface Percentiles {
  readonly total: number
  readonly lowest: number
  readonly highest: number
  at(percent: number): number
}

/**
 * Decodes the text of a histogram for reading percentiles. Unlike `decodeHistogram`, it skips the empty counters: at each barrier, every
 * peer reads the histograms of all agents. Throws IoError BAD_RESULT for a damaged text.
 */
export function readPercentiles(text: string): Percentiles {
  const indexes: number[] = []
  const counts: number[] = []
  readCounters(text, (index, count) => {
    indexes.push(index)
    counts.push(count)
  })
  const total = totalOf(counts)
  const at = (percent: number): number => highestAt(indexes[positionOf(counts, percent, total)] ?? 0)
  return { total, lowest: lowestAt(indexes[0] ?? 0), highest: highestAt(indexes.at(-1) ?? 0), at }
}

const COOKIE = 0x1c849303 | 0x10
const COOKIE_COMPRESSED = 0x1c849304 | 0x10
const HEADER_BYTES = 40
/** Twice the largest count. */
const ZIGZAG_MAX = 2 ** 54
/** A counter takes at most 9 bytes. */
const RAW_BYTES_MAX = HEADER_BYTES + HISTOGRAM_LENGTH * 9

/** Encodes a histogram as text: HdrHistogram V2, compressed, base64. Counts must be whole numbers up to 2^53. */
export function encodeHistogram(counts: Counts): string {
  return encodeRounded(counts instanceof Float64Array ? counts : Float64Array.from(counts, (count) => count ?? 0), 0)
}

function packed(payload: readonly number[], compression: ZlibOptions = {}): string {
  const raw = new DataView(new ArrayBuffer(HEADER_BYTES + payload.length))
  raw.setInt32(0, COOKIE)
  raw.setInt32(4, payload.length)
  raw.setInt32(12, SIGNIFICANT_DIGITS)
  raw.setBigInt64(16, 1n)
  raw.setBigInt64(24, BigInt(HISTOGRAM_MAX_NS))
  raw.setFloat64(32, 1)
  const bytes = new Uint8Array(raw.buffer)
  bytes.set(payload, HEADER_BYTES)
  const compressed = deflateSync(bytes, compression)
  const outer = Buffer.alloc(8 + compressed.length)
  outer.writeInt32BE(COOKIE_COMPRESSED, 0)
  outer.writeInt32BE(compressed.length, 4)
  compressed.copy(outer, 8)
  return outer.toString('base64')
}

/** Zig-zag LEB128: 7 bits per byte, 8 in the ninth. Exact, because values above 2^53 are twice a count and therefore even. */
function putZigZag(out: number[], value: number): void {
  let rest = value < 0 ? -2 * value - 1 : 2 * value
  for (let i = 0; i < 8 && rest > 0x7f; i++) {
    const low = rest % 128
    out.push(low | 0x80)
    rest = (rest - low) / 128
  }
  out.push(rest)
}

/**
 * Reads text made by `encodeHistogram` on any agent. Returns HISTOGRAM_LENGTH counts.
 * Throws IoError BAD_RESULT for anything else. Memory use is limited, whatever the text contains.
 */
export function decodeHistogram(text: string): Float64Array {
  const counts = new Float64Array(HISTOGRAM_LENGTH)
  addHistogram(counts, text)
  return counts
}

/** Like `decodeHistogram`, but adds the counts to existing ones. */
export function addHistogram(into: Float64Array, text: string): void {
  readCounters(text, (index, count) => {
    into[index] = (into[index] ?? 0) + count
  })
}

/**
 * Encodes a histogram again as a shorter, less exact text: each 2^`bits` neighbouring counters are joined in the highest of them, with
 * `bits` up to 10. So no percentile falls. The lowest and the highest latency stay as they are.
 */
export function coarsenHistogram(text: string, bits: number): string {
  return encodePairs(pairsIn(text), bits)
}

/** Encodes a histogram as text, with its latencies rounded up as by `coarsenHistogram`. With 0 `bits`, nothing is rounded. */
export function encodeRounded(counts: Float64Array, bits: number): string {
  return encodePairs(pairsOf(counts), bits)
}

/** Returns a flat list with the index and then the count of each counter that isn't empty. */
export function pairsOf(counts: Float64Array): number[] {
  const pairs: number[] = []
  for (let at = 0; at < counts.length; at++) {
    const count = counts[at] as number
    if (count !== 0) pairs.push(at, count)
  }
  return pairs
}

/** Decodes the text of a histogram into a flat list with the index and then the count of each counter that isn't empty. */
export function pairsIn(text: string): number[] {
  const pairs: number[] = []
  readCounters(text, (at, count) => pairs.push(at, count))
  return pairs
}

/** Rounded histograms are short, and are made each second. zlib takes longer to set up its usual tables than to compress them. */
const SMALL_TABLES: ZlibOptions = { windowBits: 10, memLevel: 5, chunkSize: 2048 }

/** Encodes the list of `pairsOf` as the text of a histogram, with its latencies rounded up as by `coarsenHistogram`. */
export function encodePairs(pairs: readonly number[], bits: number): string {
  const highest = pairs.at(-2) ?? 0
  const payload: number[] = []
  let written = 0
  for (let next = 0; next < pairs.length;) {
    const at = pairs[next] as number
    // Below 1,024 ns, a power of two has fewer counters, so fewer may be joined.
    const power = 31 - Math.clz32(at)
    const ownBits = Math.max(0, bits - Math.max(0, HALF_BITS - power))
    const into = next === 0 ? at : Math.min(highest, at | ((1 << ownBits) - 1))

    let count = 0
    for (; next < pairs.length && (pairs[next] as number) <= into; next += 2) count += pairs[next + 1] as number

    const zeros = into - written
    if (zeros > 0) putZigZag(payload, zeros === 1 ? 0 : -zeros)
    putZigZag(payload, count)
    written = into + 1
  }
  return packed(payload, bits === 0 ? {} : SMALL_TABLES)
}

let scratch: Float64Array | undefined

/** Returns an empty histogram that is reused, so it is only valid until the next call. A new one of this size takes 66 page faults. */
export function scratchCounts(): Float64Array {
  scratch ??= new Float64Array(HISTOGRAM_LENGTH)
  return scratch.fill(0)
}

/** By which share `coarsenHistogram` may raise a percentile: 1/64 for 4 bits. */
export function coarsenedShare(bits: number): number {
  return 2 ** (bits - HALF_BITS)
}

/** Gets the counters that aren't empty, in order. */
type TakeCounter = (index: number, count: number) => void

function readCounters(text: string, take: TakeCounter): void {
  try {
    decode(text, take)
  } catch (error) {
    if (error instanceof IoError) throw error
    throw new IoError('BAD_RESULT', 'Cannot read a histogram: its compression is damaged', { cause: error })
  }
}

function decode(text: string, take: TakeCounter): void {
  const outer = Buffer.from(text, 'base64')
  if (outer.length < 8 || outer.readInt32BE(0) !== COOKIE_COMPRESSED) throw damaged('not a V2 histogram')
  const raw = inflateSync(outer.subarray(8, 8 + outer.readInt32BE(4)), { maxOutputLength: RAW_BYTES_MAX })
  if (raw.length < HEADER_BYTES || raw.readInt32BE(0) !== COOKIE) throw damaged('its counts are not in V2 format')
  const ranged = raw.readInt32BE(12) === SIGNIFICANT_DIGITS && raw.readBigInt64BE(16) === 1n
  if (!ranged || raw.readBigInt64BE(24) !== BigInt(HISTOGRAM_MAX_NS)) throw damaged('its range of values is different')
  if (raw.readInt32BE(4) !== raw.length - HEADER_BYTES) throw damaged('its length is wrong')
  let index = 0
  let at = HEADER_BYTES
  while (at < raw.length) {
    let value = 0
    let weight = 1
    for (let i = 0; ; i++) {
      const byte = raw[at++]
      if (byte === undefined) throw damaged('it ends within a number')
      value += (i === 8 ? byte : byte & 0x7f) * weight
      weight *= 128
      if (i === 8 || byte < 0x80) break
    }
    if (value > ZIGZAG_MAX) throw damaged('a count is above 2^53')
    if (value % 2 === 1) {
      index += (value + 1) / 2
    } else {
      if (index >= HISTOGRAM_LENGTH) throw damaged('it has too many counters')
      if (value > 0) take(index, value / 2)
      index++
    }
    if (index > HISTOGRAM_LENGTH) throw damaged('it has too many counters')
  }
}

function damaged(what: string): IoError {
  return new IoError('BAD_RESULT', `Cannot read a histogram: ${what}`)
}
