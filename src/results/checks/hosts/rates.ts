/** The judge's rules for callers that only have rates: the live views, and the agents that choose whose turn it is. Pure. */

import { FINDINGS, type StageSummary, workGroupOf } from '../../../criteria/mod.ts'
import { medianOf } from '../../../shared/numbers.ts'
import { CHANCE, healthyRate, LAG } from './compare.ts'
import { groupsOf, loadIterationOf } from './load-iterations.ts'

/** While a stage runs, the median of fewer agents varies too much from second to second. */
const RUNNING_MIN = 9

interface Rated {
  readonly name: string
  readonly rate: number
}

interface Running {
  readonly name: string
  readonly state: string
  readonly progress: { readonly opsPerSecond: number } | null
}

/** See `IterationOutline`. */
interface Work {
  readonly isUneven?: boolean
  readonly otherWork?: readonly (readonly string[])[] | undefined
}

/**
 * Returns by how many percent a slow host's rate is below the median rate. If the median host is slow too (`isMajority`), it compares with
 * the healthy rate.
 */
export function shortfallOf(rate: number, median: number, healthy: number): { percent: number; isMajority: boolean } {
  const isMajority = median === 0 || rate > median / LAG.behind
  return { percent: Math.round(100 * (1 - rate / (isMajority ? healthy : median))), isMajority }
}

/**
 * Returns the agents with at most 80 % of a healthy agent's rate, the slowest first, each with how many percent it is behind.
 * `noise`: standard deviations of a random count that don't matter.
 */
export function slowAgents(agents: readonly Rated[], noise = 0): { name: string; percent: number }[] {
  const rates = agents.map(({ rate }) => rate)
  const median = medianOf(rates)
  const healthy = healthyRate(rates)

  return agents
    .filter(({ rate }) => rate <= healthy / LAG.behind && healthy - rate > noise * Math.sqrt(healthy))
    .sort((a, b) => a.rate - b.rate)
    .map(({ name, rate }) => ({ name, percent: shortfallOf(rate, median, healthy).percent }))
}

/**
 * Returns the agents of a running stage that were slow in the last second, each with how many percent it is behind. It only compares groups
 * of at least `fewest` agents with the same work; rates of a longer time allow smaller groups. Empty if `work.isUneven`.
 */
export function slowAgentsNow(
  agents: readonly Running[],
  work: Work = {},
  fewest = RUNNING_MIN,
): { name: string; percent: number }[] {
  if (work.isUneven) return []

  const rates = agents.flatMap(({ name, state, progress }) =>
    state === 'working' && progress !== null ? { name, rate: progress.opsPerSecond } : [],
  )
  return groupsOf(rates, ({ name }) => workGroupOf(name, work.otherWork))
    .filter((alike) => alike.length >= fewest)
    .flatMap((alike) => slowAgents(alike, CHANCE))
}

/** Operations per second of the median agent; null for fewer than two, and if each has other work. */
export function medianRate(stage: StageSummary): number | null {
  const rates = loadIterationOf(stage).samples.map(({ rate }) => rate)
  return rates.length < 2 || FINDINGS.some((kind) => kind.isUneven?.(stage)) ? null : medianOf(rates)
}

/**
 * Chooses the agents that are worth measuring alone: the suspects, slowest first, and one or two typical agents to compare them with.
 * Each of the `comparisons` has rates by agent that were measured in the same way.
 */
export function chooseSuspects(
  agents: readonly string[],
  comparisons: readonly ReadonlyMap<string, number>[],
): { suspects: string[]; typical: string[] } {
  const worstLags = new Map<string, number>()
  for (const rates of comparisons) {
    const healthy = healthyRate([...rates.values()])
    if (healthy === 0) continue
    for (const [name, rate] of rates) worstLags.set(name, Math.max(worstLags.get(name) ?? 0, healthy / rate))
  }

  const lagOf = (name: string): number => worstLags.get(name) ?? 0
  const slowestFirst = agents.toSorted((a, b) => lagOf(b) - lagOf(a) || 0)
  const suspects = slowestFirst.slice(0, -1).filter((name) => lagOf(name) >= LAG.suspect)

  const others = slowestFirst.slice(suspects.length)
  const middle = Math.max(0, Math.floor(others.length / 2) - 1)
  return { suspects, typical: others.slice(middle, middle + 2) }
}
