/**
 * The channel on which the agents of a stage talk to each other. Messages of one sender arrive directly and in order, and no agent can
 * send one in another's name. Nobody waits for a receiver that is slow or cut off: it loses its oldest messages.
 * Silence proves nothing. A kind declares a topic for each sort of message that it sends.
 */

import { type Post, States, type Topic } from '../../../work/channel/topic.ts'
import type { StageResult } from '../../../work/types.ts'
import { atEnd } from '../../system/disposables.ts'

/** How a channel reaches the world outside the engine. */
export interface ChannelLink {
  /** The ID of the channel. It is the same on all agents, and different for every plan that is run. */
  readonly id: string
  /** Spreads a state to all other agents, a few times a second at most. */
  publish(post: Post): void
  /** Sends a post directly to the named agents, or to all others. */
  send(post: Post, to: readonly string[] | undefined): void
  /** Tells whether an agent is lost, so that nobody should wait for it. */
  isLost?(agent: string): boolean
  /** Gets every state that is news to this agent, including its own. */
  record?(post: Post): void
  /** The results that the last barrier delivered. */
  lastResults?(): readonly StageResult[]
}

/**
 * One agent's end of the channel, for one plan. It sends messages to other agents, passes theirs to listeners, and keeps the newest states
 * of each topic.
 */
export class Channel {
  readonly id: string
  readonly #link: ChannelLink
  readonly #states = new Map<Topic, States>()
  readonly #listeners = new Set<{
    readonly topic: Topic
    hear(message: unknown, sender: string): void
  }>()

  constructor(link: ChannelLink) {
    this.id = link.id
    this.#link = link
  }

  /** Tells whether an agent is lost, so that nobody should wait for it. */
  isLost(agent: string): boolean {
    return this.#link.isLost?.(agent) === true
  }

  /**
   * Sends a message to the agents named in `to`; by default to all others. This agent's own listeners don't get the message, and it must
   * not change afterwards.
   */
  send<Message>(topic: Topic<Message>, message: Message, to?: readonly string[]): void {
    this.#link.send({ topic: topic.name, message }, to)
    this.#store(topic, message)
  }

  /**
   * Broadcasts a state that many agents need only a few times a second. Other agents pass it on, so it needs no connection to each, but may
   * be lost.
   */
  spread<Message>(topic: Topic<Message>, message: Message): void {
    this.#link.publish({ topic: topic.name, message })
    this.#store(topic, message)
  }

  /**
   * Passes on the messages that arrive from now on, until the result is disposed. Others may start first, so listen when the
   * stage is armed. `sender` is empty for a state that a barrier has delivered.
   */
  listen<Message>(topic: Topic<Message>, hear: (message: Message, sender: string) => void): Disposable {
    const listener = { topic, hear }
    this.#listeners.add(listener)
    return atEnd(() => this.#listeners.delete(listener))
  }

  /** The newest states that this agent has sent or heard. Empty for a topic of events. */
  snapshot<Message>(topic: Topic<Message>): Message[] {
    const inResult = topic.state?.inResult
    // Decoding the results of all agents takes time, so it only happens for a kind that asks.
    const delivered = inResult === undefined ? [] : this.lastResults().flatMap((one) => inResult(one))
    for (const message of delivered) this.#deliver(topic, message)
    return (this.#states.get(topic)?.all() ?? []) as Message[]
  }

  /** Drops the details of old states: see `StateRule.thinned`. */
  thin<Message>(topic: Topic<Message>, isOld: (message: Message) => boolean): void {
    this.#states.get(topic)?.thin((message) => isOld(message as Message))
  }

  /** The results that the last barrier delivered. Decoding them takes time. */
  lastResults(): readonly StageResult[] {
    return this.#link.lastResults?.() ?? []
  }

  /**
   * Delivers an incoming message to the listeners, unless it names another author than `sender`, the agent that really sent it. The message
   * must fit the topic's schema.
   */
  receive<Message>(topic: Topic<Message>, message: Message, sender: string): void {
    if ((topic.authorOf?.(message) ?? sender) === sender) this.#deliver(topic, message, sender)
  }

  #deliver(topic: Topic, message: unknown, sender = ''): void {
    if (!this.#store(topic, message)) return
    for (const listener of this.#listeners) if (listener.topic === topic) listener.hear(message, sender)
  }

  /** Keeps and records a message if it is a state. Returns false for a state that isn't news. */
  #store(topic: Topic, message: unknown): boolean {
    const { state } = topic
    if (state === undefined) return true
    const states = this.#states.getOrInsertComputed(topic, () => new States(state))
    if (!states.add(message)) return false
    this.#link.record?.({ topic: topic.name, message })
    return true
  }
}
