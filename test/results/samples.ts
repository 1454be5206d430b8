/** Made-up runs: decisions with results, like those of real agents. */

import { createHash } from 'node:crypto'
import type { Decision, Exclusion, Member, Policy, Silence, StartDecision } from '../../src/barrier/mod.ts'
import { endingOfOldReason } from '../../src/results/folder/migrations/end-of-plan.ts'
import { classOfOldText } from '../../src/results/folder/migrations/failures.ts'
import { encodeReport, type ReportContent, type ToldKill } from '../../src/results/reports/stage-report.ts'
import { withSoFar } from '../../src/work/results/editions.ts'
import { encodeHistogram, HISTOGRAM_LENGTH, histogramIndex } from '../../src/work/results/histogram.ts'
import { plainResult } from '../../src/work/results/result.ts'
import type { OpStats } from '../../src/work/results/result-schema.ts'
import type { SoFar } from '../../src/work/results/so-far.ts'
import type { StageResult } from '../../src/work/types.ts'
import { barrierSpec } from '../barrier/plans.ts'

/** When the first stage of a made-up run starts, on the clock of its first leader. */
export const STARTED_AT = 1_800_000_000_000

export interface Work {
  /** What the agent has heard of the submitter's commands. */
  readonly commands?: ReportContent['commands']
  readonly outages?: ReportContent['outages']
  readonly seconds: number
  /** How much later than agreed it started, ms. */
  readonly lateStartMs?: number
  readonly failed?: string
  /** It was stopped before the end. */
  readonly stopped?: boolean
  /** Why the agent left this step or round out. */
  readonly skipped?: string
  /** The rate of this step of a search. */
  readonly ioRate?: number
  readonly warnings?: readonly string[]
  readonly output?: string
  readonly latenciesNs?: readonly number[]
  /** Only for an edition. */
  readonly soFar?: Partial<SoFar>
  /** Replaces parts of the result. */
  readonly result?: Partial<StageResult>
  /** Number of failed gets, by reason. */
  readonly failures?: Readonly<Record<string, number>>
}

export interface StageSketch {
  readonly name: string
  readonly policy?: Policy
  /** What each member that reported did, by name. */
  readonly works: Readonly<Record<string, Work>>
  /** The last editions of processes that were lost, with the names of their agents. */
  readonly lost?: readonly (readonly [string, Work])[]
  readonly leader: string
  readonly term: number
  readonly excluded?: readonly Omit<Exclusion, 'peer'>[]
  /** Names that its barrier gives to new processes. */
  readonly returned?: readonly string[]
  readonly aborted?: string
  readonly silences?: readonly Omit<Silence, 'peer'>[]
  /** By agent: the values of `--kill` that its report names as the reason of its end. */
  readonly killedBy?: Readonly<Record<string, readonly string[]>>
  /** By agent: when `--kill` ends it, by its own clock. */
  readonly killAt?: Readonly<Record<string, number>>
}

export interface RunSketch {
  readonly agents: readonly string[]
  readonly stages: readonly StageSketch[]
  readonly yaml?: string
  /** By agent: the values of `--kill` on its node. */
  readonly kills?: Readonly<Record<string, readonly ToldKill[]>>
  /** The flag `--kill` of all nodes, as reports had it up to format 9. */
  readonly kill?: string | undefined
  /** Difference of each agent's clock to that of the run, ms. */
  readonly skewMs?: Readonly<Record<string, number>>
}

const PLAN = { number: 1, uid: 'made-up' }
const WAIT_MS = 250

/** The start and all later decisions. Each stage starts `WAIT_MS` after the slowest agent finished the previous one. */
export function madeUpRun(sketch: RunSketch): { start: StartDecision; decisions: Decision[] } {
  const [first] = sketch.stages
  if (first === undefined) throw new Error('A run needs a stage')
  const skewOf = (name: string) => sketch.skewMs?.[name] ?? 0
  let members: Member[] = sketch.agents.map((name) => ({ peer: `peer-${name}`, name, incarnation: '1' }))
  let startAt = STARTED_AT
  const base = ({ leader, term }: { leader: string; term: number }) => ({
    plan: PLAN,
    leader,
    ballot: { term, peer: `peer-${leader}` },
  })
  const start: StartDecision = {
    kind: 'start',
    ...base(first),
    sequence: 0,
    members,
    startAt: startAt + skewOf(first.leader),
    armMs: 10_000,
    spec: specOf(sketch),
  }
  const decisions: Decision[] = [start]
  let startedBy = first.leader
  const newPeers = new Map<string, string>()
  const peerOf = (name: string): string => newPeers.get(name) ?? `peer-${name}`
  for (const [index, stage] of sketch.stages.entries()) {
    const sequence = index + 1
    const { lost = [] } = stage
    const all = [...lost, ...Object.entries(stage.works)]
    const reports = all.map(([name, work], at) => ({
      peer: all.findIndex(([one]) => one === name) === at ? peerOf(name) : `peer-${name}-${sequence}`,
      name,
      sequence,
      status: work.failed === undefined ? ('ok' as const) : ('failed' as const),
      payload: encodeReport({
        offsetMs: skewOf(startedBy) - skewOf(name),
        about: { ...MACHINE, host: `host-of-${name}` },
        // Only reports up to format 9 have this field, and those up to format 5 no `format`.
        ...(sketch.kill !== undefined && { format: undefined, kill: sketch.kill }),
        kills: sketch.kills?.[name],
        killedBy: stage.killedBy?.[name],
        killAt: stage.killAt?.[name],
        skipped: work.skipped,
        ioRate: work.ioRate,
        commands: work.commands,
        outages: work.outages,
        result: (at < lost.length ? editionOf : resultOf)(work, startAt + skewOf(name)),
      }),
    }))
    const excluded = (stage.excluded ?? []).map((one) => ({ peer: peerOf(one.name), ...one }))
    const returned = (stage.returned ?? []).map((name) => ({
      peer: `peer-${name}-${sequence}`,
      name,
      incarnation: '2',
      at: stage.excluded?.find((one) => one.name === name)?.backAt ?? startAt,
    }))
    for (const { name, peer } of returned) newPeers.set(name, peer)
    members = [...members.filter(({ name }) => !excluded.some((one) => one.name === name)), ...returned]
    const returns = returned.length === 0 ? {} : { returned, openedAt: startAt }
    const silences = stage.silences && { silences: stage.silences.map((one) => ({ peer: peerOf(one.name), ...one })) }
    const common = {
      ...base(stage),
      ...silences,
      sequence,
      policy: stage.policy ?? 'majority',
      members,
      excluded,
      reports,
    } as const
    startAt += Math.max(0, ...Object.values(stage.works).map(({ seconds }) => seconds)) * 1000 + WAIT_MS
    const ready = reports.map(({ peer }) => peer)
    decisions.push(
      stage.aborted === undefined
        ? { kind: 'release', ...common, ...returns, ready, waitedMs: WAIT_MS, startAt: startAt + skewOf(stage.leader) }
        : { kind: 'abort', ...common, ending: endingOfOldReason(stage.aborted) },
    )
    startedBy = stage.leader
  }
  return { start, decisions }
}

const MACHINE = {
  version: '0.1.0',
  runtime: 'node 24.18.0',
  host: '',
  system: 'linux 6.1 x64',
  cores: 2,
  cpu: 'A processor',
  memoryBytes: 8 * 1024 ** 3,
}

function specOf({ stages, yaml = 'stages: made up' }: RunSketch): StartDecision['spec'] {
  return {
    submission: 'made-up-submission',
    hash: createHash('sha256').update(yaml).digest('hex'),
    yaml,
    stages: stages.map(({ name, policy = 'majority' }, index) => ({
      barrierName: `stage-${index + 1}-${name}`,
      name,
      optional: false,
      barrier: barrierSpec(policy),
    })),
    wanted: { kind: 'all' },
    agentReadyTimeoutMs: 30_000,
  }
}

function editionOf(work: Work, startAt: number): StageResult {
  return withSoFar(resultOf(work, startAt), work.soFar)
}

function resultOf(work: Work, startAt: number): StageResult {
  const startedAt = startAt + (work.lateStartMs ?? 0)
  const latencies = work.latenciesNs ?? []
  const result = plainResult({ startedAt, endedAt: startAt + work.seconds * 1000 })
  const perSecond = Math.floor(latencies.length / Math.max(1, Math.ceil(work.seconds)))
  const stopped = work.stopped === true
  const failures = Object.entries(work.failures ?? {}).map(([reason, count]) => ({
    op: 'get',
    reason,
    class: classOfOldText(reason),
    count,
  }))
  const errors = failures.reduce((sum, { count }) => sum + count, 0)
  return {
    ...result,
    status: work.failed === undefined && !stopped ? 'ok' : 'failed',
    reason: work.failed ?? (stopped ? 'The stage was cancelled' : ''),
    code: stopped ? 'CANCELLED' : work.failed === undefined ? '' : 'FAILED',
    warnings: work.warnings ?? [],
    output: work.output ?? '',
    stats: latencies.length + errors === 0 ? [] : [statsOf('get', latencies, errors)],
    failures,
    perf: latencies.length === 0 ? [] : perfOf(work.seconds, perSecond),
    ...work.result,
  }
}

export function perfOf(seconds: number, ops: number): StageResult['perf'] {
  return Array.from({ length: Math.ceil(seconds) }, (_, index) => ({
    second: Math.min(index + 1, seconds),
    ops,
    bytes: ops * 4096,
    errors: 0,
    p50Ns: 1000,
    p99Ns: 9000,
    get: { ops, bytes: ops * 4096, meanNs: 2000, p50Ns: 1000, p90Ns: 5000, p99Ns: 9000 },
    put: nothingDone,
    meta: nothingDone,
    warm: false,
    cpu: { user: 0.25, system: 0.125, iowait: 0 },
  }))
}

const nothingDone = { ops: 0, bytes: 0, meanNs: 0, p50Ns: 0, p90Ns: 0, p99Ns: 0 }

/** Results of one op with these latencies, on objects of 4 KiB. */
export function statsOf(op: OpStats['op'], latenciesNs: readonly number[], errors = 0): OpStats {
  const counts = new Float64Array(HISTOGRAM_LENGTH)
  for (const ns of latenciesNs) counts[histogramIndex(ns)] = (counts[histogramIndex(ns)] ?? 0) + 1
  return {
    op,
    bucket: '1B-8KiB',
    bucketIndex: 1,
    count: latenciesNs.length,
    bytes: latenciesNs.length * 4096,
    errors,
    totalNs: latenciesNs.reduce((sum, ns) => sum + ns, 0),
    histogram: encodeHistogram(counts),
  }
}
