/** What failed in a stage, by operation, with the most frequent reasons. Pure. */

import type { StageResult } from '../../../io/mod.ts'
import { diagnose, type OpFailures, type StageDiagnostic } from '../../model/mod.ts'
import { formatShare } from '../../shared/format.ts'
import { sum } from '../../shared/numbers.ts'

interface AgentResult {
  readonly agent: string
  readonly result: Pick<StageResult, 'stats' | 'failures' | 'errorSamples'>
}

const REASONS_MAX = 3

export function failuresOf(agents: readonly AgentResult[]): OpFailures[] {
  const ops = [...new Set(agents.flatMap(({ result }) => result.stats.map(({ op }) => op)))]
  return ops.flatMap((op) => {
    const statsOf = ({ result }: AgentResult) => result.stats.filter((one) => one.op === op)
    const all = agents.flatMap(statsOf)
    const failed = sum(all, ({ errors }) => errors)
    if (failed === 0) return []
    const names = agents.filter((one) => statsOf(one).some(({ errors }) => errors > 0)).map(({ agent }) => agent)
    const counts = Map.groupBy(
      agents.flatMap(({ result }) => reasonsIn(result, op)),
      ({ reason }) => reason,
    )
    const countOf = (reason: string) => sum(counts.get(reason) ?? [], ({ count }) => count)
    const reasons = [...counts.keys()].sort((a, b) => countOf(b) - countOf(a))
    const isWrong = agents.some(({ result }) => result.failures.some((one) => one.op === op && one.code === 'CORRUPT'))
    const of = failed + sum(all, ({ count }) => count)
    return { op, failed, of, agents: names, reasons, ...(isWrong ? { hasWrongData: true } : {}) }
  })
}

/** Results of format 1 have only messages with the name of an object. */
function reasonsIn({ failures, errorSamples }: AgentResult['result'], op: string): { reason: string; count: number }[] {
  const samples = errorSamples.filter(({ message }) => message.startsWith(`${op} `))
  if (failures.length === 0) return samples.map(({ message, count }) => ({ reason: message, count }))
  return failures
    .filter((failure) => failure.op === op)
    .map(({ code, reason, count }) => {
      // The position of a wrong byte helps nobody without its object.
      const sample = code === 'CORRUPT' ? samples.find(({ message }) => message.endsWith(`: ${reason}`)) : undefined
      return { reason: sample?.message.slice(op.length + 1) ?? reason, count }
    })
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
