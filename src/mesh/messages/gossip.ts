/** Messages for everybody: one signed gossip topic per run. */

import { TopicValidatorResult } from '@chainsafe/libp2p-gossipsub'
import type { Message } from '../../barrier/mod.ts'
import { steadyNow } from '../../shared/system/clock.ts'
import { limits } from '../limits.ts'
import type { Guard } from '../links/guard.ts'
import { type Node, topicOf } from '../transport/libp2p-node.ts'
import type { RefuseReason } from '../types.ts'
import { decodeBody } from './frames.ts'
import { watchGossip } from './gossip-watch.ts'
import { checkGossip, type Gossip } from './wire.ts'

export interface GossipEvents {
  onMessage(from: string, incarnation: string, message: Message, at: number): void
  onProgress(from: string, incarnation: string, data: unknown): void
  onWatching(from: string): void
  onRefused(reason: RefuseReason, from: string, expected: string, got: string): void
  /** True for an agent of this run that is here, in this incarnation. */
  knows(peer: string, incarnation: string): boolean
  guardOf(peer: string): Guard | undefined
  /** While this is true, no message is published, delivered or passed on. */
  isCut(): boolean
}

/** Other types are refused if they come by gossip. */
const gossiped: ReadonlySet<Message['type']> = new Set(['heartbeat', 'decided'])

type Draft = Gossip extends infer One
  ? One extends Gossip
    ? Omit<One, 'run' | 'incarnation' | 'number'>
    : never
  : never

/** Publishes this agent's broadcasts and progress on the run's gossip topic, and checks and delivers those of the other agents. */
export class GossipTopic {
  readonly #node: Node
  readonly #run: string
  readonly #incarnation: string
  readonly #topic: string
  readonly #events: GossipEvents
  readonly #encoder = new TextEncoder()
  #number = 0
  /** The highest message number seen, by author and incarnation. */
  readonly #seen = new Map<string, number>()
  #decided: Extract<Message, { type: 'decided' }> | undefined
  #decidedTimer: NodeJS.Timeout | undefined

  constructor(node: Node, run: string, incarnation: string, events: GossipEvents) {
    this.#node = node
    this.#run = run
    this.#incarnation = incarnation
    this.#topic = topicOf(run)
    this.#events = events
    const { pubsub } = node.services
    watchGossip(pubsub, {
      admit: (source) => events.guardOf(source)?.messages.take() ?? true,
      onForged: (source, fault) => events.onRefused('gossip', source, 'a message signed by its author', fault),
      onFlood: (source) =>
        events.onRefused('rate', source, `at most ${limits.messagesPerSecond} messages per second`, 'more'),
    })
    pubsub.topicValidators.set(this.#topic, (source, message) => {
      // The signature was checked, so the author is the real one.
      const author = 'from' in message ? message.from.toString() : source.toString()
      return this.#take(source.toString(), author, message.data)
    })
    pubsub.subscribe(this.#topic)
  }

  message(message: Message): void {
    if (message.type === 'decided') this.#later(message)
    else this.#publish({ type: 'message', message })
  }

  close(): void {
    clearTimeout(this.#decidedTimer)
  }

  progress(data: unknown): void {
    this.#publish({ type: 'progress', data })
  }

  watching(): void {
    this.#publish({ type: 'watching' })
  }

  /** Delayed, so that it doesn't slow down a release. A peer that missed older decisions notices by the newest one. */
  #later(message: Extract<Message, { type: 'decided' }>): void {
    this.#decided = message
    this.#decidedTimer ??= setTimeout(() => {
      this.#decidedTimer = undefined
      if (this.#decided !== undefined) this.#publish({ type: 'message', message: this.#decided })
    }, limits.decidedGossipMs)
  }

  #publish(draft: Draft): void {
    if (this.#events.isCut()) return
    // Signing takes time, even if nobody is there to read it.
    if (this.#node.services.pubsub.getSubscribers(this.#topic).length === 0) return
    this.#number += 1
    const document = { ...draft, run: this.#run, incarnation: this.#incarnation, number: this.#number }
    const data = this.#encoder.encode(JSON.stringify(document))
    // Gossip may be lost: important messages are also sent directly.
    this.#node.services.pubsub.publish(this.#topic, data).catch(() => undefined)
  }

  /** Accepts good messages, which are then passed on. Rejects what the author must not send; ignores what is merely late. */
  #take(source: string, author: string, data: Uint8Array): TopicValidatorResult {
    if (this.#events.isCut()) return TopicValidatorResult.Ignore

    const at = steadyNow()
    const gossip = this.#decode(data)
    if (typeof gossip === 'string') {
      this.#events.onRefused('gossip', author, 'a message of this run', gossip)
      return TopicValidatorResult.Reject
    }
    const { incarnation } = gossip
    if (!this.#events.knows(author, incarnation)) {
      this.#events.onRefused('stranger', author, 'an agent of this run that is here', `incarnation ${incarnation}`)
      return TopicValidatorResult.Ignore
    }
    const counted = `${author} ${incarnation}`
    const newest = this.#seen.get(counted) ?? 0
    if (gossip.number <= newest) {
      if (newest - gossip.number > limits.gossipLateMax) {
        this.#events.onRefused('replay', source, `gossip after number ${newest}`, `number ${gossip.number}`)
      }
      return TopicValidatorResult.Ignore
    }
    if (this.#events.guardOf(author)?.gossip.take() === false) {
      this.#events.onRefused('rate', author, `at most ${limits.gossipPerSecond} gossip messages per second`, 'more')
      return TopicValidatorResult.Ignore
    }
    this.#remember(counted, gossip.number)
    if (gossip.type === 'message') this.#events.onMessage(author, incarnation, gossip.message, at)
    else if (gossip.type === 'watching') this.#events.onWatching(author)
    else this.#events.onProgress(author, incarnation, gossip.data)
    return TopicValidatorResult.Accept
  }

  #remember(counted: string, number: number): void {
    // Forget the oldest, which belong to peers that left long ago.
    this.#seen.delete(counted)
    this.#seen.set(counted, number)
    for (const oldest of this.#seen.keys()) {
      if (this.#seen.size <= limits.peersMax) return
      this.#seen.delete(oldest)
    }
  }

  /** Returns the document, or the reason to refuse it. */
  #decode(data: Uint8Array): Gossip | string {
    if (data.length > limits.gossipBytesMax) return `${data.length} bytes`
    let document: unknown
    try {
      document = decodeBody(data)
    } catch {
      return 'not JSON'
    }
    const checked = checkGossip(document)
    if (!checked.ok) return checked.fault
    if (checked.value.run !== this.#run) return `run ${checked.value.run}`
    if (checked.value.type === 'message' && !gossiped.has(checked.value.message.type)) return checked.value.message.type
    return checked.value
  }
}
