/** What came of the flags `--kill` that the agents' reports name. Pure. */

import { type Cause, causeOf, type RunSummary, type StageSummary } from '../../criteria/mod.ts'
import { attemptsBefore } from '../reports/plan-note.ts'
import { figuredAgents, figuredProcesses, type PlanRecord, type StageRecord } from '../reports/plan-record.ts'

type AskedKill = NonNullable<RunSummary['kills']>[number]

/** An agent that failed, left or was late wasn't killed. */
function deadAt({ decision }: StageRecord): string[] {
  return (decision?.excluded ?? []).flatMap(({ name, reason }) => (reason === 'dead' ? name : []))
}

/**
 * Returns the field `killed`: the agents that `--kill` ended at an iteration's barrier. It is missing if there are none. An agent that has
 * crashed before its barrier doesn't count, because it has no report that names a flag.
 */
export function killedAt(stage: StageRecord, record: PlanRecord): Pick<StageSummary, 'killed'> {
  const marked = figuredProcesses(stage).flatMap(({ agent, killedBy }) => (killedBy === undefined ? [] : agent))
  const killed = deadAt(stage).filter((name) => marked.includes(name) || wasKilledUpToFormat9(name, stage, record))
  return killed.length === 0 ? {} : { killed }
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

/** Up to format 9, a node had one flag, and its reports didn't say whether that flag ended it. */
function wasKilledUpToFormat9(name: string, stage: StageRecord, record: PlanRecord): boolean {
  const { formerKills, machines, lines, outline } = record
  if (formerKills.size === 0 || outline.isKillMissed === true) return false

  // `--kill` waits for the end of the work, so an agent that was lost before it has crashed.
  const own = figuredProcesses(stage).filter(({ agent }) => agent === name)
  if (own.length > 0 && own.every(({ partial }) => partial)) return false

  // Before its first report, only the flags of the other agents are known.
  const flags = machines.has(name) ? [formerKills.get(name)] : [...formerKills.values()]
  const starter = lines.find(({ sequence }) => sequence === stage.sequence - 1)?.leader
  const whos = name === starter ? [name, 'leader'] : [name]
  return flags.some((flag) => whos.includes(formerVictimOf(flag, stage) ?? ''))
}

/**
 * Returns the cause KILL_MISSED if a report up to format 9 has a `--kill` flag that names this released stage. Call it only for a stage at
 * whose barrier nobody was killed.
 */
export function missedUpToFormat9(stage: StageRecord): Cause[] {
  const kill = figuredAgents(stage).find((one) => formerVictimOf(one.kill, stage) !== undefined)?.kill
  return kill === undefined || stage.decision?.kind !== 'release' ? [] : [causeOf('KILL_MISSED', { kill })]
}

/** Undefined if the flag names another stage. */
function formerVictimOf(flag: string | undefined, { sequence, name }: StageRecord): string | undefined {
  const [, who, stage] = /^([^@]*)@(.*)$/s.exec(flag ?? '') ?? []
  return stage === `${sequence}` || stage === name ? who : undefined
}
