/** The causes that the timeline of one iteration gives. Every pause and outage has one, however many there are. Pure. */

import {
  type Cause,
  causeOf,
  type Disturbance,
  endOf,
  isReleased,
  isSlowAnswer,
  roundedSeconds,
  type StageSummary,
} from '../../criteria/mod.ts'
import { listed } from '../../shared/format.ts'
import { transferOf } from '../../work/operations.ts'
import { PAUSES_MAX } from '../../work/results/spans.ts'
import type { AgentStage } from '../reports/plan-record.ts'
import { groupOverlapping, lagOf, longestOf, SLACK_MS, startOf } from './seen.ts'

/** Disturbances of one kind at the same time, such as the pause of gets and that of puts. They have one cause. */
type Group = readonly [Disturbance, ...Disturbance[]]

/**
 * Returns the causes for the times in which the storage didn't answer in an iteration: one for each pause and outage, and one for the
 * slowest single answer. `figured`: the processes whose work is in the figures.
 */
export function interruptionCauses(stage: StageSummary, figured: readonly AgentStage[], loadEndMs: number): Cause[] {
  const { disturbances = [] } = stage
  const outages = ofKind('outage', stage)
  const pauses = ofKind('pause', stage).filter((pause) => !outages.some((outage) => isTailOf(outage, pause, loadEndMs)))

  const causes = [
    ...groupOverlapping(pauses).map((group) => pauseCause(group, stage, figured)),
    ...groupOverlapping(outages).map((group) => outageCause(group, stage, figured)),
  ]

  const [slowest] = disturbances.filter(isSlowAnswer).sort(byLength)
  if (slowest !== undefined) {
    const values = { op: slowest.op ?? '', seconds: roundedSeconds(slowest.ms) }
    causes.push(causeOf('SLOW_ANSWER', values, { agents: slowest.agents }))
  }

  const [timedOut] = disturbances.filter(({ hasTimedOut }) => hasTimedOut).sort(byLength)
  if (timedOut !== undefined) causes.push(causeOf('ENDED_BY_TIMEOUT', { from: roundedSeconds(timedOut.fromMs) }))

  const agents = [...new Set(figured.filter(mayLackSome).map(({ agent }) => agent))]
  if (agents.length > 0) causes.push(causeOf('PAUSES_LEFT_OUT', { count: PAUSES_MAX }, { agents }))

  return causes
}

/**
 * One get hangs from second 59 to 64 of a load of 60 s. From second 60 on no get succeeds, but only because no other begins. The cause
 * of the outage stands for that pause too. Both are open, so no window excuses either.
 */
function isTailOf(outage: Disturbance, pause: Disturbance, loadEndMs: number): boolean {
  const isSameWait =
    outage.op === pause.op && outage.ms >= pause.ms && pause.agents.every((name) => outage.agents.includes(name))

  return isSameWait && outage.isOpen && outage.hasHung === true && pause.fromMs >= loadEndMs - SLACK_MS
}

/** A full list has only the longest, and a shorter one may lie outside every fault. What is shorter than a slow answer is harmless. */
function mayLackSome({ result: { pauses = [], partialOutages = [] } }: AgentStage): boolean {
  if (pauses.length >= PAUSES_MAX) return true

  return partialOutages.length >= PAUSES_MAX && !partialOutages.some((one) => isSlowAnswer({ isOpen: false, ...one }))
}

/**
 * Returns the causes about the faults that the user asked for in an iteration: whether the load recovered, a command acted late, or a
 * disturbance lay outside every fault. Empty if it had no fault, wasn't released, or a command failed. `outlasting`: the commands that
 * ended after the load.
 */
export function faultCauses(stage: StageSummary, outlasting: readonly string[]): Cause[] {
  const { disturbances = [], windows, actions } = stage
  if (windows === undefined) return []
  // If a command failed or the run was stopped, that is the cause.
  if (!isReleased(stage) || actions.some(({ reason }) => reason !== '')) return []

  const causes: Cause[] = []
  for (const { name, lateMs } of windows) {
    if (lateMs !== undefined) causes.push(causeOf('COMMAND_ACTED_LATE', { name, seconds: roundedSeconds(lateMs) }))
  }

  const outside = disturbances.find((one) => one.fault === undefined && !isSlowAnswer(one))
  if (outside !== undefined) causes.push(causeOf('OUTSIDE_FAULT', { from: roundedSeconds(outside.fromMs) }))

  // The cause of a pause or an outage says by itself that it never ended.
  const isStillDown = [...ofKind('pause', stage), ...ofKind('outage', stage)].some(({ isOpen }) => isOpen)
  const failing = [...new Set(ofKind('errors', stage).flatMap(({ isOpen, agents }) => (isOpen ? agents : [])))]
  if (failing.length > 0 && !isStillDown) causes.push(causeOf('STILL_FAILING', {}, { agents: failing }))

  for (const name of outlasting) causes.push(causeOf('FAULT_OUTLASTED', { name }))

  return [...causes, ...recoveryCauses(stage, isStillDown || failing.length > 0)]
}

/** About the slowest recovery. */
function recoveryCauses(stage: StageSummary, isStillFailing: boolean): Cause[] {
  const all = ofKind('slow', stage).sort(byLength)
  const slowest = all.find(({ isOpen }) => isOpen) ?? all[0]
  if (slowest === undefined) return []

  const values = { name: slowest.fault ?? '', seconds: roundedSeconds(slowest.ms) }
  if (slowest.isOpen) return [causeOf('NOT_RECOVERED', values)]

  // While operations still fail, a rate that is back is no recovery.
  return isStillFailing ? [] : [causeOf('RECOVERED', values)]
}

/** A single slow answer doesn't count as an outage here. */
function ofKind(kind: Disturbance['kind'], { disturbances = [] }: StageSummary): Disturbance[] {
  return disturbances.filter((one) => one.kind === kind && !isSlowAnswer(one))
}

function byLength(a: Disturbance, b: Disturbance): number {
  return b.ms - a.ms
}

/** The time of its longest span, for the sentence. */
function timesOf(group: Group, figured: readonly AgentStage[]): { seconds: number; from: number; time: string } {
  const { fromMs, ms } = longestOf(group)
  const time = new Date(startOf(figured) + fromMs).toISOString().slice(11, 19)

  return { seconds: roundedSeconds(ms), from: roundedSeconds(fromMs), time }
}

/** A cause points to its disturbances, so that nobody has to find them again. */
function about(group: Group, { disturbances = [] }: StageSummary): Pick<Cause, 'agents' | 'disturbances'> {
  return {
    agents: [...new Set(group.flatMap((one) => one.agents))].sort(),
    disturbances: group.map((one) => disturbances.indexOf(one)),
  }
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

function outageCause(group: Group, stage: StageSummary, figured: readonly AgentStage[]): Cause {
  const values = {
    ops: listed([...new Set(group.map(({ op }) => `${op}s`))]),
    ...timesOf(group, figured),
    hasHung: Number(group.every(({ hasHung }) => hasHung)),
    ...endingOf(group, stage),
  }
  return causeOf('OUTAGE', values, about(group, stage))
}

function pauseCause(group: Group, stage: StageSummary, figured: readonly AgentStage[]): Cause {
  const paused = [...new Set(group.map(({ op }) => op))]
  const affected = figured.filter(({ agent }) => group.some(({ agents }) => agents.includes(agent)))
  const startAt = startOf(figured)
  const going = stage.ops
    .filter(({ op }) => !paused.includes(op) && affected.some((one) => wentOn(op, one, longestOf(group), startAt)))
    .map(({ op }) => `${op}s`)

  const values = {
    ops: paused.join(' or '),
    ...timesOf(group, figured),
    continued: going.length === 0 ? '' : listed(going),
    ...endingOf(group, stage),
  }
  return causeOf('PAUSED', values, about(group, stage))
}

/** Whether these operations succeeded in a sample of this agent that lies within the pause. */
function wentOn(op: string, agent: AgentStage, pause: Disturbance, startAt: number): boolean {
  const group = transferOf(op)
  const lagMs = lagOf(agent, startAt)
  const perf = agent.samples ?? []

  return perf.some((sample, at) => {
    const fromMs = lagMs + 1000 * (perf[at - 1]?.second ?? 0)
    const untilMs = lagMs + 1000 * sample.second
    return fromMs >= pause.fromMs && untilMs <= endOf(pause) && group !== undefined && sample[group].ops > 0
  })
}
