/**
 * The samples of all agents together. Agents start and end at different times, and their samples may have different lengths. So each
 * sample counts for the time that it covers, and is divided if that lies in several rows. The rows always add up to the samples. Pure.
 */

import {
  cellStartNs,
  type FineHistogram,
  GOLDEN_RATIO,
  partOfHistogram,
  type Shares,
} from '../../work/results/fine-histogram.ts'
import { BIN_BOUNDS_NS } from '../../work/results/latency-bins.ts'
import { histogramOfLoads, type LoadSample } from '../../work/results/load-samples.ts'
import {
  type GroupSample,
  joinSamples,
  type PerfSample,
  sumOfSamples,
  type Tail,
  tailOfHistogram,
  withTruePercentiles,
} from '../../work/results/measuring.ts'
import type { ToldSample } from '../../work/results/so-far.ts'

/** The samples of one agent. `start`: the second of the total at which its own seconds are 0. */
export interface Track {
  readonly start: number
  readonly samples: Iterable<PerfSample>
}

/** One row of the total. */
export interface TotalSample extends ToldSample {
  /** The operations that each track has in it. */
  readonly opsOfTracks: readonly number[]
}

/** Timers fire a little late. A sample that ends within this share of a row's length from the row's end isn't divided. */
const SNAP_SHARE = 0.02
/** A row that is shorter than this share of its samples joins the one before it: single operations would distort its rate. */
const ROW_SHARE_MIN = 0.5
/** A sample this many times as long as the one before it may be that of a process that stood still. Joined ones only double. */
const STILL_LENGTHS = 3

/**
 * Whether samples of this length were joined once or twice more than those of the `usual` length. That happens to an agent with wider
 * histograms or more loads, because rows are limited by their bytes. Totals and charts then follow the longer rows, so that none is divided.
 */
export function isJoinedMore(length: number, usual: number): boolean {
  return length > 1.4 * usual && length < 4.1 * usual
}

/**
 * Adds up the samples of all agents by the time that they cover, and yields the totals in order. No total mixes samples of the warm-up with
 * those of the measured time, although agents end their warm-ups a moment apart.
 */
export function* totalSamples(tracks: readonly Track[]): Generator<TotalSample> {
  const cursors = tracks.map((track, at) => new Cursor(track, (0.5 + at * GOLDEN_RATIO) % 1))
  yield* rowsWhile(cursors, ({ sample }) => sample?.warm === true)
  yield* rowsWhile(cursors, ({ sample }) => sample !== undefined)
}

function* rowsWhile(all: readonly Cursor[], isOpen: (cursor: Cursor) => boolean): Generator<TotalSample> {
  let last: TotalSample | undefined
  for (let open = all.filter(isOpen); open.length > 0; open = open.filter(isOpen)) {
    const from = Math.max(last?.sample.second ?? 0, lowest(open.map(({ position }) => position)))
    const firstEnd = lowest(open.map(({ nextEnd }) => nextEnd))
    const working = open.filter(({ position }) => position <= firstEnd)
    const usualLength = lowMedian(working.map(({ length }) => length))

    const usualEnd = lowMedian(working.map(({ nextEnd }) => nextEnd))
    const longerEnds = working.filter((one) => one.hasLongerRows(from, usualLength)).map(({ end }) => end)

    const row = rowOf(open, isOpen, from, Math.max(from, usualEnd, ...longerEnds))
    if (last !== undefined && row.second - from < ROW_SHARE_MIN * usualLength) {
      const opsOfTracks = last.opsOfTracks.map((ops, at) => ops + (all[at]?.countTaken() ?? 0))
      last = { from: last.from, sample: { ...joinSamples(last.sample, row), cpu: last.sample.cpu }, opsOfTracks }
      continue
    }
    if (last !== undefined) yield last
    last = { from, sample: row, opsOfTracks: all.map((cursor) => cursor.countTaken()) }
  }
  if (last !== undefined) yield last
}

/** Takes all work up to `until`. The row ends earlier if the work does. */
function rowOf(
  cursors: readonly Cursor[],
  isOpen: (cursor: Cursor) => boolean,
  from: number,
  until: number,
): PerfSample {
  const snap = SNAP_SHARE * (until - from)
  const parts: PerfSample[] = []
  let end = from
  for (const cursor of cursors) {
    while (isOpen(cursor) && (cursor.end <= until + snap || cursor.position < until - snap)) {
      parts.push(cursor.take(cursor.end <= until + snap ? cursor.end : until))
      end = Math.max(end, parts.at(-1)?.second ?? from)
    }
  }
  return { ...sumOfSamples(parts), second: end, cpu: meanCpu(parts) }
}

/** Reads the samples of one agent, in parts if necessary. Its times are those of the total. */
class Cursor {
  /** Undefined after the last one. */
  sample: PerfSample | undefined
  /** All work before this second has been taken. */
  position: number
  /** Of the sample. */
  end: number
  length = 0
  /** That of the sample before it. 0 for the first one. */
  #lengthBefore = 0
  /** The operations of the sample have waited for most of it, so they have all ended at its end. */
  #stoodStill = false
  #takenOps = 0
  readonly #start: number
  readonly #samples: Iterator<PerfSample, undefined>
  readonly #rounding: number

  /** `rounding`: 0..1, and different for each agent. Otherwise the single operations of 1,000 slow agents would all fall into one row. */
  constructor({ start, samples }: Track, rounding: number) {
    this.#start = start
    this.#samples = samples[Symbol.iterator]()
    this.#rounding = rounding
    this.position = start
    this.end = start
    this.#advance()
  }

  /** Where this agent would end the next row. If little is left of its sample, that is the likely end of the next one. */
  get nextEnd(): number {
    return this.end - this.position < this.length / 2 ? this.end + this.length : this.end
  }

  /** Whether its sample begins at `from`, and was joined more than usual. A single long sample is that of a late or stalled process. */
  hasLongerRows(from: number, usualLength: number): boolean {
    const { length } = this
    if (!isJoinedMore(length, usualLength) || Math.abs(this.end - length - from) > SNAP_SHARE * length) return false
    return this.#lengthBefore === 0 ? this.sample?.histogram !== undefined : this.#lengthBefore > length / 1.4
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

    this.#takenOps += part.ops
    this.position = until
    if (until >= end) this.#advance()
    return { ...part, second: until, machine: undefined }
  }

  /** Returns the operations that have been taken since the last call. */
  countTaken(): number {
    const ops = this.#takenOps
    this.#takenOps = 0
    return ops
  }

  #advance(): void {
    this.sample = this.#samples.next().value
    this.end = Math.max(this.position, this.#start + (this.sample?.second ?? 0))

    const length = this.end - this.position
    const isSudden = this.length > 0 && length > STILL_LENGTHS * this.length
    this.#stoodStill = isSudden && (this.sample?.maxNs ?? 0) / 1e9 > length / 2
    this.#lengthBefore = this.length
    this.length = length
  }
}

/** The parts of a sample have whole counts, which add up to the sample's. Each load is rounded by itself. */
function partOf(sample: PerfSample, shares: Shares, rounding: number): PerfSample {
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
      : tailOfHistogram(histogram, highestIn(histogram, sample.maxNs ?? 0))

  const capped = (ns: number, ops: number): number => (ops === 0 ? 0 : Math.min(ns, tail.maxNs ?? ns))
  const groupOf = (group: GroupSample): GroupSample => {
    const { ops, bytes } = volumeOf(group)
    const [p50Ns, p90Ns, p99Ns] = [capped(group.p50Ns, ops), capped(group.p90Ns, ops), capped(group.p99Ns, ops)]
    // A lower mean in one part would need a higher one in another, or the parts wouldn't give the sample's mean.
    return { ops, bytes, meanNs: ops === 0 ? 0 : group.meanNs, p50Ns, p90Ns, p99Ns }
  }
  const groups = { get: groupOf(sample.get), put: groupOf(sample.put), meta: groupOf(sample.meta) }

  // A sample that stands for missed ones has no groups.
  const hasGroups = sample.get.ops + sample.put.ops + sample.meta.ops === sample.ops
  const sumOf = (key: 'ops' | 'bytes'): number => groups.get[key] + groups.put[key] + groups.meta[key]
  const { ops, bytes } = hasGroups && sample.ops > 0 ? { ops: sumOf('ops'), bytes: sumOf('bytes') } : volumeOf(sample)
  // Only old samples may have percentiles without a histogram.
  const withPercentiles = sample.histogram === undefined ? ops : 0
  return withTruePercentiles({
    second: sample.second,
    ops,
    bytes,
    errors: partOfCount(sample.errors),
    p50Ns: capped(sample.p50Ns, withPercentiles),
    p99Ns: capped(sample.p99Ns, withPercentiles),
    ...groups,
    warm: sample.warm,
    cpu: sample.cpu,
    ...tail,
    ...(loads && { loads }),
  })
}

/** The highest latency that a part of a histogram can have. `maxNs`: that of the whole histogram. */
function highestIn(part: FineHistogram | undefined, maxNs: number): number {
  return part === undefined ? 0 : Math.min(maxNs, cellStartNs(part.first + part.counts.length))
}

/** Samples of format 10 have only these bins. */
function partOfBins({ maxNs, bins }: PerfSample, shares: Shares): Tail {
  const own = partOfHistogram(bins, shares)
  if (maxNs === undefined || own === undefined) return {}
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

/** Always one of the values. */
function lowMedian(values: readonly number[]): number {
  return Float64Array.from(values).sort()[(values.length - 1) >> 1] as number
}
