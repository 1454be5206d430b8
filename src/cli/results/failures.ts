/** What failed in a stage, by operation, with the most frequent reasons. Pure. */

import type { StageResult } from '../../io/mod.ts'
import { diagnose, type OpFailures, type StageDiagnostic } from '../model/mod.ts'
import { formatShare } from '../shared/format.ts'

interface AgentResult {
  readonly agent: string
  readonly result: Pick<StageResult, 'stats' | 'failures' | 'errorSamples'>
}

const REASONS_MAX = 3

export function failuresOf(agents: readonly AgentResult[]): OpFailures[] {
  const ops = [...new Set(agents.flatMap(({ result }) => result.stats.map(({ op }) => op)))]
  return ops.flatMap((op) => {
    let [failed, of] = [0, 0]
    const names: string[] = []
    for (const { agent, result } of agents) {
      let errors = 0
      for (const one of result.stats) {
        if (one.op !== op) continue
        errors += one.errors
        of += one.count + one.errors
      }
      failed += errors
      if (errors > 0) names.push(agent)
    }
    return failed === 0 ? [] : [{ op, failed, of, agents: names, reasons: reasonsOf(op, agents) }]
  })
}

function reasonsOf(op: string, agents: readonly AgentResult[]): string[] {
  const counts = new Map<string, number>()
  for (const { result } of agents) {
    for (const { reason, count } of reasonsIn(result, op)) counts.set(reason, (counts.get(reason) ?? 0) + count)
  }
  return [...counts].sort(([, a], [, b]) => b - a).map(([reason]) => reason)
}

/** Results of format 1 have only messages with the name of an object. */
function reasonsIn({ failures, errorSamples }: AgentResult['result'], op: string) {
  if (failures.length > 0) return failures.filter((failure) => failure.op === op)
  return errorSamples
    .filter(({ message }) => message.startsWith(`${op} `))
    .map(({ message, count }) => ({ reason: message, count }))
}

/** "107,616 of 502,053 gets failed (21.4 %): does not exist (ENOENT)". `agents`: of the stage. */
export function failureDiagnostic(
  { op, failed, of, agents: names, reasons }: OpFailures,
  agents: number,
): StageDiagnostic {
  const where = names.length === 1 && agents > 1 ? `, all on ${names[0]}` : ''
  const more = reasons.length > REASONS_MAX ? ` and ${reasons.length - REASONS_MAX} other reasons` : ''
  const why = reasons.length === 0 ? '' : `: ${reasons.slice(0, REASONS_MAX).join('; ')}${more}`
  const counts = { failed, of, share: formatShare(failed / of) }
  return { ...diagnose('OPERATIONS_FAILED', { ...counts, op, details: where + why }), agents: names }
}
