/** Joins the pauses, commands and audits of all agents in one iteration, and says what they mean. Pure. */

import { type Action, integrityOf, type Pause } from '../../../io/mod.ts'
import {
  describeFinding,
  diagnose,
  diagnosed,
  type IterationOutline,
  integritySummaryOf,
  type StageDiagnostic,
  type StageSummary,
  SUBMITTER,
  tenths,
  withAdvice,
} from '../../model/mod.ts'
import { listed } from '../../shared/format.ts'
import type { AgentStage } from './record.ts'

type Facts = Pick<StageSummary, 'watchesPauses' | 'pauses' | 'longestPauseMs' | 'actions' | 'integrity'>
type JoinedPause = StageSummary['pauses'][number]

/** Pauses that get a sentence: the longest ones. */
const SENTENCES_MAX = 5
/** The rate is back when it reaches this share of the median rate before the pause. */
const BACK_SHARE = 0.8

export function failoverOf(figured: readonly AgentStage[]): Facts {
  const own = figured.flatMap(({ agent, result }) => (result.pauses ?? []).map((pause) => ({ ...pause, agent })))
  const pauses = [...Map.groupBy(own, ({ op }) => op).values()].flatMap(overlapping).map((group): JoinedPause => {
    const { op, fromMs, ms } = longestOf(group)
    const agents = [...new Set(group.map(({ agent }) => agent))].sort()
    return { agents, op, fromMs, ms, isOpen: group.some(({ isOpen }) => isOpen) }
  })
  const audited = figured.flatMap(({ result }) => result.audit ?? [])
  return {
    watchesPauses: figured.some(({ result }) => result.pauses !== undefined),
    pauses: pauses.sort((a, b) => a.fromMs - b.fromMs),
    longestPauseMs: Math.max(0, ...pauses.map(({ ms }) => ms)),
    actions: figured.flatMap(({ agent, result }) => (result.actions ?? []).map((action) => ({ ...action, on: agent }))),
    ...(audited.length === 0 ? {} : { integrity: integritySummaryOf(integrityOf(audited)) }),
  }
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

export function failoverDiagnostics(
  facts: Facts & Pick<StageSummary, 'ops'>,
  figured: readonly AgentStage[],
  isAborted: boolean,
): StageDiagnostic[] {
  const groups = overlapping(facts.pauses)
  const told = groups.toSorted((a, b) => longestOf(b).ms - longestOf(a).ms).slice(0, SENTENCES_MAX)
  const found = groups.filter((group) => told.includes(group)).map((group) => pauseDiagnostic(group, facts, figured))
  if (groups.length > told.length) found.push(diagnose('MORE_PAUSES', { count: groups.length - told.length }))
  if (isAborted && figured.some(({ result }) => result.ledgers !== undefined)) found.push(diagnose('NOT_AUDITED', {}))
  return facts.integrity === undefined ? found : [...found, ...auditDiagnostics(facts.integrity)]
}

function pauseDiagnostic(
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

/** Samples only know reads, writes, and all other operations together. */
const SAMPLED: Readonly<Record<string, 'get' | 'put'>> = { get: 'get', read: 'get', put: 'put', write: 'put' }

/** Whether these operations succeeded in a sample that lies within the pause, or else in its middle. */
function wentOn(op: string, { fromMs, ms }: Span, agents: readonly AgentStage[]): boolean {
  const group = SAMPLED[op]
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

function auditDiagnostics(integrity: NonNullable<Facts['integrity']>): StageDiagnostic[] {
  const { lost, corrupt, stale, staleMsMax, unchecked, reason, examples, unfinished } = integrity
  const example = (kind: string): string => {
    const first = examples.find((one) => one.kind === kind)
    return first === undefined ? '' : `, such as ${describeFinding(first)}`
  }
  const seconds = Number((staleMsMax / 1000).toFixed(2))
  return [
    ...(lost === 0 ? [] : [diagnose('DATA_LOST', { count: lost, example: example('lost') })]),
    ...(corrupt === 0 ? [] : [diagnose('DATA_CORRUPT', { count: corrupt, example: example('corrupt') })]),
    ...(unchecked === 0 ? [] : [diagnose('UNCHECKED', { count: unchecked, reason })]),
    ...(stale === 0 ? [] : [diagnose('STALE_READS', { count: stale, seconds })]),
    ...unfinished.map(({ writer, until }) =>
      until === null ? diagnose('WRITER_UNHEARD', {}, [writer]) : diagnose('WRITER_UNFINISHED', { until }, [writer]),
    ),
  ]
}

/**
 * Completes the commands of an iteration with those that were planned. `submitted`: those that ran where the plan was submitted; only
 * that result folder knows them.
 */
export function withActions(
  stage: StageSummary,
  planned: NonNullable<IterationOutline['actions']>,
  submitted: readonly Action[],
  agents: readonly AgentStage[],
): StageSummary {
  if (planned.length === 0 || stage.skipped !== '') return stage
  const known = [...stage.actions, ...submitted.map((action) => ({ ...action, on: SUBMITTER }))]
  const found: StageDiagnostic[] = []
  const actions = planned.flatMap(({ name, on, atMs }) => {
    const action = known.find((one) => one.name === name)
    if (action !== undefined) return action
    if (on !== null) return { name, on, atMs, ms: 0, exitCode: null, reason: `${on} never reported that it ran` }
    found.push(diagnose('ACTION_ELSEWHERE', { name }))
    return []
  })
  // If the stage was aborted, that is the cause.
  const failed = stage.outcome === 'aborted' ? [] : actions.filter(({ reason }) => reason !== '')
  found.push(...failed.map(({ name, reason }) => diagnose('ACTION_FAILED', { name, reason })))
  return {
    ...stage,
    actions: withLoads(
      actions,
      agents.filter(({ agent }) => !stage.missing.includes(agent)),
    ),
    outcome: failed.length > 0 ? 'failed' : stage.outcome,
    diagnostics: [...stage.diagnostics, ...found],
    notes: [...stage.notes, ...found.map(withAdvice)],
  }
}

/** Adds the load from the command before each one up to it, and from it up to the next one. */
function withLoads(actions: StageSummary['actions'], agents: readonly AgentStage[]): StageSummary['actions'] {
  const times = actions.map(({ atMs }) => atMs)
  return actions.map((action) => {
    const previous = Math.max(0, ...times.filter((ms) => ms < action.atMs))
    const next = Math.min(...times.filter((ms) => ms > action.atMs))
    return {
      ...action,
      before: loadBetween(previous, action.atMs, agents),
      after: loadBetween(action.atMs, next, agents),
    }
  })
}

/** A sample counts for the time in which its middle lies. */
function loadBetween(
  fromMs: number,
  toMs: number,
  agents: readonly AgentStage[],
): StageSummary['actions'][number]['before'] {
  const loads = agents.flatMap(({ samples: perf = [] }) => {
    const samples = perf.flatMap((sample, at) => {
      const seconds = sample.second - (perf[at - 1]?.second ?? 0)
      const middleMs = 1000 * (sample.second - seconds / 2)
      return sample.warm || middleMs < fromMs || middleMs >= toMs ? [] : { ...sample, seconds }
    })
    const sum = (key: 'ops' | 'seconds'): number => samples.reduce((total, sample) => total + sample[key], 0)
    const p99Ns = samples.reduce((most, sample) => Math.max(most, sample.p99Ns), 0)
    return sum('seconds') > 0 ? { rate: sum('ops') / sum('seconds'), p99Ns } : []
  })
  if (loads.length === 0) return undefined
  const p99Ns = Math.max(...loads.map((load) => load.p99Ns))
  return { opsPerSecond: loads.reduce((total, { rate }) => total + rate, 0), p99Us: p99Ns === 0 ? null : p99Ns / 1000 }
}
