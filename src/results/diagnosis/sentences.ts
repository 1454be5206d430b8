/** Turns what a diagnosis has found into an entry of `bottlenecks`. The table of causes has the words. Pure. */

import { type Bottleneck, bottleneckOf, bottleneckWords, type LoadName } from '../../criteria/mod.ts'
import { formatRate, formatShare, formatThroughput } from '../../shared/format.ts'
import { type Diagnosed, isDoubt, stableCauseOf } from './findings.ts'
import type { Speed } from './trials.ts'

/** Formats the speed of a load of a diagnosis: as ops/s for small reads, and as throughput for the other loads. */
export function speedText(load: LoadName | undefined, { rate, mibPerSecond }: Speed): string {
  return load === 'small-reads' ? `${formatRate(rate)} ops/s` : formatThroughput(mibPerSecond)
}

/** Returns an entry of `bottlenecks`, whose text says what was found and what to try next. Its figures are those of the first load. */
export function entryOf(finding: Diagnosed, loads: LoadName[]): Bottleneck {
  const { reason, agents = [], endpoints = [], own, usual, factor = 1, hosts, share = 0, error, sign } = finding
  const { room } = finding.sample?.agent ?? {}
  const network = finding.link ?? finding.sample?.agent.network
  const digits = factor < 9.95 ? 1 : 0
  const words = loads.map((load) => load.replace('-', ' '))

  const values = {
    doubt: reason,
    sign,
    own: own && speedText(loads[0], own),
    usual: usual && speedText(loads[0], usual),
    alone: finding.isInCompany ? '' : ' alone',
    factor: Number.isFinite(factor) ? factor.toFixed(digits) : 'many',
    hosts,
    quota: room?.quota == null ? '' : ` (${Number(room.quota.toFixed(2))} cores)`,
    device: network?.interface,
    gbps: (network?.speedMbps ?? 0) / 1000,
    share: formatShare(share),
    error: error === undefined ? '' : `: ${error}`,
    loads: own === undefined ? words.join(' and ') : words[0],
  }
  const cause = bottleneckOf(isDoubt(reason) ? 'BOTTLENECK_UNKNOWN' : reason, values, { agents, places: endpoints })
  const { what, measured, advice } = bottleneckWords(cause)
  const text = [what && `Limit: ${what}`, measured, advice].filter((part) => part !== '').join('. ')

  return { cause: stableCauseOf(reason), agents, endpoints, loads, text }
}
