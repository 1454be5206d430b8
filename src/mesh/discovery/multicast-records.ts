/** Writes and reads the answers of multicast DNS. They have libp2p's form, so that nodes of other releases are found, and can be named. */

import { createHash } from 'node:crypto'
import type multicastDns from 'multicast-dns'
import { limits } from '../limits.ts'
import { address as wireAddress } from '../messages/wire.ts'
import { endpointOf, withoutPeer, withPeer } from './addresses.ts'
import type { Acquaintance } from './introductions.ts'

type Answer = multicastDns.ResponseOutgoingPacket

const KEY = 'dnsaddr='
const TTL_SECONDS = 120

/** Returns the name for which the peers of a run ask. */
export function serviceOf(runId: string): string {
  return `_pl-${createHash('sha256').update(runId).digest('hex').slice(0, 16)}._udp.local`
}

/** Returns a peer's answer, with as many of its addresses as always fit into one packet. Only the first one has the peer ID. */
export function answerOf(service: string, peer: string, addresses: readonly string[]): Answer {
  const name = `${peer}.${service}`
  const texts = addresses
    .slice(0, limits.answerAddressesMax)
    .map((address, at) => `${KEY}${at === 0 ? withPeer(address, peer) : withoutPeer(address)}`)

  return {
    answers: [
      { type: 'PTR', name: service, ttl: TTL_SECONDS, data: name },
      { type: 'TXT', name, ttl: TTL_SECONDS, data: texts },
    ],
  }
}

/** Returns the peer of an answer for `service`, with its IP addresses. Undefined for any other packet: all hosts of a network can send one. */
export function readAnswer(
  service: string,
  { answers = [] }: Pick<multicastDns.ResponsePacket, 'answers'>,
): Acquaintance | undefined {
  if (!answers.some(({ type, name }) => type === 'PTR' && name === service)) return undefined

  const addresses = answers
    .flatMap((record) => (record.type === 'TXT' ? [record.data].flat().map(String) : []))
    .flatMap((text) => (text.startsWith(KEY) ? text.slice(KEY.length) : []))
    .slice(0, limits.addressesMax)
    .filter((address) => wireAddress.safeParse(address).success && endpointOf(address) !== undefined)

  const peer = addresses[0]?.split('/p2p/')[1]
  return peer === undefined ? undefined : { peer, addrs: addresses.map(withoutPeer) }
}
