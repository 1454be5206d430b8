/** What the errors of a failed dial say about the other side. */

import { allMessages } from '../all-messages.ts'
import { shortAddress } from '../host-port.ts'
import { limits } from '../limits.ts'

/** Nothing answered at an address: the host is down, or a firewall drops the packets. */
export class NoAnswerError extends Error {
  override readonly name = 'NoAnswerError'

  constructor(address: string, waitedMs: number = limits.connectMs) {
    super(`no answer from ${address} within ${waitedMs / 1000} s`)
  }
}

export type UnreachedKind =
  /** The host answered: nothing listens on that port. */
  | 'refused'
  /** Nothing came back in time. */
  | 'no_answer'
  /** Or a firewall rejects the connection: the system reports both alike. */
  | 'no_route'
  /** Small packets arrive, and large ones don't. */
  | 'large_packets'
  | 'name_not_found'
  /** A peer with another ID answered. */
  | 'other_peer'
  /** The connection opened, and the other side ended the handshake, as a peer with another secret does. */
  | 'handshake'
  /** The connection is open, and the handshake hasn't ended: the other side is very busy, suspended or another program. */
  | 'no_handshake'
  | 'unknown'

export interface Unreached {
  readonly kind: UnreachedKind
  /** For people. */
  readonly words: string
  /** A peer has answered there earlier, so the port was open. */
  readonly hasAnswered?: true
}

export const LARGE_PACKETS_LOST: Unreached = { kind: 'large_packets', words: 'large packets are lost: check the MTU' }
export const NO_HANDSHAKE: Unreached = { kind: 'no_handshake', words: 'no handshake' }
export const ANOTHER_PEER: Unreached = { kind: 'other_peer', words: 'another peer answered' }

/** The error of a dial whose cause is already known. */
export class UnreachedError extends Error {
  override readonly name = 'UnreachedError'
  readonly why: Unreached

  constructor(why: Unreached, options?: ErrorOptions) {
    super(why.words, options)
    this.why = why
  }
}

/** Another peer than the expected one answered. libp2p drops the name of noise's error and keeps only its words. */
const OTHER_PEER = /UnexpectedPeer|does not match expected remote identity key/

const kinds: readonly { readonly kind: UnreachedKind; readonly pattern: RegExp; readonly words: string }[] = [
  { kind: 'refused', pattern: /ECONNREFUSED/, words: 'connection refused' },
  { kind: 'no_route', pattern: /ENETUNREACH|EADDRNOTAVAIL/, words: 'no route to this address' },
  {
    kind: 'no_route',
    pattern: /EHOSTUNREACH|EACCES|EPERM/,
    words: 'rejected by a firewall, or no route to this address',
  },
  { kind: 'name_not_found', pattern: /ENOTFOUND|EAI_AGAIN|EAI_NONAME|failed to lookup/, words: 'name not found' },
  { kind: 'no_answer', pattern: /NoAnswerError|ETIMEDOUT|timed? ?out|aborted/i, words: 'no answer' },
  { ...ANOTHER_PEER, pattern: new RegExp(`${OTHER_PEER.source}|dial self`) },
  {
    kind: 'handshake',
    pattern: /InvalidCryptoExchange|EncryptionFailed|ECONNRESET|closed|reset|unexpected end/i,
    words: 'the other side ended the handshake',
  },
]

/** Classifies the error of one failed connection attempt by its message, and returns the cause as a kind and in words for people. */
export function whyUnreached(error: unknown): Unreached {
  if (error instanceof UnreachedError) return error.why

  const text = allMessages(error)
  const known = kinds.find(({ pattern }) => pattern.test(text))
  return known ?? { kind: 'unknown', words: text.slice(0, 200) }
}

const cures: Readonly<Partial<Record<UnreachedKind, string>>> = {
  refused:
    'No node listens there yet, or a firewall rejects the port. A node that is reached over IPv6 needs --listen [::]:PORT',
  no_answer: 'If the host is up, a firewall drops the packets: open that TCP port between the hosts',
  no_route: 'If the host is up, open that TCP port between the hosts, or use an address that this host can reach',
  name_not_found: 'Check the spelling, or use the IP address',
  large_packets: 'Small packets arrive. Give the hosts and the switches between them the same MTU',
}

const ANSWERED_EARLIER = 'A node has answered there earlier: check its host, and the network to it'

/**
 * Returns a warning that an address can't be reached, with the cause and the cure; undefined if the network isn't the cause. `name` is that
 * of the peer there.
 */
export function describeUnreached(
  address: string,
  { kind, words, hasAnswered }: Unreached,
  name?: string,
): string | undefined {
  const cure = hasAnswered && isSilence(kind) ? ANSWERED_EARLIER : cures[kind]
  const where = name === undefined ? shortAddress(address) : `${name} at ${shortAddress(address)}`
  return cure === undefined ? undefined : `Cannot reach ${where} (${words}). ${cure}`
}

/** Tells whether nothing has come back from the host itself. */
export function isSilence(kind: UnreachedKind): boolean {
  return kind === 'no_answer' || kind === 'no_route'
}

/** Tells whether the error says that the other side closed or reset the connection, as a client does that has finished before our hello. */
export function isClosedByPeer(error: unknown): boolean {
  return /closed|reset/i.test(allMessages(error))
}

/**
 * Tells whether each address has refused a dial, or has another peer. One address without an answer leaves that open.
 */
export function isRefusal(error: unknown): boolean {
  if (error instanceof AggregateError && error.errors.length > 0) return error.errors.every(isRefusal)
  const text = allMessages(error)
  if (OTHER_PEER.test(text)) return true
  return text.includes('ECONNREFUSED') && !/timed? ?out|EHOSTUNREACH|ENETUNREACH/i.test(text)
}

/** Tells whether a dial's error says that another peer has answered at each address. Unlike a refusal, no firewall causes that. */
export function isTakenOver(error: unknown): boolean {
  if (error instanceof AggregateError && error.errors.length > 0) return error.errors.every(isTakenOver)
  return OTHER_PEER.test(allMessages(error))
}
