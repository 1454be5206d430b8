/** What became of the commands of `during` in one iteration, and the load before and after each. Pure. */

import type { Action } from '../../../io/mod.ts'
import {
  diagnose,
  type IterationOutline,
  readingsOf,
  type StageDiagnostic,
  type StageSummary,
  SUBMITTER,
  tenths,
  withAdvice,
} from '../../model/mod.ts'
import type { AgentStage } from './record.ts'
import { type Recovery, recoveriesOf } from './recovery.ts'

/** The commands that agents ran. */
export function actionsOf(figured: readonly AgentStage[]): StageSummary['actions'] {
  return figured.flatMap(({ agent, result }) => (result.actions ?? []).map((action) => ({ ...action, on: agent })))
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
  const counted = agents.filter(({ agent }) => !stage.missing.includes(agent))
  const samples = counted.flatMap(({ samples = [] }) => (samples.length === 0 ? [] : [samples]))
  // A folder that doesn't know when a command ran takes its planned time.
  const times = planned.map((one) => actions.find(({ name }) => name === one.name) ?? one)
  const recoveries = samples.length === 0 || !stage.watchesPauses ? undefined : recoveriesOf(times, samples)
  if (failed.length === 0 && stage.outcome !== 'aborted') found.push(...recoveryDiagnostics(recoveries ?? []))
  const completed = {
    ...stage,
    actions: withLoads(actions, counted),
    ...(recoveries && { recoveries }),
    outcome: failed.length > 0 ? 'failed' : stage.outcome,
    diagnostics: [...stage.diagnostics, ...found],
    notes: [...stage.notes, ...found.map(withAdvice)],
  } satisfies StageSummary
  const recovery = readingsOf(completed, null).filter(({ name }) => name === 'recovery')
  return { ...completed, metrics: [...stage.metrics, ...recovery] }
}

/** One sentence: about the first recovery that didn't end, or else about the longest. */
function recoveryDiagnostics(recoveries: readonly Recovery[]): StageDiagnostic[] {
  const [longest] = recoveries.toSorted((a, b) => (b.ms ?? 0) - (a.ms ?? 0))
  const { name = '', ms, isOpen } = recoveries.find((one) => one.isOpen) ?? longest ?? {}
  return ms ? [diagnose(isOpen ? 'NOT_RECOVERED' : 'RECOVERED', { name, seconds: tenths(ms) })] : []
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
