/** When agents were away from a plan with `rejoin`. It only reads decisions, so all result folders say the same. Pure. */

import type { Exclusion } from '../../barrier/mod.ts'
import type { Absence, EndedAttempt, RunSummary, StageSummary } from '../../criteria/mod.ts'
import { type DecisionLine, figuredAgents, figuredProcesses, type StageRecord } from '../reports/plan-record.ts'

/**
 * Returns the field `away` of a summary: for each time that a plan with `rejoin` lost an agent, when that was, when the agent came back,
 * and which iterations lack its work. The field is missing if nobody was away.
 */
export function absencesOf(
  lines: readonly DecisionLine[],
  records: readonly StageRecord[],
  stages: readonly StageSummary[],
  attempts: readonly Pick<EndedAttempt, 'sequence'>[],
): Pick<RunSummary, 'away'> {
  const away = records.flatMap((record) => {
    const { sequence: lostIn, decision } = record
    return (decision?.kind === 'release' ? decision.excluded : []).flatMap((lost): Absence[] => {
      const { name: agent, lostAt } = lost
      const inStage = returnOf(lost, record)
      const admitted =
        inStage === undefined ? laterReturn(agent, lostIn, lines) : { backIn: lostIn, until: inStage.until }
      // Only a barrier with `rejoin` says when it lost an agent.
      if (admitted === undefined && lostAt === undefined) return []

      const resumed = returnByResume(lostIn, attempts, stages)
      const isResumed = resumed !== undefined && resumed.backIn <= (admitted?.backIn ?? Number.POSITIVE_INFINITY)
      const back = isResumed ? resumed : admitted
      const lastMissed = isResumed ? resumed.backIn - 1 : (admitted?.backIn ?? Number.POSITIVE_INFINITY)
      const during = stages.filter(({ sequence }) => sequence >= lostIn && sequence <= lastMissed)
      return [
        {
          agent,
          lostIn,
          backIn: back?.backIn ?? null,
          isInTime: inStage?.isInTime ?? false,
          ...(isResumed && { isResumed }),
          from: Math.max(lostAt ?? lastSeen(agent, during[0], lines), killTimeOf(lost, record)),
          until: back?.until ?? null,
          lacking: during.filter(({ counted }) => !counted.includes(agent)).map(({ sequence }) => sequence),
        },
      ]
    })
  })
  return away.length === 0 ? {} : { away }
}

/**
 * Returns when the new process of a lost member began to work or wait, in the clock of `lostAt`, and whether that was within its deadline
 * for `rejoin`. Undefined if no process replaced the member during the stage.
 */
export function returnOf(lost: Exclusion, stage: StageRecord): { until: number; isInTime: boolean } | undefined {
  const { name, backAt, dueAt } = lost
  if (backAt === undefined || dueAt === undefined) return undefined
  const isLast = stage.decision?.excluded.findLast((one) => one.name === name && one.backAt !== undefined) === lost
  const { lateByMs } = (isLast && figuredAgents(stage).find(({ agent }) => agent === name)?.result) || {}
  // Agents and leaders have different clocks, and the start of the stage is known in both.
  const { openedAt = Number.NEGATIVE_INFINITY } = stage.decision?.kind === 'release' ? stage.decision : {}
  const until = Math.max(backAt, lateByMs === undefined ? backAt : openedAt + lateByMs)
  return { until, isInTime: until <= dueAt }
}

/** Returns when `--kill` ended the lost process, or else 0. Its last sign of life may be a heartbeat earlier. */
function killTimeOf({ name, backAt = Number.POSITIVE_INFINITY }: Exclusion, stage: StageRecord): number {
  const times = figuredProcesses(stage).flatMap(({ agent, killAt, offsetMs }) =>
    agent === name && killAt !== undefined ? killAt + offsetMs : [],
  )
  return times.find((at) => at < backAt) ?? 0
}

/** The next attempt begins with all agents. Undefined until its first iteration has a report. */
function returnByResume(
  lostIn: number,
  attempts: readonly Pick<EndedAttempt, 'sequence'>[],
  stages: readonly StageSummary[],
) {
  const backIn = attempts.find(({ sequence }) => sequence > lostIn)?.sequence
  const { agents = [] } = stages.find(({ sequence }) => sequence === backIn) ?? {}
  if (backIn === undefined || agents.length === 0) return undefined

  return { backIn, until: Math.min(...agents.map(({ startedAt, offsetMs }) => startedAt + offsetMs)) }
}

/** The first admission of this name in a later stage. */
function laterReturn(agent: string, lostIn: number, lines: readonly DecisionLine[]) {
  for (const { sequence, returned = [], returnedAt = [], excluded, startAt } of lines.slice(lostIn + 1)) {
    // If that process was lost too, its last sign of life is the first that is known of it.
    const lostAgainAt = excluded.find(({ name }) => name === agent)?.lostAt
    if (lostAgainAt === undefined && !returned.includes(agent)) continue
    return { backIn: sequence, until: lostAgainAt ?? returnedAt[returned.indexOf(agent)] ?? startAt }
  }
  return undefined
}

/** The end of its work, or without a report the start of the iteration. */
function lastSeen(agent: string, stage: StageSummary | undefined, lines: readonly DecisionLine[]): number {
  const own = stage?.agents.find(({ name }) => name === agent && !stage.missing.includes(name))
  return own === undefined ? (lines[(stage?.sequence ?? 1) - 1]?.startAt ?? 0) : own.endedAt + own.offsetMs
}
