/**
 * The peers with which this one exchanges gossip and introductions. In a small run those are all. In a large run the agents stand in two
 * rings, in the order of two different parts of their random IDs, and each has its two neighbours in both.
 *
 * So both sides of a pair choose each other, an arrival changes only two links in each ring, and one ring alone connects all. Two random
 * rings bring a message to 1,000 agents in about eight hops.
 */

import type { Connection } from '@libp2p/interface'
import type { Dialer } from '../discovery/dialer.ts'
import type { Directory } from '../discovery/directory.ts'
import { type Introductions, shortIds } from '../discovery/introductions.ts'
import { limits } from '../limits.ts'
import type { GossipLinks } from '../messages/gossip-links.ts'
import type { Outbox } from '../messages/outbox.ts'
import type { PeerRecord } from './peer-record.ts'
import type { Shared } from './peers-types.ts'

/** Where the part of an ID begins that orders each ring, counted from its end. */
const RINGS = [-12, -24]

interface Parts extends Shared {
  readonly directory: Directory
  readonly introductions: Introductions
  readonly dialer: Dialer
  readonly outbox: Outbox
}

/** Chooses the peers with which this one exchanges gossip and introductions: all agents in a small run, and up to four in a large one. */
export class Neighbours {
  readonly #parts: Parts
  #chosen: ReadonlySet<PeerRecord> = new Set()
  /** The linked peers that were told that they are chosen, and those that have chosen this one. */
  readonly #told = new Set<PeerRecord>()
  readonly #choosers = new Set<PeerRecord>()
  #timer: NodeJS.Timeout | undefined
  /** Undefined in a client. */
  gossip: GossipLinks | undefined

  constructor(parts: Parts) {
    this.#parts = parts
  }

  close(): void {
    clearTimeout(this.#timer)
  }

  has(record: PeerRecord): boolean {
    return this.#chosen.has(record) || this.#told.has(record) || this.#choosers.has(record)
  }

  chosen(): PeerRecord[] {
    return [...this.#chosen]
  }

  /** The connection for gossip with this peer, if it is an agent and a neighbour. */
  connectionTo(peer: string): Connection | undefined {
    const record = this.#parts.records.get(peer)
    return record?.info?.role === 'agent' && this.has(record) ? this.#parts.dialer.openTo(record) : undefined
  }

  /** Chooses the neighbours again in a moment. Call it when an agent has come or gone. */
  chooseSoon(): void {
    this.#timer ??= setTimeout(() => this.choose(), limits.neighboursMs * this.#parts.directory.slowness()).unref()
  }

  choose(): void {
    clearTimeout(this.#timer)
    this.#timer = undefined
    const { node, records, directory, dialer } = this.#parts
    const agents = records.agents()
    this.#chosen = new Set(directory.isLarge() ? inRings(node.peerId.toString(), agents.filter(answers)) : agents)

    for (const record of this.#chosen) {
      if (record.isPresent) dialer.dialSoon(record)
      else if (!this.#told.has(record)) this.#tellChosen(record)
    }
    // A newcomer must not give up its first link before it has another one.
    if (![...this.#chosen].some(({ isUp }) => isUp)) return
    for (const record of this.#told) if (!this.#chosen.has(record)) this.#tellDropped(record)
  }

  /**
   * Tells the peer that it is a neighbour, if it is one. Call it for each new stream to a peer that is up, because the old one may have
   * lost its last messages.
   */
  onLinked(record: PeerRecord): void {
    const isWanted = this.#chosen.has(record) || this.#told.has(record) || !this.#parts.directory.isLarge()
    if (isWanted && record.info?.role === 'agent') this.#tellChosen(record)
  }

  onUnlinked(record: PeerRecord): void {
    this.#told.delete(record)
    this.#choosers.delete(record)
    this.#parts.introductions.remove(record.peer)
  }

  onChosenBy(record: PeerRecord, known: string): void {
    this.#choosers.add(record)
    this.#parts.introductions.add(record.peer, known)
    this.#updateGossip(record)
  }

  onDroppedBy(record: PeerRecord): void {
    this.#choosers.delete(record)
    this.#parts.introductions.remove(record.peer)
    this.#updateGossip(record)
  }

  #tellChosen(record: PeerRecord): void {
    const known = [...this.#parts.records.all()].filter((one) => one.isHere || one.isTrying('dial'))
    this.#told.add(record)
    this.#parts.outbox.tell(record, { type: 'neighbour', known: shortIds(known.map(({ peer }) => peer)) })
    this.#updateGossip(record)
  }

  #tellDropped(record: PeerRecord): void {
    this.#told.delete(record)
    this.#parts.outbox.tell(record, { type: 'no_neighbour' })
    this.#updateGossip(record)
  }

  #updateGossip(record: PeerRecord): void {
    const connection = this.connectionTo(record.peer)
    if (connection !== undefined) this.gossip?.start(connection)
    else if (record.id !== undefined) this.gossip?.stop(record.id)
  }
}

/** The link to a host without power stays open for a minute. */
function answers(record: PeerRecord): boolean {
  return !record.isUp || record.tending.silentLooks < limits.silentLooks
}

/**
 * Returns the agents before and after `self` in each of two rings, which are ordered by different parts of the peer IDs. An agent may
 * appear more than once.
 */
export function inRings<Agent extends { readonly peer: string }>(self: string, agents: readonly Agent[]): Agent[] {
  return RINGS.flatMap((from) => {
    const own = self.slice(from)
    let first: { readonly agent: Agent; readonly place: string } | undefined
    let last = first
    for (const agent of agents) {
      // Counted round the ring from this peer on.
      const key = agent.peer.slice(from)
      const place = `${key > own ? 0 : 1}${key}`
      if (first === undefined || place < first.place) first = { agent, place }
      if (last === undefined || place > last.place) last = { agent, place }
    }
    return first === undefined || last === undefined ? [] : [first.agent, last.agent]
  })
}
