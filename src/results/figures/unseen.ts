/** The work of a released iteration that no report shows. It only reads decisions, so all result folders say the same. Pure. */

import type { Exclusion } from '../../barrier/mod.ts'
import {
  hasNeighbourIn,
  type IterationOutline,
  mayHaveDoneMore,
  type StageSummary,
  type Unseen,
  workGroupOf,
} from '../../criteria/mod.ts'
import type { Quota } from '../../work/results/so-far.ts'
import { type AgentStage, figuredProcesses, type StageRecord } from '../reports/plan-record.ts'
import { isWhole, knownSpanOf } from '../reports/processes.ts'
import { atWorstIn, type OpenEnd, unseenOpsOf } from './at-worst.ts'

/** A lost process may take this much of its work with it, ms. */
export const LOST_MS_MAX = 2000
/** The time of a loss is that of a message at the leader, so it may be this much too late, ms. */
const DELAY_MS = 1000

/**
 * Returns the fields `unseen` and `atWorst` of a released iteration: the work of lost or late processes that no report shows, and the
 * figures if all of it failed. Both are missing if every member has one final report. timeline/left-open.ts adds the disturbances whose end
 * nobody saw.
 */
export function unseenIn(stage: StageRecord, planned?: IterationOutline): Pick<StageSummary, 'unseen' | 'atWorst'> {
  const { decision, members } = stage
  if (decision?.kind !== 'release') return {}

  const processes = figuredProcesses(stage)
  const byAgent = Map.groupBy(processes, ({ agent }) => agent)
  const isFinal = (one: AgentStage): boolean => isWhole(one) && one.result.soFar === undefined
  // A process that was cut off may have finished its work beside a successor that was lost.
  const isSettled = (own: readonly AgentStage[] = []): boolean =>
    own.some(isFinal) && !own.some(({ partial }) => partial)
  const eventful = members.filter((name) => !isSettled(byAgent.get(name)))
  if (eventful.length === 0) return {}

  // A process that was lost before its load doesn't know when that began.
  const begun = processes.filter((one) => !isBeforeLoad(one))
  const starts = (begun.length > 0 ? begun : processes).map(({ result, offsetMs }) => result.startedAt + offsetMs)
  // Losses are on the clock of the decision, and that may not be the one with which the agents compared theirs.
  const leaderOffsetMs = byAgent.get(decision.clock ?? decision.leader)?.[0]?.offsetMs ?? 0
  const load: Load = {
    startAt: Math.max(starts.length === 0 ? 0 : Math.min(...starts) - leaderOffsetMs, decision.openedAt ?? 0),
    isLong: processes.some(({ result }) => result.pauses !== undefined && knownSpanOf(result).untilMs > LOST_MS_MAX),
  }
  const found = eventful.flatMap((agent) => {
    const losses = decision.excluded.filter(({ name, reason }) => name === agent && isLoss(reason))
    return unseenOf(byAgent.get(agent) ?? [], losses, load).map((one) => ({ agent, ...one }))
  })

  const ends: OpenEnd[] = []
  const unseen = found.map(({ known, ...one }): Unseen => {
    if (!mayHaveDoneMore(one)) return one

    const quota = known?.result.quota ?? quotaOfAlike(one.agent, processes, planned)
    const end = { agent: one.agent, known, quota, seconds: secondsLeft(stage, one, known) }
    const atMostOps = unseenOpsOf(end)
    ends.push(end)
    return Number.isFinite(atMostOps) ? { ...one, atMostOps } : one
  })
  // The bounds would blend the main load with its neighbour. Without them, its limits stay unchecked.
  return hasNeighbourIn(planned) ? { unseen } : { unseen, ...atWorstIn(stage, ends) }
}

/** An edition of the warm-up doesn't show the operations that are overdue, and these may still be measured. */
function secondsLeft({ plannedSeconds }: StageRecord, { fromMs }: Unseen, known: AgentStage | undefined): number {
  if (plannedSeconds === null) return Number.POSITIVE_INFINITY
  return known?.result.seconds === 0 ? plannedSeconds : Math.max(0, plannedSeconds - fromMs / 1000)
}

/** For a process that has told nothing: agents with the same work have the same rates and tasks, but not the same shares. */
function quotaOfAlike(agent: string, processes: readonly AgentStage[], planned?: IterationOutline): Quota | undefined {
  if (planned === undefined) return undefined

  const group = workGroupOf(agent, planned.otherWork)
  const alike = processes.find((one) => one.result.quota && workGroupOf(one.agent, planned.otherWork) === group)
  const { share: _, ...quota } = alike?.result.quota ?? {}
  return quota
}

/** An edition of a warm-up has no measured time either, but it looks for pauses. */
function isBeforeLoad({ result }: AgentStage): boolean {
  return result.soFar !== undefined && result.seconds === 0 && result.pauses === undefined
}

function isLoss(reason: Exclusion['reason']): boolean {
  return reason === 'dead' || reason === 'left'
}

interface Load {
  /** By the clock of the losses, ms. */
  readonly startAt: number
  /** It measures as it goes, and for longer than a process may lose. */
  readonly isLong: boolean
}

/** `known`: the report after which it begins. */
type Found = Omit<Unseen, 'agent'> & { readonly known?: AgentStage }

/** The processes and the losses of one agent, each in their order. */
function unseenOf(processes: readonly AgentStage[], losses: readonly Exclusion[], { startAt, isLong }: Load): Found[] {
  if (processes.length + losses.length === 0) return [{ why: 'no_report', fromMs: 0 }]

  const found: Found[] = []
  const left = [...processes]
  for (const [at, loss] of losses.entries()) {
    const lostMs = loss.lostAt === undefined ? loss.heardForMs : loss.lostAt - startAt
    const own = left[0] !== undefined && isLostIn(left[0], at, lostMs) ? left.shift() : undefined

    if (own !== undefined) {
      found.push(...lacksOf(own), ...afterLastReport(own, loss, lostMs))
      continue
    }

    // The first edition comes after a second. A process that dies before it loses no more than any other.
    const fromMs = Math.max(0, Math.round((losses[at - 1]?.backAt ?? startAt) - startAt))
    const livedMs = (lostMs ?? Number.POSITIVE_INFINITY) - fromMs
    const hasLostLittle = isLong ? livedMs <= LOST_MS_MAX : livedMs <= 0 && loss.backAt !== undefined
    if (!hasLostLittle || loss.isSilent) found.push({ why: 'no_report', fromMs })
  }

  // These weren't lost. If one isn't done, the barrier went on while it still worked.
  for (const one of left) found.push(...lacksOf(one), ...(one.partial ? [from(one, 'worked_on')] : []))
  return found
}

/** Whether the loss with this index is that of this process. The first one is that of the process that began the stage. */
function isLostIn({ result, partial }: AgentStage, index: number, lostMs: number | undefined): boolean {
  if (result.lateByMs === undefined) return true
  // That process is late too if it has missed the common start.
  if (index === 0) return result.lateByMs > 0 && result.lateByMs <= (lostMs ?? 0)
  return lostMs === undefined ? partial : result.lateByMs <= lostMs
}

function afterLastReport(one: AgentStage, loss: Exclusion, lostMs: number | undefined): Found[] {
  const { soFar } = one.result
  if (soFar === undefined || soFar.isOver) return []
  // A host that falls silent may have lost its power, or only the mesh.
  if (loss.isSilent) return [from(one, 'worked_on')]

  // `heardForMs` counts from the start that the leader has announced.
  const sinceLoadMs = soFar.at - one.result.startedAt
  const madeMs = loss.lostAt === undefined ? Math.max(sinceLoadMs, soFar.ranMs ?? 0) : sinceLoadMs
  const livedOnMs = (lostMs ?? 0) - madeMs
  return soFar.ageMs > LOST_MS_MAX || livedOnMs > LOST_MS_MAX + DELAY_MS ? [from(one, 'gap')] : []
}

/** What an edition says that it lacks. */
function lacksOf({ result }: AgentStage): Found[] {
  const fromMs = Math.round(knownSpanOf(result).fromMs)
  // Holes break no limit. The check `reached_storage` asks about them.
  return (result.soFar?.unknown ?? []).flatMap((why) => (why === 'holes' ? [] : { why, fromMs }))
}

function from(known: AgentStage, why: Unseen['why']): Found {
  return { why, known, fromMs: Math.round(knownSpanOf(known.result).untilMs) }
}
