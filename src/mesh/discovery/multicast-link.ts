/**
 * Multicast DNS on one network, with traffic that doesn't grow with the peers. A peer stays quiet if another has just asked, or if two of
 * its mesh have answered (RFC 6762, sections 7.3 and 7.4). Each separate mesh still answers, so they find each other.
 */

import type { RemoteInfo } from 'node:dgram'
import type multicastDns from 'multicast-dns'
import { limits } from '../limits.ts'
import { familyOf } from './interfaces.ts'
import { answerOf, readAnswer } from './multicast-records.ts'

/** A client that has found nobody asks after this share of the usual time. */
const ALONE_SHARE = 0.2

/** One IP version on one interface. */
export interface Network {
  readonly device: string
  /** One of this host's IPs there. */
  readonly ip: string
}

export interface LinkParts {
  readonly createSocket: typeof multicastDns
  readonly network: Network
  /** The name of the run's service. */
  readonly service: string
  readonly peerId: string
  /** The other agents of this peer's mesh. */
  readonly agents: ReadonlySet<string>
  /** A client only asks. */
  readonly isClient: boolean
}

export interface LinkActs {
  /** The addresses for an answer, the best first. */
  addresses(): readonly string[]
  /** Tells whether a packet from this IP has come over this network. Linux gives each socket the packets of all interfaces. */
  isFromHere(ip: string): boolean
  onFound(peer: string, addrs: readonly string[]): void
  onFailure(error: unknown): void
}

/** Asks for the peers of the run on one network, and answers their questions there. */
export class MulticastLink {
  readonly #parts: LinkParts
  readonly #acts: LinkActs
  readonly #socket: multicastDns.MulticastDNS
  #asking: NodeJS.Timeout | undefined
  #answering: NodeJS.Timeout | undefined
  /** Answers of this peer's mesh since the question that it may answer. */
  #answers = 0
  /** It couldn't bind its socket, and never will. */
  isBroken = false

  constructor(parts: LinkParts, acts: LinkActs) {
    this.#parts = parts
    this.#acts = acts
    this.#socket = parts.createSocket(socketOptions(parts.network))
    this.#socket.on('query', (packet, from) => this.#onQuestion(packet, from))
    this.#socket.on('response', (packet, from) => this.#onAnswer(packet, from))
    this.#socket.on('error', (error) => {
      this.isBroken = true
      acts.onFailure(error)
    })
    // The package also warns of each packet that it can't read.
    this.#socket.on('warning', (error) => {
      if ('syscall' in error) acts.onFailure(error)
    })
    this.#ask()
  }

  async close(): Promise<void> {
    clearTimeout(this.#asking)
    clearTimeout(this.#answering)
    await new Promise<void>((resolve) => this.#socket.removeAllListeners('query').destroy(resolve))
  }

  #ask(): void {
    this.#askLater()
    this.#socket.query([{ name: this.#parts.service, type: 'PTR' }], (error) => this.#onSent(error))
  }

  #askLater(): void {
    const { isClient, agents } = this.#parts
    const share = isClient && agents.size === 0 ? ALONE_SHARE : 1
    clearTimeout(this.#asking)
    this.#asking = setTimeout(() => this.#ask(), limits.questionMs * share * (1 + Math.random() / 4)).unref()
  }

  #onQuestion({ questions = [] }: multicastDns.QueryPacket, from: RemoteInfo): void {
    const { service, isClient, agents } = this.#parts
    if (questions[0]?.name !== service || !this.#acts.isFromHere(from.address)) return
    this.#askLater()
    if (isClient || this.#answering !== undefined) return

    this.#answers = 0
    const waitMs = Math.random() * limits.answerEachMs * (agents.size + 1)
    this.#answering = setTimeout(() => this.#answer(), waitMs).unref()
  }

  #answer(): void {
    this.#answering = undefined
    if (this.#answers >= limits.answersMax) return

    const { service, peerId } = this.#parts
    this.#socket.respond(answerOf(service, peerId, this.#acts.addresses()), (error) => this.#onSent(error))
  }

  #onAnswer(packet: multicastDns.ResponsePacket, from: RemoteInfo): void {
    const { service, peerId, agents } = this.#parts
    const found = readAnswer(service, packet)
    if (found === undefined || found.peer === peerId || !this.#acts.isFromHere(from.address)) return

    if (agents.has(found.peer)) this.#answers += 1
    else this.#acts.onFound(found.peer, found.addrs)
  }

  #onSent(error: Error | null): void {
    if (error) this.#acts.onFailure(error)
  }
}

/**
 * Names the interface, so that sending needs no route. The socket is bound to the address of the group: on a public address, it would
 * otherwise also get packets from the internet.
 */
function socketOptions({ device, ip }: Network): multicastDns.Options {
  if (familyOf(ip) === 'ipv4') return { type: 'udp4', ip: '224.0.0.251', bind: '224.0.0.251', interface: ip }
  return { type: 'udp6', ip: 'ff02::fb', bind: `ff02::fb%${device}`, interface: `::%${device}` }
}
