/**
 * Cuts the rows of one or several agents into other intervals. Agents start and end at different times, and their rows may have different
 * lengths. So each row counts for the time that it covers, and is divided if that lies in several intervals. The intervals always add up to
 * the rows. Pure.
 */

import { cellStartNs, type FineHistogram, GOLDEN_RATIO, partOfHistogram, type Shares } from './fine-histogram.ts'
import { BIN_BOUNDS_NS } from './latency-bins.ts'
import { histogramOfLoads, type LoadSample } from './load-samples.ts'
import {
  EMPTY_SAMPLE,
  type GroupSample,
  joinSamples,
  type PerfSample,
  type Row,
  RowSum,
  stoodStill,
  sumOfSamples,
  withTruePercentiles,
} from './rows.ts'

/** The rows of one agent, in order. */
export interface Track {
  /** The second of the result at which its own seconds are 0. */
  readonly start: number
  readonly samples: Iterable<PerfSample | Row>
  /** The length of its rows so far, if these are only its latest ones. */
  readonly usualSeconds?: number
}

export interface TotalRow extends Row {
  /** The operations that each track has in it. */
  readonly opsOfTracks: readonly number[]
}

/** Timers fire a little late. A sample that ends within this share of a row's length from the row's end isn't divided. */
const SNAP_SHARE = 0.02
/** If the first measured row loses this share of its time to the warm-up, its rate is at most that much too high. */
const OVERLAP_SHARE = 0.05
/** A row that is shorter than this share of its samples joins the one before it: single operations would distort its rate. */
const ROW_SHARE_MIN = 0.5

/**
 * Whether samples of this length were joined once or twice more than those of the `usual` length. That happens to an agent with wider
 * histograms or more loads, because rows are limited by their bytes. Totals then follow the longer rows, so that none is divided.
 */
function isJoinedMore(length: number, usual: number): boolean {
  return length > 1.4 * usual && length < 4.1 * usual
}

/**
 * Yields the rows of all tracks together. Each ends where the rows of most tracks do. No total mixes samples of the warm-up with those of
 * the measured time, although agents end their warm-ups a moment apart.
 */
export function* totalRows(tracks: readonly Track[]): Generator<TotalRow> {
  const cursors = cursorsOf(tracks)
  const warmUntil = yield* rowsWhile(cursors, ({ sample }) => sample?.warm === true, 0)
  yield* rowsWhile(cursors, hasMore, warmUntil)
}

/** Returns the rows of all tracks together between each two of these seconds, which are in order. Work outside of them is left out. */
export function rowsBetween(edges: readonly number[], tracks: readonly Track[]): Row[] {
  const cursors = cursorsOf(tracks)
  const [first = 0, next = first] = edges
  takeUntil(first, SNAP_SHARE * (next - first), cursors, (cursor) => hasMore(cursor) && cursor.position < first)

  return edges.slice(1).map((second, at) => {
    const from = edges[at] as number
    const parts = takeUntil(second, SNAP_SHARE * (second - from), cursors, hasMore)
    return { ...sumOfSamples(parts), from, second, cpu: meanCpu(parts) }
  })
}

/**
 * Returns the length of intervals that have whole rows: that of a row, or the first multiple of it that reaches `secondsMin`. It rounds
 * the jitter of timers away: to whole seconds, or to tenths for shorter rows.
 */
export function stepOf(rowSeconds: number, secondsMin: number): number {
  const own = rowSeconds >= 0.75 ? Math.round(rowSeconds) : Math.max(0.1, Math.round(rowSeconds * 10) / 10)
  return own * Math.max(1, Math.ceil(secondsMin / own - 1e-9))
}

/** Joins a stream of one track's rows into intervals of `stepOf` seconds. It divides none, and keeps only the current interval. */
export class RowJoiner {
  readonly #secondsMin: number
  #first: Row | undefined
  /** Only once the interval has a second row. */
  #sum: RowSum | undefined
  #until = 0

  constructor(secondsMin: number) {
    this.#secondsMin = secondsMin
  }

  /** Takes the next row. Returns the interval that it has completed, if any. */
  add(row: Row): Row | undefined {
    // Timers fire a little late, so a row belongs to the interval that has its middle.
    const middle = (row.from + row.second) / 2
    if (this.#first !== undefined && middle < this.#until) {
      if (this.#sum === undefined) {
        this.#sum = new RowSum()
        this.#sum.add(this.#first)
      }
      this.#sum.add(row)
      return undefined
    }

    const done = this.finish()
    const step = stepOf(row.second - row.from, this.#secondsMin)
    this.#first = row
    this.#until = step * (1 + Math.floor(middle / step))
    return done
  }

  /** Returns the last interval, if any. */
  finish(): Row | undefined {
    const [first, sum] = [this.#first, this.#sum]
    this.#first = undefined
    this.#sum = undefined
    return first && sum ? { ...sum.sample, from: first.from } : first
  }
}

function cursorsOf(tracks: readonly Track[]): Cursor[] {
  const cursors = tracks.map((track, at) => new Cursor(track, (0.5 + at * GOLDEN_RATIO) % 1))
  // A process may stand still in its first row.
  const usualSeconds = lowMedian(cursors.filter(hasMore).map(({ length }) => length))
  for (const cursor of cursors) cursor.usualSeconds ||= usualSeconds
  return cursors
}

function hasMore({ sample }: Cursor): boolean {
  return sample !== undefined
}

/** `earlierUntil`: the end of the rows before these. Returns the end of the last row. */
function* rowsWhile(
  all: readonly Cursor[],
  isOpen: (cursor: Cursor) => boolean,
  earlierUntil: number,
): Generator<TotalRow, number> {
  let last: TotalRow | undefined
  for (let open = all.filter(isOpen); open.length > 0; open = open.filter(isOpen)) {
    const firstEnd = lowest(open.map(({ nextEnd }) => nextEnd))
    const working = open.filter(({ position }) => position <= firstEnd)
    const usualLength = lowMedian(working.map(({ rowSeconds }) => rowSeconds))
    const begin = lowest(open.map(({ position }) => position))
    // A row begins where the one before it ends, unless the agents have ended their warm-ups far apart.
    const overlaps = earlierUntil - begin > OVERLAP_SHARE * usualLength
    const from = Math.max(last?.second ?? (overlaps ? 0 : earlierUntil), begin)

    const usualEnd = lowMedian(working.map(({ nextEnd }) => nextEnd))
    const longerEnds = working.filter((one) => one.hasLongerRows(from, usualLength)).map(({ end }) => end)
    const until = Math.max(from, usualEnd, ...longerEnds)

    const parts = takeUntil(until, SNAP_SHARE * (until - from), open, isOpen)
    // The row ends earlier if the work does.
    const second = parts.reduce((end, part) => Math.max(end, part.second), from)
    const row = Object.assign(sumOfSamples(parts), {
      from,
      second,
      cpu: meanCpu(parts),
      opsOfTracks: all.map(countTaken),
    })
    if (last !== undefined && second - from < ROW_SHARE_MIN * usualLength) {
      const opsOfTracks = last.opsOfTracks.map((ops, at) => ops + (row.opsOfTracks[at] ?? 0))
      last = { ...joinSamples(last, row), from: last.from, cpu: last.cpu, opsOfTracks }
      continue
    }
    if (last !== undefined) yield last
    last = row
  }
  if (last !== undefined) yield last
  return last?.second ?? earlierUntil
}

/** Takes all work up to the second `until`, as copies. A sample that ends within `snap` seconds of it isn't divided. */
function takeUntil(
  until: number,
  snap: number,
  cursors: readonly Cursor[],
  isOpen: (cursor: Cursor) => boolean,
): PerfSample[] {
  const parts: PerfSample[] = []
  for (const cursor of cursors) {
    while (isOpen(cursor)) {
      const { position, end } = cursor
      // A short sample that lies mostly after that second belongs to the next row, however near it ends.
      const isWithin = end <= until + Math.max(0, Math.min(snap, until - position))
      if (!isWithin && position >= until - snap) break
      parts.push(cursor.take(isWithin ? end : until))
    }
  }
  return parts
}

/** Returns the operations that have been taken from a cursor since the last call. */
function countTaken(cursor: Cursor): number {
  const ops = cursor.takenOps
  cursor.takenOps = 0
  return ops
}

/** Reads the samples of one agent, in parts if necessary. Its times are those of the result. */
class Cursor {
  /** Undefined after the last one. */
  sample: PerfSample | undefined
  /** All work before this second has been taken. */
  position: number
  /** Of the sample. */
  end: number
  length = 0
  /** The length of the last sample in which the process didn't stand still. 0 if that is unknown. */
  usualSeconds: number
  takenOps = 0
  #isFirst = true
  readonly #start: number
  readonly #samples: Iterator<PerfSample | Row, undefined>
  readonly #rounding: number

  /** `rounding`: 0..1, and different for each agent. Otherwise the single operations of 1,000 slow agents would all fall into one row. */
  constructor({ start, samples, usualSeconds = 0 }: Track, rounding: number) {
    this.#start = start
    this.#samples = samples[Symbol.iterator]()
    this.#rounding = rounding
    this.usualSeconds = usualSeconds
    this.position = Number.NEGATIVE_INFINITY
    this.end = start
    this.#advance()
  }

  get #stoodStill(): boolean {
    return this.sample !== undefined && stoodStill(this.sample, this.length, this.usualSeconds)
  }

  /** How long this agent would make the next row. While it stood still, its rows would have been empty. */
  get rowSeconds(): number {
    return this.#stoodStill ? this.usualSeconds : this.length
  }

  /** Where this agent would end the next row. If little is left of its sample, that is the likely end of the next one. */
  get nextEnd(): number {
    const { end, position, rowSeconds } = this
    if (end - position < rowSeconds / 2) return end + rowSeconds
    return end - position < 1.5 * rowSeconds ? end : position + rowSeconds
  }

  /** Whether its sample begins at `from`, and was joined more than usual. A single long sample is that of a late or stalled process. */
  hasLongerRows(from: number, usualLength: number): boolean {
    const { length } = this
    if (!isJoinedMore(length, usualLength) || Math.abs(this.end - length - from) > SNAP_SHARE * length) return false
    return this.#isFirst ? this.sample?.histogram !== undefined && !this.#stoodStill : this.usualSeconds > length / 1.4
  }

  /** The work up to `until`, which isn't after the end of the sample. Hosts can't be added up, so it has no `machine`. */
  take(until: number): PerfSample {
    const { position, end, length } = this
    const sample = this.sample as PerfSample
    const shareAt = (second: number): number => {
      if (second >= end) return 1
      return this.#stoodStill ? 0 : Math.max(0, 1 - (end - second) / length)
    }
    const isWhole = until >= end && end - position === length
    const part = isWhole ? sample : partOf(sample, { from: shareAt(position), until: shareAt(until) }, this.#rounding)

    this.takenOps += part.ops
    this.position = until
    if (until >= end) this.#passSample()
    return { ...part, second: until, machine: undefined }
  }

  #passSample(): void {
    const [wasWarm, usualSeconds] = [this.sample?.warm, this.rowSeconds]
    this.#advance()
    // The end of the warm-up may have cut a sample short.
    if (this.sample?.warm === wasWarm) this.usualSeconds = usualSeconds
    else if (this.#isFirst) this.usualSeconds = 0
    this.#isFirst = false
  }

  #advance(): void {
    const next = this.#samples.next().value
    const from = next !== undefined && 'from' in next ? next.from : 0
    this.sample = next
    this.position = Math.max(this.position, this.#start + from)
    this.end = Math.max(this.position, this.#start + (next?.second ?? 0))
    this.length = this.end - this.position
  }
}

/** The parts of a sample have whole counts, which add up to the sample's. Each load is rounded by itself. */
function partOf(sample: PerfSample, shares: Shares, rounding: number): PerfSample {
  const { second, warm, cpu } = sample
  if (shares.until === shares.from) return { ...EMPTY_SAMPLE, second, warm, cpu }
  if (shares.until - shares.from === 1) return sample

  const upTo = (count: number, share: number): number => Math.floor(count * share + rounding)
  const partOfCount = (count: number): number => upTo(count, shares.until) - upTo(count, shares.from)
  const volumeOf = ({ ops, bytes }: Pick<GroupSample, 'ops' | 'bytes'>): Pick<GroupSample, 'ops' | 'bytes'> => {
    const bytesUpTo = (share: number): number => Math.round(bytes * (ops === 0 ? share : upTo(ops, share) / ops))
    return { ops: partOfCount(ops), bytes: bytesUpTo(shares.until) - bytesUpTo(shares.from) }
  }

  const loads = sample.loads?.map((load): LoadSample => {
    const histogram = partOfHistogram(load.histogram, shares, rounding)
    const maxNs = highestIn(histogram, load.maxNs)
    return { ...load, ...volumeOf(load), errors: partOfCount(load.errors), maxNs, histogram }
  })
  const histogram = loads === undefined ? partOfHistogram(sample.histogram, shares, rounding) : histogramOfLoads(loads)
  const tail =
    sample.histogram === undefined
      ? partOfBins(sample, shares)
      : histogram && { maxNs: highestIn(histogram, sample.maxNs ?? 0), histogram }

  const capped = (ns: number, ops: number): number => (ops === 0 ? 0 : Math.min(ns, tail?.maxNs ?? ns))
  const groupOf = (group: GroupSample): GroupSample => {
    const { ops, bytes } = volumeOf(group)
    const [p50Ns, p90Ns, p99Ns] = [capped(group.p50Ns, ops), capped(group.p90Ns, ops), capped(group.p99Ns, ops)]
    // A lower mean in one part would need a higher one in another, or the parts wouldn't give the sample's mean.
    return { ops, bytes, meanNs: ops === 0 ? 0 : group.meanNs, p50Ns, p90Ns, p99Ns }
  }
  const groups = { get: groupOf(sample.get), put: groupOf(sample.put), meta: groupOf(sample.meta) }

  // The operations of samples that were missed are in no group.
  const sumOf = (of: typeof groups, key: 'ops' | 'bytes'): number => of.get[key] + of.put[key] + of.meta[key]
  const missed = volumeOf({ ops: sample.ops - sumOf(sample, 'ops'), bytes: sample.bytes - sumOf(sample, 'bytes') })
  const ops = sumOf(groups, 'ops') + missed.ops
  // Only old samples may have percentiles without a histogram.
  const withPercentiles = sample.histogram === undefined ? ops : 0
  return withTruePercentiles({
    second,
    ops,
    bytes: sumOf(groups, 'bytes') + missed.bytes,
    errors: partOfCount(sample.errors),
    p50Ns: capped(sample.p50Ns, withPercentiles),
    p99Ns: capped(sample.p99Ns, withPercentiles),
    ...groups,
    warm,
    cpu,
    ...tail,
    loads,
  })
}

/** The highest latency that a part of a histogram can have. `maxNs`: that of the whole histogram. */
function highestIn(part: FineHistogram | undefined, maxNs: number): number {
  return part === undefined ? 0 : Math.min(maxNs, cellStartNs(part.first + part.counts.length))
}

/** Samples of format 10 have only bins, and the rows of its logs only a maximum. */
function partOfBins({ maxNs, bins }: PerfSample, shares: Shares): Pick<PerfSample, 'maxNs' | 'bins'> {
  if (maxNs === undefined || bins === undefined) return { maxNs }

  const own = partOfHistogram(bins, shares)
  if (own === undefined) return { maxNs }
  return { maxNs: Math.min(maxNs, BIN_BOUNDS_NS[own.first + own.counts.length - 1] ?? maxNs), bins: own }
}

function meanCpu(parts: readonly PerfSample[]): PerfSample['cpu'] {
  const known = parts.flatMap(({ cpu }) => cpu ?? [])
  if (known.length === 0) return null

  const mean = (key: 'user' | 'system' | 'iowait'): number =>
    known.reduce((sum, cpu) => sum + cpu[key], 0) / known.length
  return { user: mean('user'), system: mean('system'), iowait: mean('iowait') }
}

function lowest(values: readonly number[]): number {
  return values.reduce((low, value) => Math.min(low, value))
}

/** Always one of the values; 0 if there are none. */
function lowMedian(values: readonly number[]): number {
  return Float64Array.from(values).sort()[(values.length - 1) >> 1] ?? 0
}
