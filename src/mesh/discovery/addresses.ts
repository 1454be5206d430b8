/** Reads multiaddrs: finds where they lead, and which ones other peers can use. */

import { lookup } from 'node:dns/promises'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'

export interface Endpoint {
  readonly host: string
  readonly port: number
}

/** Returns the IP and TCP port of a multiaddr. Undefined if it has none of its own, as with a name or a relayed address. */
export function endpointOf(address: string | Multiaddr): Endpoint | undefined {
  const [host, port, ...rest] = multiaddr(address).getComponents()
  const isDirect = (host?.name === 'ip4' || host?.name === 'ip6') && port?.name === 'tcp'
  if (!isDirect || host.value === undefined || rest.some(({ name }) => name !== 'p2p')) return undefined
  return { host: host.value, port: Number(port.value) }
}

const TCP_ADDRESS = /^\/(?:ip|dns)([46]?)\/([^/]+)\/tcp\/([0-9]+)/

/** Returns the host and TCP port of a multiaddr, also if the host is a name; undefined if it has none. `family` is 4 or 6, or 0 for any. */
export function hostAndPortOf(address: string): (Endpoint & { readonly family: number }) | undefined {
  const [, family, host, port] = TCP_ADDRESS.exec(address) ?? []
  return host === undefined ? undefined : { host, port: Number(port), family: Number(family) }
}

/** Returns the IP or the host name of a TCP multiaddr; undefined for any other address. */
export function hostOf(address: string): string | undefined {
  return hostAndPortOf(address)?.host
}

/**
 * Looks up the host name in a multiaddr, and returns one address for each of its IPs; none if the name isn't found. An address without a
 * name is returned in its usual spelling: people write an IPv6 address in many ways.
 */
export async function resolveAddress(address: string): Promise<string[]> {
  const target = hostAndPortOf(address)
  if (target === undefined || ipOf(address) !== undefined) return [multiaddr(address).toString()]

  const found = await lookup(target.host, { all: true, family: target.family }).catch(() => [])
  return found.map((one) => `/ip${one.family}/${one.address}/tcp/${target.port}`)
}

/** The IP of an address, undefined for a name. */
export function ipOf(address: string): string | undefined {
  return /^\/ip[46]\/([^/]+)/.exec(address)?.[1]
}

export function isLoopback(address: string): boolean {
  return /^\/ip4\/127\.|^\/ip6\/::1\//.test(address)
}

/** Returns the multiaddr without the peer ID at its end. */
export function withoutPeer(address: string): string {
  return address.replace(/\/p2p\/[^/]+$/, '')
}

/** Returns the multiaddr with the ID of the peer that is expected there, unless it has an ID already. */
export function withPeer(address: string, peer: string): string {
  return address.includes('/p2p/') ? address : `${address}/p2p/${peer}`
}

/** Tells whether two multiaddrs are equal, apart from their peer IDs. */
export function isSameAddress(a: string, b: string): boolean {
  return withoutPeer(a) === withoutPeer(b)
}
