/** Causes that only matter if an iteration is a measurement. Pure. */

import { type Cause, causeOf, type RunSummary, type StageSummary } from '../../criteria/mod.ts'
import { memoryCauses } from './reached-storage.ts'

/**
 * Returns the causes that only matter if an iteration is a measurement: the page cache served its reads or writes, and how much it
 * verified.
 */
export function measuredCauses(stage: StageSummary): Cause[] {
  return [...memoryCauses(stage), ...verifiedIn(stage)]
}

/** Returns the agents that were slow in most of these iterations. The iterations must have their causes about slow hosts already. */
export function slowIn(results: readonly StageSummary[]): string[] {
  const names = results.flatMap(({ causes }) =>
    causes.flatMap(({ code, agents }) => (code === 'SLOW_AGENT' || code === 'SLOW_AGENT_LATENCY' ? agents : [])),
  )
  return [...Map.groupBy(names, (name) => name)].flatMap(([name, own]) => (2 * own.length > results.length ? name : []))
}

function verifiedIn({ verified, causes, agents }: StageSummary): Cause[] {
  if (verified === undefined) return []

  const { reads, bytes } = verified
  // A read of null:// has no data to compare.
  const hasStorage = agents.some(({ reach }) => reach?.on !== 'nothing')
  if (reads > 0 && hasStorage) return [causeOf('VERIFIED', { reads, mib: Number((bytes / 2 ** 20).toFixed(2)) })]

  const hasWrongData = causes.some(({ code }) => code.startsWith('WRONG_DATA'))
  return hasWrongData ? [] : [causeOf('NOTHING_VERIFIED', {})]
}

/**
 * Returns the last iteration with a load if a plan with `verify: true` completed, and no stage tried to verify. That iteration gets the
 * warning. Undefined otherwise.
 */
export function lastLoadIfUnverified({
  status,
  outline,
  stages,
}: Pick<RunSummary, 'status' | 'outline' | 'stages'>): StageSummary | undefined {
  if (outline.mustVerify !== true || status !== 'completed') return undefined
  if (stages.some(({ verified }) => verified !== undefined)) return undefined

  const loads = outline.stages.flatMap(({ metrics, iterations }) => (metrics.length > 0 ? iterations : []))
  const sequences = new Set(loads.map(({ sequence }) => sequence))
  const ran = stages.filter(({ skipped }) => skipped === '')

  return ran.findLast(({ sequence }) => sequences.has(sequence)) ?? ran.at(-1)
}
