/** Finds the events of each iteration from its timeline and its rows, and makes the list of the run. Pure. */

import { type Disturbance, FINDINGS, type RunEvent, type RunSummary, type StageSummary } from '../../../criteria/mod.ts'
import { sum } from '../../../shared/numbers.ts'
import type { TotalRow } from '../../../work/results/row-cuts.ts'
import { absencesOf } from '../../figures/absences.ts'
import { type TimedKill, timedKillsAt } from '../../figures/agent-faults.ts'
import { evenLoadsIn, hasEvenLoad } from '../../figures/rates/even-loads.ts'
import { figuredAgents, figuredProcesses, type PlanRecord, type StageRecord } from '../../reports/plan-record.ts'
import { totalOf } from '../../tables/perf-log.ts'
import { absencesIn } from '../absent.ts'
import { lagOf, seenIn } from '../seen.ts'
import { plannedOf, timedStage } from '../timeline.ts'
import { EventFinder, type FoundEvents } from './finder.ts'
import type { Happening } from './happenings.ts'
import { CALM_MS_MAX, happeningsWith, throttlingOf } from './of-process.ts'

type Found = FoundEvents & { readonly version: number }

/** The rows of an iteration are dropped from memory, so its events are kept until its record changes. */
const foundIn = new WeakMap<StageRecord, Found>()

/** Tells whether the events of an iteration have been found since its record last changed. */
function hasEvents(stage: StageRecord): boolean {
  return foundIn.get(stage)?.version === stage.version
}

/**
 * Yields the `rows` of an iteration's total, and finds its events on the way. The summaries of this record then have these events. So a
 * folder that has finer rows than the reports finds shorter dips. No check reads events, so all folders still have the same verdict.
 */
export function* findingEvents<Row extends TotalRow>(
  stage: StageRecord,
  record: PlanRecord,
  rows: Iterable<Row>,
): Generator<Row> {
  const { version } = stage
  const finder = finderOf(stage, record)
  for (const row of rows) {
    finder.add(row)
    yield row
  }
  foundIn.set(stage, { ...finder.finish(), version })
}

function eventsOf(stage: StageRecord, record: PlanRecord): FoundEvents {
  if (!hasEvents(stage)) findingEvents(stage, record, totalOf(stage)).forEach(() => {})
  return foundIn.get(stage) as Found
}

/** Returns the fields `events` and `eventsLeftOut` of a summary. */
export function eventsIn(record: PlanRecord): Pick<RunSummary, 'events' | 'eventsLeftOut'> {
  const found = record.stages.map((stage) => eventsOf(stage, record))
  const leftOut = sum(found, (one) => one.leftOut) + sum(record.stages, droppedByAgents)
  // An agent that is late may still work while the next iteration runs.
  const events = found.flatMap((one) => one.events).sort((a, b) => a.at - b.at)
  return { events, ...(leftOut > 0 && { eventsLeftOut: leftOut }) }
}

/** All agents may have dropped the same pauses, so the highest count is all that is sure. */
function droppedByAgents(stage: StageRecord): number {
  return Math.max(0, ...figuredProcesses(stage).map(({ result }) => result.spansLeftOut ?? 0))
}

/** Returns an iteration's summary with the `dip` of each command after which the load got slower. */
export function withCommandDips(summary: StageSummary, stage: StageRecord, record: PlanRecord): StageSummary {
  const { dips } = eventsOf(stage, record)
  if (dips.size === 0) return summary

  const actions = summary.actions.map((action) =>
    dips.has(action.name) ? { ...action, dip: dips.get(action.name) } : action,
  )
  return { ...summary, actions }
}

/** Returns the events of a run. A summary of an older release has none, so they are made from its timeline, without their rates. */
export function eventsOfRun({ events, stages, disturbances }: RunSummary): readonly RunEvent[] {
  if (events !== undefined) return events

  const bySequence = Map.groupBy(disturbances, ({ sequence }) => sequence)
  return stages.flatMap((stage) => {
    const startAt = startOf(stage)
    if (startAt === undefined) return []

    const victims = stage.agents.filter(({ name }) => stage.killed?.includes(name))
    const known = [
      ...happeningsIn(stage, bySequence.get(stage.sequence) ?? [], startAt),
      ...victims.map(({ name, endedAt, offsetMs }) => killOf({ agent: name, at: endedAt + offsetMs }, startAt)),
    ]
    return new EventFinder({ sequence: stage.sequence, startAt, known, evenTimes: [] }).finish().events
  })
}

/** When the first agent began its load, on the leader's clock. A clock that wasn't compared may be hours off. Undefined without reports. */
function startOf({ agents, missing }: StageSummary): number | undefined {
  const worked = agents.filter(({ name, ops }) => ops.length > 0 && !missing.includes(name))
  const compared = worked.filter(({ isOffsetUnknown }) => isOffsetUnknown !== true)
  const best = [compared, worked, agents].find((some) => some.length > 0)
  return best && Math.min(...best.map(({ startedAt, offsetMs }) => startedAt + offsetMs))
}

function finderOf(stage: StageRecord, record: PlanRecord): EventFinder {
  const summary = timedStage(stage, record, 'running')
  const planned = plannedOf(stage, record)
  // If no agent has reported, the iteration began when the barrier before it said.
  const startAt = startOf(summary) ?? record.lines.find((one) => one.sequence === stage.sequence - 1)?.startAt ?? 0
  const { away = [] } = absencesOf(record.lines, [stage], [summary], [])
  const disturbances = [...withErrorsApart(summary, stage), ...absencesIn(summary, away)]

  const outlined = record.outline.stages.find(({ iterations }) => iterations.some((one) => one === planned))
  const hasSteadyRows = outlined?.metrics.length !== 0 && !FINDINGS.some((kind) => kind.endsAtOnce?.(summary))
  const isEven = hasSteadyRows && hasEvenLoad(stage, summary, outlined?.type ?? '', planned)
  const throttling = figuredProcesses(stage).flatMap((one) => throttlingOf(one, lagOf(one, startAt)))
  const kills = timedKillsAt(stage, record).map((kill) => killOf(kill, startAt))
  return new EventFinder({
    sequence: stage.sequence,
    startAt,
    workers: { count: summary.counted.length + summary.partial.length, ops: summary.ops.map(({ op }) => op) },
    known: [...happeningsIn(summary, disturbances, startAt), ...throttling, ...kills],
    evenTimes: isEven ? evenLoadsIn(stage, planned) : [],
    agentsOfRows: figuredAgents(stage).flatMap(({ agent, result }) => (result.perf.length > 0 ? agent : [])),
  })
}

/** The kill of a leader lasts until the takeover. */
function killOf({ agent, at, ...takeover }: TimedKill, startAt: number): Happening {
  const ms = takeover.takeoverMs ?? 0
  return {
    kind: 'kill',
    agents: [agent],
    fromMs: at - startAt,
    ms,
    ...(takeover.successor !== undefined && { takeover }),
  }
}

/** Returns the disturbances of an iteration, but cuts those of rare errors at each long calm. */
function withErrorsApart({ disturbances = [], actions }: StageSummary, stage: StageRecord): Disturbance[] {
  if (!disturbances.some(({ kind, ms }) => kind === 'errors' && ms > CALM_MS_MAX)) return disturbances

  const apart = seenIn({
    agents: figuredProcesses(stage),
    plannedMs: 1000 * (stage.plannedSeconds ?? Number.POSITIVE_INFINITY),
    commandsAt: actions.map(({ atMs }) => atMs),
    canTimeOut: false,
    calmMsMax: CALM_MS_MAX,
  })
  return [...disturbances.filter(({ kind }) => kind !== 'errors'), ...apart.filter(({ kind }) => kind === 'errors')]
}

/** Returns all that a summary knows to have happened in an iteration. `disturbances`: with its absences. */
function happeningsIn(stage: StageSummary, disturbances: readonly Disturbance[], startAt: number): Happening[] {
  // An agent that stays away has an absence in each later iteration too, and so has one that only started late. An agent that goes
  // on alone even excludes it again at each barrier.
  const staysAway = (name: string): boolean => stage.absent.includes(name) && !stage.returned?.includes(name)
  const lost = stage.excluded
    .flatMap(({ name, reason }) => (reason === 'dead' || reason === 'left' ? name : []))
    .filter((name) => !staysAway(name))
  const told = disturbances.filter(
    ({ kind, agents }) => kind !== 'absence' || agents.some((name) => lost.includes(name)),
  )

  const sampleMs = stage.recoveries?.find((one) => one.sampleMs !== undefined)?.sampleMs

  // A command that never ran has no length and no exit code.
  const commands = stage.actions
    .filter(({ ms, exitCode }) => ms > 0 || exitCode !== null)
    .map(({ name, atMs, ms }): Happening => ({ kind: 'command', name, fromMs: atMs, ms, agents: [] }))
  // An agent that was cut off at the last barrier reports that now. It has no cause if the iteration before has told it as a silence.
  const cutOff = stage.causes.flatMap(({ code, agents }) => (code === 'AGENT_CUT_OFF' ? agents : []))
  const silences = [...stage.outages.filter(({ agent }) => cutOff.includes(agent)), ...(stage.silences ?? [])].map(
    ({ agent, from, until }): Happening => ({
      kind: 'silence',
      fromMs: from - startAt,
      ms: until - from,
      agents: [agent],
    }),
  )
  return [...happeningsWith(told, stage.failures, sampleMs), ...commands, ...silences]
}
