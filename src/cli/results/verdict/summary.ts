/** Creates the content of summary.json: the results, the agents that they include, and what is missing. */

import {
  addEndpoints,
  addFirstBytes,
  countsInTotals,
  type EndpointTotals,
  type OpStats,
  reachSchema,
  type StageResult,
  summarizeTimes,
} from '../../../io/mod.ts'
import {
  diagnose,
  type Figures,
  joinFindings,
  type Rule,
  type RunSummary,
  readingsOf,
  ruleOf,
  type StageDiagnostic,
  type StageSummary,
  withAdvice,
} from '../../model/mod.ts'
import { sum } from '../../shared/numbers.ts'
import { absencesOf, returnOf } from '../figures/absences.ts'
import { whileAllWorked } from '../figures/all-working.ts'
import { byOp, jobsIn, mergeIgnoringBucket, summaryOfOp } from '../figures/by-op.ts'
import { actionsOf, withActions } from '../figures/command-results.ts'
import { deviceShares, serverShares } from '../figures/device-shares.ts'
import { failuresOf } from '../figures/failures.ts'
import { mergedStats } from '../figures/merged.ts'
import { diagnosticsOf } from '../figures/reported-causes.ts'
import { stageSeconds } from '../figures/stage-time.ts'
import { startSpread } from '../figures/start-spread.ts'
import { storageOf } from '../figures/target-storage.ts'
import { unseenIn } from '../figures/unseen.ts'
import { wrongDataIn } from '../figures/wrong-data.ts'
import { heardOfLost } from '../reports/format-5.ts'
import { memo } from '../reports/memo.ts'
import {
  type AgentStage,
  figuredAgents,
  figuredProcesses,
  newestProcesses,
  type PlanRecord,
  returnedAt,
  type StageRecord,
} from '../reports/plan-record.ts'
import { isWhole, knownSpanOf, processesOf, shiftOf } from '../reports/processes.ts'
import { isKilled } from '../reports/stage-report.ts'
import { sumOf } from '../reports/stage-result.ts'
import { watchedBy, withTimeline } from '../timeline/timeline.ts'
import type { ResultsEnd } from '../types.ts'
import { conclude } from './answers.ts'

export function summaryOf(record: PlanRecord, runId: string, { status, reason, unilateral }: ResultsEnd): RunSummary {
  const { start } = record
  const agents = start.members.map(({ name }) => name)
  const iterations = record.outline.stages.flatMap((stage) => stage.iterations)
  const outlines = new Map(iterations.map((one) => [one.sequence, one]))
  const stages = record.stages.map((stage) => {
    const planned = outlines.get(stage.sequence)
    const submitted = record.actions.get(stage.sequence) ?? []
    const summary = withActions(summaryOfStage(stage, record), planned?.actions ?? [], submitted, stage)
    return withTimeline(summary, stage, planned, record.outline.targets ?? [])
  })
  return conclude({
    format: record.format,
    run: runId,
    plan: start.plan.number,
    hash: start.spec.hash,
    status,
    reason,
    unilateral,
    agents,
    ...absencesOf(record.lines, record.stages, stages),
    stages,
    notReached: start.spec.stages.map(({ name }) => name).slice(record.stages.at(-1)?.sequence ?? 0),
    leaders: leadersOf(record),
    machines: machinesOf(record),
    storage: storageOf(record),
    outline: record.outline,
  })
}

function figuresByOp(stats: readonly OpStats[], seconds: number): Figures[] {
  return byOp(stats).map((one) => ({ op: one.op, ...summaryOfOp(one, seconds) }))
}

/** Kept, because a stage rarely changes after its decision. */
export const summaryOfStage: (stage: StageRecord, record: PlanRecord) => StageSummary = memo(
  summarizeStage,
  (stage) => stage.version,
)

/** All operations as one; null if there is only one kind. A sync of fio belongs to the writes before it. */
function togetherOf(stats: readonly OpStats[], seconds: number): Figures | null {
  const ops = byOp(stats).filter(({ op }) => countsInTotals(op))
  const all = ops.length < 2 ? undefined : mergeIgnoringBucket(ops)
  return all === undefined ? null : { op: '', ...summaryOfOp(all, seconds) }
}

function summarizeStage(stage: StageRecord, record: PlanRecord): StageSummary {
  const { start } = record
  const { agents, decision } = stage
  const figured = figuredAgents(stage)
  const processes = figuredProcesses(stage)
  // A stage that was cut short gets no later audit, so what it found wrong counts from any report.
  const telling = decision?.kind === 'release' ? processes : newestProcesses(stage)
  const planned = record.outline.stages
    .flatMap(({ iterations }) => iterations)
    .find((one) => one.sequence === stage.sequence)
  const onlySetsUp = record.outline.stages.some(
    ({ metrics, iterations }) => metrics.length === 0 && iterations.some((one) => one === planned),
  )
  // A process that comes back does work without a duration from its beginning, or not at all. Named parts have their own times.
  const isTimed = ({ result }: AgentStage): boolean => planned?.expectedSeconds !== null || result.parts !== undefined
  const isPart = (one: AgentStage): boolean => one.partial || (!processesOf(one).some(isWhole) && isTimed(one))
  const counted = figured.filter((one) => !isPart(one)).map(({ agent }) => agent)
  const partial = figured.filter(isPart).map(({ agent }) => agent)
  const missing = stage.members.filter((name) => !counted.includes(name) && !partial.includes(name))
  const excluded = (decision?.excluded ?? []).map((one) => {
    const back = returnOf(one, stage)
    return { name: one.name, reason: one.reason, ...(back && { isBackInTime: back.isInTime }) }
  })
  const absent = start.members.map(({ name }) => name).filter((name) => !stage.members.includes(name))
  const lost = heardOfLost(stage).map(({ agent, heard }) => ({ agent, result: { ...heard, errorSamples: [] } }))
  const failures = failuresOf([...processes, ...lost])
  const seconds = stageSeconds(stage)
  const startSpreadMs = startSpread(beginnings(figured))
  const outages = outagesOf(agents.flatMap(processesOf))
  const ops = figuresByOp(mergedStats(stage), seconds)
  const has = (name: string): boolean => ops.some(({ op }) => op === name)
  const ioRate = stage.reports.find((one) => one.ioRate !== undefined)?.ioRate
  const facts = {
    sequence: stage.sequence,
    name: stage.name,
    type: '',
    policy: stage.policy,
    skipped: agents.find(({ skipped }) => skipped !== undefined)?.skipped ?? '',
    ...(ioRate === undefined ? {} : { ioRate }),
    unilateral: stage.unilateral,
    leader: decision?.leader ?? '',
    term: decision?.ballot.term ?? 0,
    members: [...stage.members],
    counted,
    partial,
    missing,
    absent,
    ...killedAt(stage, record),
    excluded,
    ...returnedAt(decision),
    ...unseenIn(stage),
    seconds,
    waitedMs: decision?.kind === 'release' ? decision.waitedMs : 0,
    startSpreadMs,
    outages,
    ops,
    ...(onlySetsUp ? {} : whileAllWorked(figured)),
    ...deviceShares(figured.flatMap(withTraffic)),
    ...serverShares(figured.flatMap(withTraffic)),
    endpoints: addEndpoints(figured.map(({ result }) => result.endpoints ?? [])).map(endpointOf),
    firstByte: addFirstBytes(figured.flatMap(({ result }) => result.firstByte ?? [])).map((one) => ({
      // On object storage, a `read` is a get of a range.
      op: one.op === 'get' && has('read') && !has('get') ? 'read' : one.op,
      ...summarizeTimes(one),
    })),
    failures,
    steady: null,
    repeated: null,
    expectations: [],
    ...verifiedBy(processes),
    ...watchedBy(processes),
    actions: actionsOf(telling),
    ...joinFindings(telling),
    jobs: jobsIn(mergedStats(stage)).map(({ name, stats }) => {
      const own = stageSeconds(stage, name)
      return { name, seconds: own, ops: figuresByOp(stats, own) }
    }),
    agents: agents.map((agent) => ({
      ...agentOf(agent, decision?.kind === 'release' ? decision.startAt : null),
      ...(!stage.isBeforeEditions && spansOf(agent)),
    })),
  }
  const diagnostics = [
    ...diagnosticsOf(stage, facts),
    ...wrongDataIn(stage, record),
    ...(facts.killed === undefined ? missedKills(stage) : []),
  ]
  const effects = diagnostics.map(({ code }) => ruleOf(code)?.effect)
  const measured = {
    ...facts,
    outcome: outcomeOf(stage, figured, effects),
    diagnostics,
    notes: diagnostics.map(withAdvice),
  }
  const reported = figured.map(({ result }) => result.metrics ?? {})
  return { ...measured, metrics: readingsOf(measured, togetherOf(mergedStats(stage), seconds), reported) }
}

/** A process that has no counters of devices stays apart, so that its work isn't taken for reads from a cache. */
function withTraffic(agent: AgentStage): StageResult[] {
  const blind = processesOf(agent).filter((one) => one !== agent && one.result.traffic === undefined)
  return [agent, ...blind].map(({ result }) => result)
}

/** Nothing for one process that has reported the whole stage. */
function spansOf(agent: AgentStage): Pick<StageSummary['agents'][number], 'processes'> {
  if (agent.joined === undefined && isWhole(agent) && agent.result.soFar === undefined) return {}

  const processes = processesOf(agent).map((one) => {
    const { fromMs, untilMs } = knownSpanOf(one.result)
    const shift = shiftOf(one, agent)
    const { soFar } = one.result
    return {
      fromMs: Math.round(shift + fromMs),
      untilMs: Math.round(shift + untilMs),
      isFinal: soFar === undefined,
      ...(soFar?.roundedShare !== undefined && { roundedShare: soFar.roundedShare }),
    }
  })
  return { processes }
}

function endpointOf({ times, ...totals }: EndpointTotals): StageSummary['endpoints'][number] {
  return times === undefined || totals.ops === 0 ? totals : { ...totals, ...summarizeTimes(times) }
}

/** Whom a flag `--kill` names for this stage; undefined if it names another stage. */
function victimOf(flag: string | undefined, { sequence, name }: StageRecord): string | undefined {
  const [, who, stage] = /^([^@]*)@(.*)$/s.exec(flag ?? '') ?? []
  return stage === `${sequence}` || stage === name ? who : undefined
}

/** A killed agent can't say why it died, so reports carry the flag `--kill` of their node. One that failed, left or was late wasn't killed. */
function killedAt(stage: StageRecord, { kills, machines, lines, outline }: PlanRecord): Pick<StageSummary, 'killed'> {
  if (outline.isKillMissed === true) return {}
  const starter = lines.find(({ sequence }) => sequence === stage.sequence - 1)?.leader
  const dead = (stage.decision?.excluded ?? []).flatMap(({ name, reason }) => (reason === 'dead' ? name : []))
  const killed = dead.filter((name) => {
    // `--kill` waits for the end of the work, so an agent that was lost before it has crashed.
    const own = figuredProcesses(stage).filter(({ agent }) => agent === name)
    if (own.length > 0 && own.every(({ partial }) => partial)) return false

    // Before its first report, only the flags of the other agents are known.
    const flags = machines.has(name) ? [kills.get(name)] : [...kills.values()]
    return isKilled(name, flags, stage, starter)
  })
  return killed.length === 0 ? {} : { killed }
}

/** For a stage at whose barrier nobody was killed. */
function missedKills(stage: StageRecord): StageDiagnostic[] {
  const kill = figuredAgents(stage).find((one) => victimOf(one.kill, stage) !== undefined)?.kill
  return kill === undefined || stage.decision?.kind !== 'release' ? [] : [diagnose('KILL_MISSED', { kill })]
}

function verifiedBy(agents: readonly AgentStage[]): Pick<StageSummary, 'verified'> {
  const all = agents.flatMap(({ result }) => result.verified ?? [])
  const verified = { reads: sum(all, ({ reads }) => reads), bytes: sum(all, ({ bytes }) => bytes) }
  return all.length === 0 ? {} : { verified }
}

function outagesOf(agents: readonly AgentStage[]): StageSummary['outages'] {
  return agents.flatMap(({ agent, offsetMs, outages = [] }) =>
    outages.map(({ from, until }) => ({ agent, from: from + offsetMs, until: until + offsetMs })),
  )
}

/** An agent that was late, or has come back, may also have started late, so it doesn't count. */
function beginnings(agents: readonly AgentStage[]): Parameters<typeof startSpread>[0] {
  return agents
    .filter(({ late, result }) => !late && result.lateByMs === undefined)
    .map(({ result, offsetMs }) => ({ startedAt: result.startedAt, offsetMs }))
}

/** `releasedTo`: start of the next stage, on the leader's clock. */
function agentOf(
  { agent, result, offsetMs, isOffsetUnknown, late, partial }: AgentStage,
  releasedTo: number | null,
): StageSummary['agents'][number] {
  return {
    name: agent,
    status: result.status,
    reason: result.reason,
    ...(result.status === 'ok' ? {} : { code: result.code, cause: result.cause ?? result.failures[0]?.code ?? '' }),
    late,
    partial,
    startedAt: result.startedAt,
    endedAt: result.endedAt,
    ...(result.lateByMs === undefined ? {} : { lateByMs: result.lateByMs }),
    offsetMs,
    ...(isOffsetUnknown === true ? { isOffsetUnknown } : {}),
    seconds: result.seconds,
    ...(result.parts === undefined ? {} : { parts: [...result.parts] }),
    waitedMs: releasedTo === null || late || partial ? null : Math.max(0, releasedTo - (result.endedAt + offsetMs)),
    ops: figuresByOp(result.stats, result.seconds),
    warnings: [...result.warnings],
    errors: result.errorSamples.map(({ message, count }) => ({ message, count })),
    exitCode: result.exitCode,
    cpu: { ...result.cpu },
    ...(result.room && { room: result.room }),
    ...(result.reach && { reach: reachSchema.parse(result.reach) }),
    ...(result.network && { network: result.network }),
    ...(result.nfs && { nfs: result.nfs }),
    ...(result.endpoints && { endpoints: result.endpoints.map(endpointOf) }),
    ...(result.hasEndpointsAlike && { hasEndpointsAlike: true }),
    ...(result.addresses && { addresses: result.addresses.map(endpointOf) }),
    limits: [...result.limits],
    warmup: { ...result.warmup },
    ...measuredOf(result),
  }
}

function measuredOf(result: StageResult): Partial<StageSummary['agents'][number]> {
  const { ops, bytes } = sumOf(result.stats)
  const { firstDone, ...measuring } = result.measuring
  return {
    ...measuring,
    firstDone: { seconds: result.firstLaneDoneSeconds, ...firstDone },
    lastDone: { seconds: result.lastLaneDoneSeconds, ops, bytes },
  }
}

function outcomeOf(
  stage: StageRecord,
  figured: readonly AgentStage[],
  effects: readonly Rule['effect'][],
): StageSummary['outcome'] {
  if (stage.decision?.kind === 'abort') return 'aborted'
  // Nobody knows how a stage without a decision would have ended.
  if (stage.decision === null && figured.some(({ result }) => result.soFar !== undefined)) return 'degraded'
  const whole = figured.filter(({ partial }) => !partial)
  const isFailed = whole.length > 0 && whole.every(({ result }) => result.status === 'failed')
  if ((isFailed && !stage.optional) || effects.includes('failed')) return 'failed'
  return effects.includes('degraded') ? 'degraded' : 'complete'
}

function leadersOf(record: PlanRecord): RunSummary['leaders'] {
  const leaders: RunSummary['leaders'] = []
  for (const { sequence, term, leader, unilateral } of record.lines) {
    const last = leaders.at(-1)
    if (unilateral || (last?.term === term && last.name === leader)) continue
    leaders.push({ fromSequence: sequence, term, name: leader })
  }
  return leaders
}

function machinesOf(record: PlanRecord): RunSummary['machines'] {
  return record.start.members.flatMap(({ name }) => {
    const about = record.machines.get(name)
    return about === undefined ? [] : [{ name, ...about }]
  })
}
