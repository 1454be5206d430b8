/** Diagnostics that only matter if an iteration is a measurement. Pure. */

import { diagnose, interruptionsOf, type StageDiagnostic, type StageSummary } from '../../model/mod.ts'
import { fullLinksIn } from './hosts/full-links.ts'
import { lateAgentsIn, slowAgentsIn } from './hosts/slow-agents.ts'
import { endpointDiagnostics } from './hosts/slow-endpoints.ts'
import { memoryDiagnostics } from './reached-storage.ts'

export function measuredDiagnostics(stage: StageSummary): StageDiagnostic[] {
  return [...memoryDiagnostics(stage), ...verifiedIn(stage), ...slowHostsIn(stage), ...fullLinksIn(stage)]
}

function slowHostsIn(stage: StageSummary): StageDiagnostic[] {
  // A pause or an outage that a command caused hits agents unevenly, so their figures say nothing about their hosts.
  if (stage.actions.length > 0 && interruptionsOf(stage).length > 0) return []
  const slow = slowAgentsIn(stage)
  const late = lateAgentsIn(stage).filter(({ name }) => !slow.some((one) => one.name === name))
  return [
    ...slow.map(({ name, percent }) => diagnose('SLOW_AGENT', { percent }, [name])),
    ...late.map(({ name, ...values }) => diagnose('SLOW_AGENT_LATENCY', values, [name])),
    ...endpointDiagnostics(stage),
  ]
}

/** The agents that were slow in most of these iterations, which have their diagnostics. */
export function slowIn(results: readonly StageSummary[]): string[] {
  const names = results.flatMap(({ diagnostics }) =>
    diagnostics.flatMap(({ code, agents }) => (code === 'SLOW_AGENT' || code === 'SLOW_AGENT_LATENCY' ? agents : [])),
  )
  return [...Map.groupBy(names, (name) => name)].flatMap(([name, own]) => (2 * own.length > results.length ? name : []))
}

function verifiedIn({ verified, diagnostics }: StageSummary): StageDiagnostic[] {
  if (verified === undefined) return []
  if (verified.reads === 0 && diagnostics.some(({ code }) => code.startsWith('WRONG_DATA'))) return []
  const { reads, bytes } = verified
  return [
    reads === 0
      ? diagnose('NOTHING_VERIFIED', {})
      : diagnose('VERIFIED', { reads, mib: Number((bytes / 2 ** 20).toFixed(2)) }),
  ]
}
