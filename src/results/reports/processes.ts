/**
 * Joins the processes that have worked under one name in a stage. An agent that was restarted has several, and of a lost one there
 * is only its last edition. Pure.
 */

import { sum } from '../../shared/numbers.ts'
import { distinctTls, linksOf, type NetworkUse } from '../../work/results/evidence.ts'
import type { Measuring } from '../../work/results/result-schema.ts'
import { joinSamples, type PerfSample } from '../../work/results/rows.ts'
import { addEndpoints, addFirstBytes, mergeStats } from '../../work/results/stats.ts'
import type { StageResult } from '../../work/types.ts'
import type { ReportContent } from './stage-report.ts'

/** The report of one process, or those of all processes of an agent as one. */
export interface AgentStage extends ReportContent {
  readonly agent: string
  /** Its peer ID, which tells the processes of one agent apart. */
  readonly process: string
  /** Only if it is made from several reports. */
  readonly joined?: readonly AgentStage[]
  /** Without samples and histograms once `forget` has dropped them. */
  result: StageResult
  /** Kept for the timeline, if the stage has commands or this agent saw a pause. */
  readonly samples?: StageResult['perf'] | undefined
  /** It reported after the barrier had been released without it. */
  readonly late: boolean
  /** It was stopped or lost before the end; these are its results up to then. */
  readonly partial: boolean
  /** A decision contained the report. Otherwise this peer got it from the agent itself. */
  readonly delivered: boolean
  /** The report as it was received. */
  payload: string
}

/**
 * Returns the period of a process's work that its result covers, in ms after its `startedAt`. That is the start of the stage, also for a
 * successor.
 */
export function knownSpanOf({ startedAt, endedAt, lateByMs = 0, soFar }: StageResult): {
  fromMs: number
  untilMs: number
} {
  const knownAt = soFar === undefined ? endedAt : Math.min(endedAt, soFar.at - soFar.ageMs)
  return { fromMs: lateByMs, untilMs: Math.max(lateByMs, knownAt - startedAt) }
}

/** Returns the report of each process that an agent's joined row is made from; the row itself if the agent had only one process. */
export function processesOf(row: AgentStage): readonly AgentStage[] {
  return row.joined ?? [row]
}

/** Whether a process has worked from the start of the stage to its end. */
export function isWhole({ partial, result }: AgentStage): boolean {
  return !partial && result.lateByMs === undefined
}

/**
 * Returns how much later the `startedAt` of the process `one` is than that of `first`, in ms on the leader's clock. 0 if it is earlier, or
 * if the clock of either wasn't compared.
 */
export function shiftOf(one: AgentStage, first: AgentStage): number {
  if (one.isOffsetUnknown === true || first.isOffsetUnknown === true) return 0
  return Math.max(0, one.result.startedAt + one.offsetMs - (first.result.startedAt + first.offsetMs))
}

/**
 * Joins the reports of one agent's processes, given in their order, into one. Amounts add up. What can't be added, such as the number of
 * lanes, is that of the process that has measured longest. The timeline and the findings of kinds read the processes themselves.
 */
export function joinProcesses(processes: readonly [AgentStage, ...AgentStage[]]): AgentStage {
  if (processes.length === 1) return processes[0]

  // A process that was lost before its load doesn't know when that began.
  const first = processes.find(({ result }) => result.perf.length + result.stats.length > 0) ?? processes[0]
  const results = processes.map(({ result }) => result)
  const longest = results.reduce((most, one) => (one.seconds > most.seconds ? one : most))
  // A successor that had nothing left to do doesn't complete the work of a lost process.
  const last = processes.findLast(({ result }) => result.seconds > 0 || result.stats.length > 0) ?? first
  const ending = processes.find(({ partial, result }) => !partial && result.status === 'failed') ?? last
  const { status, reason, code, cause, reply, exitCode } = ending.result
  const { soFar: _, lateByMs: __, cause: ___, reply: ____, ...conditions } = longest
  const { startedAt } = first.result
  const endedAt = Math.max(
    ...[first, last].map((one) => startedAt + shiftOf(one, first) + one.result.endedAt - one.result.startedAt),
  )

  const result: StageResult = {
    ...conditions,
    status,
    reason,
    code,
    ...(cause !== undefined && { cause }),
    ...(reply && { reply }),
    exitCode,
    startedAt,
    endedAt,
    ...(last.result.lateByMs !== undefined && { lateByMs: last.result.lateByMs }),
    ...(last.result.soFar && { soFar: last.result.soFar }),
    ...amountsOf(results),
    ...partsOf(results),
    ...evidenceOf(results, longest),
    measuring: measuringOf(results, longest),
    perf: samplesOfProcesses(processes, first, ({ result }) => result.perf),
  }
  return {
    ...first,
    joined: processes,
    result,
    samples: first.samples && samplesOfProcesses(processes, first, ({ samples = [] }) => samples),
    late: ending.late,
    partial: ending.partial && !processes.some(isWhole),
  }
}

/** Adds up the fields that several results of one agent have amounts in, such as seconds, operations, errors and the traffic of devices. */
export function amountsOf(results: readonly StageResult[]): Partial<StageResult> {
  const total = (of: (one: StageResult) => number): number => sum(results, of)
  const endpoints = addEndpoints(results.map((one) => one.endpoints ?? []))
  const addresses = addEndpoints(results.map((one) => one.addresses ?? []))
  const firstByte = addFirstBytes(results.flatMap((one) => one.firstByte ?? []))
  const errors = Map.groupBy(
    results.flatMap((one) => one.errorSamples),
    ({ message }) => message,
  )

  return {
    seconds: total((one) => one.seconds),
    lastLaneDoneSeconds: total((one) => one.lastLaneDoneSeconds),
    stats: mergeStats(results.map((one) => one.stats)),
    warmup: {
      ops: total((one) => one.warmup.ops),
      bytes: total((one) => one.warmup.bytes),
      errors: total((one) => one.warmup.errors),
    },
    ...(endpoints.length > 0 && { endpoints }),
    ...(addresses.length > 0 && { addresses }),
    ...(firstByte.length > 0 && { firstByte }),
    ...trafficOf(results),
    errorSamples: [...errors].map(([message, own]) => ({ message, count: sum(own, ({ count }) => count) })),
    warnings: [...new Set(results.flatMap((one) => one.warnings))],
    limits: [...new Set(results.flatMap((one) => one.limits))],
    storage: results.flatMap((one) => one.storage),
  }
}

/** A named part lasts from its start in the first process to its end in the last. Parts with one name are told apart by their order. */
function partsOf(results: readonly StageResult[]): Pick<StageResult, 'parts'> {
  const joined = new Map<string, NonNullable<StageResult['parts']>[number]>()
  for (const { parts = [] } of results) {
    for (const part of parts) {
      const key = `${parts.filter(({ name }) => name === part.name).indexOf(part)} ${part.name}`
      const { afterMs } = joined.get(key) ?? part
      joined.set(key, { name: part.name, afterMs, ms: part.afterMs + part.ms - afterMs })
    }
  }
  return joined.size === 0 ? {} : { parts: [...joined.values()] }
}

/** The processes have watched the same devices at different times, so their counters add up. */
function trafficOf(results: readonly StageResult[]): Pick<StageResult, 'traffic'> {
  const all = results.flatMap(({ traffic }) => traffic ?? [])
  if (all.length === 0) return {}

  const byId = Map.groupBy(
    all.flatMap((one) => one.devices),
    ({ id }) => id,
  )
  const devices = [...byId].map(([id, seen]) => {
    const known = seen.flatMap((one) => one.requests ?? [])
    return {
      id,
      read: sum(seen, ({ read }) => read),
      written: sum(seen, ({ written }) => written),
      ...(known[0] && { requests: withSums(known[0], known) }),
    }
  })
  const ownRead = all.some((one) => one.ownRead === null) ? null : sum(all, (one) => one.ownRead ?? 0)
  const hasResults = all.some((one) => one.hasResults)
  return { traffic: { devices, ownRead, ...(hasResults && { hasResults }) } }
}

/**
 * Joins what several results of one agent say about its CPUs, caches and network. What can't be joined comes from `longest`, the result
 * that measured longest. One process that was held back, or that missed the storage, is enough for a doubt.
 */
export function evidenceOf(results: readonly StageResult[], longest: StageResult): Partial<StageResult> {
  const mean = (of: (one: StageResult) => number | null | undefined): number | null => {
    const known = results.filter((one) => one.seconds > 0 && of(one) != null)
    if (known.length === 0) return null
    return sum(known, (one) => one.seconds * (of(one) ?? 0)) / sum(known, (one) => one.seconds)
  }
  const waits = results.flatMap(({ room }) => room?.waitedMs ?? [])
  const room = longest.room && {
    ...longest.room,
    busy: mean((one) => one.room?.busy),
    throttled: mean((one) => one.room?.throttled),
    ...(longest.room.waitedMs !== undefined && { waitedMs: Math.max(...waits) }),
  }
  const { reach } =
    results.find((one) => one.reach?.missingMount ?? one.reach?.inMemory ?? one.reach?.hollowFile) ?? longest
  const { network, nfs } = longest
  const touches = results.flatMap((one) => one.touches ?? [])
  const tls = distinctTls(results.flatMap((one) => one.tls ?? []))

  return {
    cpu: { host: mean(({ cpu }) => cpu.host), process: mean(({ cpu }) => cpu.process) },
    ...(room && { room }),
    ...(reach && { reach }),
    ...(touches.length > 0 && { touches }),
    ...(tls.length > 0 && { tls }),
    ...(results.some((one) => one.hadHugePages) && { hadHugePages: true }),
    ...(nfs && {
      nfs: withSums(
        nfs,
        results.flatMap((one) => one.nfs ?? []),
      ),
    }),
    ...(network && { network: networkOf(network, results) }),
  }
}

/** `network`, with the counters of all these results. */
function networkOf(network: NetworkUse, results: readonly StageResult[]): NetworkUse {
  const all = results.flatMap((one) => one.network ?? [])
  const links = network.links?.map((link) => {
    const same = all.flatMap(linksOf).filter((one) => one.interface === link.interface)
    return { ...withSums(link, same), speedMbps: link.speedMbps }
  })
  return { ...withSums(network, all), speedMbps: network.speedMbps, ...(links && { links }) }
}

/** `one`, with the sum of `all` in place of each of its numbers. */
function withSums<Counters extends object>(one: Counters, all: readonly Counters[]): Counters {
  const keys = (Object.keys(one) as (keyof Counters)[]).filter((key) => typeof one[key] === 'number')
  return { ...one, ...Object.fromEntries(keys.map((key) => [key, sum(all, (other) => Number(other[key]))])) }
}

/**
 * Joins the field `measuring` of several results of one agent: it adds up timeouts and stalls, and takes the highest lag and the last hang.
 * The rest comes from `longest`, the result that measured longest.
 */
export function measuringOf(results: readonly StageResult[], longest: StageResult): Measuring {
  const all = results.map(({ measuring }) => measuring)
  const hungMs = all.findLast((one) => one.hungMs !== undefined)?.hungMs
  return {
    ...longest.measuring,
    lagMs: Math.max(...all.map(({ lagMs }) => lagMs)),
    timedOut: sum(all, ({ timedOut }) => timedOut),
    stalledMs: sum(all, ({ stalledMs }) => stalledMs),
    ...(hungMs !== undefined && { hungMs }),
  }
}

/** A successor's samples begin with an empty one, which then stands for the absence. */
function samplesOfProcesses(
  processes: readonly AgentStage[],
  first: AgentStage,
  samplesOf: (one: AgentStage) => readonly PerfSample[],
): PerfSample[] {
  const joined: PerfSample[] = []
  for (const one of processes) {
    const shift = Math.round(shiftOf(one, first)) / 1000
    for (const sample of samplesOf(one)) {
      const second = sample.second + shift
      // A process that was only cut off may have worked beside its successor.
      const at = 1 + joined.findLastIndex((earlier) => earlier.second < second)
      const beside = joined[at]
      joined[at] = beside === undefined ? { ...sample, second } : withWorkOf(beside, sample)
    }
  }
  return joined
}

function withWorkOf(sample: PerfSample, other: PerfSample): PerfSample {
  return { ...joinSamples(sample, other), second: sample.second, cpu: sample.cpu, machine: sample.machine }
}
