/** Turns what a person gave in --listen into IP addresses at which other hosts can reach this one. */

import { networkInterfaces } from 'node:os'
import { hostOf, ipOf, isLoopback, resolveAddress } from '../discovery/addresses.ts'
import { MeshError } from '../errors.ts'

export interface Listening {
  readonly addresses: readonly string[]
  readonly warning?: MeshError
}

const ALL_IP4 = '/ip4/0.0.0.0/'
const ALL_IP6 = '/ip6/::/'
/** The bridges of Docker, Podman, libvirt, LXC and Incus. Only this host's own guests reach their addresses. */
const GUEST_BRIDGE = /^((docker|podman|cni-podman|virbr|lxcbr|lxdbr|incusbr)\d+|docker_gwbridge|br-[0-9a-f]{12})$/

/**
 * Returns the addresses to listen on, with host names replaced by this host's IPs. On a host with only IPv6, it adds [::] to 0.0.0.0, with
 * a warning. Throws a MeshError `MESH_LISTEN` for a name that doesn't mean a network interface of this host.
 */
export async function resolveListen(given: readonly string[]): Promise<Listening> {
  const resolved = await Promise.all(given.map((one) => (/^\/dns[46]?\//.test(one) ? ownAddressesOf(one) : [one])))
  const addresses = [...new Set(resolved.flat())]

  const everywhere = addresses.filter((address) => address.startsWith(ALL_IP4))
  const hasIp6 = addresses.some((address) => address.startsWith('/ip6/'))
  if (everywhere.length === 0 || hasIp6 || !isIp6Only()) return { addresses }

  const message =
    'This host has only IPv6, so no other host reaches it at 0.0.0.0. It listens on [::] too: write --listen [::]:PORT'
  return {
    addresses: [...addresses, ...everywhere.map((address) => address.replace(ALL_IP4, ALL_IP6))],
    warning: new MeshError('MESH_ONLY_IPV6', message),
  }
}

async function ownAddressesOf(address: string): Promise<string[]> {
  const name = hostOf(address) ?? address
  const own = outsideIps()
  const choice = own.length === 0 ? '127.0.0.1' : own.join(', ')
  const cure = `Use an IP address of this host (${choice}), or 0.0.0.0:PORT to listen on all interfaces`
  const refusal = (why: string) => new MeshError('MESH_LISTEN', `Cannot listen on ${name}: ${why}. ${cure}`)

  const found = await resolveAddress(address)
  if (found.length === 0) throw refusal('neither DNS nor /etc/hosts has that name')
  if (/\b(localhost|loopback)/.test(name) && found.every(isLoopback)) return found

  const usable = found.filter((one) => own.includes(ipOf(one) ?? ''))
  if (usable.length > 0) return usable

  const ips = found.map(ipOf).join(', ')
  if (!found.every(isLoopback)) throw refusal(`the name means ${ips}, and this host does not have that address`)
  throw refusal(`on this host the name means ${ips} (see /etc/hosts), a loopback address that no other host reaches`)
}

function isIp6Only(): boolean {
  const ips = outsideIps((name) => !GUEST_BRIDGE.test(name))
  return ips.length > 0 && ips.every((ip) => ip.includes(':'))
}

/** Without loopback and link-local addresses, which libp2p doesn't use between hosts. */
function outsideIps(isWanted: (interfaceName: string) => boolean = () => true): string[] {
  const interfaces = Object.entries(networkInterfaces()).filter(([name]) => isWanted(name))
  const all = interfaces.flatMap(([, list]) => list?.map(({ address }) => address) ?? [])
  return all.filter((ip) => !/^(127\.|169\.254\.|::1$|fe80:)/.test(ip))
}
