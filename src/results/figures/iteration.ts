/** The figures of one iteration: its results, the agents that they include, and what is missing. Pure. */

import {
  type Figures,
  hasNeighbourIn,
  joinFindings,
  readingsOf,
  readingsOfOps,
  rowOf,
  type StageSummary,
} from '../../criteria/mod.ts'
import { sum } from '../../shared/numbers.ts'
import { NEIGHBOUR_NAME } from '../../work/lanes/neighbour.ts'
import { countsInTotals } from '../../work/operations.ts'
import type { CauseRow } from '../../work/results/cause-row.ts'
import { cacheEvidenceSchema } from '../../work/results/evidence.ts'
import { readPercentiles } from '../../work/results/histogram.ts'
import type { EndpointTotals, OpStats } from '../../work/results/result-schema.ts'
import { addEndpoints, addFirstBytes, summarizeTimes } from '../../work/results/stats.ts'
import type { StageResult } from '../../work/types.ts'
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
import { sumOf } from '../reports/stage-result.ts'
import { returnOf } from './absences.ts'
import { delayedAt, killedAt } from './agent-faults.ts'
import { whileAllWorked } from './all-working.ts'
import { byOp, jobsIn, mergeIgnoringBucket, summaryOfOp } from './by-op.ts'
import { actionsOf } from './command-results.ts'
import { deviceShares, serverShares } from './device-shares.ts'
import { failuresOf } from './failures.ts'
import { mergedStats } from './merged.ts'
import { withOwnLinks } from './own-links.ts'
import { putCheckIn } from './put-check.ts'
import { trendsIn } from './rates/rate-note.ts'
import { faultOfCredentials, replyIn } from './replies.ts'
import { reportedCauses } from './reported-causes.ts'
import { outagesOf, silencesOf } from './silences.ts'
import { stageSeconds } from './stage-time.ts'
import { startSpread, startSpreadError } from './start-spread.ts'
import { unseenIn } from './unseen.ts'
import { wrongDataIn } from './wrong-data.ts'

/** Returns the rates and latencies of each operation over `seconds`, with all object sizes together. */
function figuresByOp(stats: readonly OpStats[], seconds: number): Figures[] {
  return byOp(stats).map((one) => ({ op: one.op, ...summaryOfOp(one, seconds) }))
}

/** Returns the summary of one iteration. It is cached until the record changes, which is rare after its decision. */
export const summaryOfStage: (stage: StageRecord, record: PlanRecord) => StageSummary = memo(
  summarizeStage,
  (stage) => stage.version,
)

/**
 * Returns the figures of all operations as one; null if there is only one kind. It leaves out syncs: a sync of fio belongs to the writes
 * before it.
 */
function togetherOf(stats: readonly OpStats[], seconds: number): Figures | null {
  const ops = byOp(stats).filter(({ op }) => countsInTotals(op))
  const all = ops.length < 2 ? undefined : mergeIgnoringBucket(ops)
  return all === undefined ? null : { op: '', ...summaryOfOp(all, seconds) }
}

/**
 * Returns the field `loads`: the figures of each load, in the order in which the agents name them. It is missing in a stage with one load. A
 * load that has lanes but no operations is listed too.
 */
function loadsIn(stage: StageRecord, hasNeighbour: boolean): Pick<StageSummary, 'loads'> {
  const names = figuredAgents(stage).flatMap(({ result }) => (result.measuring.loads ?? []).map(({ name }) => name))
  const loads = [...new Set(names)].map((name) => {
    const isOwn = ({ load }: OpStats): boolean => load === name
    const stats = mergedStats(stage).filter(isOwn)
    const seconds = stageSeconds(stage, isOwn)
    const ops = figuresByOp(stats, seconds)
    const entries = [...new Set(stats.flatMap(({ job }) => job ?? []))].sort()
    return {
      name,
      seconds,
      entries,
      ops,
      metrics: readingsOfOps(ops, togetherOf(stats, seconds)),
      ...(hasNeighbour && name === NEIGHBOUR_NAME && { isNeighbour: true }),
    }
  })
  return loads.length === 0 ? {} : { loads }
}

/** Makes the summary of one iteration from its reports and its decision: whose work counts, the figures, the causes and the outcome. */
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
  const outlined = record.outline.stages.find(({ iterations }) => iterations.some((one) => one === planned))
  const hasNeighbour = hasNeighbourIn(planned)
  const onlySetsUp = outlined?.metrics.length === 0
  // A process that comes back does work without a duration from its beginning, or not at all. Named parts have their own times.
  const isTimed = ({ result }: AgentStage): boolean => planned?.expectedSeconds !== null || result.parts !== undefined
  const isPart = (one: AgentStage): boolean => one.partial || (!processesOf(one).some(isWhole) && isTimed(one))
  const counted = figured.filter((one) => !isPart(one)).map(({ agent }) => agent)
  const partial = figured.filter(isPart).map(({ agent }) => agent)
  const missing = stage.members.filter((name) => !counted.includes(name) && !partial.includes(name))
  const excluded = (decision?.excluded ?? []).map((one) => {
    const back = returnOf(one, stage)
    const { name, reason, hasEnded, silentMs, isRefusing } = one
    const known = {
      ...(hasEnded && { hasEnded }),
      ...(silentMs !== undefined && { silentMs }),
      ...(isRefusing && { isRefusing }),
    }
    return { name, reason, ...(back && { isBackInTime: back.isInTime }), ...known }
  })
  const absent = start.members.map(({ name }) => name).filter((name) => !stage.members.includes(name))
  const failures = failuresOf(processes)
  const seconds = stageSeconds(stage)
  const startSpreadMs = startSpread(beginnings(figured))
  const startSpreadErrorMs = startSpreadError(beginnings(figured))
  const outages = outagesOf(stage)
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
    ...killedAt(stage),
    ...delayedAt(stage),
    excluded,
    ...returnedAt(decision),
    ...unseenIn(stage, planned),
    seconds,
    waitedMs: decision?.kind === 'release' ? decision.waitedMs : 0,
    ...(decision?.kind === 'release' && decision.waitedFor !== undefined && { waitedFor: decision.waitedFor }),
    startSpreadMs,
    ...(startSpreadErrorMs !== undefined && { startSpreadErrorMs }),
    outages,
    ...silencesOf(stage),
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
    ...verifiedBy(processes),
    ...faultOfCredentials(processes),
    ...watchedBy(processes),
    actions: actionsOf(telling),
    ...joinFindings(telling),
    jobs: jobsIn(mergedStats(stage)).map(({ name, stats }) => {
      const own = stageSeconds(stage, ({ job }) => job === name)
      return { name, seconds: own, ops: figuresByOp(stats, own) }
    }),
    ...loadsIn(stage, hasNeighbour),
    agents: withOwnLinks(
      agents.map((agent) => ({
        ...agentOf(agent, decision?.kind === 'release' ? decision.startAt : null),
        ...spansOf(agent),
      })),
    ),
  }

  const causes = [
    ...reportedCauses(
      stage,
      facts,
      record.stages.find(({ sequence }) => sequence === stage.sequence - 1),
    ),
    ...wrongDataIn(stage, record),
    ...putCheckIn(stage, record),
    ...(onlySetsUp ? [] : trendsIn(stage, facts, outlined?.type ?? '', planned)),
  ]
  const effects = causes.map(({ code }) => rowOf(code)?.effect)
  const measured = {
    ...facts,
    outcome: outcomeOf(stage, figured, effects),
    causes,
    // These views are made last.
    diagnostics: [],
  }
  const reported = figured.map(({ result }) => result.metrics ?? {})
  return { ...measured, metrics: metricsOf(measured, stage, hasNeighbour, reported) }
}

/** Answers and limits are made from the metrics, so these leave a neighbour out. The main load has its own time: the neighbour may end later. */
function metricsOf(
  measured: Parameters<typeof readingsOf>[0],
  stage: StageRecord,
  hasNeighbour: boolean,
  reported: Parameters<typeof readingsOf>[2],
): StageSummary['metrics'] {
  if (!hasNeighbour) return readingsOf(measured, togetherOf(mergedStats(stage), measured.seconds), reported)

  const isOfMain = ({ job }: OpStats): boolean => job !== NEIGHBOUR_NAME
  const stats = mergedStats(stage).filter(isOfMain)
  const seconds = stageSeconds(stage, isOfMain)
  // The times to the first byte are only known for both loads together.
  return readingsOf(
    { ...measured, ops: figuresByOp(stats, seconds), firstByte: [] },
    togetherOf(stats, seconds),
    reported,
  )
}

/**
 * Returns the results of an agent from which the shares of devices are calculated. A process that has no counters of devices stays apart,
 * so that its work isn't taken for reads from a cache.
 */
function withTraffic(agent: AgentStage): StageResult[] {
  const blind = processesOf(agent).filter((one) => one !== agent && one.result.traffic === undefined)
  return [agent, ...blind].map(({ result }) => result)
}

/**
 * Returns the field `processes`: the time that each process of an agent has reported. It is missing if one process has reported the whole
 * stage.
 */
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
      ...(soFar?.unknown.includes('holes') && { mayHaveReadHoles: true }),
      ...(soFar?.roundedShare !== undefined && { roundedShare: soFar.roundedShare }),
    }
  })
  return { processes }
}

/** Returns an endpoint's totals, with figures in the place of its histogram of latencies. */
function endpointOf({ times, ...totals }: EndpointTotals): StageSummary['endpoints'][number] {
  if (times === undefined || totals.ops === 0) return totals
  return { ...totals, ...summarizeTimes(times), minUs: readPercentiles(times.histogram).lowest / 1000 }
}

/** Returns the field `verified`: the reads and bytes that these agents have verified. It is missing if no agent reports any count. */
function verifiedBy(agents: readonly AgentStage[]): Pick<StageSummary, 'verified'> {
  const all = agents.flatMap(({ result }) => result.verified ?? [])
  const verified = { reads: sum(all, ({ reads }) => reads), bytes: sum(all, ({ bytes }) => bytes) }
  return all.length === 0 ? {} : { verified }
}

/**
 * Returns when each agent started, with its clock's offset. It leaves out an agent that was late or has come back, which may also have
 * started late.
 */
function beginnings(agents: readonly AgentStage[]): Parameters<typeof startSpread>[0] {
  return agents
    .filter(({ late, result }) => !late && result.lateByMs === undefined)
    .map(({ result, offsetMs, offsetErrorMs }) => ({ startedAt: result.startedAt, offsetMs, offsetErrorMs }))
}

/**
 * Returns one agent's row in the summary of an iteration. `releasedTo`: the start of the next stage on the leader's clock; null without a
 * release.
 */
function agentOf(
  { agent, result, offsetMs, offsetErrorMs, isOffsetUnknown, late, partial }: AgentStage,
  releasedTo: number | null,
): StageSummary['agents'][number] {
  return {
    name: agent,
    status: result.status,
    reason: result.reason,
    ...(result.status === 'ok' ? {} : { code: result.code, cause: result.cause ?? result.failures[0]?.code ?? '' }),
    ...replyIn(result),
    late,
    partial,
    startedAt: result.startedAt,
    endedAt: result.endedAt,
    ...(result.lateByMs === undefined ? {} : { lateByMs: result.lateByMs }),
    ...(result.forInventory?.kept && { kept: [...result.forInventory.kept] }),
    offsetMs,
    ...(offsetErrorMs !== undefined && { offsetErrorMs }),
    ...(isOffsetUnknown === true ? { isOffsetUnknown } : {}),
    seconds: result.seconds,
    ...(result.parts === undefined ? {} : { parts: [...result.parts] }),
    waitedMs: releasedTo === null || late || partial ? null : Math.max(0, releasedTo - (result.endedAt + offsetMs)),
    ops: figuresByOp(result.stats, result.seconds),
    warnings: [...result.warnings],
    errors: result.errorSamples.map(({ message, count }) => ({ message, count })),
    ...(result.repeated > 0 && { retries: result.repeated }),
    exitCode: result.exitCode,
    cpu: { ...result.cpu },
    ...(result.room && { room: result.room }),
    ...(result.touches && { touches: [...result.touches] }),
    ...(result.reach && { reach: cacheEvidenceSchema.parse(result.reach) }),
    ...(result.network && { network: networkOf(result.network) }),
    ...(result.nfs && { nfs: result.nfs }),
    ...(result.hadHugePages && { hadHugePages: true }),
    ...(result.tls && { tls: [...result.tls] }),
    ...(result.endpoints && { endpoints: result.endpoints.map(endpointOf) }),
    ...(result.hasEndpointsAlike && { hasEndpointsAlike: true }),
    ...(result.addresses && { addresses: result.addresses.map(endpointOf) }),
    limits: [...result.limits],
    warmup: { ...result.warmup },
    ...measuredOf(result),
  }
}

function networkOf({ links, ...total }: NonNullable<StageResult['network']>) {
  return { ...total, ...(links && { links: [...links] }) }
}

/** Returns the fields of an agent's row that say how it measured, and what it had done when its first and its last lane ended. */
function measuredOf(result: StageResult): Partial<StageSummary['agents'][number]> {
  const { ops, bytes } = sumOf(result.stats)
  const { firstDone, loads, ...measuring } = result.measuring
  return {
    ...measuring,
    ...(loads && { loads: [...loads] }),
    firstDone: { seconds: result.firstLaneDoneSeconds, ...firstDone },
    lastDone: { seconds: result.lastLaneDoneSeconds, ops, bytes },
  }
}

/** Decides whether an iteration is complete, degraded, failed or aborted. `effects`: those of its causes. */
function outcomeOf(
  stage: StageRecord,
  figured: readonly AgentStage[],
  effects: readonly CauseRow['effect'][],
): StageSummary['outcome'] {
  if (stage.decision?.kind === 'abort') return 'aborted'
  // Nobody knows how a stage without a decision would have ended.
  if (stage.decision === null && figured.some(({ result }) => result.soFar !== undefined)) return 'degraded'
  const whole = figured.filter(({ partial }) => !partial)
  const isFailed = whole.length > 0 && whole.every(({ result }) => result.status === 'failed')
  if ((isFailed && !stage.optional) || effects.includes('failed')) return 'failed'
  return effects.includes('degraded') ? 'degraded' : 'complete'
}

/**
 * Returns the fields that say whether the agents looked for pauses and outages. The lists are empty: `withTimeline` adds what they found.
 */
function watchedBy(
  agents: readonly AgentStage[],
): Pick<StageSummary, 'watchesPauses' | 'pauses' | 'longestPauseMs' | 'partialOutages' | 'longestOutageMs'> {
  const watches = ({ result }: AgentStage): boolean => result.pauses !== undefined
  const seesOutages = agents.some(({ result }) => result.partialOutages !== undefined)
  return {
    // An agent that worked without watching may have had the longest pause.
    watchesPauses: agents.some(watches) && agents.every((one) => watches(one) || one.result.stats.length === 0),
    pauses: [],
    longestPauseMs: 0,
    ...(seesOutages ? { partialOutages: [], longestOutageMs: 0 } : {}),
  }
}
