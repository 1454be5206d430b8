/** The timeline of one iteration: its disturbances, the windows of its faults, and the fields and metrics that come from them. Pure. */

import {
  backInTime,
  type Disturbance,
  FINDINGS,
  type IterationOutline,
  lacksWork,
  type Outline,
  type RunSummary,
  readingsOf,
  type StageSummary,
  type Unseen,
} from '../../criteria/mod.ts'
import { isRemote } from '../../shared/uri.ts'
import { withActions } from '../figures/command-results.ts'
import { summaryOfStage } from '../figures/iteration.ts'
import { withLostShares } from '../figures/lost-shares.ts'
import { memo } from '../reports/memo.ts'
import {
  type AgentStage,
  figuredAgents,
  figuredProcesses,
  type PlanRecord,
  type StageRecord,
} from '../reports/plan-record.ts'
import { knownSpanOf } from '../reports/processes.ts'
import { faultCauses, interruptionCauses } from './causes.ts'
import { leftOpenIn } from './left-open.ts'
import { withFaultsOfRates } from './missed-rates.ts'
import { possiblePausesIn } from './possible-pauses.ts'
import { type Recovery, recoveriesOf, slowLoadOf } from './recovery.ts'
import { lagOf, loadEndOf, SLACK_MS, seenIn, startOf } from './seen.ts'
import { type Fault, windowsOf } from './windows.ts'

type Views = Pick<StageSummary, 'watchesPauses' | 'pauses' | 'longestPauseMs' | 'partialOutages' | 'longestOutageMs'>

/** Returns the summary of an iteration with its figures, its commands and its timeline. `status`: how the plan has ended. */
export function timedStage(stage: StageRecord, record: PlanRecord, status: RunSummary['status']): StageSummary {
  const planned = plannedOf(stage, record)
  const worked = withLostShares(summaryOfStage(stage, record), stage, planned?.dueObjects, { record, status })
  const figures = withActions(worked, planned?.actions ?? [], stage)
  return withTimeline(figures, stage, planned, record.outline.targets ?? [])
}

const outlinesOf = memo(
  ({ stages }: Outline) => new Map(stages.flatMap(({ iterations }) => iterations).map((one) => [one.sequence, one])),
)

/** Returns what the plan says about an iteration. */
export function plannedOf({ sequence }: StageRecord, { outline }: PlanRecord): IterationOutline | undefined {
  return outlinesOf(outline).get(sequence)
}

/**
 * Returns an iteration's summary with its timeline: its pauses and outages, the windows of its faults, its recoveries, and the causes and
 * metrics that come from them. `stage` must have its commands already. `targets`: the URIs of the plan's storage.
 */
export function withTimeline(
  stage: StageSummary,
  record: StageRecord,
  planned: IterationOutline | undefined,
  targets: readonly string[],
): StageSummary {
  const agents = figuredProcesses(record)
  if (stage.skipped !== '' || !agents.some(({ result }) => result.pauses !== undefined)) return stage

  const startAt = startOf(agents)
  const plannedMs = 1000 * (planned?.expectedSeconds ?? Number.POSITIVE_INFINITY)
  const loadEndMs = Math.max(...agents.map((one) => lagOf(one, startAt) + loadEndOf(one.result, plannedMs)))
  const commands = commandsOf(stage, planned)
  const commandsAt = commands.map(({ fromMs }) => fromMs)
  const canTimeOut = targets.some(isRemote) || FINDINGS.some((kind) => kind.givesUpOnFiles?.(stage))
  const load = { agents, plannedMs, commandsAt, canTimeOut }

  const slowestMs = Math.max(0, ...stage.ops.map(({ p90Us }) => p90Us / 1000))
  const lost = [...leftOpenIn(load, slowestMs)]
  const outlived = lost.flatMap(([one, open]) => (open.every(({ atMostMs }) => atMostMs !== undefined) ? one : []))
  const seen = seenIn({ ...load, outlived })

  const usualMs = (op: string): number => (stage.ops.find((one) => one.op === op)?.p50Us ?? 0) / 1000
  const faults = [...commands, ...lossesOf(stage, record, startAt, loadEndMs)]
  const { windows, disturbances: placed } = windowsOf(faults, seen, usualMs, loadEndMs)
  const recoveries = recoveriesIn(stage, figuredAgents(record), commands, plannedMs)
  const slow = (recoveries ?? []).flatMap((one) => slowLoadOf(one, stage))
  const disturbances = [...placed, ...slow].sort((a, b) => a.fromMs - b.fromMs)
  const possiblePauses = possiblePausesIn(load, loadEndMs)

  const timed: StageSummary = {
    ...stage,
    ...viewsOf(placed, stage),
    ...(possiblePauses.length > 0 && { possiblePauses }),
    ...(recoveries && { recoveries }),
    ...(disturbances.length > 0 && { disturbances }),
    ...(windows.length > 0 && { windows }),
    ...(lost.length > 0 &&
      afterLosses(
        stage,
        lost.flatMap(([, open]) => open),
      )),
  }

  const outlasting = commands.filter(({ endMs }) => endMs > loadEndMs).map(({ name }) => name)
  const reported = withFaultsOfRates(timed, figuredAgents(record), loadEndMs)
  const causes = [...interruptionCauses(timed, agents, loadEndMs), ...reported, ...faultCauses(timed, outlasting)]
  return { ...timed, causes, metrics: metricsOf(timed) }
}

/** `open`: the disturbances in which processes were lost. */
function afterLosses(stage: StageSummary, open: readonly Unseen[]): Pick<StageSummary, 'unseen' | 'replaced'> {
  const longestMs = Math.max(0, ...open.map(({ atMostMs = Number.POSITIVE_INFINITY }) => atMostMs))
  const mayHideMs = Number.isFinite(longestMs) && !stage.unseen?.some(lacksWork) ? longestMs : null
  return stage.unseen === undefined ? {} : { unseen: [...stage.unseen, ...open], replaced: { mayHideMs, ops: [] } }
}

/** A command whose outcome is unknown has its planned time. */
function commandsOf({ actions }: StageSummary, planned: IterationOutline | undefined): Fault[] {
  return (planned?.actions ?? []).map(({ name, atMs: plannedMs }) => {
    const { atMs = plannedMs, ms = 0 } = actions.find((one) => one.name === name) ?? {}
    return { cause: 'command', name, fromMs: atMs, endMs: atMs + ms }
  })
}

/**
 * A host that is lost may take a part of the storage with it. `--kill` only ends a process whose work is done, so its window has
 * nothing but the absence of that agent.
 */
function lossesOf(stage: StageSummary, { decision }: StageRecord, startAt: number, loadEndMs: number): Fault[] {
  const back = backInTime(stage)
  return (decision?.excluded ?? []).flatMap(({ name, lostAt, backAt = Number.POSITIVE_INFINITY }): Fault[] => {
    if (lostAt === undefined || !back.includes(name) || stage.killed?.includes(name)) return []
    const within = (at: number): number => Math.round(Math.min(loadEndMs, Math.max(0, at - startAt)))
    // A load may end before its agent is back, and the storage has recovered all the same.
    const endMs = backAt - startAt < loadEndMs ? within(backAt) : within(lostAt)
    return [{ cause: 'loss', name, fromMs: within(lostAt), endMs: Math.min(endMs, loadEndMs) }]
  })
}

function recoveriesIn(
  { watchesPauses, agents: figures }: StageSummary,
  agents: readonly AgentStage[],
  commands: readonly Fault[],
  plannedMs: number,
): Recovery[] | undefined {
  const sampled = agents.filter(({ samples = [] }) => samples.length > 0)
  // After its duration, a stage only does what it still lacks. That lower rate is no slow storage.
  const isExtended = agents.some(({ result }) => result.extendedMs !== undefined)
  const samples = sampled.map(({ samples = [] }) =>
    isExtended ? samples.filter(({ second }) => 1000 * second <= plannedMs + SLACK_MS) : samples,
  )
  const presences = sampled.map(({ agent, result }) => {
    const spans = figures.find(({ name }) => name === agent)?.processes
    // Results of format 5 only say when an agent came back.
    return spans ?? (result.lateByMs === undefined ? undefined : [knownSpanOf(result)])
  })
  const times = commands.map(({ name, fromMs }) => ({ name, atMs: fromMs }))
  const isPaced = figures.some(({ latencyFrom }) => latencyFrom === 'intended_start')
  return watchesPauses && samples.length > 0 && times.length > 0
    ? recoveriesOf(times, samples, isPaced, presences)
    : undefined
}

function viewsOf(disturbances: readonly Disturbance[], { partialOutages }: Views): Partial<Views> {
  const own = (wanted: Disturbance['kind']) => disturbances.filter(({ kind }) => kind === wanted)
  const span = ({ agents, op, fromMs, ms, isOpen }: Disturbance) => ({ agents, op: op ?? '', fromMs, ms, isOpen })
  const longestMs = (kind: Disturbance['kind']): number => Math.max(0, ...own(kind).map(({ ms }) => ms))
  const outages = own('outage').map((one) => ({ ...span(one), hasHung: one.hasHung === true }))
  return {
    pauses: own('pause').map(span),
    longestPauseMs: longestMs('pause'),
    ...(partialOutages && { partialOutages: outages, longestOutageMs: longestMs('outage') }),
  }
}

/** Reads `pause` and `recovery` again. The first keeps its place, and the second comes last. */
function metricsOf(stage: StageSummary): StageSummary['metrics'] {
  const fresh = readingsOf(stage, null)
  const kept = stage.metrics.flatMap((one) =>
    one.name === 'pause' ? fresh.filter(({ name, op }) => name === one.name && op === one.op) : one,
  )
  return [...kept, ...fresh.filter(({ name }) => name === 'recovery')]
}
