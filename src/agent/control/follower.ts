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
const UNGATHERED_MAX = 8
const GATHER_MS = 100

/**
 * One client's queue: decisions always arrive, in order; a slow client misses progress. It leaves out what tells the client nothing
 * new, because each document takes CPU time from the lanes.
 */
export class Follower {
  readonly plan: PlanRef
  readonly done: Promise<void>
  /** The client only wants the decisions after this sequence. One that asks every agent to abort wants none: each has all reports. */
  readonly #after: number
  readonly #channel: ClientChannel
  readonly #queue: NodeDocument[] = []
  readonly #packer = new Packer()
  readonly #cursor = new EditionCursor()
  /** Set while the queue has a place for editions. */
  #offered: Editions | null = null
  readonly #alive: NodeJS.Timeout
  #wake: () => void = () => {}
  #ended = false
  /** The content of the last digest. */
  #readiness = ''
  /** The last `alive` said that there is a leader. */
  #isLed = false
  #hasSent = false
  readonly #gathers: boolean
  #gathering: NodeJS.Timeout | undefined

  constructor(
    channel: ClientChannel,
    start: StartDecision,
    after: number,
    leaderless: () => Leaderless | null,
    onDone: () => void,
  ) {
    this.plan = start.plan
    this.#after = after
    this.#gathers = start.members.length > UNGATHERED_MAX
    this.#channel = channel
    this.#alive = setInterval(() => this.#sayAlive(leaderless()), ALIVE_INTERVAL_MS)
    this.#alive.unref()
    this.done = this.#pump()
      // The client has disconnected.
      .catch(() => {})
      .finally(() => {
        clearInterval(this.#alive)
        onDone()
      })
  }

  push(document: NodeDocument): void {
    if (this.#ended || (document.type === 'decision' && document.decision.sequence <= this.#after)) return
    if (document.type === 'digest') {
      const { digest } = document
      const readiness = JSON.stringify({ ...digest, digestSequence: Math.floor(digest.digestSequence / SAME_DIGESTS) })
      if (readiness === this.#readiness) return
      this.#readiness = readiness
    }
    this.#hasSent = true
    enqueue(this.#queue, document)
    if (document.type === 'progress' && this.#gathers) this.#wakeSoon()
    else this.#wake()
  }

  #wakeSoon(): void {
    this.#gathering ??= setTimeout(() => {
      this.#gathering = undefined
      this.#wake()
    }, GATHER_MS).unref()
  }

  /** Keeps a place in the queue. When its turn comes, the client gets the editions that are newest then. */
  offer(editions: Editions): void {
    const hasPlace = this.#offered !== null
    this.#offered = editions
    if (!hasPlace) this.push({ type: 'editions', editions: [] })
  }

  async #sendEditions(): Promise<void> {
    const lacking = this.#offered?.all().filter((held) => this.#cursor.lacks(held)) ?? []
    this.#queue.shift()
    this.#offered = null

    while (lacking.length > 0) {
      const editions = lacking.splice(0, EDITIONS_MAX).map((held) => this.#cursor.tell(held))
      await this.#channel.send({ type: 'editions', editions })
    }
  }

  #sayAlive(leaderless: Leaderless | null): void {
    const isKnown = this.#hasSent && this.#isLed && leaderless === null
    if (!isKnown) this.push({ type: 'alive', leaderless })
    this.#isLed = leaderless === null
    this.#hasSent = false
  }

  end(document: Extract<NodeDocument, { type: 'finished' }>): void {
    this.push(document)
    this.#ended = true
    this.#wake()
  }

  /** States that follow each other in the queue travel as one document, and so does gathered progress. */
  #take(): unknown {
    if (this.#gathers && this.#queue[0]?.type === 'progress') {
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

  async #pump(): Promise<void> {
    while (true) {
      if (this.#queue[0]?.type === 'editions') {
        await this.#sendEditions()
        continue
      }
      const document = this.#take()
      if (document !== undefined) await this.#channel.send(document)
      else if (this.#ended) return await this.#channel.close()
      else {
        await new Promise<void>((resolve) => {
          this.#wake = resolve
        })
      }
    }
  }
}
