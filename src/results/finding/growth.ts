/** What more load did to the rate of a sweep. Pure. */

import { FINDINGS, ofMainLoad, readingIn, type StageSummary } from '../../criteria/mod.ts'
import { medianOf, sum } from '../../shared/numbers.ts'
import { bestOf } from '../figures/curves.ts'
import { isBelowRate } from '../figures/step-load.ts'
import type { Step } from './types.ts'

/** Two steps only tell something if one has this many times the operations in flight. */
const MORE_LOAD_MIN = 1.5
/** The rate still follows the load if it has grown by this share of the load's factor: 3.4 times for four times the depth. */
const RISING_SHARE_MIN = 0.85
/** The rate has levelled off if endless depth would add at most this share. */
const HEADROOM_MAX = 0.25
/** The rate has stopped growing if the deeper step gained at most this share for each doubling of the load, up to two doublings. */
const STOPPED_GAIN_MAX = 0.05
/** If requests queue, the median latency grows with at least this power of the load. A slow start only raises the mean. */
const QUEUEING_POWER_MIN = 1 / 4

export interface Growth {
  readonly shape: 'rising' | 'flat' | 'unclear'
  /** The two steps that show it. */
  readonly lower: Step
  readonly upper: Step
}

/** Compares the best step with a deeper one, or else with a shallower one. Undefined if no step differs enough from it. */
export function growthAround(best: Step, steps: readonly Step[]): Growth | undefined {
  const own = inFlightOf(best)
  if (!(own > 0)) return undefined

  const deeper = bestOf(
    steps.filter((one) => inFlightOf(one) >= MORE_LOAD_MIN * own),
    'ops',
  )
  if (deeper !== undefined) return growthBetween(best, deeper)

  const shallower = bestOf(
    steps.filter((one) => inFlightOf(one) > 0 && MORE_LOAD_MIN * inFlightOf(one) <= own),
    'ops',
  )
  return shallower && growthBetween(shallower, best)
}

function growthBetween(lower: Step, upper: Step): Growth {
  const load = inFlightOf(upper) / inFlightOf(lower)
  const gain = rateOf(upper) / rateOf(lower)
  if (gain >= RISING_SHARE_MIN * load) return { shape: 'rising', lower, upper }

  // A storage that saturates slowly has a rate like n / (n + k) at depth n. Two steps give k, and so what is left to gain.
  const headroom = (gain - 1) / (load - gain)
  // At a fixed rate, the latencies are mostly those of our own backlog.
  const queues = isPaced(upper) || metricOf(upper, 'p50') >= load ** QUEUEING_POWER_MIN * metricOf(lower, 'p50')
  return { shape: headroom <= HEADROOM_MAX && queues ? 'flat' : 'unclear', lower, upper }
}

/** Tells whether the steps themselves show that more load brings nothing. An estimate from a rate that still grew is often too low. */
export function hasStopped({ lower, upper }: Growth): boolean {
  const doublings = Math.min(2, Math.log2(inFlightOf(upper) / inFlightOf(lower)))
  return rateOf(upper) <= (1 + STOPPED_GAIN_MAX * doublings) * rateOf(lower)
}

/** Returns what the upper step had more of. More agents may help where more depth doesn't, and so may more jobs. */
export function settingOf({ lower, upper }: Growth): 'agents' | 'copies' | 'jobs' | 'depth' {
  if (upper.steps.some(({ setting }) => setting === 'copies')) return 'copies'

  const hasGrown = (amountOf: Parameters<typeof ofAllAgents>[1]): boolean =>
    ofAllAgents(upper, amountOf) > ofAllAgents(lower, amountOf)

  if (hasGrown(() => 1)) return 'agents'
  const hasOnlyMoreJobs = hasGrown(({ jobs = 0 }) => jobs) && !hasGrown(({ lanes = 0, jobs = 1 }) => lanes / jobs)
  return hasOnlyMoreJobs ? 'jobs' : 'depth'
}

export const rateOf = (step: Step): number => metricOf(step, 'ops')

function metricOf({ metrics }: Step, name: string): number {
  return readingIn(metrics, name)?.value ?? 0
}

/** Tells whether all agents that worked had a fixed rate for all of their main load. */
export function isPaced({ results }: Step): boolean {
  const workers = results.map(ofMainLoad).flatMap(workersOf)
  const sources = workers.flatMap(({ loads, latencyFrom }) => loads?.map((load) => load.latencyFrom) ?? latencyFrom)
  return workers.length > 0 && sources.every((from) => from === 'intended_start')
}

/** Tells whether the main load fell behind its fixed rate in at least half of the step's runs. */
export function missedRate(step: Step): boolean {
  const { results } = step
  const fellBehind = (run: StageSummary): boolean => isPaced(step) && FINDINGS.some((kind) => kind.fellBehind?.(run))
  const missed = results.filter((run) => isBelowRate(ofMainLoad(run).causes) || fellBehind(run))
  return missed.length > 0 && 2 * missed.length >= results.length
}

/** The mean number of operations that the storage had at once. Lanes that are idle, or that the plan holds back, don't count. */
export function inFlightOf(step: Step): number {
  // At a fixed rate, latencies include the wait for a lane.
  if (isPaced(step)) return ofAllAgents(step, ({ lanes = 0, busyShare = 0 }) => lanes * busyShare)
  return (rateOf(step) * metricOf(step, 'mean')) / 1e6
}

/** How many operations the agents tried to have in flight, also if the storage refused most of them at once. */
export function demandOf(step: Step): number {
  if (isPaced(step) && !missedRate(step)) return inFlightOf(step)
  // A custom command doesn't report its lanes.
  return ofAllAgents(step, ({ lanes = 0 }) => lanes) || inFlightOf(step)
}

function ofAllAgents({ results }: Step, amountOf: (agent: StageSummary['agents'][number]) => number): number {
  return medianOf(results.map((result) => sum(workersOf(ofMainLoad(result)), amountOf)))
}

function workersOf({ agents }: StageSummary): StageSummary['agents'] {
  return agents.filter(({ ops }) => ops.length > 0)
}
