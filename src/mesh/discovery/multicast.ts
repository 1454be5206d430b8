/**
 * Multicast DNS whose traffic doesn't grow with the peers. As shipped, each peer asks every 10 s, and each answers each question. Here a
 * peer stays quiet if another has just asked, or if two of its mesh have answered (RFC 6762, sections 7.3 and 7.4). Each separate mesh
 * still answers, so they find each other.
 */

import { createHash } from 'node:crypto'
import { type PeerDiscovery, start, stop } from '@libp2p/interface'
import { multiaddr } from '@multiformats/multiaddr'
import { limits } from '../limits.ts'
import { hasMembers } from '../members.ts'
import type { Node } from '../transport/libp2p-node.ts'

type Factory = ReturnType<typeof import('@libp2p/mdns')['mdns']>

/** The package asks once when it starts, and then at this interval: the longest that a timer has. */
const NEVER_MS = 2 ** 31 - 1
/** A client that has found nobody asks after this share of the usual time. */
const ALONE_SHARE = 0.2

interface Question {
  readonly questions?: readonly { readonly name: string; readonly type: string }[]
}

/** Members of the package that we use. `_onMdnsQuery` is private, and sends the answer. */
interface Responder {
  _onMdnsQuery: (question: Question) => void
  readonly mdns?: { query(question: Question): void }
}

export interface MulticastActs {
  /** None in a client, which only asks. */
  ownAddresses(): readonly string[]
  /** The other agents of this peer's mesh. */
  readonly agents: ReadonlySet<string>
  onFound(peer: string, addrs: readonly string[]): void
}

/** Finds peers of the run on the local network by multicast DNS, and answers their questions. */
export class Multicast {
  readonly #acts: MulticastActs
  readonly #tag: string
  #discovery: PeerDiscovery | undefined
  #asking: NodeJS.Timeout | undefined
  #answering: NodeJS.Timeout | undefined
  /** Answers of this peer's mesh since the question that it may answer. */
  #answers = 0

  constructor(runId: string, acts: MulticastActs) {
    this.#acts = acts
    this.#tag = `_pl-${createHash('sha256').update(runId).digest('hex').slice(0, 16)}._udp.local`
  }

  /** Starts to ask and to answer. If a version of the package lacks the members of `Responder`, it only asks once; a test then fails. */
  async open({ logger }: Node): Promise<void> {
    const { mdns } = await import('@libp2p/mdns')
    // An answer has to fit into one packet.
    const getAddresses = () => this.#acts.ownAddresses().map((address) => multiaddr(address))
    const components = { logger, addressManager: { getAddresses } } as unknown as Parameters<Factory>[0]
    const discovery = mdns({ serviceTag: this.#tag, interval: NEVER_MS })(components)
    this.#discovery = discovery

    discovery.addEventListener('peer', ({ detail: { id, multiaddrs } }) => {
      if (this.#acts.agents.has(id.toString())) this.#answers += 1
      else if (multiaddrs.length > 0) this.#acts.onFound(id.toString(), multiaddrs.map(String))
    })
    if (hasMembers<Pick<Responder, '_onMdnsQuery'>>(discovery, { _onMdnsQuery: 'function' })) this.#quieten(discovery)
    await start(discovery)
  }

  async close(): Promise<void> {
    await stop(this.#discovery)
    clearTimeout(this.#asking)
    clearTimeout(this.#answering)
  }

  #quieten(responder: Responder): void {
    const answer = responder._onMdnsQuery
    this.#askLater(responder)

    responder._onMdnsQuery = (question) => {
      if (question.questions?.[0]?.name !== this.#tag) return
      this.#askLater(responder)
      if (this.#answering !== undefined) return

      this.#answers = 0
      const waitMs = Math.random() * limits.answerEachMs * (this.#acts.agents.size + 1)
      this.#answering = setTimeout(() => {
        this.#answering = undefined
        if (this.#answers < limits.answersMax) answer(question)
      }, waitMs).unref()
    }
  }

  #askLater(responder: Responder): void {
    const isLost = this.#acts.agents.size === 0 && this.#acts.ownAddresses().length === 0
    const waitMs = limits.questionMs * (isLost ? ALONE_SHARE : 1) * (1 + Math.random() / 4)
    clearTimeout(this.#asking)
    this.#asking = setTimeout(() => {
      this.#askLater(responder)
      responder.mdns?.query({ questions: [{ name: this.#tag, type: 'PTR' }] })
    }, waitMs).unref()
  }
}
