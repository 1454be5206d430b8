/** Generated runs whose true rates are known. Each is a made-up summary with other figures, which is much faster than making it anew. */

import { causeOf, type Reading, type RunSummary } from '../../../src/criteria/mod.ts'
import { comparedKeysOf } from '../../../src/plan/compared/keys.ts'
import { parsePlan } from '../../../src/plan/mod.ts'
import { type MeasuredRun, measuredRun } from '../../../src/report/mod.ts'
import { stageTotalOf } from '../../../src/results/tables/total-log.ts'
import { sum } from '../../../src/shared/numbers.ts'
import { EMPTY_SAMPLE, type Row } from '../../../src/work/results/rows.ts'
import { gets, planOf, summaryOf } from '../../results/runs.ts'
import type { Prng } from '../../sim/prng.ts'

const STEPS = 'type: execute, steps: { concurrency: [2, 8, 32] }'
const BASE_RATE = 100

export const ONE_STAGE = planOf('name: read, type: execute')
export const SWEEP = planOf(`name: read, ${STEPS}`)
/** s0 to s9. The first three have steps. */
export const TEN_STAGES = planOf(
  ...Array.from({ length: 10 }, (_, at) => `name: s${at}, ${at < 3 ? STEPS : 'type: execute'}`),
)

/** For all iterations, or for each by its name. */
type Level = number | ((name: string) => number)

export interface Generated {
  readonly plan?: string
  readonly label?: string | undefined
  readonly rate?: Level
  /** A factor for all latencies. */
  readonly latency?: Level
  /** Another factor for the p99 alone. */
  readonly tail?: number
  /** The rate in each second of the first iteration. */
  readonly seconds?: readonly number[]
  readonly summary?: Partial<RunSummary>
  /** The agent stood still for this many seconds. */
  readonly stalled?: number
  /** How busy the client's CPUs were in each second, 0..1. The agent itself uses a tenth of them. */
  readonly busy?: readonly number[]
}

const templates = new Map<string, RunSummary>()

export function generatedRun({
  plan = ONE_STAGE,
  label,
  rate = BASE_RATE,
  latency = 1,
  tail = 1,
  seconds = [],
  summary,
  stalled = 0,
  busy = [],
}: Generated): MeasuredRun {
  const template =
    templates.get(plan) ??
    summaryOf(
      plan,
      parsePlan(plan).stages.map(() => gets(BASE_RATE)),
    )
  templates.set(plan, template)

  const stages = template.stages.map((stage) => {
    const levelOf = (level: Level): number => (typeof level === 'number' ? level : level(stage.name))
    const metrics = scaled(stage.metrics, levelOf(rate) / BASE_RATE, levelOf(latency), tail)
    const stalls = stalled > 0 ? [{ ...causeOf('STALLED', { seconds: stalled }), agents: ['a'] }] : []
    const agents = stage.agents.map((agent) => (busy.length === 0 ? agent : { ...agent, ...cpusOf(busy) }))
    return { ...stage, metrics, agents, causes: [...stage.causes, ...stalls] }
  })
  const answers = template.answers.map((answer) => ({
    ...answer,
    points: answer.points.map((point) => ({ ...point, metrics: stages[(point.counted[0] ?? 0) - 1]?.metrics ?? [] })),
  }))

  const totals = [stageTotalOf(stages[0]?.sequence ?? 0, seconds.map(rowOf))]
  const perf = busy.map((share, from) => ({
    ...rowOf(0, from),
    ...{ agent: 'a', stage: '', sequence: 1, at: 0 },
    machine: { seconds: 1, cpu: { cores: 2, busySeconds: 2 * share, busiestCore: share } },
  }))
  return measuredRun(
    { ...template, label, stages, answers, verdict: 'passed', ...summary },
    { totals, perf, plan: comparedKeysOf([{ yaml: plan, agents: [] }])[0] },
  )
}

function cpusOf(shares: readonly number[]) {
  const busy = sum(shares) / shares.length
  const room = { cpus: 2, hostCpus: 2, busy, quota: null, throttled: 0 }
  return { seconds: shares.length, room, cpu: { host: busy, process: 0.1 } }
}

function scaled(metrics: readonly Reading[], rate: number, latency: number, tail: number): Reading[] {
  return metrics.map((one) => {
    const factor = (one.unit === 'us' ? latency : rate) * (one.name === 'p99' ? tail : 1)
    return { ...one, value: one.value * factor }
  })
}

function rowOf(ops: number, from: number): Row {
  const get = { ops, bytes: 4096 * ops, meanNs: 1e6, p50Ns: 1e6, p90Ns: 1e6, p99Ns: 1e6 }
  return { ...EMPTY_SAMPLE, ...get, get, from, second: from + 1 }
}

/** A single run with these rates in its seconds. */
export function loggedRun(seconds: readonly number[], more: Generated = {}): MeasuredRun {
  return generatedRun({ rate: seconds.reduce((all, ops) => all + ops) / seconds.length, seconds, ...more })
}

/** From a normal distribution with a standard deviation of 1. */
export function normal(random: Prng): number {
  return Math.sqrt(-2 * Math.log(1 - random.next())) * Math.cos(2 * Math.PI * random.next())
}
