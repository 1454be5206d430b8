/** Finds the links that the load of an iteration has filled. Pure. */

import { sum } from '../../../shared/numbers.ts'
import { transferOf } from '../../../work/operations.ts'
import { joinLinks, type LinkUse, linksOf, type NetworkUse } from '../../../work/results/evidence.ts'
import { DIRECTIONS } from '../../figures/own-links.ts'
import { groupsOf, type HostSample, type LoadIteration } from './load-iterations.ts'

/**
 * The shares of its speed at which a link is full: by its counters, which lack some framing, and by the data of the load, which lacks
 * all headers. 1 Gb/s is full from 101 MiB/s of data on. A virtual link that carries more than its speed has no such limit.
 */
const FULL_BY_COUNTERS = { from: 0.9, to: 1.05 }
const FULL_BY_DATA = { from: 0.85, to: 1 }
/** The agents must have caused this share of the traffic, because the counters include other programs. */
const OWN_SHARE_MIN = 0.5
/** Some drivers update their counters only once a second or less often. */
const COUNTED_SECONDS_MIN = 2

export interface FullLink {
  readonly iteration: LoadIteration
  /** The agents that share it. */
  readonly samples: readonly HostSample[]
  /** Of several interfaces, only those that were full. */
  readonly network: NetworkUse
  readonly load: 'reads' | 'writes'
  readonly mibPerSecond: number
  /** Its counters show it. The data alone only does if no cache can have answered, as in a diagnosis. */
  readonly isEvident: boolean
}

/** Returns the network links of agents that the reads or writes of an iteration have saturated, with an entry for each direction. */
export function fullLinksIn(iteration: LoadIteration): FullLink[] {
  const whole = iteration.samples.filter(({ name }) => iteration.stage.counted.includes(name))

  return groupsOf(whole, ({ agent }) => agent.network?.id).flatMap((samples) => {
    // Agents that share an interface have all counted the same bytes. The one that worked longest has seen most of them.
    const { network, seconds } = samples.reduce((a, b) => (b.agent.seconds > a.agent.seconds ? b : a)).agent
    if (network === undefined) return []

    const fills = (bytes: number, { speedMbps }: LinkUse, { from, to }: typeof FULL_BY_DATA): boolean => {
      const capacity = ((speedMbps ?? 0) * 1e6 * seconds) / 8
      return speedMbps !== null && bytes >= from * capacity && bytes <= to * capacity
    }
    const ops = samples.flatMap(({ agent }) => agent.ops)

    return DIRECTIONS.flatMap(({ load, transfer, counter }) => {
      const carried = network[counter] ?? 0
      const data = sum(ops, ({ op, bytes }) => (transferOf(op) === transfer ? bytes : 0))
      const full = linksOf(network).filter((link) => fills(link[counter] ?? 0, link, FULL_BY_COUNTERS))
      const isEvident = seconds >= COUNTED_SECONDS_MIN && full.length > 0 && data >= OWN_SHARE_MIN * carried
      if (!isEvident && !fills(data, network, FULL_BY_DATA)) return []

      const named = isEvident ? { ...network, ...joinLinks(full) } : network
      // Some reads may have come from a cache.
      const bytes = isEvident ? Math.min(data, carried) * ((named[counter] ?? 0) / carried) : data
      return { iteration, samples, network: named, load, mibPerSecond: bytes / 2 ** 20 / seconds, isEvident }
    })
  })
}
