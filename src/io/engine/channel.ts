/**
 * The channel on which the agents of a stage talk to each other and to the submitter. Messages may be lost, but no agent can send one
 * in another's name. A kind declares a topic for each sort of message that it sends.
 */

import { randomUUID } from 'node:crypto'
import type { z } from 'zod'
import type { StageResult } from '../shared/types.ts'

export interface Topic<Message = unknown> {
  /** Unique among all kinds. */
  readonly name: string
  /** Receivers drop a message that doesn't fit it. */
  readonly schema: z.ZodType<Message>
  /** The agent for which the message speaks. Receivers drop a message that another agent sent. */
  authorOf(message: Message): string
  /** Set it if a message describes a state. Without it, each message is an event: listeners get all that arrive, and none is stored. */
  readonly state?: StateRule<Message>
}

/** A newer state replaces an older one, so receivers drop late messages, and a slow submitter may skip some. */
export interface StateRule<Message = unknown> {
  /** Messages with the same key describe the same thing. */
  keyOf(message: Message): string
  /** Higher is newer. */
  serialOf(message: Message): number
  /** States that a result contains. The barrier delivers them even if the channel has lost them. */
  inResult?(result: StageResult): readonly Message[]
  /** If set, every result folder keeps the newest states under this name in failover.json. */
  readonly keptAs?: string
}

/** A message as it travels, with the name of its topic. */
export interface Post {
  readonly topic: string
  readonly message: unknown
}

/** The newest message for each key of one topic. */
export class States<Message = unknown> {
  readonly #rule: StateRule<Message>
  readonly #newest = new Map<string, Message>()

  constructor(rule: StateRule<Message>) {
    this.#rule = rule
  }

  /** False if the message isn't newer than the one that is known. */
  add(message: Message): boolean {
    const key = this.#rule.keyOf(message)
    const known = this.#newest.get(key)
    if (known !== undefined && this.#rule.serialOf(message) <= this.#rule.serialOf(known)) return false
    this.#newest.set(key, message)
    return true
  }

  all(): Message[] {
    return [...this.#newest.values()]
  }
}

/** How a channel reaches the world outside the engine. */
export interface ChannelLink {
  /** The same on all agents, and different for every plan that is run. */
  readonly id: string
  /** Sends a post to the other agents and to the submitter. */
  publish(post: Post): void
  /** Gets every post that is news to this agent, including its own. */
  record?(post: Post): void
  /** The results that the last barrier delivered. */
  lastResults?(): readonly StageResult[]
}

/** One agent's end of the channel, for one plan. */
export class Channel {
  readonly id: string
  readonly #link: ChannelLink
  readonly #states = new Map<Topic, States>()
  readonly #listeners = new Set<{ readonly topic: Topic; hear(message: unknown): void }>()

  /** Without a link, this agent is alone. */
  constructor(link: ChannelLink = { id: randomUUID(), publish: () => {} }) {
    this.id = link.id
    this.#link = link
  }

  /** This agent's own listeners don't get the message. */
  send<Message>(topic: Topic<Message>, message: Message): void {
    this.#link.publish({ topic: topic.name, message })
    this.#store(topic, message)
  }

  /** Passes on the messages that arrive from now on, until the returned function is called. */
  listen<Message>(topic: Topic<Message>, hear: (message: Message) => void): () => void {
    const listener = { topic, hear }
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  /** The newest states that this agent has sent or heard. Empty for a topic of events. */
  snapshot<Message>(topic: Topic<Message>): Message[] {
    const inResult = topic.state?.inResult
    // Decoding the results of all agents takes time, so it only happens for a kind that asks.
    const delivered = inResult === undefined ? [] : (this.#link.lastResults?.() ?? []).flatMap((one) => inResult(one))
    for (const message of delivered) this.#deliver(topic, message)
    return (this.#states.get(topic)?.all() ?? []) as Message[]
  }

  /** Takes a message that fits the topic's schema. `sender`: the agent that really sent it. */
  receive<Message>(topic: Topic<Message>, message: Message, sender: string): void {
    if (topic.authorOf(message) === sender) this.#deliver(topic, message)
  }

  #deliver(topic: Topic, message: unknown): void {
    if (!this.#store(topic, message)) return
    for (const listener of this.#listeners) if (listener.topic === topic) listener.hear(message)
  }

  /** False for a state that isn't news. */
  #store(topic: Topic, message: unknown): boolean {
    if (topic.state !== undefined) {
      const states = this.#states.get(topic) ?? new States(topic.state)
      this.#states.set(topic, states)
      if (!states.add(message)) return false
    }
    this.#link.record?.({ topic: topic.name, message })
    return true
  }
}
