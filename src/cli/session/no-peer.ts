/** Explains why a command found no peer of its run: each address fails for a reason of its own, which needs its own remedy. */

import { someOf } from '../../barrier/mod.ts'
import { shortAddress } from '../../mesh/host-port.ts'
import type { MeshEvent } from '../../mesh/mod.ts'
import { PacelineError } from '../../shared/errors.ts'
import { EXIT_UNAVAILABLE } from '../../shared/exit-codes.ts'
import type { ClientFlags } from '../arguments/command-table.ts'

type Refused = Extract<MeshEvent, { type: 'refused' }>
type Problem = NonNullable<Refused['problem']>

export interface Search extends Omit<ClientFlags, 'secretFile'> {
  readonly hasSecret: boolean
  /** If the addresses are tunnels: their hosts. The command has given these peers their secret itself. */
  readonly hosts?: readonly string[]
  /** What the mesh refused during the search. */
  readonly refused: readonly Refused[]
}

export function noPeerError(search: Search): PacelineError {
  return new PacelineError('NO_PEER', describeSearch(search), { exitCode: EXIT_UNAVAILABLE })
}

/** Returns the message for a search that found no peer of the run, with the likely cause and a remedy for each address. Pure. */
export function describeSearch(search: Search): string {
  const { runId, peer: peers, wait, noMdns, refused } = search
  const within = `within ${wait / 1000} s`
  const otherRelease = refused.find(({ isOtherRelease }) => isOtherRelease)
  if (otherRelease !== undefined) {
    return `A peer runs ${otherRelease.got}, but this command is ${otherRelease.expected}: install the same version everywhere`
  }
  const { otherRun } = refused.find((one) => one.otherRun !== undefined) ?? {}
  if (otherRun !== undefined) {
    return `No peer of run "${runId}" found ${within}, but one of run "${otherRun}": check --run-id`
  }
  if (search.hosts !== undefined) {
    return `No agent on ${someOf(search.hosts)} has answered ${within}. Check the connection, and whether this machine or the hosts are overloaded`
  }
  if (peers.length === 0) {
    const where = noMdns || !search.hasSecret ? 'on this host' : 'on this host or by multicast DNS'
    return (
      `No peer of run "${runId}" found ${where} ${within}. Is a "paceline node --run-id ${runId}" running, by the same user and with the same --secret-file? ` +
      'Name a peer on another host with --peer HOST:PORT'
    )
  }
  const reasons = peers.map((address) => {
    const failure = refused.findLast(({ reason, from }) => reason === 'join' && from === address)
    return `${shortAddress(address)}: ${remedies[failure?.problem ?? 'unknown'](search)}`
  })
  return `No peer of run "${runId}" found ${within}. ${reasons.join('; ')}`
}

const NOT_YET =
  'it has not answered as a peer of this run yet, and may be overloaded. A longer --wait may show the cause'

const remedies: Readonly<Record<Problem, (search: Search) => string>> = {
  refused: () => 'connection refused. Nothing listens there: start the node, or check the port and the firewall',
  no_answer: () => 'no answer. A firewall drops the packets, or the host is down',
  no_route: () =>
    'no route to this address, or a firewall rejects it. Open the port, or use an address that this host can reach',
  large_packets: () => 'large packets are lost. Give the hosts and the switches between them the same MTU',
  name_not_found: () => 'name not found. Check the spelling, or use the IP address',
  other_peer: () =>
    'this is the address of the command itself, or of a peer with another ID. Check the port and the ID',
  handshake: ({ hasSecret }) =>
    hasSecret
      ? 'the peer has another secret or version. Use the same --secret-file and version everywhere'
      : 'the peer needs a secret: it has a --secret-file, or belongs to another user or host. Use the same --secret-file and version everywhere',
  no_handshake: () => NOT_YET,
  unknown: () => NOT_YET,
}
