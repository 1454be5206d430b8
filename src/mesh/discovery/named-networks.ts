/** The hosts that a person has named, and the subnets that this host shares with them. Other networks may be the ones under test. */

import { BlockList, isIP } from 'node:net'
import { networkInterfaces } from 'node:os'
import { hostOf, isLoopback } from './addresses.ts'

/** Keeps the hosts that a person has named and the local subnets that contain them, and tells whether an address is among these. */
export class NamedNetworks {
  readonly #hosts = new Set<string>()
  readonly #subnets = new Map<string, BlockList>()

  add(address: string): void {
    const host = hostOf(address)
    if (host === undefined || isLoopback(address) || this.#hosts.has(host)) return
    this.#hosts.add(host)

    for (const own of Object.values(networkInterfaces()).flat()) {
      if (!own?.cidr) continue
      const subnet = new BlockList()
      subnet.addSubnet(own.address, Number(own.cidr.split('/')[1]), familyOf(own.address))
      if (contains(subnet, host)) this.#subnets.set(own.cidr, subnet)
    }
  }

  hasHost(address: string): boolean {
    return this.#hosts.has(hostOf(address) ?? '')
  }

  hasSubnet(address: string): boolean {
    const host = hostOf(address) ?? ''
    return this.#subnets.values().some((subnet) => contains(subnet, host))
  }
}

function contains(subnet: BlockList, host: string): boolean {
  return isIP(host) !== 0 && subnet.check(host, familyOf(host))
}

function familyOf(ip: string): 'ipv4' | 'ipv6' {
  return isIP(ip) === 6 ? 'ipv6' : 'ipv4'
}
