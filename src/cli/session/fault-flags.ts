/** Checks `--kill`, `--slow`, `--freeze`, `--cut` and `--back-after` against a plan, before any agent starts. Pure. */

import { type BarrierSpec, someOf } from '../../barrier/mod.ts'
import { type AgentFault, isDueAt, type Plan, readFaults } from '../../plan/mod.ts'
import type { FaultFlags, FaultKind } from '../../shared/deeds.ts'
import { usageError } from '../../shared/errors.ts'
import { plural } from '../../shared/format.ts'
import { durationText } from '../../shared/quantities.ts'
import { printable } from '../../shared/width.ts'

export interface ChaosFlags extends Partial<FaultFlags> {
  /** How long a killed agent stays away before it is started again, ms. Null: for good. */
  readonly backAfter: number | null
}

/** A barrier at which agents are to die. */
interface KillPoint extends Pick<BarrierSpec, 'policy' | 'rejoinMs'> {
  readonly stage: Plan['stages'][number]
  /** Each of them ends another agent, unless the leader is also named. */
  readonly kills: readonly AgentFault[]
}

/** What keeps the plan from going on after a barrier, or a kill from happening at it. */
interface Obstacle {
  readonly why: string
  /** True: a planned kill couldn't take place, so the command is refused. False: all kills take place, so the user only gets a note. */
  readonly preventsKill: boolean
}

const MINUTE_MS = 60_000
const ADVISED_BACK_AFTER_MS = 1000

/** Returns a `rejoin` time for an agent that stays away for `backAfter`: whole minutes, with at least one for the restart. Both in ms. */
export function rejoinFor(backAfter: number): number {
  return (Math.ceil(backAfter / MINUTE_MS) + 1) * MINUTE_MS
}

/**
 * Checks the planned faults against the plan and its agents. Throws a PacelineError `USAGE` if one can't take place. Returns a note if the
 * plan won't go on after the kills, or an agent can't come back; otherwise null. The other faults may show how a policy aborts.
 */
export function checkFaults({ backAfter, ...flags }: ChaosFlags, plan: Plan, agents: readonly string[]): string | null {
  const faults = readFaults(flags, plan.outline, agents)
  for (const fault of faults) checkFault(fault, plan, agents)

  const kills = faults.filter(({ kind }) => kind === 'kill')
  if (kills.length === 0) return null

  const points = killPointsOf(kills, plan)
  const crowded = points.find((point) => point.kills.length >= agents.length)
  if (crowded !== undefined) {
    const counts = `${plural(crowded.kills.length, 'kill')} after stage ${crowded.stage.name} would leave none of the ${agents.length} agents`
    throw refusal('kill', `${counts}. Use ${agentsToSurvive(crowded.kills.length)} or more`)
  }

  const obstacle = obstacleIn(points, agents.length, backAfter)
  if (obstacle === null) return noteOnReturn(points, plan, agents.length, backAfter)
  const text = `--kill: ${printable(obstacle.why)}. To let the run go on, ${adviceOn(points, plan, agents.length, backAfter)}`
  if (obstacle.preventsKill) throw usageError(text)
  return text
}

/** More than half of the agents must stay alive. */
const agentsToSurvive = (kills: number): number => 2 * kills + 1

function refusal(kind: FaultKind, why: string): Error {
  return usageError(printable(`--${kind}: ${why}`))
}

function checkFault(
  { kind, who, stage, at }: AgentFault,
  { stages, resumesAt = 1 }: Plan,
  agents: readonly string[],
): void {
  if (agents.length < 2) {
    const why = kind === 'kill' ? 'nobody could continue' : 'nobody would wait for it'
    throw refusal(kind, `this run has only one agent, so ${why}. Use 3 or more, with --agents or --hosts`)
  }
  if (typeof who !== 'string' && !agents.includes(who.name)) {
    throw refusal(kind, `there is no agent "${who.name}". Choose leader, random, or one of ${someOf(agents)}`)
  }
  if (at === null) {
    throw refusal(kind, `the plan has no stage "${stage}". Its stages: ${someOf(stages.map(({ name }) => name))}`)
  }
  if (at !== 'every' && at < resumesAt) {
    throw refusal(kind, `the stage "${stage}" is over, since the run resumes at ${stages[resumesAt - 1]?.name}`)
  }
}

function killPointsOf(all: readonly AgentFault[], { stages, resumesAt = 1 }: Plan): KillPoint[] {
  return stages.slice(resumesAt - 1).flatMap((stage) => {
    const due = all.filter((kill) => isDueAt(kill, stage.position))
    // Only `random` ends another agent each time that it is repeated.
    const distinct = new Map(due.map((kill, at) => [kill.who === 'random' ? at : JSON.stringify(kill.who), kill]))
    const { policy, rejoinMs } = stage.spec.barrier
    return due.length === 0 ? [] : { stage, policy, rejoinMs, kills: [...distinct.values()] }
  })
}

/** Plays the kills through, barrier by barrier, and returns the first obstacle. Null if the run survives all kills. */
function obstacleIn(points: readonly KillPoint[], agents: number, backAfter: number | null): Obstacle | null {
  const dead = new Set<string>()
  let members = agents

  for (const point of points) {
    const { stage, policy, kills } = point
    const named = kills.flatMap(({ who }) => (typeof who === 'string' ? [] : who.name))
    const twice = named.find((name) => dead.has(name))
    if (twice !== undefined) {
      return { why: `${twice} is dead by stage ${stage.name}, so it can't be killed again`, preventsKill: true }
    }

    // A run that ends at this barrier never gets to the kills at later ones.
    const preventsKill = point !== points.at(-1)
    const later = preventsKill ? ', before the later kills' : ''
    if (policy === 'all_or_nothing') {
      return {
        why: `the barrier after stage ${stage.name} is all_or_nothing, so the run will abort there${later}`,
        preventsKill,
      }
    }
    const left = members - kills.length
    if (2 * left <= members) {
      const why = `after stage ${stage.name}, only ${left} of ${members} agents will be alive, so they lose their majority${later}`
      return { why, preventsKill }
    }

    if (isAwaited(point, backAfter)) continue
    members = left
    for (const name of named) dead.add(name)
  }
  return null
}

/** Tells whether the barrier waits long enough for a killed agent to come back. */
function isAwaited({ rejoinMs = 0 }: KillPoint, backAfter: number | null): boolean {
  return backAfter !== null && rejoinMs > backAfter
}

/** Names the agents and flags with which the run would survive all kills: all at once, so that the next try isn't refused again. */
function adviceOn(points: readonly KillPoint[], plan: Plan, agents: number, backAfter: number | null): string {
  const needed = agentsToSurvive(Math.max(...points.map(({ kills }) => kills.length)))
  // If enough agents and majority barriers don't save the run, the killed agents must come back between the kills.
  const withMajority = points.map((point): KillPoint => ({ ...point, policy: 'majority' }))
  const mustReturn = backAfter !== null || obstacleIn(withMajority, Math.max(agents, needed), null) !== null
  const pauseMs = backAfter ?? ADVISED_BACK_AFTER_MS

  const needMajority = points.filter(({ policy }) => policy === 'all_or_nothing')
  const needRejoin = mustReturn ? points.filter((point) => !isAwaited(point, pauseMs)) : []
  // The plan's `barrier` doesn't reach an implied validation, and `barrier_sync` overrides it.
  const needsSync =
    [...needMajority, ...needRejoin].some(({ stage }) => stage.validates) || plan.yaml.includes('barrier_sync')
  const key = needsSync ? 'distributed.barrier_sync' : 'barrier'
  const settings = [
    ...(needMajority.length > 0 ? [`--set ${key}.type=majority`] : []),
    ...(needRejoin.length > 0 ? [`--set ${key}.rejoin=${durationText(rejoinFor(pauseMs))}`] : []),
  ]
  const flags = [...settings, ...(mustReturn && backAfter === null ? [`--back-after ${durationText(pauseMs)}`] : [])]

  const caveat = settings.length > 0 ? " (a stage's own barrier overrides them)" : ''
  return [
    ...(agents < needed ? [`use ${needed} or more agents`] : []),
    ...(flags.length > 0 ? [`add these flags${caveat}:\n  ${flags.join(' ')}`] : []),
  ].join(', and ')
}

/** Explains why an agent won't take part again after `--back-after`; null if all may. */
function noteOnReturn(
  points: readonly KillPoint[],
  plan: Plan,
  agents: number,
  backAfter: number | null,
): string | null {
  const first = points.find((point) => !isAwaited(point, backAfter))
  if (backAfter === null || first === undefined) return null
  if (first.rejoinMs !== undefined) {
    return '--back-after is not shorter than rejoin, so the others may continue without the agent'
  }

  const hasLaterRejoin = plan.stages.slice(first.stage.position).some(({ spec }) => spec.barrier.rejoinMs !== undefined)
  const what = hasLaterRejoin ? "the others won't wait for the agent" : "the agent can't take part again"
  const advice = adviceOn(points, plan, agents, backAfter)
  return `--back-after: the plan has no rejoin at that barrier, so ${what}. To wait for it, ${advice}`
}
