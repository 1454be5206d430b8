/** Samples of a running stage, one per second: all operations including the warm-up, by gets, puts and others. */

import { sum } from '../../../shared/numbers.ts'
import { BUCKETS } from '../../../work/objects/sizes.ts'
import { GROUPS } from '../../../work/operations.ts'
import { COARSE_LENGTH } from '../../../work/results/histogram.ts'
import {
  type GroupCounts,
  type Interval,
  intervalOf,
  joinSamplePairs,
  type LoadCounts,
  samplesMax,
} from '../../../work/results/measuring.ts'
import type { Row } from '../../../work/results/rows.ts'
import { joinSamples } from '../../../work/results/rows.ts'
import { addCounts } from '../../../work/results/stats.ts'
import type { PerfSample } from '../../../work/types.ts'
import { type Board, GROUP_OF, onePerThread, SUM, WARM } from '../../lanes/counters/board.ts'
import { warmupOf } from './gauge.ts'
import { HostMeter, type HostReading } from './host.ts'

const NO_COUNTS = new Float64Array(0)

/** What each load has counted so far. */
type Reading = readonly LoadCounts[]

function read(boards: readonly Board[]): Reading {
  const names = boards[0]?.loads ?? []
  if (names.length === 0) return [readLoad('', boards)]
  return names.map((name, at) =>
    readLoad(
      name,
      boards.filter(({ load }) => load === at),
    ),
  )
}

/** `boards`: all that belong to one load. */
function readLoad(name: string, boards: readonly Board[]): LoadCounts {
  const groups = GROUPS.map(() => ({ ops: 0, bytes: 0, ns: 0, errors: 0, counts: NO_COUNTS }))
  const keys = new Set<number>()
  for (const { slotOf } of onePerThread(boards)) {
    for (let key = 0; key < slotOf.length; key++) if (slotOf[key] !== 0) keys.add(key)
  }
  for (const board of boards) {
    for (const key of keys) {
      const slot = board.slotOf[key] ?? 0
      const group = slot === 0 ? undefined : groups[groupOfKey(board, key)]
      if (group === undefined) continue
      const at = (slot - 1) * SUM.LENGTH
      group.ops += board.sums[at + SUM.COUNT] ?? 0
      group.bytes += board.sums[at + SUM.BYTES] ?? 0
      group.ns += board.sums[at + SUM.NS] ?? 0
      group.errors += board.sums[at + SUM.ERRORS] ?? 0
    }
    for (const [at, group] of groups.entries()) {
      group.ops += board.warm[at * WARM.LENGTH + WARM.OPS] ?? 0
      group.bytes += board.warm[at * WARM.LENGTH + WARM.BYTES] ?? 0
      group.ns += board.warm[at * WARM.LENGTH + WARM.NS] ?? 0
    }
  }
  // Most stages use only one group.
  for (const [at, group] of groups.entries()) {
    if (group.ops === 0) continue
    group.counts = new Float64Array(COARSE_LENGTH)
    for (const { coarse } of onePerThread(boards)) addCounts(group.counts, coarse.subarray(at * COARSE_LENGTH))
  }
  // Errors of the warm-up are in no group.
  return { name, groups, errors: sum(groups, ({ errors }) => errors) + warmupOf(boards).errors }
}

/** Returns the position in GROUPS of what a key counts. A board has one key for each size bucket of each row. */
function groupOfKey({ rows }: Board, key: number): number {
  const row = rows[Math.floor(key / BUCKETS)]
  return GROUP_OF[row?.op ?? 0] ?? 0
}

function between(before: Reading, now: Reading): Interval {
  return intervalOf(
    now.map(({ name, groups, errors }, load) => ({
      name,
      groups: groups.map((group, at) => increaseOf(group, before[load]?.groups[at])),
      errors: errors - (before[load]?.errors ?? 0),
    })),
  )
}

/** Counters only grow. */
function increaseOf(now: GroupCounts, before: GroupCounts | undefined): GroupCounts {
  if (before === undefined) return now
  const errors = now.errors - before.errors
  if (before.ops === 0) return { ...now, errors }

  const counts = new Float64Array(COARSE_LENGTH)
  for (let at = 0; at < COARSE_LENGTH; at++) counts[at] = (now.counts[at] as number) - (before.counts[at] as number)
  return { ops: now.ops - before.ops, bytes: now.bytes - before.bytes, ns: now.ns - before.ns, errors, counts }
}

/** A sample and a progress report that are due together share a reading, so that the live view has the rows of the log. Seconds. */
const SAME_READING_SECONDS = 0.02
/** An interval is too short for a sample of its own below this share of the usual length: single operations would distort its rate. */
const SHARE_MIN = 0.9
/** A kept sample only joins the one before it below this share. Timers fire late on a busy host, and that must not cost rows. */
const KEPT_SHARE_MIN = 0.5
/** Because of single operations, an edition joins an unfinished interval that is shorter than this to the one before it. */
const OPEN_SECONDS_MIN = 0.9

export interface PerfLogOptions {
  /** Number of agents in the stage. */
  readonly agents: number
  /** Usual length of an interval. */
  readonly intervalSeconds: number
  readonly warmupSeconds: number
}

interface TimedReading {
  readonly second: number
  readonly lanes: Reading
}

/** The counters of the lanes and of the host at one moment. */
interface Moment {
  readonly lanes: Reading
  readonly host: HostReading
}

/** Makes samples from readings of the counters. A sample belongs either to the warm-up or to the measured time, never to both. */
class Sampler {
  readonly samples: PerfSample[] = []
  readonly #warmupSeconds: number
  readonly #host: HostMeter
  #before: Moment
  /** Where the last sample begins. Null if that sample was joined from others. */
  #beforeLast: Moment | null = null

  constructor(first: Moment, host: HostMeter, warmupSeconds: number) {
    this.#host = host
    this.#warmupSeconds = warmupSeconds
    this.#before = first
  }

  /** The second at which the last sample ends. */
  get until(): number {
    return this.samples.at(-1)?.second ?? 0
  }

  /** Whether the current interval began during the warm-up. */
  get isWarm(): boolean {
    return this.until < this.#warmupSeconds
  }

  /** Ends the current interval. If it is shorter than `secondsMin`, the last sample grows instead. */
  add(second: number, now: Moment, secondsMin: number): void {
    const last = this.samples.at(-1)
    // A stage may end exactly with its warm-up.
    const warm = second <= this.until ? last?.warm === true : this.isWarm
    const from = this.#before
    this.#before = now

    if (second - this.until >= secondsMin || last?.warm !== warm) {
      this.#beforeLast = from
      this.samples.push(this.#sampleOf(from, now, second, warm))
      return
    }
    const longer =
      this.#beforeLast === null
        ? joinSamples(last, this.#sampleOf(from, now, second, warm))
        : this.#sampleOf(this.#beforeLast, now, second, warm)
    this.samples.splice(-1, 1, longer)
  }

  joinPairs(): void {
    this.samples.splice(0, this.samples.length, ...joinSamplePairs(this.samples))
    this.#beforeLast = null
  }

  #sampleOf(from: Moment, to: Moment, second: number, warm: boolean): PerfSample {
    return {
      second: rounded(second),
      ...between(from.lanes, to.lanes),
      warm,
      ...this.#host.between(from.host, to.host),
    }
  }

  /** Counts the host's work in the current interval only from this reading on. */
  beginAt(host: HostReading): void {
    this.#before = { ...this.#before, host }
  }

  /** Another sampler, which begins at the same reading. */
  twin(): Sampler {
    return new Sampler(this.#before, this.#host, this.#warmupSeconds)
  }

  /** The current interval so far. It goes on. */
  peek(second: number, now: Moment): PerfSample {
    return this.#sampleOf(this.#before, now, second, this.isWarm)
  }
}

/**
 * Takes a sample of the lanes' counters for each interval of a stage. If there are too many samples, pairs are joined and intervals become
 * twice as long.
 */
export class PerfLog {
  readonly #boards: readonly Board[]
  readonly #options: PerfLogOptions
  readonly #host: HostMeter
  readonly #samplesMax: number
  /** The samples of the result. */
  readonly #reported: Sampler
  /** Only after `keepAll`: a sample for every interval. It gets the same readings, so its samples add up to those of the result. */
  #kept: { readonly sampler: Sampler; readonly onSample: (sample: Row) => void; from: number } | null = null
  /** A reported sample covers this many intervals, and this many of the next one have ended. */
  #intervalsPerSample = 1
  #intervalsSinceSample = 0
  /** The last reading of a tick or a progress report, and that of the last report. */
  #latest: TimedReading
  #told: TimedReading

  constructor(boards: readonly Board[], options: PerfLogOptions, host: HostMeter = new HostMeter()) {
    this.#host = host
    this.#boards = boards
    this.#options = options
    this.#samplesMax = samplesMax(options.agents)
    this.#latest = { second: 0, lanes: read(boards) }
    this.#told = this.#latest
    this.#reported = new Sampler({ lanes: this.#latest.lanes, host: host.latest }, host, options.warmupSeconds)
  }

  /** Leaves what the host has done so far out of the first sample, because it has only waited for the start. */
  skipWait(): void {
    if (this.#reported.samples.length > 0) return
    const reading = this.#host.restart()
    this.#reported.beginAt(reading)
    this.#kept?.sampler.beginAt(reading)
  }

  #lanesAt(second: number): TimedReading {
    if (second - this.#latest.second > SAME_READING_SECONDS) this.#latest = { second, lanes: read(this.#boards) }
    return this.#latest
  }

  /** Returns what was done since the last call, for a progress report. */
  recent(second: number): Row {
    const [before, now] = [this.#told, this.#lanesAt(second)]
    this.#told = now
    const warm = before.second < this.#options.warmupSeconds
    return {
      ...between(before.lanes, now.lanes),
      from: rounded(before.second),
      second: rounded(now.second),
      warm,
      cpu: null,
    }
  }

  /** `onSample` gets a sample for every interval, however long the stage is. Call it before the first tick. */
  keepAll(onSample: (sample: Row) => void): void {
    this.#kept = { sampler: this.#reported.twin(), onSample, from: 0 }
  }

  /** When the next interval ends, in seconds after the start: intervals are counted anew from the end of the warm-up. */
  next(second: number): number {
    const { intervalSeconds, warmupSeconds } = this.#options
    const from = second < warmupSeconds ? 0 : warmupSeconds
    const end = from + (Math.floor((second - from) / intervalSeconds + 1e-6) + 1) * intervalSeconds
    return second < warmupSeconds ? Math.min(end, warmupSeconds) : end
  }

  /** Called at the end of an interval, `second` seconds after the start. */
  tick(second: number): void {
    const { samples, isWarm } = this.#reported
    const isDue =
      ++this.#intervalsSinceSample >= this.#intervalsPerSample || (isWarm && second >= this.#options.warmupSeconds)
    if (!isDue && this.#kept === null) return

    const now = { lanes: this.#lanesAt(second).lanes, host: this.#host.read() }
    this.#kept?.sampler.add(second, now, KEPT_SHARE_MIN * this.#options.intervalSeconds)
    // The last one may still grow.
    this.#handOver(1)
    if (!isDue) return

    this.#intervalsSinceSample = 0
    this.#reported.add(second, now, SHARE_MIN * this.#intervalsPerSample * this.#options.intervalSeconds)
    if (samples.length < this.#samplesMax) return
    this.#intervalsPerSample *= 2
    this.#reported.joinPairs()
  }

  /** Passes on the kept samples, except for the newest `staying`. */
  #handOver(staying: number): void {
    const kept = this.#kept
    if (kept === null) return

    const { samples } = kept.sampler
    for (const sample of samples.splice(0, samples.length - staying)) {
      kept.onSample({ ...sample, from: kept.from })
      kept.from = sample.second
    }
  }

  /** All samples so far. After hours an interval lasts many seconds, so the unfinished one is among them. */
  soFar(second: number): readonly PerfSample[] {
    const { samples, until } = this.#reported
    // The host is read about once a second anyway.
    const open = this.#reported.peek(second, { lanes: read(this.#boards), host: this.#host.latest })
    if (second - until >= OPEN_SECONDS_MIN) return [...samples, open]
    if (open.ops + open.errors === 0) return [...samples]

    // The edition counts these operations, so its samples must have them too.
    const last = samples.at(-1)
    if (last === undefined) return [open]
    const { cpu, machine } = last
    return samples.with(-1, { ...joinSamples(last, open), second: Math.max(until, open.second), cpu, machine })
  }

  /** Adds the last interval and returns all samples: none for a short stage without operations. */
  finish(second: number): readonly PerfSample[] {
    const { intervalSeconds } = this.#options
    const now = { lanes: read(this.#boards), host: this.#host.read() }
    // The last tick may have come after the end of the load, and before the lanes had counted all of it.
    const end = Math.max(second, this.#reported.until, this.#kept?.sampler.until ?? 0)
    if (end > 0) {
      this.#reported.add(end, now, SHARE_MIN * this.#intervalsPerSample * intervalSeconds)
      this.#kept?.sampler.add(end, now, SHARE_MIN * intervalSeconds)
    }
    this.#handOver(0)

    const { samples } = this.#reported
    return samples.length === 1 && samples[0]?.ops === 0 && samples[0].errors === 0 ? [] : samples
  }
}

/** Drops meaningless digits, because samples are sent to all agents. */
function rounded(value: number): number {
  return Math.round(value * 10_000) / 10_000
}
