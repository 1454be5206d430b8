/** The node's side of one stream on which a client follows a plan. */

import type { Leaderless, PlanRef, StartDecision } from '../../barrier/mod.ts'
import type { ClientChannel } from '../../mesh/mod.ts'
import { EditionCursor, type Editions } from '../../results/mod.ts'
import { type Packed, Packer } from '../../shared/system/differences.ts'
import { stateKeyOf } from '../../work/kinds/topics.ts'
import { ALIVE_INTERVAL_MS, enqueue, type NodeDocument, SEVERAL_MAX, severalOf } from './client-protocol.ts'

/** A client gets one of this many equal digests, in case it was too slow for the first. */
const SAME_DIGESTS = 10
/** States in one document. Each has 1 MiB at most, so they fit into a frame. */
const PACKED_MAX = 16
/** Editions in one document. Each has 5 MiB at most. */
export const EDITIONS_MAX = 6
/** In a plan with more agents, progress waits for that of others: one write of many reports takes less CPU time, and fewer bytes. */
const UNBATCHED_AGENTS_MAX = 8
const BATCH_MS = 100

/**
 * One client's queue: decisions always arrive, in order; a slow client misses progress. It leaves out what tells the client nothing
 * new, because each document takes CPU time from the lanes.
 */
export class Follower {
  readonly plan: PlanRef
  /** Resolves when the stream has ended. */
  readonly done: Promise<void>
  /** The client only wants the decisions after this sequence. One that asks every agent to abort wants none: each has all reports. */
  readonly #after: number
  readonly #channel: ClientChannel
  readonly #queue: NodeDocument[] = []
  /** Sends only how a state differs from the last one. */
  readonly #packer = new Packer()
  /** Knows which editions and samples the client has. */
  readonly #cursor = new EditionCursor()
  /** Set while the queue has a placeholder for editions. */
  #offeredEditions: Editions | null = null
  readonly #aliveTimer: NodeJS.Timeout
  /** Makes `#pump` look at the queue again. */
  #wake: () => void = () => {}
  #hasEnded = false
  #lastDigestKey = ''
  /** The last `alive` said that there is a leader. */
  #hadLeader = false
  #hasSentSinceTick = false
  readonly #batchesProgress: boolean
  #batchTimer: NodeJS.Timeout | undefined

  constructor(
    channel: ClientChannel,
    start: StartDecision,
    after: number,
    leaderless: () => Leaderless | null,
    onDone: () => void,
  ) {
    this.plan = start.plan
    this.#after = after
    this.#batchesProgress = start.members.length > UNBATCHED_AGENTS_MAX
    this.#channel = channel
    this.#aliveTimer = setInterval(() => this.#sayAlive(leaderless()), ALIVE_INTERVAL_MS)
    this.#aliveTimer.unref()
    this.done = this.#pump()
      // The client has disconnected.
      .catch(() => {})
      .finally(() => {
        clearInterval(this.#aliveTimer)
        onDone()
      })
  }

  push(document: NodeDocument): void {
    if (this.#hasEnded || (document.type === 'decision' && document.decision.sequence <= this.#after)) return
    if (document.type === 'digest') {
      // The leader numbers its digests. Equal ones count as new only when that number enters the next group of SAME_DIGESTS.
      const { digest } = document
      const key = JSON.stringify({ ...digest, digestSequence: Math.floor(digest.digestSequence / SAME_DIGESTS) })
      if (key === this.#lastDigestKey) return
      this.#lastDigestKey = key
    }
    this.#hasSentSinceTick = true
    enqueue(this.#queue, document)
    if (document.type === 'progress' && this.#batchesProgress) this.#wakeSoon()
    else this.#wake()
  }

  #wakeSoon(): void {
    this.#batchTimer ??= setTimeout(() => {
      this.#batchTimer = undefined
      this.#wake()
    }, BATCH_MS).unref()
  }

  /** Queues an empty document as a placeholder, unless one waits. When its turn comes, the client gets the editions that are newest then. */
  offer(editions: Editions): void {
    const hasPlaceholder = this.#offeredEditions !== null
    this.#offeredEditions = editions
    if (!hasPlaceholder) this.push({ type: 'editions', editions: [] })
  }

  /** Replaces the placeholder at the head of the queue with the editions that the client lacks. */
  async #sendEditions(): Promise<void> {
    const lacking = this.#offeredEditions?.all().filter((held) => this.#cursor.lacks(held)) ?? []
    this.#queue.shift()
    this.#offeredEditions = null

    while (lacking.length > 0) {
      const editions = lacking.splice(0, EDITIONS_MAX).map((held) => this.#cursor.tell(held))
      await this.#channel.send({ type: 'editions', editions })
    }
  }

  /** Sends `alive` at a tick of the timer, unless other documents have shown that, and the client knows that there is a leader. */
  #sayAlive(leaderless: Leaderless | null): void {
    const isKnown = this.#hasSentSinceTick && this.#hadLeader && leaderless === null
    if (!isKnown) this.push({ type: 'alive', leaderless })
    this.#hadLeader = leaderless === null
    this.#hasSentSinceTick = false
  }

  end(document: Extract<NodeDocument, { type: 'finished' }>): void {
    this.push(document)
    this.#hasEnded = true
    this.#wake()
  }

  /** Takes the next message from the queue. Adjacent states travel as one, and so does batched progress. Undefined if the queue is empty. */
  #nextMessage(): unknown {
    if (this.#batchesProgress && this.#queue[0]?.type === 'progress') {
      const end = this.#queue.findIndex(({ type }, at) => type !== 'progress' || at === SEVERAL_MAX)
      return severalOf(this.#queue.splice(0, end === -1 ? this.#queue.length : end))
    }

    const packed: Packed[] = []
    for (const document of this.#queue) {
      if (document.type !== 'post' || packed.length === PACKED_MAX) break
      packed.push(this.#packer.pack(stateKeyOf(document.post) ?? '', document))
    }
    this.#queue.splice(0, packed.length)
    return packed.length === 0 ? this.#queue.shift() : { type: 'packed', packed }
  }

  /** Sends the queue, and closes the stream when it is empty after `end`. */
  async #pump(): Promise<void> {
    while (true) {
      if (this.#queue[0]?.type === 'editions') {
        await this.#sendEditions()
        continue
      }
      const document = this.#nextMessage()
      if (document !== undefined) await this.#channel.send(document)
      else if (this.#hasEnded) return await this.#channel.close()
      else {
        await new Promise<void>((resolve) => {
          this.#wake = resolve
        })
      }
    }
  }
}
