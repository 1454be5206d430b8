/** Decides which causes need no line of their own, because a finding says the same or the servers' counters have answered them. Pure. */

import { rowOf } from '../../criteria/mod.ts'
import type { ServerEvidence } from '../../results/mod.ts'
import type { Mention } from '../causes/mentions.ts'
import { lowersVerdict } from '../causes/topics.ts'
import type { StageFinding } from './findings.ts'

/** Returns a function that tells whether a cause needs no line. A cause that lowers the verdict always has one. */
export function toldBy(
  findings: readonly StageFinding[],
  servers: readonly ServerEvidence[],
): (one: Mention) => boolean {
  const answered = [
    ...servers.filter(({ hasDiskTraffic }) => hasDiskTraffic),
    ...findings.filter(({ cache }) => cache?.of === 'servers'),
  ]
  const explanations = [
    ...findings.flatMap(({ swept: sequences, limits }) =>
      limits.map(({ code }) => ({ name: rowOf(code)?.bottleneck?.finding?.code, sequences })),
    ),
    ...answered.map(({ sequences }) => ({ name: 'server_counters', sequences })),
  ]
  const told = new Set(explanations.flatMap(({ name, sequences }) => sequences.map((one) => `${one} ${name}`)))

  return (mention) =>
    !lowersVerdict(mention) &&
    (rowOf(mention.code)?.explainedBy ?? []).some((name) => told.has(`${mention.sequence} ${name}`))
}
