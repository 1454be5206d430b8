/**
 * Texts from one agent to another, on their direct link. They arrive in order and at most once. If a receiver is too slow or out of
 * reach, its oldest texts are dropped without notice.
 */

import { limits } from '../limits.ts'
import { Budget } from '../links/guard.ts'
import type { Peers } from '../links/peers.ts'
import type { PeerInfo, Posts } from '../types.ts'
import { checkPosts } from './wire.ts'

/** What waits for one receiver. */
class Queue {
  readonly texts: string[] = []
  chars = 0
  /** The next sending is scheduled. */
  isDue = false
  // Below the limits of the receiver, which would take more for an attack.
  readonly frames = new Budget(limits.postFramesPerSecond / 2, limits.postFramesPerSecond / 4)
  readonly bytes = new Budget(limits.bytesPerSecond / 4, 2 * limits.postCharsMax)
}

interface Links extends Pick<Peers, 'send' | 'backlogOf' | 'guardOf'> {
  readonly kept: Pick<Peers['kept'], 'keep'>
  readonly receiver: Pick<Peers['receiver'], 'refuse'>
}

/** Sends and receives texts between agents, with a bounded queue and a rate limit for each receiver. */
export class PostOffice implements Posts {
  readonly #links: Links
  readonly #agents: ReadonlySet<string>
  readonly #queues = new Map<string, Queue>()
  #hear: (from: string, text: string) => void = () => {}

  /** `agents`: the other agents that are here, at any time. */
  constructor(links: Links, agents: ReadonlySet<string>) {
    this.#links = links
    this.#agents = agents
  }

  send(peer: string, text: string): void {
    if (!this.#agents.has(peer) || text.length > limits.postCharsMax) return
    const queue = this.#queues.getOrInsertComputed(peer, () => new Queue())
    queue.texts.push(text)
    queue.chars += text.length
    while (queue.chars > limits.postCharsMax || queue.texts.length > limits.postsMax) {
      queue.chars -= queue.texts.shift()?.length ?? 0
    }
    if (!queue.isDue) queueMicrotask(() => this.#sendQueued(peer, queue))
    queue.isDue = true
  }

  onPost(hear: (from: string, text: string) => void): void {
    this.#hear = hear
  }

  keepLinks(peers: readonly string[]): void {
    this.#links.kept.keep('witnesses', peers)
  }

  /** Drops the texts that wait for a peer that has gone. */
  forget(peer: string): void {
    this.#queues.delete(peer)
  }

  receive({ peerId }: PeerInfo, document: unknown, bytes: number): void {
    const checked = checkPosts(document)
    if (!checked.ok) return this.#links.receiver.refuse(peerId, 'malformed', 'posts', checked.fault, bytes)
    // Posts have a budget of their own, so that those of a long suspension don't crowd out the agreement.
    const guard = this.#links.guardOf(peerId)
    if (guard?.posts.take()) guard.messages.take(-1)
    for (const text of checked.value.texts) this.#hear(peerId, text)
  }

  #sendQueued(peer: string, queue: Queue): void {
    if (this.#queues.get(peer) !== queue) return
    const hasRoom = this.#links.backlogOf(peer) <= limits.postBacklogBytesMax
    if (hasRoom && queue.frames.take() && queue.bytes.take(queue.chars)) {
      queue.isDue = false
      queue.chars = 0
      this.#links.send(peer, { type: 'posts', texts: queue.texts.splice(0) })
    } else setTimeout(() => this.#sendQueued(peer, queue), hasRoom ? 1 : limits.postRetryMs).unref()
  }
}
