/** Causes that only matter if an iteration is a measurement. Pure. */

import { type Cause, causeOf, type RunSummary, type StageSummary } from '../../criteria/mod.ts'
import { memoryCauses } from './reached-storage.ts'

export function measuredCauses(stage: StageSummary): Cause[] {
  return [...memoryCauses(stage), ...verifiedIn(stage)]
}

/** The agents that were slow in most of these iterations, which have their causes. */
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

/** If a plan with `verify: true` has no stage that tried to verify: the iteration that says so. Early formats don't count verified reads. */
export function lastLoadIfUnverified({
  format,
  status,
  outline,
  stages,
}: Pick<RunSummary, 'format' | 'status' | 'outline' | 'stages'>): StageSummary | undefined {
  if (outline.mustVerify !== true || format < 6 || status !== 'completed') return undefined
  if (stages.some(({ verified }) => verified !== undefined)) return undefined

  const loads = outline.stages.flatMap(({ metrics, iterations }) => (metrics.length > 0 ? iterations : []))
  const sequences = new Set(loads.map(({ sequence }) => sequence))
  const ran = stages.filter(({ skipped }) => skipped === '')

  return ran.findLast(({ sequence }) => sequences.has(sequence)) ?? ran.at(-1)
}
