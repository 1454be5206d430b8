/** The diagnostics that tell the timeline of one iteration: one for each pause or outage, whatever operations and agents it hit. Pure. */

import { transferOf } from '../../../io/mod.ts'
import {
  type Disturbance,
  diagnose,
  diagnosed,
  endOf,
  isReleased,
  isSlowAnswer,
  type StageDiagnostic,
  type StageSummary,
  tenths,
} from '../../model/mod.ts'
import { listed } from '../../shared/format.ts'
import type { AgentStage } from '../reports/plan-record.ts'
import { lagOf, longestOf, overlapping, startOf } from './seen.ts'

type Group = readonly [Disturbance, ...Disturbance[]]

/** Pauses that get a sentence, and the same number of outages. */
const SENTENCES_MAX = 5

/** Results list `first` before the other diagnostics. `outlasting`: the commands that ended after the load. */
export function sentencesOf(
  stage: StageSummary,
  agents: readonly AgentStage[],
  outlasting: readonly string[],
): { first: StageDiagnostic[]; last: StageDiagnostic[] } {
  const { disturbances = [], windows } = stage
  const own = (wanted: Disturbance['kind']) => disturbances.filter(({ kind }) => kind === wanted)
  const outages = own('outage').filter((one) => !isSlowAnswer(one))
  const [slowest] = own('outage').filter(isSlowAnswer).sort(byLength)
  const [timedOut] = disturbances.filter(({ hasTimedOut }) => hasTimedOut).sort(byLength)
  const first = [
    ...told(own('pause'), (group) => describePause(group, stage, agents), 'MORE_PAUSES'),
    ...told(outages, (group) => describeOutage(group, stage, agents), 'MORE_OUTAGES'),
    ...(slowest
      ? [diagnose('SLOW_ANSWER', { op: slowest.op ?? '', seconds: tenths(slowest.ms) }, slowest.agents)]
      : []),
    ...(timedOut ? [diagnose('ENDED_BY_TIMEOUT', { from: tenths(timedOut.fromMs) })] : []),
  ]
  // If a command failed or the run was stopped, that is the cause.
  if (windows === undefined || !isReleased(stage) || stage.actions.some(({ reason }) => reason !== ''))
    return { first, last: [] }
  const outside = disturbances.find((one) => one.fault === undefined && !isSlowAnswer(one))
  const failing = [...new Set(own('errors').flatMap(({ isOpen, agents }) => (isOpen ? agents : [])))]
  const isTold = [...own('pause'), ...outages].some(({ isOpen }) => isOpen)
  const [slow] = own('slow').sort((a, b) => Number(b.isOpen) - Number(a.isOpen) || byLength(a, b))
  const recovery = slow && { name: slow.fault ?? '', seconds: tenths(slow.ms) }
  const last = [
    ...(outside ? [diagnose('OUTSIDE_FAULT', { from: tenths(outside.fromMs) })] : []),
    ...(failing.length > 0 && !isTold ? [diagnose('STILL_FAILING', {}, failing)] : []),
    ...outlasting.map((name) => diagnose('FAULT_OUTLASTED', { name })),
    // While operations still fail, a rate that is back is no recovery.
    ...(recovery && (slow.isOpen || (failing.length === 0 && !isTold))
      ? [diagnose(slow.isOpen ? 'NOT_RECOVERED' : 'RECOVERED', recovery)]
      : []),
  ]
  return { first, last }
}

function byLength(a: Disturbance, b: Disturbance): number {
  return b.ms - a.ms
}

/** One for each of the weightiest groups, and one that counts the others. */
function told(
  spans: readonly Disturbance[],
  describe: (group: Group) => StageDiagnostic,
  more: 'MORE_PAUSES' | 'MORE_OUTAGES',
): StageDiagnostic[] {
  const groups = overlapping(spans)
  const [longest, ...others] = groups.toSorted((a, b) => byLength(longestOf(a), longestOf(b)))
  // A short one that no fault excuses decides the verdict, so it must be among them.
  const isProblem = (group: Group): number => Number(group.some(({ fault, isOpen }) => isOpen || fault === undefined))
  const chosen = [longest, ...others.sort((a, b) => isProblem(b) - isProblem(a))].slice(0, SENTENCES_MAX)
  const found = groups.filter((group) => chosen.includes(group)).map(describe)
  if (groups.length > found.length) found.push(diagnose(more, { count: groups.length - found.length }))
  return found
}

/** The sentence about a group, with when and where its longest span was. */
function located(
  kind: 'PAUSED' | 'OUTAGE',
  group: Group,
  figured: readonly AgentStage[],
  more: Readonly<Record<string, string | number>> & { readonly ops: string },
): StageDiagnostic {
  const { fromMs, ms } = longestOf(group)
  const agents = [...new Set(group.flatMap((one) => one.agents))].sort()
  const time = new Date(startOf(figured) + fromMs).toISOString().slice(11, 19)
  const { ops, ...rest } = more
  const values = { ops, seconds: tenths(ms), from: tenths(fromMs), time, ...rest }
  const isEverywhere = agents.length === new Set(figured.map(({ agent }) => agent)).size && agents.length > 1
  const all = kind === 'PAUSED' ? 'any agent' : 'every agent'
  return diagnosed(kind, values, agents, isEverywhere ? all : agents.join(', '))
}

/** `lost`: the agents that were lost in it, if nobody saw it end. */
function endingOf(group: Group, { unseen = [] }: StageSummary): { isOpen: number; lost?: string } {
  const open = group.filter(({ isOpen }) => isOpen)
  const left = unseen.filter(
    ({ agent, why, atMostMs }) =>
      why === 'waiting' && atMostMs === undefined && open.some(({ agents }) => agents.includes(agent)),
  )
  const lost = [...new Set(left.map(({ agent }) => agent))]
  return { isOpen: Number(open.length > 0), ...(lost.length > 0 && { lost: listed(lost) }) }
}

function describeOutage(group: Group, stage: StageSummary, figured: readonly AgentStage[]): StageDiagnostic {
  return located('OUTAGE', group, figured, {
    ops: listed([...new Set(group.map(({ op }) => `${op}s`))]),
    hasHung: Number(group.every(({ hasHung }) => hasHung)),
    ...endingOf(group, stage),
  })
}

function describePause(group: Group, stage: StageSummary, figured: readonly AgentStage[]): StageDiagnostic {
  const paused = [...new Set(group.map(({ op }) => op))]
  const affected = figured.filter(({ agent }) => group.some(({ agents }) => agents.includes(agent)))
  const startAt = startOf(figured)
  const going = stage.ops
    .filter(({ op }) => !paused.includes(op) && affected.some((one) => wentOn(op, one, longestOf(group), startAt)))
    .map(({ op }) => `${op}s`)
  return located('PAUSED', group, figured, {
    ops: paused.join(' or '),
    continued: going.length === 0 ? '' : listed(going),
    ...endingOf(group, stage),
  })
}

/** Whether these operations succeeded in a sample of this agent that lies within the pause. */
function wentOn(op: string, agent: AgentStage, pause: Disturbance, startAt: number): boolean {
  const [group, lagMs, perf] = [transferOf(op), lagOf(agent, startAt), agent.samples ?? []]
  return perf.some((sample, at) => {
    const [fromMs, untilMs] = [lagMs + 1000 * (perf[at - 1]?.second ?? 0), lagMs + 1000 * sample.second]
    return fromMs >= pause.fromMs && untilMs <= endOf(pause) && group !== undefined && sample[group].ops > 0
  })
}
