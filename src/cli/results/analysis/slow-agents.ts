/** Compares the agents of a stage, to find slow hosts. Pure. */

import { FINDINGS, type KindValues, type StageSummary } from '../../model/mod.ts'
import { medianOf, sum } from '../../shared/numbers.ts'

/** An agent that is slower than the median by this share gets a warning. */
const SLOW_SHARE = 0.2
/** In a shorter stage, one delay of the scheduler makes an agent look slow. */
const SECONDS_MIN = 0.5
/** While a stage runs, the median of fewer agents varies too much from second to second. */
const RUNNING_MIN = 9
/** The operations of one second vary by chance: by up to this many standard deviations. */
const NOISE = 4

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

/** Only agents with the same work are compared: the same number of lanes, and the same operations. */
export function slowAgentsIn(stage: Compared): { name: string; percent: number }[] {
  if (stage.seconds < SECONDS_MIN) return []
  // At a fixed rate, random gaps decide how much an agent does. One that falls behind has a warning of its own.
  if (stage.agents.some(({ latencyFrom }) => latencyFrom === 'intended_start')) return []
  const alike = Map.groupBy(stage.agents, ({ lanes, ops }) => `${lanes} ${ops.map(({ op }) => op)}`)
  return [...alike.values()].flatMap((agents) => slowAgents(ratesOf({ ...stage, agents })))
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
  const { agents, counted } = stage
  if (FINDINGS.some((kind) => kind.isUneven?.(stage))) return []
  return agents
    .filter(({ name, ops }) => counted.includes(name) && ops.length > 0)
    .map(({ name, ops }) => ({ name, rate: sum(ops, (one) => one.opsPerSecond) }))
}
