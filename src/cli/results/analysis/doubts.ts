/** Diagnostics that only matter if an iteration is a measurement. Pure. */

import { diagnose, type StageDiagnostic, type StageSummary } from '../../model/mod.ts'
import { slowAgentsIn } from './slow-agents.ts'

/** Below this share of the data, results are also those of the page cache. */
const REACHED_MIN = 0.9

export function measuredDiagnostics(stage: StageSummary): StageDiagnostic[] {
  const shares = [
    ['READ_FROM_MEMORY', stage.fromDevice],
    ['WRITTEN_TO_MEMORY', stage.toDevice],
  ] as const
  return [
    ...shares.flatMap(([code, share]) =>
      share === null || share >= REACHED_MIN ? [] : [diagnose(code, { percent: Math.round(100 * share) })],
    ),
    ...verifiedIn(stage),
    ...slowAgentsIn(stage).map(({ name, percent }) => diagnose('SLOW_AGENT', { percent }, [name])),
  ]
}

function verifiedIn({ verified }: StageSummary): StageDiagnostic[] {
  if (verified === undefined) return []
  const { reads, bytes } = verified
  return [
    reads === 0
      ? diagnose('NOTHING_VERIFIED', {})
      : diagnose('VERIFIED', { reads, mib: Number((bytes / 2 ** 20).toFixed(2)) }),
  ]
}
