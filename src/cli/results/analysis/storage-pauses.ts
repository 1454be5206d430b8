/** Joins the pauses of the storage that all agents saw in one iteration, and describes them. Pure. */

import { type Pause, transferOf } from '../../../io/mod.ts'
import { diagnose, diagnosed, type StageDiagnostic, type StageSummary, tenths } from '../../model/mod.ts'
import { listed } from '../../shared/format.ts'
import type { AgentStage } from './record.ts'

type Facts = Pick<StageSummary, 'watchesPauses' | 'pauses' | 'longestPauseMs'>
type JoinedPause = StageSummary['pauses'][number]

/** Pauses that get a sentence: the longest ones. */
const SENTENCES_MAX = 5
/** The rate is back when it reaches this share of the median rate before the pause. */
const BACK_SHARE = 0.8

export function pausesOf(figured: readonly AgentStage[]): Facts {
  const own = figured.flatMap(({ agent, result }) => (result.pauses ?? []).map((pause) => ({ ...pause, agent })))
  const pauses = [...Map.groupBy(own, ({ op }) => op).values()].flatMap(overlapping).map((group): JoinedPause => {
    const { op, fromMs, ms } = longestOf(group)
    const agents = [...new Set(group.map(({ agent }) => agent))].sort()
    return { agents, op, fromMs, ms, isOpen: group.some(({ isOpen }) => isOpen) }
  })
  return {
    // An agent that worked without watching may have had the longest pause.
    watchesPauses: figured.some(watches) && figured.every((one) => watches(one) || one.result.stats.length === 0),
    pauses: pauses.sort((a, b) => a.fromMs - b.fromMs),
    longestPauseMs: Math.max(0, ...pauses.map(({ ms }) => ms)),
  }
}

function watches({ result }: AgentStage): boolean {
  return result.pauses !== undefined
}

type Span = Pick<Pause, 'fromMs' | 'ms'>

/** Groups of spans that have a moment in common. Edges are inexact, so a span must begin before the middle of the others. */
function overlapping<T extends Span>(spans: readonly T[]): [T, ...T[]][] {
  const groups: [T, ...T[]][] = []
  for (const span of spans.toSorted((a, b) => a.fromMs - b.fromMs)) {
    const last = groups.at(-1)
    if (last?.every(({ fromMs, ms }) => span.fromMs < fromMs + ms / 2)) last.push(span)
    else groups.push([span])
  }
  return groups
}

function longestOf<T extends Span>(group: readonly [T, ...T[]]): T {
  return group.reduce((longest, one) => (one.ms > longest.ms ? one : longest))
}

export function pauseDiagnostics(
  facts: Facts & Pick<StageSummary, 'ops'>,
  figured: readonly AgentStage[],
): StageDiagnostic[] {
  const groups = overlapping(facts.pauses)
  const told = groups.toSorted((a, b) => longestOf(b).ms - longestOf(a).ms).slice(0, SENTENCES_MAX)
  const found = groups.filter((group) => told.includes(group)).map((group) => describePause(group, facts, figured))
  if (groups.length > told.length) found.push(diagnose('MORE_PAUSES', { count: groups.length - told.length }))
  return found
}

function describePause(
  group: readonly [JoinedPause, ...JoinedPause[]],
  { ops }: Pick<StageSummary, 'ops'>,
  figured: readonly AgentStage[],
): StageDiagnostic {
  const pause = longestOf(group)
  const paused = [...new Set(group.map(({ op }) => op))]
  const agents = [...new Set(group.flatMap((one) => one.agents))].sort()
  const affected = figured.filter(({ agent }) => agents.includes(agent))
  const going = ops.filter(({ op }) => !paused.includes(op) && wentOn(op, pause, affected)).map(({ op }) => `${op}s`)
  const backMs = rateBackMs(pause, figured)
  const isOpen = group.some((one) => one.isOpen)
  const back = backMs === null ? '' : `. The rate was back after ${Math.round(backMs / 1000)} s`
  const { result, offsetMs = 0 } = affected[0] ?? {}
  const values = {
    ops: paused.join(' or '),
    seconds: tenths(pause.ms),
    from: tenths(pause.fromMs),
    time: new Date((result?.startedAt ?? 0) + offsetMs + pause.fromMs).toISOString().slice(11, 19),
    rest:
      (going.length === 0 ? '' : `; ${listed(going)} continued`) +
      (isOpen ? '. The stage ended during this pause' : back),
  }
  const isEverywhere = agents.length === figured.length && agents.length > 1
  return diagnosed('PAUSED', values, agents, isEverywhere ? 'any agent' : agents.join(', '))
}

/** Whether these operations succeeded in a sample that lies within the pause, or else in its middle. */
function wentOn(op: string, { fromMs, ms }: Span, agents: readonly AgentStage[]): boolean {
  const group = transferOf(op)
  return agents.some(({ result: { perf } }) =>
    perf.some((sample, at) => {
      const isWithin = (perf[at - 1]?.second ?? 0) * 1000 >= fromMs && sample.second * 1000 <= fromMs + ms
      return isWithin && group !== undefined && sample[group].ops > 0
    }),
  )
}

/** From the start of the pause until all agents had their earlier rate again. Null if that is unknown, or never happened. */
function rateBackMs({ fromMs, ms }: Span, agents: readonly AgentStage[]): number | null {
  const times = agents.map(({ result: { perf } }) => {
    const rates = perf.map(({ second, ops }, at) => ({
      untilMs: second * 1000,
      rate: ops / (second - (perf[at - 1]?.second ?? 0)),
    }))
    const before = rates.flatMap(({ untilMs, rate }) => (untilMs <= fromMs ? rate : [])).sort((a, b) => a - b)
    const usual = before[Math.floor(before.length / 2)] ?? Number.POSITIVE_INFINITY
    return rates.find(({ untilMs, rate }) => untilMs > fromMs + ms && rate >= BACK_SHARE * usual)?.untilMs ?? Number.NaN
  })
  const last = Math.max(...times)
  return Number.isFinite(last) ? last - fromMs : null
}
