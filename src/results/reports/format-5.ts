/**
 * Reads what the reports of format 5 have in place of editions: the disturbances and errors that agents had heard of lost processes.
 * That work is in no total. Pure.
 */

import { endOf, lacksBeginning, type StageSummary } from '../../criteria/mod.ts'
import { plainResult } from '../../work/results/result.ts'
import { PAUSE_MS_MIN } from '../../work/results/spans.ts'
import { USUAL_TIMES } from '../../work/results/usual-time.ts'
import type { StageResult } from '../../work/types.ts'
import type { Witnessed } from './format-5-schema.ts'
import type { AgentStage, StageRecord } from './plan-record.ts'

const NEVER = Number.POSITIVE_INFINITY
/** The times of two processes must overlap by this much, because their clocks differ, ms. */
const OVERLAP_MS = 500

/** Its result only has times, disturbances and failures. */
export interface HeardProcess extends AgentStage {
  readonly heard: Witnessed['heard'][number]
}

/**
 * Returns the processes that have no report in a stage of format 5, with the newest that other agents had heard of their disturbances and
 * errors. Empty for other formats.
 */
export function heardIn({ reports, isBeforeEditions }: StageRecord): HeardProcess[] {
  const newest = new Map<string, HeardProcess>()
  for (const reporter of isBeforeEditions ? reports : []) {
    if (reporter.witnessed === undefined || reporter.result.pauses === undefined) continue
    for (const heard of reporter.witnessed.heard) {
      const { agent, lateByMs, serial, fromMs, ms, pauses, partialOutages, failing, failures } = heard
      const key = `${agent} ${lateByMs}`
      const hasReported = reports.some(
        (one) => one.agent === agent && ((one.witnessed ?? one.result).lateByMs ?? 0) === lateByMs,
      )
      if (hasReported || serial <= (newest.get(key)?.heard.serial ?? -1)) continue

      const startedAt = reporter.witnessed.openedAt + fromMs
      const seen = { pauses, partialOutages, failures, ...(failing && { failing }) }
      const result: StageResult = { ...plainResult({ startedAt, endedAt: startedAt + ms }), ...seen }
      newest.set(key, { ...reporter, agent, result, samples: undefined, partial: true, heard })
    }
  }
  return [...newest.values()]
}

/**
 * Returns the lost processes among those of `heardIn`, without agents whose report is only late. An abort doesn't say who was replaced, but
 * the report of a successor does.
 */
export function heardOfLost(stage: StageRecord): HeardProcess[] {
  const names = [...(stage.decision?.excluded ?? []).map(({ name }) => name), ...stage.agents.map(({ agent }) => agent)]
  return heardIn(stage).filter(({ agent }) => names.includes(agent))
}

/**
 * Returns the field `replaced` for format 5: the operations of the lost processes, and the longest pause that their loss may hide, or null
 * if that is unknown. `openMs`: how long the disturbances may have lasted in which the processes were lost.
 */
export function replacedOf(
  stage: StageSummary,
  reports: readonly AgentStage[],
  lost: readonly HeardProcess[],
  openMs: number | null,
): NonNullable<StageSummary['replaced']> {
  const all = lost.map(({ heard }) => heard)
  const ops = all.flatMap(({ stats }) => stats)
  const isPaced = stage.agents.some(({ latencyFrom }) => latencyFrom === 'intended_start')
  const hidden = [
    // These processes didn't look for outages, so their errors may have been one.
    ...all.flatMap(({ unsureMs, failing }) => [unsureMs, ...(failing?.bursts ?? []).map(({ ms }) => ms)]),
    ...(isPaced ? [] : ops.map(({ p90Us, maxUs }) => Math.min(maxUs, USUAL_TIMES * p90Us) / 1000)),
  ]
  const isHeard = (name: string): boolean => all.some(({ agent, lateByMs }) => agent === name && lateByMs === 0)
  const isKnown =
    openMs !== null && (!lacksBeginning(stage) || (stage.members.every(isHeard) && isCovered([...reports, ...lost])))

  return {
    mayHideMs: isKnown ? Math.round(Math.max(openMs, ...hidden)) : null,
    ops: ops.map(({ p90Us, ...figures }) => figures),
  }
}

type Process = AgentStage & Partial<HeardProcess>

/** Whether some process has watched the storage at each moment of the stage. */
function isCovered(processes: readonly Process[]): boolean {
  const spans = processes.filter(({ heard }) => heard?.hasStalled !== true).map(watchedSpanOf)
  let reached = 0
  for (const { from, until } of spans.sort((a, b) => a.from - b.from)) {
    if (from + OVERLAP_MS <= reached) reached = Math.max(reached, until)
  }
  return reached === NEVER
}

/** By the leader's clock. It leaves out a disturbance in which the process began or was lost: it has seen only a part of that one. */
function watchedSpanOf({ result, offsetMs, heard }: Process): { from: number; until: number } {
  const { pauses = [], partialOutages = [], failing } = result
  const troubles = [...pauses, ...partialOutages, ...(failing?.bursts ?? [])].sort((a, b) => a.fromMs - b.fromMs)
  let fromMs = result.lateByMs ?? 0
  let untilMs = result.endedAt - result.startedAt - (heard?.waitingMs ?? 0)
  for (const one of troubles) {
    const isOpen = 'isOpen' in one && one.isOpen === true
    if (one.fromMs <= fromMs + PAUSE_MS_MIN) fromMs = isOpen ? NEVER : Math.max(fromMs, endOf(one))
    if (isOpen) untilMs = Math.min(untilMs, one.fromMs)
  }

  const startAt = result.startedAt + offsetMs
  return {
    from: (heard ?? result).lateByMs ? startAt + fromMs : -NEVER,
    until: heard === undefined && result.status === 'ok' ? NEVER : startAt + untilMs,
  }
}
