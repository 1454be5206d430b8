/** The time by which the totals of a stage are divided. An absence doesn't shorten it. Pure. */

import type { OpStats } from '../../work/results/result-schema.ts'
import { type AgentStage, figuredProcesses, type StageRecord } from '../reports/plan-record.ts'
import { isWhole, knownSpanOf } from '../reports/processes.ts'

/** Tells whether a row of statistics belongs to a part of a stage, such as a named entry or a load. */
type IsOfPart = (row: OpStats) => boolean

/**
 * The measured time of the stage, or of one of its parts: that of the slowest process, so that the total rate isn't higher than
 * what was really reached. A successor that enters at second 30 and measures 10 s shows that the stage took 40 s.
 */
export function stageSeconds(stage: StageRecord, part?: IsOfPart): number {
  const processes = figuredProcesses(stage)
  const longest = Math.max(0, ...processes.map((one) => ownSeconds(one, part)))

  const finished = new Set(processes.filter(isWhole).map(({ agent }) => agent))
  const measuring = processes.filter((one) => ownSeconds(one, part) > 0)
  const warmup = Math.max(0, Math.min(...measuring.map(secondsBeforeMeasuring)))
  // If every process was lost, none shows the end of the stage.
  const isEndLost = stage.decision?.kind === 'release' && measuring.every(({ partial }) => partial)
  const { plannedSeconds } = stage
  if (isEndLost && plannedSeconds !== null && measuring.length > 0) {
    const waited = Math.min(...measuring.map((one) => one.result.seconds - ownSeconds(one, part)))
    return Math.max(longest, inWholeMs(plannedSeconds - warmup - waited))
  }

  const successors = measuring.filter(({ agent, result }) => result.lateByMs !== undefined && !finished.has(agent))
  const ends = successors.map((one) => Math.max(0, (one.result.lateByMs ?? 0) / 1000 - warmup) + ownSeconds(one, part))
  return Math.max(longest, ...ends.map(inWholeMs))
}

function ownSeconds({ result }: AgentStage, part: IsOfPart | undefined): number {
  if (part === undefined) return result.seconds
  return Math.max(0, ...result.stats.map((one) => (part(one) ? (one.seconds ?? 0) : 0)))
}

/** The warm-up, if this process was there at its end; otherwise more. */
function secondsBeforeMeasuring({ result }: AgentStage): number {
  return knownSpanOf(result).untilMs / 1000 - result.seconds
}

function inWholeMs(seconds: number): number {
  return Math.round(1000 * seconds) / 1000
}
