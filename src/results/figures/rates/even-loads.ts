/**
 * The times of an iteration in which the agents asked for the same load, and what they did in these times. Only there does a change of
 * the rate or the latency say something about the storage. Pure.
 */

import {
  FINDINGS,
  type IterationOutline,
  isMeasurement,
  isSlowAnswer,
  type KindValues,
  type StageSummary,
} from '../../../criteria/mod.ts'
import { sum } from '../../../shared/numbers.ts'
import type { Span } from '../../../work/results/spans.ts'
import type { StageResult } from '../../../work/types.ts'
import { type AgentStage, figuredProcesses, type StageRecord } from '../../reports/plan-record.ts'
import { knownSpanOf } from '../../reports/processes.ts'
import { overlapOf, type Sampled, type Time } from './intervals.ts'
import { INTERVALS_MIN } from './rate-change.ts'

export type Facts = KindValues & Pick<StageSummary, 'ops'>

/** A time in which the same processes worked with all their lanes. */
export interface EvenLoad extends Time {
  /** The Unix time from which the seconds count, on the leader's clock, ms. */
  readonly startAt: number
  readonly processes: readonly Process[]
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
  /** Its pauses and outages, with the time in which it made up for them. */
  readonly waits: readonly Time[]
}

/** A fixed rate makes up for a pause, so its rate and its latencies are higher for up to this many times its length after it. */
const BACKLOG_FACTOR = 3

/** Tells whether the agents ask for a constant load in an iteration. `type`: the kind of its stage. */
export function hasEvenLoad(
  stage: StageRecord,
  facts: Facts,
  type: string,
  planned: IterationOutline | undefined,
): boolean {
  // Older formats don't say when a lost agent has worked.
  if (planned?.role === 'setup' || !isMeasurement(facts)) return false
  if (FINDINGS.some((kind) => kind.setsOwnPace?.(facts, type))) return false

  // From then on, the load is another one.
  return !figuredProcesses(stage).some(({ result }) =>
    result.diagnostics?.some(({ code }) => code === 'OBJECTS_RAN_OUT'),
  )
}

/**
 * Cuts an iteration into the periods in which the agents asked for a constant load, the earliest first. A new period begins whenever an
 * agent comes or goes. Short periods are left out.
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

  const events = processes.flatMap(({ working, even }) => [working.from, working.until, even.from, even.until])
  const bounds = [...new Set([...events, ...losses])].sort((a, b) => a - b)

  return bounds.flatMap((until, at): EvenLoad | [] => {
    const from = bounds[at - 1] ?? until
    if (until - from < INTERVALS_MIN - 1) return []

    const working = processes.filter((one) => overlapOf(one.working, { from, until }) > 0)
    if (working.length === 0 || working.some(({ even }) => even.from > from || even.until < until)) return []

    const inFlight = sum(working, ({ result }) => inFlightOf(result))
    const followsLoss = losses.some((second) => second <= from)
    return { from, until, startAt, processes: working, inFlight, followsLoss }
  })
}

/** Returns the samples of a period, and the times in it that a pause or an outage has affected. */
export function sampledIn({ from, until, processes, inFlight }: EvenLoad): Sampled {
  const tracks = processes.map(({ start, result }) => ({ start, samples: result.perf }))
  return { from, until, inFlight, tracks, waits: processes.flatMap(({ waits }) => waits) }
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
  const factor = result.measuring.latencyFrom === 'intended_start' ? 1 + BACKLOG_FACTOR : 1
  const waits = [...(result.pauses ?? []), ...outages].map(({ fromMs, ms }) => timeOf({ fromMs, ms: factor * ms }))
  return { result, start, working, even, waits }
}

/** In a load with a count, lanes end one after another, and the rate falls with them. */
function secondsWithAllLanes(result: StageResult, planned: IterationOutline | undefined): number {
  if (result.firstLaneDoneSeconds > 0) return result.firstLaneDoneSeconds

  // No lane of an edition has ended yet. A program doesn't say when its threads end, so only a time limit shows that all went on.
  const isTimed = planned?.timesItself ? result.parts !== undefined : typeof planned?.expectedSeconds === 'number'
  const isRunning = result.soFar !== undefined && result.parts === undefined
  return isTimed || isRunning ? Number.POSITIVE_INFINITY : 0
}

function inFlightOf({ stats, seconds, measuring }: StageResult): number {
  return Math.min(measuring.lanes, sum(stats, ({ totalNs }) => totalNs) / 1e9 / seconds || 0)
}
