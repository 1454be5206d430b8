/** Compares the agents of a stage, to find slow hosts. Pure. */

import type { StageSummary } from '../results/mod.ts'

/** An agent that is slower than the median by this share gets a note. */
const SLOW_SHARE = 0.2

type Compared = Pick<StageSummary, 'agents' | 'counted' | 'checkpoint' | 'kvCache'>

interface Rated {
  readonly name: string
  readonly rate: number
}

/** IOPS of the median agent; null for fewer than two. */
export function medianRate(stage: Compared): number | null {
  return medianOf(ratesOf(stage))
}

/** The slowest first, each with how far it is below the median. `noise`: standard deviations of a random count that don't matter. */
export function slowAgents(agents: readonly Rated[], noise = 0): { name: string; percent: number }[] {
  const median = medianOf(agents)
  if (median === null || median === 0) return []
  return agents
    .filter(({ rate }) => rate <= median * (1 - SLOW_SHARE) && median - rate > noise * Math.sqrt(median))
    .sort((a, b) => a.rate - b.rate)
    .map(({ name, rate }) => ({ name, percent: Math.round((1 - rate / median) * 100) }))
}

/** "a was 31 % slower than the median agent". */
export function slowHostNotes(stage: Compared): { text: string; weight: number }[] {
  // At a fixed rate, random gaps decide how much an agent does. One that falls behind its plan has a warning of its own.
  if (stage.agents.some(({ latencyFrom }) => latencyFrom === 'intended_start')) return []
  return slowAgents(ratesOf(stage)).map(({ name, percent }) => ({
    text: `${name} was ${percent} % slower than the median agent`,
    weight: percent,
  }))
}

function medianOf(agents: readonly Rated[]): number | null {
  const rates = agents.map(({ rate }) => rate).sort((a, b) => a - b)
  if (rates.length < 2) return null
  const middle = rates.length / 2
  return ((rates[Math.ceil(middle) - 1] ?? 0) + (rates[Math.floor(middle)] ?? 0)) / 2
}

function ratesOf({ agents, counted, checkpoint, kvCache }: Compared): Rated[] {
  // There, some agents get more work than others.
  if (checkpoint !== undefined || kvCache !== undefined) return []
  return agents
    .filter(({ name, ops }) => counted.includes(name) && ops.length > 0)
    .map(({ name, ops }) => ({ name, rate: ops.reduce((sum, { opsPerSecond }) => sum + opsPerSecond, 0) }))
}
