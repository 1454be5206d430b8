/** Compares the agents of a stage, to find slow hosts. Pure. */

import type { StageSummary } from '../results/mod.ts'

/** An agent that is slower than the median by this share gets a note. */
const SLOW_SHARE = 0.2

type Compared = Pick<StageSummary, 'agents' | 'counted' | 'checkpoint' | 'kvCache'>

/** IOPS of the median agent; null for fewer than two. */
export function medianRate(stage: Compared): number | null {
  const rates = ratesOf(stage)
    .map(({ rate }) => rate)
    .sort((a, b) => a - b)
  if (rates.length < 2) return null
  const middle = rates.length / 2
  return ((rates[Math.ceil(middle) - 1] ?? 0) + (rates[Math.floor(middle)] ?? 0)) / 2
}

/** "a was 31 % slower than the median agent". */
export function slowHostNotes(stage: Compared): string[] {
  // At a fixed rate, random gaps decide how much an agent does. One that falls behind its plan has a warning of its own.
  if (stage.agents.some(({ latencyFrom }) => latencyFrom === 'intended_start')) return []
  const median = medianRate(stage)
  if (median === null || median === 0) return []
  return ratesOf(stage)
    .filter(({ rate }) => rate <= median * (1 - SLOW_SHARE))
    .map(({ name, rate }) => `${name} was ${Math.round((1 - rate / median) * 100)} % slower than the median agent`)
}

function ratesOf({ agents, counted, checkpoint, kvCache }: Compared): { name: string; rate: number }[] {
  // There, some agents get more work than others.
  if (checkpoint !== undefined || kvCache !== undefined) return []
  return agents
    .filter(({ name, ops }) => counted.includes(name) && ops.length > 0)
    .map(({ name, ops }) => ({ name, rate: ops.reduce((sum, { opsPerSecond }) => sum + opsPerSecond, 0) }))
}
