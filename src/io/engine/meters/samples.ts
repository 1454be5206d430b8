/**
 * Samples a running stage, usually once a second. The same readings of the counters serve three purposes:
 *
 * - The result has a bounded number of samples. Whenever it is full, pairs of samples are joined, and intervals become twice as long.
 * - The result folder gets a row for every interval, however long the stage is: see `keepAll`.
 * - A progress report gets what was done since the report before: see `recent`.
 *
 * All times are seconds after the start of the stage.
 */

import { samplesMax } from '../../../work/results/measuring.ts'
import { joinSamples, type Row } from '../../../work/results/rows.ts'
import type { PerfSample } from '../../../work/types.ts'
import type { Board } from '../../lanes/counters/board.ts'
import { HostMeter } from './host.ts'
import { type LaneCounts, readLanes, workBetween } from './lane-counts.ts'
import { type Counters, RowSampler, roundedSecond, Sampler } from './sampler.ts'

/** A sample and a progress report that are due together share a reading, so that the live view has the rows of the log. Seconds. */
const SAME_READING_SECONDS = 0.02
/** An interval is too short for a sample of its own below this share of the usual length: single operations would distort its rate. */
const SAMPLE_SHARE_MIN = 0.9
/** The same for a row of the result folder. Timers fire late on a busy host, and that must not cost rows. */
const ROW_SHARE_MIN = 0.5
/** The same, in seconds, for the unfinished interval at the end of an edition. A shorter one is joined to the sample before it. */
const OPEN_SECONDS_MIN = 0.9

export interface PerfLogOptions {
  /** Number of agents in the stage. */
  readonly agents: number
  /** Usual length of an interval. */
  readonly intervalSeconds: number
  readonly warmupSeconds: number
}

interface LanesAtSecond {
  readonly second: number
  readonly lanes: LaneCounts
}

/** Call `tick` at each time that `next` gives, and `finish` at the end. */
export class PerfLog {
  readonly #boards: readonly Board[]
  readonly #options: PerfLogOptions
  readonly #host: HostMeter
  /** The counters before the start. */
  readonly #first: Counters
  readonly #resultSampler: Sampler
  /** Doubles whenever the result is full. */
  #intervalsPerSample = 1
  #intervalsSinceSample = 0
  /** Only after `keepAll`. */
  #folderSampler: RowSampler | undefined
  #lastReading: LanesAtSecond
  #lastProgress: LanesAtSecond

  constructor(boards: readonly Board[], options: PerfLogOptions, host: HostMeter = new HostMeter()) {
    this.#host = host
    this.#boards = boards
    this.#options = options
    this.#first = { lanes: readLanes(boards), host: host.latest }
    this.#resultSampler = new Sampler(this.#first, host, options.warmupSeconds)
    this.#lastReading = { second: 0, lanes: this.#first.lanes }
    this.#lastProgress = this.#lastReading
  }

  /** Passes a row for every interval to `onRow`. Call it before the start. */
  keepAll(onRow: (row: Row) => void): void {
    this.#folderSampler = new RowSampler(this.#first, this.#host, this.#options.warmupSeconds, onRow)
  }

  /** Leaves what the host has done so far out of the first sample, because it has only waited for the start. */
  skipWait(): void {
    if (this.#resultSampler.samples.length > 0) return
    const reading = this.#host.restart()
    this.#resultSampler.countHostFrom(reading)
    this.#folderSampler?.countHostFrom(reading)
  }

  /** Returns what was done since the last call, for a progress report. */
  recent(second: number): Row {
    const before = this.#lastProgress
    const now = this.#readAt(second)
    this.#lastProgress = now

    const warm = before.second < this.#options.warmupSeconds
    const work = workBetween(before.lanes, now.lanes)
    return { ...work, from: roundedSecond(before.second), second: roundedSecond(now.second), warm, cpu: null }
  }

  #readAt(second: number): LanesAtSecond {
    const isOld = second - this.#lastReading.second > SAME_READING_SECONDS
    if (isOld) this.#lastReading = { second, lanes: readLanes(this.#boards) }
    return this.#lastReading
  }

  /** When the next interval ends, in seconds after the start: intervals are counted anew from the end of the warm-up. */
  next(second: number): number {
    const { intervalSeconds, warmupSeconds } = this.#options
    const from = second < warmupSeconds ? 0 : warmupSeconds
    // The 1e-6 keeps a rounding error from losing a whole interval.
    const endedIntervals = Math.floor((second - from) / intervalSeconds + 1e-6)
    const end = from + (endedIntervals + 1) * intervalSeconds
    return second < warmupSeconds ? Math.min(end, warmupSeconds) : end
  }

  /** Ends an interval. */
  tick(second: number): void {
    const { agents, intervalSeconds, warmupSeconds } = this.#options
    this.#intervalsSinceSample++
    const endsWarmup = this.#resultSampler.isWarm && second >= warmupSeconds
    const endsSample = endsWarmup || this.#intervalsSinceSample >= this.#intervalsPerSample
    if (!endsSample && this.#folderSampler === undefined) return

    const now = { lanes: this.#readAt(second).lanes, host: this.#host.read() }
    this.#folderSampler?.add(second, now, ROW_SHARE_MIN * intervalSeconds)
    // The last row may still grow.
    this.#folderSampler?.passOn({ keeping: 1 })
    if (!endsSample) return

    this.#intervalsSinceSample = 0
    this.#resultSampler.add(second, now, SAMPLE_SHARE_MIN * this.#intervalsPerSample * intervalSeconds)
    if (this.#resultSampler.samples.length >= samplesMax(agents)) {
      this.#intervalsPerSample *= 2
      this.#resultSampler.joinPairs()
    }
  }

  /** Returns all samples so far, for an edition. They include the unfinished one, because after hours a sample lasts many seconds. */
  soFar(second: number): readonly PerfSample[] {
    const { samples, until } = this.#resultSampler
    // The host is read about once a second anyway.
    const open = this.#resultSampler.peek(second, { lanes: readLanes(this.#boards), host: this.#host.latest })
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
    const now = { lanes: readLanes(this.#boards), host: this.#host.read() }
    // The last tick may have come after the end of the load, and before the lanes had counted all of it.
    const end = Math.max(second, this.#resultSampler.until, this.#folderSampler?.until ?? 0)
    if (end > 0) {
      this.#resultSampler.add(end, now, SAMPLE_SHARE_MIN * this.#intervalsPerSample * intervalSeconds)
      this.#folderSampler?.add(end, now, SAMPLE_SHARE_MIN * intervalSeconds)
    }
    this.#folderSampler?.passOn({ keeping: 0 })

    const { samples } = this.#resultSampler
    const didNothing = samples.every(({ ops, errors }) => ops + errors === 0)
    return samples.length === 1 && didNothing ? [] : samples
  }
}
