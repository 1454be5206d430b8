/** Diagnostics that only matter if an iteration is a measurement. Pure. */

import { diagnose, type StageDiagnostic, type StageSummary } from '../../model/mod.ts'
import { memoryDiagnostics } from '../checks/reached-storage.ts'
import { slowAgentsIn } from './slow-agents.ts'

export function measuredDiagnostics(stage: StageSummary): StageDiagnostic[] {
  return [
    ...memoryDiagnostics(stage),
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
