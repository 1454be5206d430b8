/** Finds the interface that carries a stage's connections to the storage, and counts what it does. It needs no root. */

import { readlinkSync } from 'node:fs'
import os from 'node:os'
import type { FileProtocol } from '../../../shared/file-systems.ts'
import { orElse } from '../../../shared/io-errors.ts'
import type { NetworkUse } from '../../../work/results/evidence.ts'
import type { Ends } from '../../stores/http/connections.ts'
import { readTextOrEmpty } from '../../system/cpu.ts'

export interface NetworkHost {
  read(file: string): string
  interfaces(): Readonly<Record<string, readonly { readonly address: string; readonly mac: string }[] | undefined>>
}

const THIS_HOST: NetworkHost = { read: readTextOrEmpty, interfaces: () => orElse(os.networkInterfaces, {}) }
const LOOPBACK = 'lo'
const USUAL_PORTS: Readonly<Record<FileProtocol, number>> = { NFS: 2049, SMB: 445 }

/**
 * Reads the host's network counters, and returns a function to call at the end. That gives what the interface of these connections has
 * carried since; null if the system doesn't say, or if the connections use several interfaces.
 */
export function measureNetwork(host: NetworkHost = THIS_HOST): (connections: readonly Ends[]) => NetworkUse | null {
  const look = () => ({
    dev: host.read('/proc/net/dev'),
    tcp: host.read('/proc/net/snmp') + host.read('/proc/net/netstat'),
  })
  const before = look()
  return (connections) => {
    const after = look()
    const { name, mac } = interfaceOf(connections, host) ?? {}
    const [first, last] = [before, after].map(({ dev }) => columnsOf(dev, name))
    if (name === undefined || first === undefined || last === undefined) return null
    const more = (...columns: number[]): number | null =>
      counted(columns.reduce((sum, at) => sum + Number(last[at]) - Number(first[at]), 0))
    const moreTcp = (counter: string): number | null =>
      counted(tcpCounter(after.tcp, counter) - tcpCounter(before.tcp, counter))
    // In a network namespace, /sys may show another interface with the same name.
    const isSame = host.read(`/sys/class/net/${name}/address`).trim() === mac
    const speed = isSame ? Number(host.read(`/sys/class/net/${name}/speed`)) : 0
    const namespace = orElse(() => readlinkSync('/proc/self/ns/net'), mac)
    return {
      interface: name,
      id: `${host.read('/proc/sys/kernel/random/boot_id').trim()} ${namespace} ${name}`,
      // Drivers that don't know it say -1, or the same without a sign.
      speedMbps: speed > 0 && speed < 2 ** 31 ? speed : null,
      receivedBytes: more(0),
      sentBytes: more(8),
      receivedPackets: more(1),
      sentPackets: more(9),
      receivedSegments: moreTcp('InSegs'),
      sentSegments: moreTcp('OutSegs'),
      retransmitted: moreTcp('RetransSegs'),
      outOfOrder: moreTcp('TCPOFOQueue'),
      dropped: more(2, 3, 10, 11),
    }
  }
}

/** Null for a counter that is missing, or was reset. */
const counted = (difference: number): number | null =>
  Number.isSafeInteger(difference) && difference >= 0 ? difference : null

/** If some servers are on this host and some aren't, it is the interface to those that aren't. */
function interfaceOf(connections: readonly Ends[], host: NetworkHost): { name: string; mac: string } | undefined {
  const own = Object.entries(host.interfaces()).flatMap(([label, addresses = []]) =>
    // A second address may have a label such as `eth0:1`.
    addresses.map(({ address, mac }) => ({ name: label.replace(/:.*/, ''), address, mac })),
  )
  const withAddress = (address: string) => own.find((one) => one.address === address.replace(/%.*/, ''))
  // Packets to an address of this host never leave it, whichever interface has that address.
  const outward = connections
    .filter(({ remote }) => withAddress(remote) === undefined)
    .map(({ local }) => withAddress(local))
  const used = outward.filter((one) => one?.name !== LOOPBACK)
  if (used.length === 0) return connections.length === 0 ? undefined : own.find(({ name }) => name === LOOPBACK)
  return used.every((one) => one?.name === used[0]?.name) ? used[0] : undefined
}

/** `dev`: see proc_net(5). Eight columns for each direction, which begin with bytes, packets, errors and drops. */
function columnsOf(dev: string, name: string | undefined): string[] | undefined {
  const rows = dev.split('\n').map((line) => line.trim().split(/[:\s]+/))
  return rows.find(([first]) => first === name)?.slice(1)
}

/** `tables`: each line with names is followed by a line with their values. Not a number if the counter is missing. */
function tcpCounter(tables: string, counter: string): number {
  const rows = tables.split('\n').map((line) => line.split(' '))
  const at = rows.findIndex((names) => names.includes(counter))
  return Number(rows[at + 1]?.[rows[at]?.indexOf(counter) ?? -1])
}

/**
 * Returns the local and remote address of each open TCP connection to the server that a mount's options name. Empty in a container for a
 * mount that its host has made: the container doesn't see those connections, and its own interface doesn't carry them.
 */
export function connectionsOfMount(protocol: FileProtocol, options: readonly string[], read = readTextOrEmpty): Ends[] {
  const port = Number(options.find((one) => one.startsWith('port='))?.slice('port='.length)) || USUAL_PORTS[protocol]
  const open = `${read('/proc/net/tcp')}\n${read('/proc/net/tcp6')}`.matchAll(/: (\w+):\w+ (\w+):(\w+) 01 /g)
  return [...open]
    .filter(([, , , to]) => Number(`0x${to}`) === port)
    .map(([, local = '', remote = '']) => ({ local: addressIn(local), remote: addressIn(remote) }))
    .filter(({ remote }) => options.includes(`addr=${remote}`))
}

/** The kernel prints an address as words of 32 bits, in the byte order of the host. */
function addressIn(hex: string): string {
  const bytes = Buffer.from(hex, 'hex')
  if (os.endianness() === 'LE') bytes.swap32()
  if (bytes.length === 4) return bytes.join('.')
  return new URL(`http://[${bytes.toString('hex').match(/.{4}/g)?.join(':')}]`).hostname.slice(1, -1)
}
