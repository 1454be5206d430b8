/** Says which peers aren't connected to each other, and at which addresses they can't be reached. */

import { barrierLimits, someOf } from '../../barrier/mod.ts'
import { shortAddress } from '../../mesh/host-port.ts'
import type { PeerInfo } from '../../mesh/mod.ts'
import { compareNames } from '../../shared/names.ts'

/** A peer that answered, and what it says of the others. */
export interface Witness {
  readonly name: string
  readonly peerId: string
  readonly peers: readonly PeerInfo[]
}

/**
 * Returns one line for each connection problem that these peers report: pairs that aren't connected, connections that have dropped, and
 * addresses that can't be reached. Pure.
 */
export function describeConnections(witnesses: readonly Witness[]): string[] {
  return [...describeMissing(witnesses), ...describeBadLines(witnesses), ...describeAddresses(witnesses)]
}

/** Both peers answer the client, so they are there; yet they don't see each other. */
function describeMissing(witnesses: readonly Witness[]): string[] {
  // In a large run most pairs have no link, and only list each other if they have failed to get one.
  const areAllLinked =
    witnesses.length <= barrierLimits.smallRunMax &&
    witnesses.every(({ peers }) => agentsIn(peers) <= barrierLimits.smallRunMax)
  const views = new Map(witnesses.map((one) => [one, new Map(one.peers.map((peer) => [peer.peerId, peer.connected]))]))
  const misses = (one: Witness, { peerId }: Witness): boolean => !(views.get(one)?.get(peerId) ?? !areAllLinked)

  const lines: string[] = []
  for (const [at, one] of witnesses.entries()) {
    const apart = witnesses
      .slice(at + 1)
      .filter((other) => misses(one, other) || misses(other, one))
      .map(({ name }) => name)
    if (apart.length > 0) lines.push(`! ${one.name} is not connected to ${someOf(apart.sort(compareNames))}`)
  }
  return lines
}

function agentsIn(peers: readonly PeerInfo[]): number {
  return peers.filter(({ role, connected }) => role === 'agent' && connected).length
}

/** Counts what both ends of a line noticed as one line. */
function describeBadLines(witnesses: readonly Witness[]): string[] {
  const lines = new Map<string, number>()
  for (const { name, peers } of witnesses) {
    for (const { name: other, dropouts = 0 } of peers) {
      const pair = [name, other].sort(compareNames).join(' and ')
      if (dropouts > 0) lines.set(pair, Math.max(dropouts, lines.get(pair) ?? 0))
    }
  }
  return [...lines].map(
    ([pair, count]) =>
      `! the connection between ${pair} failed ${count === 1 ? 'once' : `${count} times`} in the last 5 minutes`,
  )
}

function describeAddresses(witnesses: readonly Witness[]): string[] {
  const problems = new Map<string, string[]>()
  for (const { name, peers } of witnesses) {
    const connected = new Set(peers.flatMap((one) => (one.connected ? one.name : [])))
    // The address of a replaced process says nothing about its successor.
    for (const peer of peers.filter((one) => one.connected || (one.name !== name && !connected.has(one.name)))) {
      for (const { address, reason } of peer.unreachable ?? []) {
        const problem = `${peer.name} cannot be reached at ${shortAddress(address)} (${reason})`
        problems.set(problem, [...(problems.get(problem) ?? []), name])
      }
    }
  }
  return [...problems]
    .sort(([a], [b]) => compareNames(a, b))
    .map(([problem, from]) => `! ${problem} from ${someOf(from.sort(compareNames))}`)
}
