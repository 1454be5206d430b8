/** Adds up the samples of several agents in intervals of one length, for each load by itself. Pure. */

import { medianOf } from '../../../shared/numbers.ts'
import { OTHER_LOADS } from '../../../work/results/load-samples.ts'
import { rowsBetween, type Track } from '../../../work/results/row-cuts.ts'
import { loadLinesOf, workIn } from '../../../work/results/row-lines.ts'
import { type PerfSample, sumOfSamples, workOf } from '../../../work/results/rows.ts'
import type { SummedWork } from '../../../work/results/work-sum.ts'

/** In seconds after the start of the iteration's load, as all times here are. */
export interface Time {
  readonly from: number
  readonly until: number
}

/** The work of all agents in one interval. */
export type Interval = Time & SummedWork

/** The course of one load. */
export interface Series {
  /** Only if the stage has several loads. */
  readonly name?: string
  /** They have one length. Those with a pause or an outage are left out. */
  readonly intervals: readonly Interval[]
  /** The mean number of operations that ran at once. */
  readonly inFlight: number
}

/** What some agents did in a time in which they asked for the same load. */
export interface Sampled extends Time {
  /** One for each process. */
  readonly tracks: readonly (Track & { readonly samples: readonly PerfSample[] })[]
  /** The times that say nothing about the usual load, such as pauses. */
  readonly waits: readonly Time[]
  readonly inFlight: number
}

/** An interval is left out if more than this share of it lies in a pause. The last one may lack as much. */
const SPOILED_SHARE = 0.1

export function overlapOf(a: Time, b: Time): number {
  return Math.max(0, Math.min(a.until, b.until) - Math.max(a.from, b.from))
}

/** Returns a series for each load. The loads that share one entry of the samples get none, because that would blend them. */
export function seriesIn(sampled: Sampled): Series[] {
  const whole = sumOfSamples(rowsBetween([sampled.from, sampled.until], sampled.tracks))
  const lines = loadLinesOf(whole)
  if (lines.length === 0) return [seriesOf(sampled, whole, workOf)]

  return lines
    .filter(({ name }) => name !== OTHER_LOADS)
    .map((line) => {
      const { ops, meanNs } = workIn(whole, line)
      const inFlight = Math.min(sampled.inFlight, (ops * meanNs) / 1e9 / (sampled.until - sampled.from))
      return { name: line.name, ...seriesOf({ ...sampled, inFlight }, whole, (row) => workIn(row, line)) }
    })
}

/** `whole`: the sum of the time. `workOfLoad` gives the part of a row that belongs to the series. */
function seriesOf(sampled: Sampled, whole: PerfSample, workOfLoad: (row: PerfSample) => SummedWork): Series {
  const { from, until, inFlight, tracks, waits } = sampled
  const seconds = intervalSecondsOf(sampled, workOfLoad(whole).ops)
  const length = Math.floor((until - from) / seconds + SPOILED_SHARE)
  const edges = Array.from({ length: length + 1 }, (_, at) => from + at * seconds)
  const intervals = rowsBetween(edges, tracks).map((row) => ({ ...workOfLoad(row), from: row.from, until: row.second }))

  const spoiled = new Set<Interval>()
  for (const wait of waits) {
    const [first, end] = [Math.floor((wait.from - from) / seconds), Math.ceil((wait.until - from) / seconds)]
    for (const interval of intervals.slice(Math.max(0, first), Math.max(0, end))) {
      if (overlapOf(wait, interval) > SPOILED_SHARE * seconds) spoiled.add(interval)
    }
  }
  return { intervals: intervals.filter((interval) => !spoiled.has(interval)), inFlight }
}

/** A whole number of samples, in which most lanes end an operation. Otherwise large objects would leave intervals empty. */
function intervalSecondsOf(sampled: Sampled, ops: number): number {
  const lengths = sampled.tracks.map(({ start, samples }) => {
    const times = samples.map(({ second }, at) => ({
      from: start + (samples[at - 1]?.second ?? 0),
      until: start + second,
    }))
    return medianOf(times.filter((time) => overlapOf(time, sampled) > 0).map(({ from, until }) => until - from))
  })
  // Timers fire a little late, but the samples keep to their schedule.
  const sampleSeconds = Math.max(1, Math.round(10 * Math.max(...lengths)) / 10)

  const latency = (sampled.inFlight * (sampled.until - sampled.from)) / ops
  return sampleSeconds * Math.max(1, Math.round(latency / sampleSeconds) || 1)
}
