/** What failed in a stage, by operation, with the most frequent reasons. Pure. */

import { type Cause, causeOf, type OpFailures } from '../../criteria/mod.ts'
import { formatShare } from '../../shared/format.ts'
import { isFull, isOverload } from '../../shared/io-errors.ts'
import { sum } from '../../shared/numbers.ts'
import type { Failure } from '../../work/results/result-schema.ts'
import type { StageResult } from '../../work/types.ts'

interface AgentResult {
  readonly agent: string
  readonly result: Pick<StageResult, 'failures'> & {
    readonly stats: readonly { readonly op: string; readonly count: number; readonly errors: number }[]
  }
}

/**
 * Adds up the failures of all agents for each operation that had any: how many failed, on which agents, and the reasons, the most frequent
 * first.
 */
export function failuresOf(agents: readonly AgentResult[]): OpFailures[] {
  const ops = [...new Set(agents.flatMap(({ result }) => result.stats.map(({ op }) => op)))]
  return ops.flatMap((op) => {
    const statsOf = ({ result }: AgentResult) => result.stats.filter((one) => one.op === op)
    const all = agents.flatMap(statsOf)
    const failed = sum(all, ({ errors }) => errors)
    if (failed === 0) return []
    const names = agents.filter((one) => statsOf(one).some(({ errors }) => errors > 0)).map(({ agent }) => agent)
    const own = agents.flatMap(({ result }) => result.failures).filter((one) => one.op === op)
    return {
      op,
      failed,
      of: failed + sum(all, ({ count }) => count),
      agents: [...new Set(names)],
      reasons: byFrequency(own, reasonOf),
      classes: own.length === 0 ? ['other' as const] : byFrequency(own, (one) => one.class ?? 'other'),
      ...(own.some(({ code }) => code === 'CORRUPT') && { hasWrongData: true }),
      ...(own.some(({ code }) => isFull(code)) && { isFull: true }),
    }
  })
}

/** Tells whether all of these failures were "busy" replies or got no reply, which too much load can explain. Also true without failures. */
export function isOnlyBusy(failures: readonly OpFailures[]): boolean {
  return failures.every(({ classes }) => classes.every(isOverload))
}

/** The position of a wrong byte helps nobody without its object. */
function reasonOf({ object, reason, code }: Failure): string {
  return object === undefined || code !== 'CORRUPT' ? reason : `${object}: ${reason}`
}

function byFrequency<Key>(failures: readonly Failure[], keyOf: (one: Failure) => Key): Key[] {
  const counts = [...Map.groupBy(failures, keyOf)].map(([key, own]) => ({ key, count: sum(own, ({ count }) => count) }))
  return counts.sort((a, b) => b.count - a.count).map(({ key }) => key)
}

/**
 * Returns the cause OPERATIONS_FAILED for the failures of one operation: "107,616 of 502,053 gets failed (21.4 %): does not exist
 * (ENOENT)". `agents`: how many the stage has.
 */
export function failureCause({ op, failed, of, agents: names, reasons }: OpFailures, agents: number): Cause {
  const onlyOn = names.length === 1 && agents > 1 ? names[0] : undefined
  const [error1, error2, error3, ...others] = reasons
  const errors = { onlyOn, error1, error2, error3, otherErrors: others.length || undefined }
  const counts = { failed, of, share: formatShare(failed / of) }
  return causeOf('OPERATIONS_FAILED', { ...counts, op, ...errors }, { agents: names })
}
