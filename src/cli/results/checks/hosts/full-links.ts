/** Finds the links that the load of a stage has filled. Pure. */

import { transferOf } from '../../../../io/mod.ts'
import { type Cause, causeOf, type StageSummary } from '../../../model/mod.ts'
import { sum } from '../../../shared/numbers.ts'

/** Shares of a link's speed. Its counters lack some framing, and a virtual link that carries more than its speed has no such limit. */
const FULL = { from: 0.9, to: 1.05 }
/** The agents must have caused this share of the traffic, because the counters include other programs. */
const OWN_MIN = 0.5
/** Some drivers update their counters only once a second or less often. */
const SECONDS_MIN = 2

const DIRECTIONS = [
  { load: 'reads', transfer: 'get', counter: 'receivedBytes' },
  { load: 'writes', transfer: 'put', counter: 'sentBytes' },
] as const

export function fullLinksIn({ agents, counted }: Pick<StageSummary, 'agents' | 'counted'>): Cause[] {
  const working = agents.filter(({ name }) => counted.includes(name))
  // Agents that share an interface have all counted the same bytes. The one that worked longest has seen most of them.
  return [...Map.groupBy(working, ({ network }) => network?.id).values()].flatMap((sharing) => {
    const { network, seconds = 0 } = sharing.toSorted((a, b) => b.seconds - a.seconds)[0] ?? {}
    if (network === undefined || network.speedMbps === null || seconds < SECONDS_MIN) return []
    const gbps = network.speedMbps / 1000
    return DIRECTIONS.flatMap(({ load, transfer, counter }) => {
      const carried = network[counter] ?? 0
      const own = sum(
        sharing.flatMap(({ ops }) => ops),
        ({ op, bytes }) => (transferOf(op) === transfer ? bytes : 0),
      )
      const share = (8 * carried) / seconds / (gbps * 1e9)
      if (share < FULL.from || share > FULL.to || own < OWN_MIN * carried) return []
      // Some reads may have come from a cache.
      const mib = Number((Math.min(own, carried) / 2 ** 20 / seconds).toPrecision(3))
      const names = sharing.map(({ name }) => name)
      return causeOf('LINK_FULL', { interface: network.interface, gbps, mib, load }, { agents: names })
    })
  })
}
