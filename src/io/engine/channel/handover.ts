/** An agent that has come back remembers nothing, so it asks the others for the states that they have heard, one page after another. */

import { handoverTopic, PAGE_CHARS, type Page } from '../../../work/channel/handover.ts'
import type { Post, Topic } from '../../../work/channel/topic.ts'
import type { StageContext } from '../../../work/types.ts'
import type { Clock } from '../../system/clock.ts'
import { Asking, type NoAnswer, PING_MS } from './asking.ts'
import type { Channel } from './channel.ts'

/** This many of the next agents keep what a process knows, for its successor. */
export const WITNESSES = 3
/** It asks the next agents, which include all that heard its former process at once. */
export const ASKED_MAX = 7
/** A question that only needs an answer. */
const NO_PAGE = Number.MAX_SAFE_INTEGER
type Members = Pick<StageContext, 'agent' | 'agents'>

/** Returns at most `count` other agents: those after this agent in the list, and then those from the list's start. */
export function nextAgents({ agent, agents }: Members, count = agents.length): string[] {
  const at = agents.indexOf(agent)
  return [...agents.slice(at + 1), ...agents.slice(0, Math.max(0, at))].slice(0, count)
}

/**
 * Hands the channel's states over to an agent that has come back. It answers such agents, and fetches the states for this agent when it
 * needs them.
 */
export class Handover {
  readonly #channel: Channel
  readonly #clock: Clock
  readonly #topics: readonly Topic[]
  readonly #asking: Asking<number, Page>
  readonly #additions = new Map<Topic, (message: unknown) => unknown>()
  readonly #taken: Post[] = []
  /** What each asking agent gets. It is fixed at its question for the first page, so that the pages fit together. */
  readonly #offered = new Map<string, readonly Post[]>()
  #asked: Promise<unknown> | null = null

  /** From now on, this agent answers with the states of these topics, in this order. */
  constructor(channel: Channel, clock: Clock, topics: readonly Topic[]) {
    this.#channel = channel
    this.#clock = clock
    this.#topics = topics
    const answer = (from: number, asker: string): Page => this.#page(from, asker)
    this.#asking = new Asking({ channel, clock, topic: handoverTopic, answer })
  }

  /** Registers `add`, which completes each state of the topic with what only this agent knows before the state is handed over. */
  addTo<Message>(topic: Topic<Message>, add: (message: Message) => Message): void {
    this.#additions.set(topic, (message) => add(message as Message))
  }

  /** Returns all states of a topic that were handed over to this agent, including those that weren't news. */
  taken<Message>({ name }: Topic<Message>): Message[] {
    return this.#taken.flatMap(({ topic, message }) => (topic === name ? [message as Message] : []))
  }

  /** Puts what the others know into this agent's channel, and so into its result folder. Only the first call asks. */
  async catchUp(members: Members, signal: AbortSignal): Promise<void> {
    this.#asked ??= this.askAgain(members, signal)
    await this.#asked
  }

  /** Fetches the states as `catchUp` does, but at every call. It is for an agent that was only cut off, which may happen more than once. */
  async askAgain(members: Members, signal: AbortSignal): Promise<void> {
    await Promise.all(nextAgents(members, ASKED_MAX).map((other) => this.#ask(other, signal)))
  }

  /**
   * Sends a state until `count` of these agents have it, or all that aren't lost. Messages arrive in order, so the answer to a question
   * after it shows that. Resolves to false at the signal.
   */
  async deliver(
    send: (agent: string) => void,
    to: readonly string[],
    count: number,
    signal: AbortSignal,
  ): Promise<boolean> {
    const enough = Promise.withResolvers<void>()
    const holders = new Set<string>()
    let isDelivered = false
    const isOver = (): boolean => {
      isDelivered ||= holders.size >= count || to.every((agent) => holders.has(agent) || this.#channel.isLost(agent))
      return isDelivered || signal.aborted
    }

    const deliverTo = async (agent: string): Promise<void> => {
      while (!isOver()) {
        send(agent)
        const asked = this.#asking.ask(agent, NO_PAGE)
        let answer: Page | NoAnswer | undefined
        do {
          this.#asking.watch([agent])
          answer = (await Promise.race([asked, this.#clock.sleep(PING_MS)])) ?? undefined
        } while (answer === undefined && !isOver())

        if (typeof answer === 'object') {
          holders.add(agent)
          if (isOver()) enough.resolve()
          return
        }
        await this.#clock.sleep(PING_MS)
      }
    }
    await Promise.race([enough.promise, Promise.all(to.map(deliverTo))])
    return isOver() && isDelivered
  }

  async #ask(other: string, signal: AbortSignal): Promise<void> {
    for (let from = 0; ;) {
      const page = await this.#asking.insist(other, from, signal)
      for (const post of page?.posts ?? []) this.#take(post)
      if (page === null || page.isLast) return
      from += page.posts.length
    }
  }

  #take(post: Post): void {
    const topic = this.#topics.find(({ name }) => name === post.topic)
    const message = topic?.schema.safeParse(post.message).data
    if (topic === undefined || message === undefined) return
    this.#taken.push({ topic: topic.name, message })
    this.#channel.receive(topic, message, topic.authorOf?.(message) ?? '')
  }

  #page(from: number, asker: string): Page {
    if (from === NO_PAGE) return { posts: [], isLast: true }

    const all = (from > 0 && this.#offered.get(asker)) || this.#known()
    this.#offered.set(asker, all)
    const posts: Post[] = []
    let chars = 0
    for (const post of all.slice(from)) {
      if (chars > PAGE_CHARS) break
      posts.push(post)
      chars += JSON.stringify(post).length
    }
    return { posts, isLast: from + posts.length >= all.length }
  }

  #known(): Post[] {
    return this.#topics.flatMap((topic) =>
      this.#channel
        .snapshot(topic)
        .map((one) => ({ topic: topic.name, message: this.#additions.get(topic)?.(one) ?? one })),
    )
  }
}
