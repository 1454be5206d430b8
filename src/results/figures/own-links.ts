/** Decides whether a busy interface has carried the load, if no connection shows that. Pure. */

import type { StageSummary } from '../../criteria/mod.ts'
import { sum } from '../../shared/numbers.ts'
import { transferOf } from '../../work/operations.ts'

type Agent = StageSummary['agents'][number]

/** The traffic of a link as a multiple of the load's data. Headers add to it, and the counters miss a little at both ends. */
const MATCH = { from: 0.9, to: 1.25 }

/** The direction in which an interface carries the data of reads, and that of writes. */
export const DIRECTIONS = [
  { load: 'reads', transfer: 'get', counter: 'receivedBytes' },
  { load: 'writes', transfer: 'put', counter: 'sentBytes' },
] as const

/**
 * Removes an assumed `network` from the agents whose data doesn't match its traffic. A backup may fill the card while the load reads a
 * local disk. Agents on one host share the card, so their data counts together.
 */
export function withOwnLinks(agents: readonly Agent[]): Agent[] {
  const assumed = agents.filter(({ network }) => network?.isAssumed)
  const foreign = new Set(
    [...Map.groupBy(assumed, ({ network }) => network?.id).values()].filter((own) => !matches(own)).flat(),
  )

  return agents.map((agent) => {
    if (!foreign.has(agent)) return agent
    const { network: _, ...rest } = agent
    return rest
  })
}

/** Only the busier direction counts: the other one may be all acknowledgements. */
function matches(sharers: readonly Agent[]): boolean {
  const [reads, writes] = DIRECTIONS.map(({ transfer, counter }) => ({
    carried: Math.max(...sharers.map(({ network }) => network?.[counter] ?? 0)),
    data: sum(sharers, ({ ops }) => sum(ops, ({ op, bytes }) => (transferOf(op) === transfer ? bytes : 0))),
  }))
  const { carried = 0, data = 0 } = ((reads?.carried ?? 0) >= (writes?.carried ?? 0) ? reads : writes) ?? {}
  return carried >= MATCH.from * data && carried <= MATCH.to * data
}
