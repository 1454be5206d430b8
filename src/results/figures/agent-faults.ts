/** What came of the flags `--kill` that the agents' reports name. Pure. */

import type { RunSummary, StageSummary } from '../../criteria/mod.ts'
import { attemptsBefore } from '../reports/plan-note.ts'
import { figuredProcesses, type PlanRecord, type StageRecord } from '../reports/plan-record.ts'

type AskedKill = NonNullable<RunSummary['kills']>[number]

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
 * Returns the field `kills` of a summary: each kill that any node was asked for with `--kill`, and whether it took place. A flag that
 * several nodes have counts once.
 */
export function killsOf(record: PlanRecord): Pick<RunSummary, 'kills'> {
  const every = record.start.spec.stages.map((_, at) => at + 1)
  const stages = new Map(record.stages.map((stage) => [stage.sequence, stage]))
  const starts = [1, ...attemptsBefore(record.start.spec).map(({ sequence }) => sequence)]

  const kills = [...record.killFlags].flatMap(([attempt, flags]) =>
    [...flags.values()].flatMap(({ flag, at, times }): AskedKill[] => {
      if (at === null) return [{ flag, sequence: null, outcome: 'missed' }]

      // A resume has its own flags, and runs the interrupted stage again.
      const [from = 1, until = Number.POSITIVE_INFINITY] = starts.slice(attempt)
      const all = (at === 'every' ? every.slice(from - 1) : [at])
        .filter((sequence) => sequence < until)
        .flatMap((sequence) => outcomesAt(flag, times, sequence, stages.get(sequence)))
      const firstOpen = all.find(({ outcome }) => outcome === 'not_reached')
      return all.filter((one) => one.outcome !== 'not_reached' || one.sequence === firstOpen?.sequence)
    }),
  )
  return kills.length === 0 ? {} : { kills: kills.sort((a, b) => (a.sequence ?? 0) - (b.sequence ?? 0)) }
}

function outcomesAt(flag: string, times: number, sequence: number, stage: StageRecord | undefined): AskedKill[] {
  const dead = stage === undefined ? [] : deadAt(stage)
  const victims = (stage === undefined ? [] : figuredProcesses(stage))
    .filter(({ agent }) => dead.includes(agent))
    .flatMap(({ agent, killedBy = [] }) => killedBy.filter((one) => one === flag).map(() => agent))

  const outcome = stage?.decision?.kind === 'release' ? 'missed' : 'not_reached'
  const lacking = Array.from({ length: times - victims.length }, (): AskedKill => ({ flag, sequence, outcome }))
  return [
    ...[...new Set(victims)].map((agent): AskedKill => ({ flag, sequence, outcome: 'killed', agent })),
    ...lacking,
  ]
}
