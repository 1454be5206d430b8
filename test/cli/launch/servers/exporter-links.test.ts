/** Which of node_exporter's interfaces count, and which have a speed. */

import { expect, it } from 'vitest'
import { ExporterSource } from '../../../../src/cli/launch/servers/exporter-source.ts'
import { startMock } from './mock-exporter.ts'

const CARD = {
  iface_id: 7,
  iface_link: 7,
  address_assign_type: 0,
  protocol_type: 1,
  flags: 0x1003,
  speed_bytes: 1.25e9,
}
/** What /sys says about each kind of interface. */
const KINDS = {
  card: CARD,
  member: { ...CARD, address_assign_type: 3, flags: 0x1803 },
  bond: { ...CARD, address_assign_type: 2, flags: 0x1403 },
  veth: { ...CARD, address_assign_type: 1, iface_link: 3 },
  bridge: { ...CARD, address_assign_type: 1 },
  tunnel: { ...CARD, protocol_type: 65_534 },
  partition: { ...CARD, protocol_type: 32, iface_link: 3 },
  loopback: { ...CARD, protocol_type: 772 },
}
type Sys = Readonly<Record<string, keyof typeof KINDS>>

/** Returns the links of a reply, each with a + if it has a speed. `counted`: the interfaces with counters. */
async function linksOf(sys: Sys, counted = Object.keys(sys)): Promise<string> {
  const lines = [
    'node_cpu_seconds_total{cpu="0",mode="idle"} 1',
    ...counted.flatMap((name) =>
      ['receive', 'transmit'].map((way) => `node_network_${way}_bytes_total{device="${name}"} 5`),
    ),
    ...Object.entries(sys).flatMap(([name, kind]) =>
      Object.entries(KINDS[kind]).map(([series, value]) => `node_network_${series}{device="${name}"} ${value}`),
    ),
  ]
  await using mock = await startMock((response) => void response.end(`${lines.join('\n')}\n`))
  const source = new ExporterSource(new URL(mock.address))
  const { links = [], warnings = [] } = await source.read(new AbortController().signal).finally(() => source.close())
  return [...links.map(({ name, speed }) => (speed === undefined ? name : `${name}+`)), ...warnings].join(' ')
}

it.each<[string, Sys, string]>([
  ["a pod's cable beside a card", { lo: 'loopback', ens5: 'card', eni3a52: 'veth' }, 'ens5+'],
  ['a bond and a tunnel with names of their own', { data: 'bond', a: 'member', b: 'member', vpn: 'tunnel' }, 'a+ b+'],
  ['a card with the name of a bridge', { br0: 'card', docker0: 'bridge' }, 'br0+'],
  ['a bridge that may be a card', { eno1: 'card', storage: 'bridge' }, 'eno1+ storage'],
  ['a partition of InfiniBand', { ib0: 'card', 'ib0.8001': 'partition' }, 'ib0+ ib0.8001+'],
  ["a container's own cable", { lo: 'loopback', eth0: 'veth' }, 'eth0'],
])('%s', async (_, sys, links) => {
  expect(await linksOf(sys)).toBe(links)
})

it.each<Sys>([
  { ens5: 'card', docker0: 'bridge' },
  { eth0: 'card', eth1: 'card' },
  { eth0: 'card', docker0: 'bridge', veth1: 'veth', tunl0: 'tunnel' },
])("a container's counters beside the host's %o are unknown, and a warning says why", async (sys) => {
  expect(await linksOf({ lo: 'loopback', ...sys }, ['lo', 'eth0', 'tunl0'])).toMatch(/^its link is unknown.* container/)
})

it('an exporter may hide the counters of loopback, bridges and cables', async () => {
  expect(await linksOf({ lo: 'loopback', eth0: 'card' }, ['eth0'])).toBe('eth0+')
  expect(await linksOf({ ens5: 'card', docker0: 'bridge', veth1: 'veth' }, ['ens5'])).toBe('ens5+')
  expect(await linksOf({ eth0: 'card', docker0: 'bridge', veth1: 'veth' }, ['eth0', 'docker0'])).toBe('eth0+')
})
