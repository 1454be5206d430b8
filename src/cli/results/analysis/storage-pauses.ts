/** Joins the pauses and outages of the storage that all agents saw in one iteration, and describes them. Pure. */

import { type Span, type StageResult, transferOf } from '../../../io/mod.ts'
import { diagnose, diagnosed, type StageDiagnostic, type StageSummary, tenths } from '../../model/mod.ts'
import { listed } from '../../shared/format.ts'
import type { AgentStage } from './record.ts'

type Facts = Pick<StageSummary, 'watchesPauses' | 'pauses' | 'longestPauseMs' | 'partialOutages' | 'longestOutageMs'>
type JoinedPause = StageSummary['pauses'][number]
type JoinedOutage = NonNullable<StageSummary['partialOutages']>[number]
/** A pause in the time of one agent's samples. */
type Seen = Span & Pick<StageResult, 'perf'>

/** Pauses that get a sentence: the longest ones. */
const SENTENCES_MAX = 5
/** Healthy networks delay single answers by a few seconds. Such an outage counts for `pause_below`, but raises no doubt. */
const HUNG_MS_MIN = 5000
/** The rate is back when it reaches this share of the median rate before the pause. */
const BACK_SHARE = 0.8

export function pausesOf(figured: readonly AgentStage[]): Facts {
  const pauses = joined(figured, ({ pauses }) => pauses).map(({ hasHung: _, ...pause }) => pause)
  const partialOutages = joined(figured, (result) => result.partialOutages)
  const longestMs = (spans: readonly Span[]): number => Math.max(0, ...spans.map(({ ms }) => ms))
  const seesOutages = figured.some(({ result }) => result.partialOutages !== undefined)
  return {
    // An agent that worked without watching may have had the longest pause.
    watchesPauses: figured.some(watches) && figured.every((one) => watches(one) || one.result.stats.length === 0),
    pauses,
    longestPauseMs: longestMs(pauses),
    ...(seesOutages ? { partialOutages, longestOutageMs: longestMs(partialOutages) } : {}),
  }
}

/** What several agents saw at the same time becomes one entry. The earliest comes first. */
function joined(
  figured: readonly AgentStage[],
  spansOf: (result: StageResult) => StageResult['partialOutages'],
): JoinedOutage[] {
  const startAt = firstStartOf(figured)
  const own = figured.flatMap((one) =>
    (spansOf(one.result) ?? []).map((span) => ({
      ...span,
      fromMs: span.fromMs + lagOf(one, startAt),
      agent: one.agent,
    })),
  )
  const all = [...Map.groupBy(own, ({ op }) => op).values()].flatMap(overlapping).map((group): JoinedOutage => {
    const { op, fromMs, ms } = longestOf(group)
    const agents = [...new Set(group.map(({ agent }) => agent))].sort()
    const [isOpen, hasHung] = [group.some((one) => one.isOpen), group.every((one) => one.hasHung)]
    return { agents, op, fromMs, ms, isOpen, hasHung }
  })
  return all.sort((a, b) => a.fromMs - b.fromMs)
}

function watches({ result }: AgentStage): boolean {
  return result.pauses !== undefined
}

/** Joined spans count from the first load, by the leader's clock. Each agent counts from its own. */
function firstStartOf(figured: readonly AgentStage[]): number {
  const watching = figured.filter(watches)
  const known = watching.filter(({ isOffsetUnknown }) => isOffsetUnknown !== true)
  return Math.min(...(known.length > 0 ? known : watching).map(({ result, offsetMs }) => result.startedAt + offsetMs))
}

/** How much later this agent's load began, as exact as a pause is. A clock that wasn't compared says nothing. */
function lagOf({ result, offsetMs, isOffsetUnknown }: AgentStage, startAt: number): number {
  return isOffsetUnknown === true ? 0 : Math.round(1000 * tenths(Math.max(0, result.startedAt + offsetMs - startAt)))
}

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
  const [slow, outages] = [true, false].map((wanted) =>
    (facts.partialOutages ?? []).filter((one) => isSlowAnswer(one) === wanted),
  ) as [JoinedOutage[], JoinedOutage[]]
  const [slowest] = slow.toSorted((a, b) => b.ms - a.ms)
  return [
    ...sentences(facts.pauses, (group) => describePause(group, facts, figured), 'MORE_PAUSES'),
    ...sentences(outages, (group) => describeOutage(group, figured), 'MORE_OUTAGES'),
    ...(slowest ? [diagnose('SLOW_ANSWER', { op: slowest.op, seconds: tenths(slowest.ms) }, slowest.agents)] : []),
  ]
}

function isSlowAnswer({ hasHung, isOpen, ms }: JoinedOutage): boolean {
  return hasHung && !isOpen && ms < HUNG_MS_MIN
}

/** One for each of the longest groups, and one that counts the others. */
function sentences<T extends Span>(
  spans: readonly T[],
  describe: (group: [T, ...T[]]) => StageDiagnostic,
  more: 'MORE_PAUSES' | 'MORE_OUTAGES',
): StageDiagnostic[] {
  const groups = overlapping(spans)
  const told = groups.toSorted((a, b) => longestOf(b).ms - longestOf(a).ms).slice(0, SENTENCES_MAX)
  const found = groups.filter((group) => told.includes(group)).map(describe)
  if (groups.length > told.length) found.push(diagnose(more, { count: groups.length - told.length }))
  return found
}

/** The sentence about a group, with when and where its longest span was. */
function located(
  kind: 'PAUSED' | 'OUTAGE',
  group: readonly [JoinedPause, ...JoinedPause[]],
  figured: readonly AgentStage[],
  more: Readonly<Record<string, string>> & { readonly ops: string },
): StageDiagnostic {
  const { fromMs, ms } = longestOf(group)
  const agents = [...new Set(group.flatMap((one) => one.agents))].sort()
  const time = new Date(firstStartOf(figured) + fromMs).toISOString().slice(11, 19)
  const { ops, ...rest } = more
  const values = { ops, seconds: tenths(ms), from: tenths(fromMs), time, ...rest }
  const isEverywhere = agents.length === figured.length && agents.length > 1
  const all = kind === 'PAUSED' ? 'any agent' : 'every agent'
  return diagnosed(kind, values, agents, isEverywhere ? all : agents.join(', '))
}

function describeOutage(
  group: readonly [JoinedOutage, ...JoinedOutage[]],
  figured: readonly AgentStage[],
): StageDiagnostic {
  return located('OUTAGE', group, figured, {
    ops: listed([...new Set(group.map(({ op }) => `${op}s`))]),
    what: group.every(({ hasHung }) => hasHung) ? 'hung' : 'failed',
    rest: group.some(({ isOpen }) => isOpen) ? '. The stage ended during this outage' : '',
  })
}

function describePause(
  group: readonly [JoinedPause, ...JoinedPause[]],
  { ops }: Pick<StageSummary, 'ops'>,
  figured: readonly AgentStage[],
): StageDiagnostic {
  const pause = longestOf(group)
  const paused = [...new Set(group.map(({ op }) => op))]
  const affected = figured.filter(({ agent }) => group.some(({ agents }) => agents.includes(agent)))
  const startAt = firstStartOf(figured)
  const seenBy = (one: AgentStage): Seen => ({
    ...pause,
    fromMs: pause.fromMs - lagOf(one, startAt),
    perf: one.result.perf,
  })
  const going = ops
    .filter(({ op }) => !paused.includes(op) && wentOn(op, affected.map(seenBy)))
    .map(({ op }) => `${op}s`)
  const backMs = rateBackMs(figured.map(seenBy))
  const isOpen = group.some((one) => one.isOpen)
  const back = backMs === null ? '' : `. The rate was back after ${Math.round(backMs / 1000)} s`
  const rest =
    (going.length === 0 ? '' : `; ${listed(going)} continued`) + (isOpen ? '. The stage ended during this pause' : back)
  return located('PAUSED', group, figured, { ops: paused.join(' or '), rest })
}

/** Whether these operations succeeded in a sample that lies within the pause, or else in its middle. */
function wentOn(op: string, agents: readonly Seen[]): boolean {
  const group = transferOf(op)
  return agents.some(({ fromMs, ms, perf }) =>
    perf.some((sample, at) => {
      const isWithin = (perf[at - 1]?.second ?? 0) * 1000 >= fromMs && sample.second * 1000 <= fromMs + ms
      return isWithin && group !== undefined && sample[group].ops > 0
    }),
  )
}

/** From the start of the pause until all agents had their earlier rate again. Null if that is unknown, or never happened. */
function rateBackMs(agents: readonly Seen[]): number | null {
  const times = agents.map(({ fromMs, ms, perf }) => {
    const rates = perf.map(({ second, ops }, at) => ({
      untilMs: second * 1000,
      rate: ops / (second - (perf[at - 1]?.second ?? 0)),
    }))
    const before = rates.flatMap(({ untilMs, rate }) => (untilMs <= fromMs ? rate : [])).sort((a, b) => a - b)
    const usual = before[Math.floor(before.length / 2)] ?? Number.POSITIVE_INFINITY
    const back = rates.find(({ untilMs, rate }) => untilMs > fromMs + ms && rate >= BACK_SHARE * usual)
    return (back?.untilMs ?? Number.NaN) - fromMs
  })
  const last = Math.max(...times)
  return Number.isFinite(last) ? last : null
}
