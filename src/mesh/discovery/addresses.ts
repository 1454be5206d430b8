/** Reads multiaddrs: finds where they lead, and which ones other peers can use. */

import { lookup } from 'node:dns/promises'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'

export interface Endpoint {
  readonly host: string
  readonly port: number
}

/** Undefined for an address without an IP and a TCP port of its own, such as a name or a relayed address. */
export function endpointOf(address: string | Multiaddr): Endpoint | undefined {
  const [host, port, ...rest] = multiaddr(address).getComponents()
  const isDirect = (host?.name === 'ip4' || host?.name === 'ip6') && port?.name === 'tcp'
  if (!isDirect || host.value === undefined || rest.some(({ name }) => name !== 'p2p')) return undefined
  return { host: host.value, port: Number(port.value) }
}

const TCP_ADDRESS = /^\/(?:ip|dns)([46]?)\/([^/]+)\/tcp\/([0-9]+)/

/** Also for a name. `family` is 4 or 6, or 0 for any. */
export function hostAndPortOf(address: string): (Endpoint & { readonly family: number }) | undefined {
  const [, family, host, port] = TCP_ADDRESS.exec(address) ?? []
  return host === undefined ? undefined : { host, port: Number(port), family: Number(family) }
}

/** The IP or the name. */
export function hostOf(address: string): string | undefined {
  return hostAndPortOf(address)?.host
}

/** The same address with each IP of its name; none if the name isn't found. */
export async function resolveAddress(address: string): Promise<string[]> {
  const target = hostAndPortOf(address)
  if (target === undefined || ipOf(address) !== undefined) return [address]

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

export function withoutPeer(address: string): string {
  return address.replace(/\/p2p\/[^/]+$/, '')
}

/** With the ID of the peer that is expected there. */
export function withPeer(address: string, peer: string): string {
  return address.includes('/p2p/') ? address : `${address}/p2p/${peer}`
}

/** Whatever peer is expected there. */
export function isSameAddress(a: string, b: string): boolean {
  return withoutPeer(a) === withoutPeer(b)
}
