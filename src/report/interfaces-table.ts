/** The table of what each network interface has carried, for agents that use several. Pure. */

import type { StageSummary } from '../criteria/mod.ts'
import { formatCount, formatShare } from '../shared/format.ts'
import { shareOfLink } from '../work/results/evidence.ts'
import type { Row, Table } from './shown.ts'
import { textColumns, valueCell } from './tables.ts'

/** Of more hosts, a stage shows the slowest ones. summary.json has all. */
const HOSTS_MAX = 8

type Agent = StageSummary['agents'][number]

/** Returns the traffic of each stage, host and interface, by the kernel's counters. */
export function interfacesTable(stages: readonly StageSummary[]): Table {
  const hosts = stages.map(({ name, agents }) => ({ name, all: hostsAmong(agents) }))
  const rows = hosts.flatMap(({ name, all }) => fewOf(all).flatMap((sharers) => rowsOf(name, sharers)))
  const isCut = hosts.some(({ all }) => all.length > HOSTS_MAX)

  const columns = [
    ...textColumns('stage', 'agent', 'interface'),
    ...['received', 'sent'].map((title) => ({ title, unit: 'MiB/s' })),
    { title: 'of its speed', spare: 1 },
    { title: 'dropped packets', spare: 2 },
  ]
  const title = `Traffic by network interface${isCut ? `, on the ${HOSTS_MAX} slowest hosts` : ''}`
  return { title, isExact: true, columns, rows }
}

/** Agents that share their interfaces have counted the same bytes. The first of each group has measured longest. */
function hostsAmong(agents: readonly Agent[]): Agent[][] {
  const spread = agents.filter(({ network, seconds }) => network?.links !== undefined && seconds > 0)
  return [...Map.groupBy(spread, ({ network }) => network?.id).values()].map((sharers) =>
    sharers.toSorted((a, b) => b.seconds - a.seconds),
  )
}

function fewOf(hosts: readonly Agent[][]): readonly Agent[][] {
  const rateOf = ([agent]: readonly Agent[]): number =>
    ((agent?.network?.receivedBytes ?? 0) + (agent?.network?.sentBytes ?? 0)) / (agent?.seconds ?? 1)
  return hosts.length <= HOSTS_MAX ? hosts : hosts.toSorted((a, b) => rateOf(a) - rateOf(b)).slice(0, HOSTS_MAX)
}

function rowsOf(stage: string, [agent, ...others]: readonly Agent[]): Row[] {
  if (agent === undefined) return []

  const { name, network, seconds } = agent
  const who = others.length === 0 ? name : `${name} and ${others.length} more`
  return (network?.links ?? []).map((link) => {
    const share = shareOfLink(link, seconds)
    const cells = [
      ...[stage, who, link.interface].map((text) => ({ text })),
      ...[link.receivedBytes, link.sentBytes].map((bytes) => valueCell(bytes && bytes / 2 ** 20 / seconds, 'MiB/s')),
      { text: share === null ? '-' : formatShare(share) },
      { text: link.dropped === null ? '-' : formatCount(link.dropped) },
    ]
    return { cells }
  })
}
