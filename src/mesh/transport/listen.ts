/** Turns what a person gave in --listen into IP addresses at which other hosts can reach this one. */

import { hostOf, ipOf, isLoopback, resolveAddress } from '../discovery/addresses.ts'
import { isGuestBridge, isLinkLocal, isLoopbackIp, ownIps } from '../discovery/interfaces.ts'
import { MeshError } from '../errors.ts'

export interface Listening {
  readonly addresses: readonly string[]
  readonly warning?: MeshError
}

const ALL_IP4 = '/ip4/0.0.0.0/'
const ALL_IP6 = '/ip6/::/'

/**
 * Returns the addresses to listen on, with host names replaced by this host's IPs. On a host with only IPv6, it adds [::] to 0.0.0.0, with
 * a warning. Throws a MeshError `MESH_LISTEN` for a name that doesn't mean a network interface of this host.
 */
export async function resolveListen(given: readonly string[]): Promise<Listening> {
  const resolved = await Promise.all(given.map((one) => (/^\/dns[46]?\//.test(one) ? ownAddressesOf(one) : [one])))
  const addresses = [...new Set(resolved.flat())]

  const everywhere = addresses.filter((address) => address.startsWith(ALL_IP4))
  if (everywhere.length === 0 || !isIp6Only()) return { addresses }
  if (addresses.some((address) => address.startsWith('/ip6/'))) return { addresses: withoutClash(addresses) }

  const message =
    'This host has only IPv6, so no other host reaches it at 0.0.0.0. It listens on [::] too: write --listen [::]:PORT'
  return {
    addresses: withoutClash([...addresses, ...everywhere.map((address) => address.replace(ALL_IP4, ALL_IP6))]),
    warning: new MeshError('MESH_ONLY_IPV6', message),
  }
}

/** On Deno, leaves out 0.0.0.0 if [::] has the same port. There [::] also takes IPv4, so it would find its port in use. */
function withoutClash(addresses: readonly string[]): readonly string[] {
  if (process.versions.deno === undefined) return addresses
  const clashes = (one: string) => one.startsWith(ALL_IP4) && addresses.includes(one.replace(ALL_IP4, ALL_IP6))
  return addresses.filter((address) => !clashes(address))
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
  const ips = outsideIps((name) => !isGuestBridge(name))
  return ips.length > 0 && ips.every((ip) => ip.includes(':'))
}

/** Without loopback and link-local addresses, which libp2p doesn't use between hosts. */
function outsideIps(isWanted: (interfaceName: string) => boolean = () => true): string[] {
  const ips = ownIps().flatMap(({ device, ip }) => (isWanted(device) ? ip : []))
  return ips.filter((ip) => !isLoopbackIp(ip) && !isLinkLocal(ip))
}
