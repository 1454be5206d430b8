/** Reads the network interfaces of this host. */

import { BlockList, isIP } from 'node:net'
import { networkInterfaces } from 'node:os'
import { ipOf } from './addresses.ts'

export interface OwnIp {
  /** The name of its interface, such as "eth0". */
  readonly device: string
  readonly ip: string
  /** Such as "10.0.0.7/24"; null if the system gives no valid mask. */
  readonly cidr: string | null
}

/** The bridges of Docker, Podman, libvirt, LXC and Incus. */
const GUEST_BRIDGE = /^((docker|podman|cni-podman|virbr|lxcbr|lxdbr|incusbr)\d+|docker_gwbridge|br-[0-9a-f]{12})$/

/** Returns the IPs of this host, including loopback and link-local ones. */
export function ownIps(): OwnIp[] {
  return Object.entries(networkInterfaces()).flatMap(([device, list = []]) =>
    list.map(({ address, cidr }) => ({ device, ip: address, cidr })),
  )
}

/** A node that listens on all interfaces doesn't announce such IPs, because they mean another host on each link. */
export function isLinkLocal(ip: string): boolean {
  return /^(169\.254\.|fe80:)/.test(ip)
}

export function isLoopbackIp(ip: string): boolean {
  return /^(127\.|::1$)/.test(ip)
}

/** Tells whether only this host's own containers and VMs reach the addresses of this interface. */
export function isGuestBridge(device: string): boolean {
  return GUEST_BRIDGE.test(device)
}

/** Returns a test of whether a host is in the subnet of one of this host's IPs. A host name never is. */
export function subnetOf({ ip, cidr }: OwnIp): (host: string) => boolean {
  const subnet = new BlockList()
  if (cidr) subnet.addSubnet(ip, Number(cidr.split('/')[1]), familyOf(ip))
  return (host) => isIP(host) !== 0 && subnet.check(host, familyOf(host))
}

export function familyOf(ip: string): 'ipv4' | 'ipv6' {
  return isIP(ip) === 6 ? 'ipv6' : 'ipv4'
}

/**
 * Orders this host's multiaddrs so that the start of the list covers as many networks as possible: the first address of each interface and
 * IP version, then the second of each, and so on. Those of guest bridges come last.
 */
export function spreadOverInterfaces(addresses: readonly string[], own: readonly OwnIp[] = ownIps()): string[] {
  const devices = new Map(own.map(({ ip, device }) => [ip, device]))
  const counts = new Map<string, number>()

  const ranked = addresses.map((address) => {
    const ip = ipOf(address) ?? ''
    const device = devices.get(ip) ?? ''
    const network = `${device} ${familyOf(ip)}`
    const earlier = counts.get(network) ?? 0
    counts.set(network, earlier + 1)
    return { address, rank: isGuestBridge(device) ? addresses.length : earlier }
  })
  return ranked.sort((a, b) => a.rank - b.rank).map(({ address }) => address)
}
