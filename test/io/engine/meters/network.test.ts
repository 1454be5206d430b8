/** The interface that leads to the storage, and the counters of NFS, from made-up files of /proc and /sys. */

import { describe, expect, it } from 'vitest'
import { connectionsOfMount, measureNetwork } from '../../../../src/io/engine/meters/network.ts'
import { nfsUse } from '../../../../src/io/engine/meters/traffic.ts'
import { countersByMount } from '../../../../src/work/machines/proc.ts'

const interfaces = () => ({
  lo: [{ address: '127.0.0.1', mac: '00' }],
  eth0: [{ address: '192.0.2.1', mac: 'aa' }],
  'eth1:1': [{ address: '198.51.100.1', mac: 'bb' }],
})
const filesAt = (n: number): Record<string, string> => ({
  '/proc/net/dev': `Inter-| Receive | Transmit
    lo: ${n} ${n} 0 0 0 0 0 0 ${n} ${n} 0 0 0 0 0 0
  eth0: 5 5 0 0 0 0 0 0 5 5 0 0 0 0 0 0
  eth1:${9000 * n} ${9 * n} ${n} ${n} 0 0 0 0 ${400 * n} ${4 * n} 0 ${n} 0 0 0 0\n`,
  '/proc/net/snmp': `Ip: Forwarding\nIp: 1\nTcp: InSegs OutSegs RetransSegs\nTcp: ${10 * n} ${77 * n} ${2 * n}\n`,
  '/proc/net/netstat': `TcpExt: TCPOFOQueue TCPOFODrop\nTcpExt: ${7 * n} 0\n`,
  '/sys/class/net/eth1/address': 'bb\n',
  '/sys/class/net/eth1/speed': '1000\n',
})
const overEth1 = { local: '198.51.100.1', remote: '198.51.100.9' }

function measured(
  connections: readonly (typeof overEth1)[] | null,
  changes: Record<string, string> = {},
  folders: Record<string, string[]> = {},
) {
  let files = filesAt(1)
  const end = measureNetwork({ read: (file) => files[file] ?? '', list: (folder) => folders[folder] ?? [], interfaces })
  files = { ...filesAt(2), ...changes }
  return end(connections)
}

describe('the interface of an agent', () => {
  it('is the one with the local address of its connections', () => {
    expect(measured([overEth1])).toMatchObject({
      ...{ interface: 'eth1', speedMbps: 1000, receivedBytes: 9000, sentBytes: 400 },
      ...{ receivedPackets: 9, sentPackets: 4, retransmitted: 2, outOfOrder: 7, dropped: 3 },
      receivedSegments: 10,
      sentSegments: 77,
    })
  })

  it('is the loopback for a server on its own host, unless other servers are elsewhere', () => {
    const own = { local: '192.0.2.1', remote: '192.0.2.1' }
    expect(measured([own])).toMatchObject({ interface: 'lo', speedMbps: null })
    expect(measured([{ local: '127.0.0.1', remote: '127.0.0.2' }])?.interface).toBe('lo')
    expect(measured([own, overEth1])?.interface).toBe('eth1')
  })

  it('is the total of several, each of which has its own figures', () => {
    expect(measured([overEth1])).not.toHaveProperty('links')
    expect(measured([overEth1, { local: '192.0.2.1', remote: '192.0.2.9' }])).toMatchObject({
      ...{ interface: 'eth0+eth1', speedMbps: null, receivedBytes: 9000, retransmitted: 2 },
      links: [
        { interface: 'eth0', speedMbps: null, receivedBytes: 0 },
        { interface: 'eth1', speedMbps: 1000, receivedBytes: 9000 },
      ],
    })
  })

  it('is unknown without connections, with a foreign address, and without /proc', () => {
    expect(measured([])).toBeNull()
    expect(measured([overEth1, { local: '203.0.113.1', remote: '203.0.113.9' }])).toBeNull()
    expect(measured([overEth1], { '/proc/net/dev': '' })).toBeNull()
  })

  it('is assumed to be the busiest card if no connection is known, as below a block device', () => {
    const busy = { '/proc/net/dev': filesAt(1000)['/proc/net/dev'] ?? '' }

    expect(measured(null, busy)).toMatchObject({ interface: 'eth1', speedMbps: 1000, isAssumed: true })
    expect(measured([overEth1], busy)).not.toHaveProperty('isAssumed')
    expect(measured(null, { ...busy, '/sys/class/net/eth1/speed': '' })).toBeNull()
    expect(measured(null)).toBeNull()
  })

  it('has no more speed than its cards, and a veth has none', () => {
    const speeds = {
      '/sys/class/net/eth1/speed': '10000',
      '/sys/class/net/veth0/speed': '10000',
      '/sys/class/net/eno1/speed': '1000',
    }
    const bridge = { '/sys/class/net/eth1': ['lower_eno1', 'lower_veth0'], '/sys/devices/virtual/net/veth0': ['speed'] }

    expect(measured([overEth1], speeds, bridge)?.speedMbps).toBe(1000)
    expect(measured([overEth1], speeds, { '/sys/devices/virtual/net/eth1': ['speed'] })?.speedMbps).toBeNull()
  })

  it('has null for what the system does not say', () => {
    for (const speed of ['', '-1\n', '4294967295\n'])
      expect(measured([overEth1], { '/sys/class/net/eth1/speed': speed })?.speedMbps).toBeNull()
    expect(measured([overEth1], { '/sys/class/net/eth1/address': 'cc\n' })?.speedMbps).toBeNull()
    expect(measured([overEth1], { '/proc/net/netstat': '' })).toMatchObject({ retransmitted: 2, outOfOrder: null })
    expect(measured([overEth1], filesAt(0))?.receivedBytes).toBeNull()
  })
})

describe('an NFS mount', () => {
  const mountsAt = (n: number) =>
    countersByMount(`device nas:/a mounted on /mnt/a with fstype nfs statvers=1.1
	opts:	rw,vers=3,proto=tcp,mountport=635
	xprt:	tcp 801 1 2 0 0 9 9 0 9 0
	xprt:	tcp 802 1 2 0 0 9 9 0 9 0
	per-op statistics
	        READ: ${10 * n} ${12 * n} 0 200 5000 ${30 * n} ${400 * n} 999 0
	     GETATTR: ${n} ${n} 0 200 5000 ${n} ${2 * n} 999 0
`)

  it('counts its requests, their waits and their repetitions', () => {
    const use = { requests: 22, queueMs: 62, roundTripMs: 804, retransmissions: 4 }
    expect(nfsUse(['/mnt/a'], mountsAt(1), mountsAt(3))).toEqual(use)
  })

  it('has the open connections to its server', () => {
    const v4 = `  0: 016433C6:0321 096433C6:0801 01 0\n  1: 010200C0:0321 090200C0:0016 01 0\n  2: 010200C0:0322 090200C0:0801 06 0\n`
    const v6 = '  0: B80D0120000000000000000001000000:0322 B80D0120000000000000000009000000:0801 01 0\n'
    const read = (file: string) => (file.endsWith('6') ? v6 : v4)
    expect(connectionsOfMount('NFS', ['vers=4.2', 'addr=198.51.100.9'], read)).toEqual([overEth1])
    expect(connectionsOfMount('NFS', ['port=0', 'addr=2001:db8::9'], read)).toEqual([
      { local: '2001:db8::1', remote: '2001:db8::9' },
    ])
    expect(connectionsOfMount('NFS', ['addr=192.0.2.9'], read)).toEqual([])
  })
})
