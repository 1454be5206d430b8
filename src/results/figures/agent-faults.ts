/** What came of the flags `--kill`, `--slow`, `--freeze` and `--cut` that the agents' reports name. Pure. */

import type { RunSummary, StageSummary } from '../../criteria/mod.ts'
import type { FaultKind } from '../../shared/deeds.ts'
import { attemptsBefore } from '../reports/plan-note.ts'
import { type CountedFault, figuredProcesses, type PlanRecord, type StageRecord } from '../reports/plan-record.ts'

/** A fault that was asked for at one barrier. It has happened if it has an `agent`. */
interface AskedFault {
  readonly kind: FaultKind
  readonly flag: string
  readonly sequence: number | null
  readonly agent?: string
  /** The run has ended before it could happen. */
  readonly isUnreached?: boolean
}

/** An agent that failed, left or was late wasn't killed. */
function deadAt({ decision }: StageRecord): string[] {
  return (decision?.excluded ?? []).flatMap(({ name, reason }) => (reason === 'dead' ? name : []))
}

/**
 * Returns the field `killed`: the agents that `--kill` ended at an iteration's barrier. It is missing if there are none. An agent that has
 * crashed before its barrier doesn't count, because it has no report that names a flag.
 */
export function killedAt(stage: StageRecord): Pick<StageSummary, 'killed'> {
  const marked = figuredProcesses(stage).flatMap(({ agent, killedBy, victim = [] }) => (killedBy ? agent : victim))
  const killed = deadAt(stage).filter((name) => marked.includes(name))
  return killed.length === 0 ? {} : { killed }
}

/** Returns the field `delayed`: what `--slow`, `--freeze` and `--cut` did at an iteration's barrier. It is missing if they did nothing. */
export function delayedAt(stage: StageRecord): Pick<StageSummary, 'delayed'> {
  const delayed = figuredProcesses(stage).flatMap(({ agent, delayedBy = [] }) =>
    delayedBy.map(({ kind, ms }) => ({ agent, kind, ms })),
  )
  return delayed.length === 0 ? {} : { delayed }
}

/** A kill that took place. Times are in the clock of the leader that began the iteration, ms. */
export interface TimedKill {
  readonly agent: string
  readonly at: number
  /** Only if the agent was the leader, and another one took over: its name, and how long that took, if the clocks tell that. */
  readonly successor?: string
  readonly takeoverMs?: number
}

/** Returns when `--kill` ended agents at an iteration's barrier, and who took over. Up to format 11, the time is the end of their work. */
export function timedKillsAt(stage: StageRecord, { lines }: PlanRecord): TimedKill[] {
  const { killed = [] } = killedAt(stage)
  if (killed.length === 0) return []

  const processes = figuredProcesses(stage)
  const { leader: successor = '', clock, electedAt } = stage.decision ?? {}
  const formerLeader = lines.find(({ sequence }) => sequence === stage.sequence - 1)?.leader
  const elected = processes.find(({ agent, isOffsetUnknown }) => agent === successor && isOffsetUnknown !== true)
  // A successor that knows the plan's clock dates its decisions by it. Otherwise it uses its own.
  const toPlanMs = clock === undefined ? elected?.offsetMs : 0

  const victims = processes.filter(({ agent, killedBy }) => killedBy !== undefined && killed.includes(agent))
  return victims.map(({ agent, killAt, result, offsetMs }): TimedKill => {
    const at = (killAt ?? result.endedAt) + offsetMs
    if (agent !== formerLeader || successor === agent || stage.unilateral) return { agent, at }
    if (killAt === undefined || electedAt === undefined || toPlanMs === undefined) return { agent, at, successor }

    // An election before the kill had another reason.
    const takeoverMs = Math.round(10 * (electedAt + toPlanMs - at)) / 10
    return takeoverMs > 0 ? { agent, at, successor, takeoverMs } : { agent, at }
  })
}

/**
 * Returns the fields `kills` and `delays` of a summary: each fault that any node was asked for, and whether it took place. A flag that
 * several nodes have counts once.
 */
export function faultsOf(record: PlanRecord): Pick<RunSummary, 'kills' | 'delays'> {
  const kills: NonNullable<RunSummary['kills']> = []
  const delays: NonNullable<RunSummary['delays']> = []
  for (const { kind, flag, sequence, agent, isUnreached } of askedFaults(record)) {
    const lack = isUnreached === true ? 'not_reached' : 'missed'
    const victim = agent === undefined ? {} : { agent }
    if (kind === 'kill') kills.push({ flag, sequence, outcome: agent === undefined ? lack : 'killed', ...victim })
    else delays.push({ kind, flag, sequence, outcome: agent === undefined ? lack : 'delayed', ...victim })
  }
  return { ...(kills.length > 0 && { kills }), ...(delays.length > 0 && { delays }) }
}

function askedFaults(record: PlanRecord): AskedFault[] {
  const every = record.start.spec.stages.map((_, at) => at + 1)
  const stages = new Map(record.stages.map((stage) => [stage.sequence, stage]))
  const starts = [1, ...attemptsBefore(record.start.spec).map(({ sequence }) => sequence)]

  const faults = [...record.faultFlags].flatMap(([attempt, flags]) =>
    [...flags.values()].flatMap((fault): AskedFault[] => {
      const { kind, flag, at } = fault
      if (at === null) return [{ kind, flag, sequence: null }]

      // A resume has its own flags, and runs the interrupted stage again.
      const [from = 1, until = Number.POSITIVE_INFINITY] = starts.slice(attempt)
      const all = (at === 'every' ? every.slice(from - 1) : [at])
        .filter((sequence) => sequence < until)
        .flatMap((sequence) => outcomesAt(fault, sequence, stages.get(sequence)))
      const firstOpen = all.find(({ isUnreached }) => isUnreached)
      return all.filter((one) => one.isUnreached !== true || one.sequence === firstOpen?.sequence)
    }),
  )
  return faults.sort((a, b) => (a.sequence ?? 0) - (b.sequence ?? 0))
}

function outcomesAt(fault: CountedFault, sequence: number, stage: StageRecord | undefined): AskedFault[] {
  const { kind, flag, times } = fault
  const victims = stage === undefined ? [] : victimsOf(fault, stage)

  const isUnreached = stage?.decision?.kind !== 'release'
  const lacking = Array.from({ length: times - victims.length }, () => ({ kind, flag, sequence, isUnreached }))
  return [...[...new Set(victims)].map((agent) => ({ kind, flag, sequence, agent })), ...lacking]
}

/** Returns an agent's name for each time that it got this fault at the iteration's barrier. */
function victimsOf({ kind, flag }: CountedFault, stage: StageRecord): string[] {
  const dead = deadAt(stage)
  return figuredProcesses(stage).flatMap(({ agent, killedBy = [], delayedBy = [] }) => {
    const kills = dead.includes(agent) ? killedBy.map((one) => ({ kind: 'kill', flag: one })) : []
    return [...kills, ...delayedBy].filter((one) => one.kind === kind && one.flag === flag).map(() => agent)
  })
}
