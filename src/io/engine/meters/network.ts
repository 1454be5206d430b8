/** Finds the interfaces that carry a stage's connections to the storage, and counts what they do. It needs no root. */

import { readdirSync, readlinkSync } from 'node:fs'
import os from 'node:os'
import type { FileProtocol } from '../../../shared/file-systems.ts'
import { orElse } from '../../../shared/io-errors.ts'
import { sum } from '../../../shared/numbers.ts'
import { columnsByInterface, speedIn, tcpCounter } from '../../../work/machines/proc.ts'
import { INTERFACES_MAX, joinLinks, type LinkUse, type NetworkUse } from '../../../work/results/evidence.ts'
import type { Ends } from '../../stores/http/connections.ts'
import { mountOf } from '../../stores/mounts.ts'
import { readTextOrEmpty } from '../../system/cpu.ts'
import type { Device } from './devices.ts'

export interface NetworkHost {
  read(file: string): string
  /** Empty if the folder is missing. */
  list(folder: string): readonly string[]
  interfaces(): Readonly<Record<string, readonly { readonly address: string; readonly mac: string }[] | undefined>>
}

export const THIS_HOST: NetworkHost = {
  read: readTextOrEmpty,
  list: (folder) => orElse(() => readdirSync(folder), []),
  interfaces: () => orElse(os.networkInterfaces, {}),
}
const LOOPBACK = 'lo'
const BUSY_BYTES_MIN = 2 ** 20
/** Columns of /proc/net/dev. LOST: the errors and drops of both directions. */
const COLUMN = { BYTES_IN: 0, PACKETS_IN: 1, BYTES_OUT: 8, PACKETS_OUT: 9, LOST: [2, 3, 10, 11] } as const
/** The local address, remote address and remote port of an established (01) connection: `7: 0100007F:9C40 0100007F:0801 01 `. */
const OPEN_CONNECTION = /: (\w+):\w+ (\w+):(\w+) 01 /g
const USUAL_PORTS: Readonly<Record<FileProtocol, number>> = { NFS: 2049, SMB: 445 }

/**
 * Reads the host's network counters, and returns a function to call at the end. That gives what the interfaces of these connections
 * have carried since; null if the system doesn't say. If the connections are unknown (null), as below a block device or FUSE, it
 * gives the busiest interface with a known speed, and marks it as assumed.
 */
export function measureNetwork(
  host: NetworkHost = THIS_HOST,
): (connections: readonly Ends[] | null) => NetworkUse | null {
  const look = () => ({
    dev: columnsByInterface(host.read('/proc/net/dev')),
    tcp: host.read('/proc/net/snmp') + host.read('/proc/net/netstat'),
  })
  const before = look()
  return (connections) => {
    const after = look()
    const increaseOf = (name: string, ...columns: number[]): number | null =>
      counted(sum(columns, (at) => Number(after.dev.get(name)?.[at]) - Number(before.dev.get(name)?.[at])))
    const bytesOf = (name: string): number =>
      Math.max(increaseOf(name, COLUMN.BYTES_IN) ?? 0, increaseOf(name, COLUMN.BYTES_OUT) ?? 0)

    const found = connections === null ? busiestCard(host, bytesOf) : interfacesOf(connections, host)
    const used = found.toSorted((a, b) => (a.name < b.name ? -1 : 1))
    if (used[0] === undefined || used.length > INTERFACES_MAX) return null
    if (!used.every(({ name }) => before.dev.has(name) && after.dev.has(name))) return null

    const links = used.map(
      ({ name, speed }): LinkUse => ({
        interface: name,
        speedMbps: speed === undefined ? null : (8 * speed) / 1e6,
        receivedBytes: increaseOf(name, COLUMN.BYTES_IN),
        sentBytes: increaseOf(name, COLUMN.BYTES_OUT),
        receivedPackets: increaseOf(name, COLUMN.PACKETS_IN),
        sentPackets: increaseOf(name, COLUMN.PACKETS_OUT),
        dropped: increaseOf(name, ...COLUMN.LOST),
      }),
    )
    const all = joinLinks(links)
    const tcpIncrease = (counter: string): number | null =>
      counted(tcpCounter(after.tcp, counter) - tcpCounter(before.tcp, counter))
    const namespace = orElse(() => readlinkSync('/proc/self/ns/net'), used[0].mac)
    return {
      ...all,
      id: `${host.read('/proc/sys/kernel/random/boot_id').trim()} ${namespace} ${all.interface}`,
      receivedSegments: tcpIncrease('InSegs'),
      sentSegments: tcpIncrease('OutSegs'),
      retransmitted: tcpIncrease('RetransSegs'),
      outOfOrder: tcpIncrease('TCPOFOQueue'),
      ...(links.length > 1 && { links }),
      ...(connections === null && { isAssumed: true }),
    }
  }
}

/** Null for a counter that is missing, or was reset. */
const counted = (difference: number): number | null =>
  Number.isSafeInteger(difference) && difference >= 0 ? difference : null

interface Link {
  readonly name: string
  /** Bytes per second. */
  readonly speed: number | undefined
}

/** Its speed is unknown unless it has a card: a veth claims 10 Gb/s, and limits nothing. */
interface Interface extends Link {
  readonly mac: string
  /** The cards below a bond, a VLAN or a bridge. Otherwise the interface itself. */
  readonly lowest: readonly Link[]
}

/**
 * Returns the interfaces that carry these connections; none if one of them is unknown. If some servers are on this host and some aren't,
 * they are the interfaces to those that aren't.
 */
export function interfacesOf(connections: readonly Ends[], host: NetworkHost): Interface[] {
  const own = addressesOf(host)
  const withAddress = (address: string) => own.find((one) => one.address === address.replace(/%.*/, ''))
  // Packets to an address of this host never leave it, whichever interface has that address.
  const outward = connections
    .filter(({ remote }) => withAddress(remote) === undefined)
    .map(({ local }) => withAddress(local))
  const used = outward.filter((one) => one?.name !== LOOPBACK)
  if (used.length === 0 && connections.length > 0) used.push(own.find(({ name }) => name === LOOPBACK))
  if (!used.every((one) => one !== undefined)) return []

  return [...new Map(used.map(({ name, mac }) => [name, mac]))].map(([name, mac]) => interfaceOf(name, mac, host))
}

function addressesOf(host: NetworkHost): { name: string; address: string; mac: string }[] {
  return Object.entries(host.interfaces()).flatMap(([label, addresses = []]) =>
    // A second address may have a label such as `eth0:1`.
    addresses.map(({ address, mac }) => ({ name: label.replace(/:.*/, ''), address, mac })),
  )
}

/** Empty if no interface with a known speed has carried enough to matter. The host may have hundreds, so few are looked at. */
function busiestCard(host: NetworkHost, bytesOf: (name: string) => number): Interface[] {
  const busy = addressesOf(host).filter(({ name }) => name !== LOOPBACK && bytesOf(name) >= BUSY_BYTES_MIN)
  const sorted = busy.sort((a, b) => bytesOf(b.name) - bytesOf(a.name)).values()
  const cards = sorted.map(({ name, mac }) => interfaceOf(name, mac, host)).filter(({ speed }) => speed !== undefined)
  return cards.take(1).toArray()
}

function interfaceOf(name: string, mac: string, host: NetworkHost): Interface {
  // In a network namespace, /sys may show another interface with the same name.
  const isSame = host.read(`/sys/class/net/${name}/address`).trim() === mac
  const cards = isSame ? cardsOf(name, host) : []
  if (cards.length === 0) return { name, mac, speed: undefined, lowest: [{ name, speed: undefined }] }

  // A bridge has the speed of its fastest port, which may be a veth.
  const speed = Math.min(
    speedOf(name, host) ?? 0,
    sum(cards, (card) => card.speed ?? 0),
  )
  return { name, mac, speed: speed || undefined, lowest: cards }
}

const speedOf = (name: string, host: NetworkHost): number | undefined =>
  speedIn(host.read(`/sys/class/net/${name}/speed`))

/** Returns the cards through which an interface sends, by the rules for a server's in `work/machines/stacks.ts`. */
function cardsOf(name: string, host: NetworkHost): Link[] {
  const lower = host.list(`/sys/class/net/${name}`).flatMap((entry) => /^lower_(.+)/.exec(entry)?.[1] ?? [])
  if (lower.length > 0) return lower.flatMap((one) => cardsOf(one, host))
  return host.list(`/sys/devices/virtual/net/${name}`).length > 0 ? [] : [{ name, speed: speedOf(name, host) }]
}

/** Returns the connections of the NFS and SMB mounts among these devices. */
export function connectionsOfMounts(devices: readonly Device[], read = readTextOrEmpty): Ends[] {
  return devices.flatMap((one) =>
    'protocol' in one ? connectionsOfMount(one.protocol, mountOf(one.mountPoint)?.options ?? [], read) : [],
  )
}

/**
 * Returns the local and remote address of each open TCP connection to the server that a mount's options name. Empty in a container for a
 * mount that its host has made: the container doesn't see those connections, and its own interface doesn't carry them.
 */
export function connectionsOfMount(protocol: FileProtocol, options: readonly string[], read = readTextOrEmpty): Ends[] {
  const port = Number(options.find((one) => one.startsWith('port='))?.slice('port='.length)) || USUAL_PORTS[protocol]
  const open = `${read('/proc/net/tcp')}\n${read('/proc/net/tcp6')}`.matchAll(OPEN_CONNECTION)
  return [...open]
    .filter(([, , , hexPort]) => Number(`0x${hexPort}`) === port)
    .map(([, local = '', remote = '']) => ({ local: addressIn(local), remote: addressIn(remote) }))
    .filter(({ remote }) => options.includes(`addr=${remote}`))
}

/** The kernel prints an address as words of 32 bits, in the byte order of the host. */
function addressIn(hex: string): string {
  const bytes = Buffer.from(hex, 'hex')
  if (os.endianness() === 'LE') bytes.swap32()
  if (bytes.length === 4) return bytes.join('.')
  // A URL gives an IPv6 address its usual short form, in brackets.
  return new URL(`http://[${bytes.toString('hex').match(/.{4}/g)?.join(':')}]`).hostname.slice(1, -1)
}
