/**
 * The times of an iteration in which the agents asked for the same load, and what they did in these times. Only there does a change of
 * the rate say something about the storage. Pure.
 */

import { type IterationOutline, isSlowAnswer } from '../../../criteria/mod.ts'
import { medianOf, sum } from '../../../shared/numbers.ts'
import type { PerfSample } from '../../../work/results/measuring.ts'
import type { Span } from '../../../work/results/spans.ts'
import type { StageResult } from '../../../work/types.ts'
import { type AgentStage, figuredProcesses, type StageRecord } from '../../reports/plan-record.ts'
import { knownSpanOf } from '../../reports/processes.ts'
import { INTERVALS_MIN } from './rate-change.ts'

/** In seconds after the start of the iteration's load, as all times here are. */
interface Time {
  readonly from: number
  readonly until: number
}

/** The work of all agents in one interval. */
export interface Interval extends Time {
  ops: number
  bytes: number
}

export interface EvenLoad {
  /** They have one length. Those with a pause or an outage are left out. */
  readonly intervals: readonly Interval[]
  /** The mean number of operations that ran at once. */
  readonly inFlight: number
  /** An agent was lost before it began. */
  readonly followsLoss: boolean
}

interface Process {
  readonly result: StageResult
  /** The second from which its own times count. */
  readonly start: number
  readonly working: Time
  /** When all its lanes were at work and measured. */
  readonly even: Time
  /** Its pauses and outages. */
  readonly waits: readonly Time[]
}

/** An interval is left out if more than this share of it lies in a pause. The last one may lack as much. */
const SPOILED_SHARE = 0.1

/**
 * Cuts an iteration into the periods in which the agents asked for a constant load, the earliest first, each with the work done in equal
 * intervals. A new period begins whenever an agent comes or goes. Short periods are left out.
 */
export function evenLoadsIn(stage: StageRecord, planned: IterationOutline | undefined): EvenLoad[] {
  const reports = figuredProcesses(stage).filter(({ result }) => result.perf.length > 0)
  const startAt = Math.min(...reports.filter(({ isOffsetUnknown }) => !isOffsetUnknown).map(startOf))
  const processes = reports.map((one) =>
    processOf(one.result, one.isOffsetUnknown ? 0 : (startOf(one) - startAt) / 1000, planned),
  )
  // An agent that was lost before its first edition has no report.
  const losses = (stage.decision?.excluded ?? [])
    .flatMap(({ lostAt }) => (lostAt === undefined ? [] : (lostAt - startAt) / 1000))
    .filter((second) => second > 0)

  const end = endOf(processes, planned)
  const events = processes.flatMap(({ working, even }) => [working.from, working.until, even.from, even.until])
  const bounds = [...new Set([...events, ...losses].map((second) => Math.min(second, end)))].sort((a, b) => a - b)

  return bounds.flatMap((until, at): EvenLoad | [] => {
    const from = bounds[at - 1] ?? until
    if (until - from < INTERVALS_MIN - 1) return []

    const working = processes.filter((one) => overlapOf(one.working, { from, until }) > 0)
    if (working.length === 0 || working.some(({ even }) => even.from > from || even.until < until)) return []

    const inFlight = sum(working, ({ result }) => inFlightOf(result))
    const followsLoss = losses.some((second) => second <= from)
    return { intervals: intervalsOf(working, { from, until }, inFlight), inFlight, followsLoss }
  })
}

function startOf({ result, offsetMs }: AgentStage): number {
  return result.startedAt + offsetMs
}

function processOf(result: StageResult, start: number, planned: IterationOutline | undefined): Process {
  const timeOf = ({ fromMs, ms }: Span): Time => ({ from: start + fromMs / 1000, until: start + (fromMs + ms) / 1000 })
  const { fromMs, untilMs } = knownSpanOf(result)
  const working = timeOf({ fromMs, ms: untilMs - fromMs })
  const measuredFrom = Math.max(working.from, start + (result.perf.findLast(({ warm }) => warm)?.second ?? 0))

  // The sections of a program may begin and end at different times.
  const parts = (result.parts ?? []).map(({ afterMs, ms }) => timeOf({ fromMs: afterMs, ms }))
  const even = {
    from: Math.max(measuredFrom, ...parts.map(({ from }) => from)),
    until: Math.min(
      working.until,
      start + (planned?.expectedSeconds ?? Number.POSITIVE_INFINITY),
      measuredFrom + secondsWithAllLanes(result, planned),
      ...parts.map(({ until }) => until),
    ),
  }

  const outages = (result.partialOutages ?? []).filter((one) => !isSlowAnswer({ isOpen: false, ...one }))
  return { result, start, working, even, waits: [...(result.pauses ?? []), ...outages].map(timeOf) }
}

/** In a load with a count, lanes end one after another, and the rate falls with them. */
function secondsWithAllLanes(result: StageResult, planned: IterationOutline | undefined): number {
  if (result.firstLaneDoneSeconds > 0) return result.firstLaneDoneSeconds

  // No lane of an edition has ended yet. A program doesn't say when its threads end, so only a time limit shows that all went on.
  const isTimed = planned?.timesItself ? result.parts !== undefined : typeof planned?.expectedSeconds === 'number'
  const isRunning = result.soFar !== undefined && result.parts === undefined
  return isTimed || isRunning ? Number.POSITIVE_INFINITY : 0
}

/** The timeline tells what follows a command. A fixed rate makes up for a pause, so it is higher for a while after that. */
function endOf(processes: readonly Process[], planned: IterationOutline | undefined): number {
  const commands = (planned?.actions ?? []).map(({ atMs }) => atMs / 1000)
  const paced = processes.filter(({ result }) => result.measuring.latencyFrom === 'intended_start')
  return Math.min(...commands, ...paced.map(({ waits }) => Math.min(...waits.map(({ from }) => from))))
}

function inFlightOf({ stats, seconds, measuring }: StageResult): number {
  return Math.min(measuring.lanes, sum(stats, ({ totalNs }) => totalNs) / 1e9 / seconds || 0)
}

function overlapOf(a: Time, b: Time): number {
  return Math.max(0, Math.min(a.until, b.until) - Math.max(a.from, b.from))
}

function intervalsOf(processes: readonly Process[], time: Time, inFlight: number): Interval[] {
  const samples = processes.map(samplesOf)
  const seconds = intervalSecondsOf(samples, time, inFlight)
  const intervals = Array.from({ length: Math.floor((time.until - time.from) / seconds + SPOILED_SHARE) }, (_, at) => {
    const from = time.from + at * seconds
    return { from, until: from + seconds, ops: 0, bytes: 0, waited: 0 }
  })
  const touchedBy = ({ from, until }: Time) =>
    intervals.slice(
      Math.max(0, Math.floor((from - time.from) / seconds)),
      Math.max(0, Math.ceil((until - time.from) / seconds)),
    )

  for (const sample of samples.flat()) {
    for (const interval of touchedBy(sample)) {
      const share = overlapOf(sample, interval) / (sample.until - sample.from)
      interval.ops += share * sample.ops
      interval.bytes += share * sample.bytes
    }
  }
  for (const wait of processes.flatMap(({ waits }) => waits)) {
    for (const interval of touchedBy(wait)) interval.waited = Math.max(interval.waited, overlapOf(wait, interval))
  }

  return intervals.filter(({ waited }) => waited <= SPOILED_SHARE * seconds)
}

function samplesOf({ result: { perf }, start }: Process): Interval[] {
  const intervalOf = ({ second, ops, bytes }: PerfSample, at: number): Interval => ({
    from: start + (perf[at - 1]?.second ?? 0),
    until: start + second,
    ops,
    bytes,
  })
  return perf.map(intervalOf).filter(({ from, until }) => until > from)
}

/** A whole number of samples, in which most lanes end an operation. Otherwise large objects would leave intervals empty. */
function intervalSecondsOf(samples: readonly (readonly Interval[])[], time: Time, inFlight: number): number {
  const within = samples.map((own) => own.filter((sample) => overlapOf(sample, time) > 0))
  const lengths = within.map((own) => medianOf(own.map(({ from, until }) => until - from)))
  // Timers fire a little late, but the samples keep to their schedule.
  const sampleSeconds = Math.max(1, Math.round(10 * Math.max(...lengths)) / 10)

  const latency = (inFlight * (time.until - time.from)) / sum(within.flat(), ({ ops }) => ops)
  return sampleSeconds * Math.max(1, Math.round(latency / sampleSeconds) || 1)
}
