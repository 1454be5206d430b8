/** Adds up the samples of several agents in intervals of one length, for each load by itself. Pure. */

import { medianOf, sum } from '../../../shared/numbers.ts'
import type { FineHistogram } from '../../../work/results/fine-histogram.ts'
import { type LoadSample, OTHER_LOADS } from '../../../work/results/load-samples.ts'

/** In seconds after the start of the iteration's load, as all times here are. */
export interface Time {
  readonly from: number
  readonly until: number
}

/** The work of one agent in one of its rows. */
export interface Sample extends Time {
  readonly ops: number
  readonly bytes: number
  readonly histogram?: FineHistogram | undefined
  readonly loads?: readonly LoadSample[] | undefined
}

/** The work of all agents in one interval. */
export interface Interval extends Time {
  ops: number
  bytes: number
  /** Of the samples whose middle lies in it. */
  readonly histograms: FineHistogram[]
}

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
  /** One list for each process. */
  readonly samples: readonly (readonly Sample[])[]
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
  const all = sampled.samples.flat().filter((sample) => overlapOf(sample, sampled) > 0)
  const names = new Set(all.flatMap(({ loads = [] }) => loads.map(({ name }) => name)))
  if (names.size === 0) return [{ intervals: intervalsOf(sampled), inFlight: sampled.inFlight }]

  names.delete(OTHER_LOADS)
  return [...names].map((name) => {
    const loadIn = ({ loads }: Sample): LoadSample | undefined => loads?.find((one) => one.name === name)
    const samples = sampled.samples.map((own) =>
      own.map((sample) => ({ ops: 0, bytes: 0, ...loadIn(sample), from: sample.from, until: sample.until })),
    )
    const busyNs = sum(
      all.flatMap((sample) => loadIn(sample) ?? []),
      ({ ops, meanNs }) => ops * meanNs,
    )
    const inFlight = Math.min(sampled.inFlight, busyNs / 1e9 / (sampled.until - sampled.from))
    return { name, intervals: intervalsOf({ ...sampled, samples, inFlight }), inFlight }
  })
}

function intervalsOf(sampled: Sampled): Interval[] {
  const seconds = intervalSecondsOf(sampled)
  const length = Math.floor((sampled.until - sampled.from) / seconds + SPOILED_SHARE)
  const intervals = Array.from({ length }, (_, at) => {
    const from = sampled.from + at * seconds
    return { from, until: from + seconds, ops: 0, bytes: 0, histograms: [] as FineHistogram[], waited: 0 }
  })
  const touchedBy = ({ from, until }: Time) =>
    intervals.slice(
      Math.max(0, Math.floor((from - sampled.from) / seconds)),
      Math.max(0, Math.ceil((until - sampled.from) / seconds)),
    )

  for (const sample of sampled.samples.flat()) {
    for (const interval of touchedBy(sample)) {
      const share = overlapOf(sample, interval) / (sample.until - sample.from)
      interval.ops += share * sample.ops
      interval.bytes += share * sample.bytes
    }
    const middle = (sample.from + sample.until) / 2
    if (sample.histogram) intervals[Math.floor((middle - sampled.from) / seconds)]?.histograms.push(sample.histogram)
  }
  for (const wait of sampled.waits) {
    for (const interval of touchedBy(wait)) interval.waited = Math.max(interval.waited, overlapOf(wait, interval))
  }

  return intervals.filter(({ waited }) => waited <= SPOILED_SHARE * seconds)
}

/** A whole number of samples, in which most lanes end an operation. Otherwise large objects would leave intervals empty. */
function intervalSecondsOf(sampled: Sampled): number {
  const within = sampled.samples.map((own) => own.filter((sample) => overlapOf(sample, sampled) > 0))
  const lengths = within.map((own) => medianOf(own.map(({ from, until }) => until - from)))
  // Timers fire a little late, but the samples keep to their schedule.
  const sampleSeconds = Math.max(1, Math.round(10 * Math.max(...lengths)) / 10)

  const latency = (sampled.inFlight * (sampled.until - sampled.from)) / sum(within.flat(), ({ ops }) => ops)
  return sampleSeconds * Math.max(1, Math.round(latency / sampleSeconds) || 1)
}
