/** Compares the agents of a stage, to find slow hosts. Pure. */

import { CPU_FULL } from '../../../../io/mod.ts'
import { FINDINGS, type Figures, type KindValues, type StageSummary } from '../../../model/mod.ts'
import { isCompared } from '../../../shared/compared-agents.ts'
import { medianOf, sum } from '../../../shared/numbers.ts'

/** An agent that is slower than the median by this share gets a warning. */
const SLOW_SHARE = 0.2
/** In a shorter stage, one delay of the scheduler makes an agent look slow. */
const SECONDS_MIN = 0.5
/** While a stage runs, the median of fewer agents varies too much from second to second. */
const RUNNING_MIN = 9
/** The operations of one second vary by chance: by up to this many standard deviations. */
const NOISE = 4
/** A slow agent's latency is above `times` the usual one plus `us`. Fewer than `ops` operations or `seconds` say too little. */
const LATENCY_RULES: LatencyRules = {
  p50: { key: 'p50Us', times: 1.5, us: 300, ops: 20, seconds: 0.9 },
  // One hiccup of the host is enough to raise the p99 of a short stage.
  p99: { key: 'p99Us', times: 5, us: 20_000, ops: 1000, seconds: 5 },
}
/** On saturated CPUs, the scheduler may delay one agent this much more than another, µs. */
const SCHEDULER_US = 5000
/** If half of the reads hit a cache, the median jumps by chance. The mean doesn't, so it must be this many times as high too. */
const MEAN_TIMES = 1.25
/** An agent whose operations are this many times as large has other work. */
const SIZE_TIMES = 1.5

export type LatencyRules = Readonly<
  Record<string, { key: 'p50Us' | 'p99Us'; times: number; us: number; ops: number; seconds: number }>
>
export type Timed = Pick<Figures, 'op' | 'count' | 'bytes' | 'meanUs' | 'p50Us' | 'p90Us' | 'p99Us'> & {
  readonly name: string
}

type Compared = Pick<StageSummary, 'seconds' | 'agents' | 'counted'> & KindValues

interface Rated {
  readonly name: string
  readonly rate: number
}

/** Operations per second of the median agent; null for fewer than two. */
export function medianRate(stage: Compared): number | null {
  const rates = ratesOf(stage)
  return rates.length < 2 ? null : medianOf(rates.map(({ rate }) => rate))
}

/** The slowest first, each with how far it is below the median. `noise`: standard deviations of a random count that don't matter. */
export function slowAgents(agents: readonly Rated[], noise = 0): { name: string; percent: number }[] {
  const median = medianOf(agents.map(({ rate }) => rate))
  if (agents.length < 2 || median === 0) return []
  return agents
    .filter(({ rate }) => rate <= median * (1 - SLOW_SHARE) && median - rate > noise * Math.sqrt(median))
    .sort((a, b) => a.rate - b.rate)
    .map(({ name, rate }) => ({ name, percent: Math.round((1 - rate / median) * 100) }))
}

/** By their rate. */
export function slowAgentsIn(stage: Compared): { name: string; percent: number }[] {
  if (stage.seconds < SECONDS_MIN) return []
  // At a fixed rate, random gaps decide how much an agent does. One that falls behind has a warning of its own.
  if (stage.agents.some(({ latencyFrom }) => latencyFrom === 'intended_start')) return []
  return alikeIn(stage).flatMap((agents) => slowAgents(ratesOf({ ...stage, agents })))
}

/** Only agents with the same work are compared: the same number of lanes, and the same operations. */
function alikeIn({ agents }: Compared): Compared['agents'][] {
  return [...Map.groupBy(agents, ({ lanes, ops }) => `${lanes} ${ops.map(({ op }) => op)}`).values()]
}

export type Late = { readonly name: string; readonly op: string; readonly metric: string; ms: number; usualMs: number }

/** Agents that are slow by their latency, which also shows at a fixed rate. The slowest first, each with its worst operation. */
export function lateAgentsIn(stage: Compared): Late[] {
  if (FINDINGS.some((kind) => kind.isUneven?.(stage))) return []
  const slackUs = schedulerSlack(stage)
  const found = alikeIn(stage).flatMap((agents) => {
    const all = agents.flatMap((agent) =>
      isCompared(stage, agent) ? agent.ops.map((one) => ({ ...one, name: agent.name })) : [],
    )
    return [...Map.groupBy(all, ({ op }) => op).values()].flatMap((figures) =>
      lateAmong(figures, stage.seconds, slackUs),
    )
  })
  const worstFirst = found.sort((a, b) => a.metric.localeCompare(b.metric) || b.ms / b.usualMs - a.ms / a.usualMs)
  return [...Map.groupBy(worstFirst, ({ name }) => name).values()].flatMap((own) => own.slice(0, 1))
}

export function schedulerSlack({ agents }: Pick<StageSummary, 'agents'>): number {
  return agents.some(({ room }) => (room?.busy ?? 0) >= CPU_FULL) ? SCHEDULER_US : 0
}

/** `all`: one operation on each agent, or through each endpoint. */
export function lateAmong(
  all: readonly Timed[],
  seconds: number,
  slackUs: number,
  rules: LatencyRules = LATENCY_RULES,
): Late[] {
  const inMs = (us: number): number => Number((us / 1000).toPrecision(3))
  return Object.entries(rules).flatMap(([metric, rule]) => {
    const sorted = all.filter(({ count }) => count >= rule.ops).sort((a, b) => a[rule.key] - b[rule.key])
    // Of two in the middle, the faster one counts, so that one of two agents can be slow.
    const usual = sorted[Math.floor((sorted.length - 1) / 2)]
    if (usual === undefined || seconds < rule.seconds) return []
    return sorted
      .filter(
        (own) =>
          own[rule.key] > rule.times * usual[rule.key] + rule.us + slackUs && own.meanUs >= MEAN_TIMES * usual.meanUs,
      )
      .filter((own) => own.bytes / own.count <= (SIZE_TIMES * usual.bytes) / usual.count)
      .filter(
        (own) =>
          metric !== 'p50' || Math.log(own.p50Us / usual.p50Us) > NOISE * Math.hypot(errorOf(own), errorOf(usual)),
      )
      .map((own) => ({ name: own.name, op: own.op, metric, ms: inMs(own[rule.key]), usualMs: inMs(usual[rule.key]) }))
  })
}

/**
 * The standard error of the logarithm of a median. For log-normal latencies, p90 is 1.28 standard deviations above the median, and
 * the error is 1.25 of them divided by the root of the count. The two factors nearly cancel.
 */
function errorOf({ p50Us, p90Us, count }: Timed): number {
  return Math.log(p90Us / p50Us) / Math.sqrt(count)
}

interface Running {
  readonly name: string
  readonly state: string
  readonly progress: { readonly opsPerSecond: number } | null
}

/** The same while a stage runs. `isUneven`: its agents get different amounts of work. */
export function slowAgentsNow(agents: readonly Running[], isUneven = false): { name: string; percent: number }[] {
  const rates = agents.flatMap(({ name, state, progress }) =>
    state === 'working' && progress !== null ? { name, rate: progress.opsPerSecond } : [],
  )
  return isUneven || rates.length < RUNNING_MIN ? [] : slowAgents(rates, NOISE)
}

function ratesOf(stage: Compared): Rated[] {
  if (FINDINGS.some((kind) => kind.isUneven?.(stage))) return []
  return stage.agents
    .filter((one) => isCompared(stage, one) && one.ops.length > 0)
    .map(({ name, ops }) => ({ name, rate: sum(ops, (one) => one.opsPerSecond) }))
}
