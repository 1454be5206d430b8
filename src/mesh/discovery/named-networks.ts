/** The hosts that a person has named, and the subnets that this host shares with them. Other networks may be the ones under test. */

import { hostOf, isLoopback } from './addresses.ts'
import { ownIps, subnetOf } from './interfaces.ts'

/** Keeps the hosts that a person has named and the local subnets that contain them, and tells whether an address is among these. */
export class NamedNetworks {
  readonly #hosts = new Set<string>()
  /** By this host's IP in the subnet. */
  readonly #subnets = new Map<string, (host: string) => boolean>()

  add(address: string): void {
    const host = hostOf(address)
    if (host === undefined || isLoopback(address) || this.#hosts.has(host)) return
    this.#hosts.add(host)

    for (const own of ownIps()) {
      const contains = subnetOf(own)
      if (contains(host)) this.#subnets.set(own.ip, contains)
    }
  }

  hasHost(address: string): boolean {
    return this.#hosts.has(hostOf(address) ?? '')
  }

  hasSubnet(address: string): boolean {
    const host = hostOf(address) ?? ''
    return this.#subnets.values().some((contains) => contains(host))
  }
}
