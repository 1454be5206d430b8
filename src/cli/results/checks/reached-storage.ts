/** The check `reached_storage`: reads came from the storage, and synced writes went there. Pure. */

import { type Claim, diagnose, type StageDiagnostic, type StageSummary, withAdvice } from '../../model/mod.ts'
import { formatPercent } from '../../shared/format.ts'
import { type Checked, claimsAbout } from './iteration.ts'

const name = 'reached_storage'

/** Below this share of the data, results are also those of the page cache. */
const REACHED_MIN = 0.9

export function reachedStorage(iteration: Checked): Claim[] {
  const { result, isMeasured, problems } = iteration
  const claims = claimsAbout(name, iteration)
  if (!isMeasured || result.fromDevice === null) return claims
  const cached = problems.find(({ code }) => code === 'READ_FROM_MEMORY')
  if (cached !== undefined) return [...claims, { name, result: 'broken', text: withAdvice(cached), verdict: 'passed' }]
  const text = `The storage delivered ${formatPercent(result.fromDevice)} of the data read`
  return [...claims, { name, result: 'held', text }]
}

/** For iterations that are measured. */
export function memoryDiagnostics(stage: StageSummary): StageDiagnostic[] {
  const shares = [
    ['READ_FROM_MEMORY', stage.fromDevice],
    ['WRITTEN_TO_MEMORY', stage.toDevice],
  ] as const
  return shares.flatMap(([code, share]) =>
    share === null || share >= REACHED_MIN ? [] : [diagnose(code, { percent: Math.round(100 * share) })],
  )
}
