/** Finds slow hosts: by their rates, and by their latencies, which also show at a fixed rate and beside a slow endpoint. Pure. */

import { medianOf, sum } from '../../../shared/numbers.ts'
import {
  CHANCE,
  covers,
  healthyAmong,
  isEvidentIn,
  isSignificantlyLate,
  iterationsWithLag,
  LAG,
  type Lag,
  type LatencyRule,
  lagAtBest,
  lagIn,
  middleOf,
  type Suspect,
  standardError,
} from './compare.ts'
import { type Failing, failsIn } from './failing.ts'
import { groupsOf, type HostSample, type Latencies, type LoadIteration } from './load-iterations.ts'

/** In a shorter stage, one delay of the scheduler makes a host look slow. */
const SECONDS_MIN = 0.5

/** Beside a usual p50 of 2 ms, a host is slow from 3.3 ms on. Fewer than `ops` operations say too little. */
const LATENCY_RULES = [
  { metric: 'p50', key: 'p50Us', times: 1.5, us: 300, ops: 20, seconds: 0.9 },
  // One hiccup of the host is enough to raise the p99 of a short stage.
  { metric: 'p99', key: 'p99Us', times: 5, us: 20_000, ops: 1000, seconds: 5 },
] as const satisfies readonly (LatencyRule & { metric: string; ops: number })[]

export interface RateMeasurement extends Lag {
  /** The hosts whose median is `usualSpeed`. */
  readonly healthy: readonly HostSample[]
  /** Of all hosts. It is below `usualSpeed` if half of them are slow. */
  readonly medianRate: number
  /** Less than half of the hosts are healthy. */
  readonly isMajority: boolean
}

export interface LatencyMeasurement extends Lag {
  readonly op: string
  readonly metric: 'p50' | 'p99'
  /** The median host is slow too. */
  readonly isMajority: boolean
  /** It is only about a healthy endpoint, because another one holds the host back. */
  readonly isOfPath: boolean
}

export interface JudgedHost extends Suspect {
  readonly agent: string
  /** Of its rate at its best; 1 if its rate says nothing. */
  readonly lag: number
  readonly rates: readonly RateMeasurement[]
  /** Only those by which it is evidently slow. */
  readonly latencies: readonly LatencyMeasurement[]
}

/**
 * Compares the rates and latencies of the hosts of one load, and returns a judgement of every host that could be compared, slow or not. It
 * leaves out the figures that `failing` and `slowEndpoints` explain.
 */
export function judgeHosts(
  iterations: readonly LoadIteration[],
  failing: readonly Failing[],
  slowEndpoints: readonly Suspect[],
): JudgedHost[] {
  const isCulprit = (sample: HostSample, endpoint: string | null): boolean =>
    failsIn(sample, endpoint, failing) || slowEndpoints.some((one) => covers(one, sample.name, endpoint))
  // Its rate mostly says how often it happened to use that endpoint.
  const isHeldBack = (sample: HostSample): boolean => sample.paths.some(({ endpoint }) => isCulprit(sample, endpoint))

  const rates: RateMeasurement[] = []
  const latencies: LatencyMeasurement[] = []
  for (const same of groupsOf(iterations, (one) => (one.kind === 'alone' ? `${one.pass} ${one.endpoint}` : one))) {
    const isOwnTurn = same[0].kind === 'alone'
    const samples = same.flatMap((iteration) => iteration.samples).filter((one) => !isCulprit(one, null))

    for (const alike of groupsOf(samples, ({ work }) => work)) {
      const free = alike.filter((one) => !isHeldBack(one))
      rates.push(...measureRates(free, isOwnTurn))
      latencies.push(...measureLatencies(free.flatMap(timedOps), isOwnTurn))
      if (free.length === alike.length) continue

      const healthyPaths = alike.flatMap(timedPaths).filter(({ sample, endpoint }) => !isCulprit(sample, endpoint))
      latencies.push(...measureLatencies(healthyPaths, isOwnTurn).filter(({ sample }) => isHeldBack(sample)))
    }
  }

  const ratesOf = Map.groupBy(rates, ({ sample }) => sample.name)
  const latenciesOf = Map.groupBy(latencies, ({ sample }) => sample.name)
  const names = new Set([...ratesOf.keys(), ...latenciesOf.keys()])
  return [...names].map((name) => judgeHost(name, ratesOf.get(name) ?? [], latenciesOf.get(name) ?? []))
}

function judgeHost(agent: string, rates: readonly RateMeasurement[], timed: readonly LatencyMeasurement[]): JudgedHost {
  if (wasDisturbedAlone(rates))
    return { agent, endpoint: null, lag: 1, rates, latencies: [], isEvident: false, isConfirmed: false }

  const lag = rates.length === 0 ? 1 : lagAtBest(rates)
  const latencies = groupsOf(timed, ({ op, metric }) => `${op} ${metric}`)
    .filter(isEvidentIn)
    .flat()

  return {
    agent,
    endpoint: null,
    lag,
    rates,
    latencies,
    isEvident: latencies.length > 0 || (rates.length > 0 && isEvidentIn(rates)),
    isConfirmed: lag >= LAG.culprit && doIterationsAgree(rates, timed),
  }
}

/** Whether several iterations show that the host itself is slow. */
function doIterationsAgree(rates: readonly RateMeasurement[], timed: readonly LatencyMeasurement[]): boolean {
  // Beside a slow endpoint, only a few iterations have rates. The latencies of the other iterations must agree with them.
  const ofPaths = timed.filter(({ isOfPath, metric }) => isOfPath && metric === 'p50')
  if (ofPaths.length > 0 && lagAtBest(ofPaths) < LAG.behind) return false

  const slow = rates.filter((one) => lagIn(one) >= LAG.suspect)
  // A few hosts may be lucky in their own turns. To count against most others, they must also lead when all work at once.
  if (slow.every(({ isOwnTurn, isMajority }) => isOwnTurn && isMajority)) return false

  // Its other paths are slow then, and not the host.
  const mixed = slow.filter(({ sample }) => sample.paths.length > 1)
  if (2 * mixed.filter(hasHealthyPath).length > mixed.length) return false

  return iterationsWithLag([...rates, ...ofPaths], LAG.suspect) >= 2
}

function hasHealthyPath({ sample, healthy }: RateMeasurement): boolean {
  const latenciesOf = ({ paths }: HostSample): number[] => paths.map(({ meanUs }) => meanUs).filter((us) => us > 0)

  return Math.min(...latenciesOf(sample)) < LAG.suspect * medianOf(latenciesOf(middleOf(healthy)))
}

/**
 * If hosts share a limit, none reaches in company what it reaches alone, so such iterations can't clear a suspect. But no host is faster
 * in company: if it keeps up at 33 ops/s there, and gets only 20 alone, something disturbed its own turns.
 */
function wasDisturbedAlone(rates: readonly RateMeasurement[]): boolean {
  const alone = rates.filter(({ isOwnTurn }) => isOwnTurn)
  const inCompany = rates.filter(({ isOwnTurn }) => !isOwnTurn)
  if (alone.length === 0 || iterationsWithLag(inCompany, LAG.suspect) >= 2) return false

  const bestAlone = Math.max(...alone.map(({ speed }) => speed))
  return inCompany.some(({ speed }) => speed >= LAG.behind * bestAlone)
}

/** The storage changes over time, so hosts that worked one after another must differ more. */
function significantLag(isOwnTurn: boolean): number {
  return isOwnTurn ? LAG.culprit : LAG.behind
}

/** `alike`: hosts with the same work in one iteration, or in one pass through the hosts. */
function measureRates(alike: readonly HostSample[], isOwnTurn: boolean): RateMeasurement[] {
  // At a fixed rate, random gaps decide how much a host does. One that falls behind has a warning of its own.
  if (alike.length < 2 || alike.some(({ agent }) => agent.latencyFrom === 'intended_start')) return []

  const candidates = alike.filter(({ isSuspect }) => !isSuspect)
  const healthy = healthyAmong(candidates, ({ rate }) => rate)
  const usualSpeed = medianOf(healthy.map(({ rate }) => rate))
  if (usualSpeed === 0) return []

  const medianRate = medianOf(alike.map(({ rate }) => rate))
  const isMajority = 2 * healthy.length < alike.length
  const lagByChance = Math.exp(CHANCE * medianOf(healthy.map(errorOfRate)))
  const slowRate = usualSpeed / Math.max(significantLag(isOwnTurn), lagByChance)

  return alike.map((sample) => {
    const isSignificant = sample.rate <= slowRate && sample.stage.seconds >= SECONDS_MIN
    return { sample, speed: sample.rate, usualSpeed, isOwnTurn, isSignificant, healthy, medianRate, isMajority }
  })
}

/** Each operation counts with its share of the time. */
function errorOfRate({ agent: { ops } }: HostSample): number {
  const totalUs = sum(ops, ({ count, meanUs }) => count * meanUs)
  return totalUs === 0 ? 0 : Math.hypot(...ops.map((one) => (standardError(one) * one.count * one.meanUs) / totalUs))
}

/** The latencies of one host for one operation: through one endpoint, or with `endpoint: null` through all. */
interface Timed {
  readonly sample: HostSample
  readonly op: string
  readonly endpoint: string | null
  readonly latencies: Latencies
  /** Through all endpoints. */
  readonly ops: number
}

function timedOps(sample: HostSample): Timed[] {
  return sample.agent.ops.map((latencies) => ({
    sample,
    op: latencies.op,
    endpoint: null,
    latencies,
    ops: latencies.count,
  }))
}

function timedPaths(sample: HostSample): Timed[] {
  const [first, second] = sample.agent.ops
  const op = first !== undefined && second === undefined ? first.op : 'operation'
  const ops = sum(sample.paths, ({ count }) => count)

  return sample.paths.map((path) => ({ sample, op: path.request || op, endpoint: path.endpoint, latencies: path, ops }))
}

function measureLatencies(all: readonly Timed[], isOwnTurn: boolean): LatencyMeasurement[] {
  const known = all.filter(({ latencies }) => latencies.count > 0 && latencies.p50Us > 0)

  return groupsOf(known, ({ op, endpoint }) => `${op} ${endpoint}`).flatMap((alike) =>
    LATENCY_RULES.flatMap((rule) => measureLatency(alike, rule, isOwnTurn)),
  )
}

function measureLatency(
  alike: readonly Timed[],
  rule: (typeof LATENCY_RULES)[number],
  isOwnTurn: boolean,
): LatencyMeasurement[] {
  const speedOf = ({ latencies }: Timed): number => 1 / latencies[rule.key]
  const candidates = alike.filter(({ sample }) => !sample.isSuspect)
  if (alike.length < 2 || candidates.length === 0) return []

  const healthy = healthyAmong(candidates, speedOf)
  const usual = middleOf(healthy)

  return alike.map((own) => {
    const { sample, op, endpoint, latencies } = own
    const hasEnoughOps = Math.min(own.ops, usual.ops) >= rule.ops
    const isBehind = speedOf(usual) >= significantLag(isOwnTurn) * speedOf(own)

    return {
      sample,
      op,
      metric: rule.metric,
      speed: speedOf(own),
      usualSpeed: speedOf(usual),
      isOwnTurn,
      isSignificant: hasEnoughOps && isBehind && isSignificantlyLate(latencies, usual.latencies, rule, sample),
      isMajority: 2 * healthy.length < alike.length,
      isOfPath: endpoint !== null,
    }
  })
}
