/** What lost and replaced processes had seen in an iteration. It only reads decisions, so all result folders say the same. Pure. */

import { plainResult, type Witnessed } from '../../../io/mod.ts'
import { type AgentStage, figuredAgents, type StageRecord } from '../analysis/record.ts'

/** Its result only has times, disturbances and failures. */
export interface Replaced extends AgentStage {
  readonly watched: Witnessed['heard'][number]
}

/** Without agents whose report is only late. An abort doesn't say who was replaced, but the report of a successor does. */
export function lostIn(stage: StageRecord): Replaced[] {
  const excluded = stage.decision?.excluded.map(({ name }) => name) ?? []
  const lost = new Set([...excluded, ...figuredAgents(stage).map(({ agent }) => agent)])
  return onlyHeardIn(stage).filter(({ agent }) => lost.has(agent))
}

/** All processes that have no report. */
export function onlyHeardIn(stage: StageRecord): Replaced[] {
  const figured = figuredAgents(stage)
  const newest = new Map<string, Replaced>()
  for (const reporter of figured) {
    if (reporter.witnessed === undefined || reporter.result.pauses === undefined) continue
    for (const watched of reporter.witnessed.heard) {
      const { agent, lateByMs, serial, fromMs, ms, pauses, partialOutages, failing, failures } = watched
      const key = `${agent} ${lateByMs}`
      const hasReported = figured.some((one) => one.agent === agent && one.witnessed?.lateByMs === lateByMs)
      if (hasReported || serial <= (newest.get(key)?.watched.serial ?? -1)) continue
      const startedAt = reporter.witnessed.openedAt + fromMs
      const seen = { pauses, partialOutages, failures, ...(failing && { failing }) }
      const result = { ...plainResult({ startedAt, endedAt: startedAt + ms }), ...seen }
      newest.set(key, { ...reporter, agent, result, samples: undefined, watched })
    }
  }
  return [...newest.values()]
}
