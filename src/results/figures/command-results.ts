/** What became of the commands of `during` in one iteration, and the load before and after each. Pure. */

import {
  type Cause,
  causeOf,
  type IterationOutline,
  isReleased,
  type StageSummary,
  SUBMITTER,
} from '../../criteria/mod.ts'
import { sum } from '../../shared/numbers.ts'
import { sumOfSamples } from '../../work/results/rows.ts'
import type { AgentStage, StageRecord } from '../reports/plan-record.ts'

/** The commands whose outcomes the reports contain, with `atMs` from the start of the first agent's load. */
export function actionsOf(figured: readonly AgentStage[]): StageSummary['actions'] {
  const startOf = ({ result, offsetMs }: AgentStage): number => result.startedAt + offsetMs
  // Pauses count from the same moment.
  const loaded = figured.filter(
    ({ result, isOffsetUnknown }) => result.pauses !== undefined && isOffsetUnknown !== true,
  )
  const firstAt = Math.min(...loaded.map(startOf))
  const own = figured.flatMap((one) => {
    const lateMs = one.isOffsetUnknown === true ? 0 : Math.round(Math.max(0, startOf(one) - firstAt))
    return (one.result.actions ?? []).map((action) => ({ ...action, atMs: action.atMs + lateMs, on: one.agent }))
  })
  const ended = figured.flatMap(({ commands = [] }) => commands.filter(({ hasEnded }) => hasEnded))
  const byName = new Map(ended.map(({ hasEnded: _, ...action }) => [action.name, { ...action, on: SUBMITTER }]))
  return [...own, ...byName.values()]
}

/** A command of the submitter in a stage that was aborted before the agents heard its outcome. */
function cutShort(name: string, atMs: number, agents: readonly AgentStage[]): StageSummary['actions'][number] {
  const told = agents.flatMap(({ commands = [] }) => commands).find((one) => one.name === name)
  const reason = `the plan was aborted before it ${told === undefined ? 'was known to have begun' : 'had ended'}`
  return { name, on: SUBMITTER, atMs: told?.atMs ?? atMs, ms: 0, exitCode: null, reason }
}

/** A command of an agent whose outcome is in no report. An edition may show that it has begun. */
function unreported(
  name: string,
  on: string,
  atMs: number,
  reports: readonly AgentStage[],
): StageSummary['actions'][number] {
  const begun = reports.flatMap(({ result }) => result.soFar?.commands ?? []).find((one) => one.name === name)
  const reason =
    begun === undefined
      ? `${on} never reported that it ran`
      : `${on} was lost while it ran, so its outcome is unknown. If it ends an agent, run it on the submitter`
  return { name, on, atMs: begun?.atMs ?? atMs, ms: 0, exitCode: null, reason }
}

/**
 * Returns a copy of an iteration's summary with each planned command of `during`, also the unreported ones, and the load before and after
 * it. A failed command fails the iteration, unless that was cut short.
 */
export function withActions(
  stage: StageSummary,
  planned: NonNullable<IterationOutline['actions']>,
  { agents, reports }: StageRecord,
): StageSummary {
  if (planned.length === 0 || stage.skipped !== '') return stage
  const causes: Cause[] = []
  const isCutShort = !isReleased(stage)
  const actions = planned.flatMap(({ name, on, atMs }) => {
    const action = stage.actions.find((one) => one.name === name)
    if (action !== undefined) return action
    if (on !== null) return unreported(name, on, atMs, reports)
    if (stage.outcome === 'aborted') return cutShort(name, atMs, reports)
    causes.push(causeOf('ACTION_UNKNOWN', { name }))
    return []
  })
  // If the stage didn't reach its end, that is the cause.
  const failed = isCutShort ? [] : actions.filter(({ reason }) => reason !== '')
  causes.push(...failed.map(({ name, reason }) => causeOf('ACTION_FAILED', { name, reason })))
  const counted = agents.filter(({ agent }) => !stage.missing.includes(agent))
  return {
    ...stage,
    actions: withLoads(actions, counted),
    outcome: failed.length > 0 ? 'failed' : stage.outcome,
    causes: [...stage.causes, ...causes],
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
  const loads = agents.flatMap(({ samples: perf = [], partial }) => {
    const samples = perf.flatMap((sample, at) => {
      const seconds = sample.second - (perf[at - 1]?.second ?? 0)
      const middleMs = 1000 * (sample.second - seconds / 2)
      return sample.warm || middleMs < fromMs || middleMs >= toMs ? [] : { ...sample, seconds, machine: undefined }
    })
    const total = (key: 'ops' | 'seconds'): number => sum(samples, (sample) => sample[key])
    return total('seconds') > 0 ? { ops: total('ops'), seconds: total('seconds'), partial, samples } : []
  })
  if (loads.length === 0) return undefined
  const { p99Ns } = sumOfSamples(loads.flatMap(({ samples }) => samples))
  // The time after the loss of an agent has no samples, and counts all the same.
  const longest = Math.max(...loads.map(({ seconds }) => seconds))
  const opsPerSecond = sum(loads, ({ ops, seconds, partial }) => ops / (partial ? longest : seconds))
  return { opsPerSecond, p99Us: p99Ns === 0 ? null : p99Ns / 1000 }
}
