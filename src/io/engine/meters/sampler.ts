/** Turns readings of the counters into a series of samples. Each sample begins where the one before it ends. */

import { joinSamplePairs } from '../../../work/results/measuring.ts'
import { joinSamples, type Row } from '../../../work/results/rows.ts'
import type { PerfSample } from '../../../work/types.ts'
import type { HostMeter, HostReading } from './host.ts'
import { type LaneCounts, workBetween } from './lane-counts.ts'

/** The counters of the lanes and of the host at one moment. */
export interface Counters {
  readonly lanes: LaneCounts
  readonly host: HostReading
}

/** A sample belongs either to the warm-up or to the measured time, never to both. */
export class Sampler {
  readonly samples: PerfSample[] = []
  readonly #warmupSeconds: number
  readonly #host: HostMeter
  /** Where the current interval begins. */
  #before: Counters
  /** Where the last sample begins. Null if that sample was joined from others. */
  #beforeLast: Counters | null = null

  constructor(first: Counters, host: HostMeter, warmupSeconds: number) {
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

  /** Ends the current interval at `second`. If it is shorter than `secondsMin`, the last sample grows instead. */
  add(second: number, now: Counters, secondsMin: number): void {
    const last = this.samples.at(-1)
    // A stage may end exactly with its warm-up.
    const warm = second <= this.until ? last?.warm === true : this.isWarm
    const sampleSince = (from: Counters): PerfSample => this.#sampleOf(from, now, second, warm)

    if (second - this.until >= secondsMin || last?.warm !== warm) {
      this.samples.push(sampleSince(this.#before))
      this.#beforeLast = this.#before
    } else {
      // Readings give exact percentiles, which joined samples can't.
      const from = this.#beforeLast
      this.samples.splice(-1, 1, from === null ? joinSamples(last, sampleSince(this.#before)) : sampleSince(from))
    }
    this.#before = now
  }

  /** Halves the number of samples. */
  joinPairs(): void {
    this.samples.splice(0, this.samples.length, ...joinSamplePairs(this.samples))
    this.#beforeLast = null
  }

  /** Counts the host's work in the current interval only from this reading on. */
  countHostFrom(host: HostReading): void {
    this.#before = { ...this.#before, host }
  }

  /** Returns a sample of the current interval so far, without ending it. */
  peek(second: number, now: Counters): PerfSample {
    return this.#sampleOf(this.#before, now, second, this.isWarm)
  }

  #sampleOf(from: Counters, to: Counters, second: number, warm: boolean): PerfSample {
    const ofHost = this.#host.between(from.host, to.host)
    return { second: roundedSecond(second), ...workBetween(from.lanes, to.lanes), warm, ...ofHost }
  }
}

/** A sampler that passes its samples on as rows, instead of collecting them. */
export class RowSampler extends Sampler {
  readonly #onRow: (row: Row) => void
  #passedUntil = 0

  constructor(first: Counters, host: HostMeter, warmupSeconds: number, onRow: (row: Row) => void) {
    super(first, host, warmupSeconds)
    this.#onRow = onRow
  }

  /** Passes on all samples, but keeps this many of the newest. */
  passOn({ keeping }: { readonly keeping: number }): void {
    for (const sample of this.samples.splice(0, this.samples.length - keeping)) {
      this.#onRow({ ...sample, from: this.#passedUntil })
      this.#passedUntil = sample.second
    }
  }
}

/** Drops meaningless digits, because samples are sent to all agents. */
export function roundedSecond(second: number): number {
  return Math.round(second * 10_000) / 10_000
}
