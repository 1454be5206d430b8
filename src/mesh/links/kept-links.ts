/**
 * Which links last. An agent keeps those to its neighbours, the leader, the successors, its witnesses and the members that it passes
 * proposals on to. Any other link ends a few looks after its last use, if the other side doesn't keep it either.
 */

import { setTimeout as sleep } from 'node:timers/promises'
import { steadyNow } from '../../shared/system/clock.ts'
import { carriesRequest } from '../client.ts'
import type { Dialer } from '../discovery/dialer.ts'
import type { Directory } from '../discovery/directory.ts'
import { limits } from '../limits.ts'
import type { Outbox } from '../messages/outbox.ts'
import type { Neighbours } from './neighbours.ts'
import type { PeerRecord } from './peer-record.ts'
import type { Shared } from './peers-types.ts'

export type Reason = 'leader' | 'successors' | 'witnesses' | 'relays'

interface Parts extends Shared {
  readonly directory: Directory
  readonly neighbours: Neighbours
  readonly dialer: Dialer
  readonly outbox: Outbox
}

/** Keeps open the links that this peer needs. In a large run, it closes unused ones if the other side agrees. */
export class KeptLinks {
  readonly #parts: Parts
  readonly #unlink: (record: PeerRecord) => void
  readonly #kept = new Map<Reason, readonly string[]>()
  /** The peers that were told that this one doesn't need their link. */
  readonly #offered = new WeakSet<PeerRecord>()
  /** The peers that can't dial this one, and have asked it to call back. Their links are kept. */
  readonly #callers = new WeakSet<PeerRecord>()

  /** `unlink` ends a link, and leaves the peer present. */
  constructor(parts: Parts, unlink: (record: PeerRecord) => void) {
    this.#parts = parts
    this.#unlink = unlink
  }

  /** Replaces the peers that are kept for this reason. */
  keep(reason: Reason, peers: readonly string[]): void {
    this.#kept.set(reason, peers)
    this.#dial(peers)
  }

  of(reason: Reason): readonly string[] {
    return this.#kept.get(reason) ?? []
  }

  all(): string[] {
    const neighbours = this.#parts.neighbours.chosen().map(({ peer }) => peer)
    return [...new Set([...[...this.#kept.values()].flat(), ...neighbours])]
  }

  /** Resolves when all `known` peers were heard of, and the kept ones and `more` are linked or lost. At the latest after `timeoutMs`. */
  async settled(known: readonly string[], more: readonly string[], timeoutMs: number): Promise<void> {
    const { records } = this.#parts
    const isSettled = (): boolean => {
      const wanted = [...this.all(), ...more]
      this.#dial(wanted)
      return (
        known.every((peer) => records.get(peer) !== undefined) && !wanted.some((peer) => records.get(peer)?.isPresent)
      )
    }
    for (const end = steadyNow() + timeoutMs; !isSettled() && steadyNow() < end;) {
      await sleep(limits.connectingLookMs, undefined, { ref: false })
    }
  }

  /** Dials the kept peers, and offers to close links that are unused. Call it regularly, with the peers that may have a connection. */
  look(records: readonly PeerRecord[]): void {
    const { dialer, outbox } = this.#parts
    const kept = new Set(this.all())
    this.#dial(kept)

    for (const record of records) {
      // The other side closes it at once, unless the network has failed just then.
      for (const connection of dialer.connectionsTo(record)) {
        if (dialer.parted.has(connection) && record.tending.unusedLooks++ > 0) connection.abort(new Error('parted'))
      }
      if (!this.#isSpare(record, kept)) this.#offered.delete(record)
      else if (!this.#offered.has(record)) {
        this.#offered.add(record)
        outbox.tell(record, { type: 'spare' })
      }
    }
  }

  /**
   * Agrees to end a link that the other side doesn't need, unless this peer needs it. What the other side sends until it reads the answer
   * still arrives.
   */
  onSpare(record: PeerRecord): void {
    if (!this.#isSpare(record, new Set(this.all()))) return
    this.#parts.outbox.tell(record, { type: 'parting' })
    this.#part(record)
  }

  async onParting(record: PeerRecord): Promise<void> {
    const { link, heardOver } = record
    this.#part(record)
    await link?.close().catch(() => undefined)
    await heardOver?.close().catch(() => undefined)
  }

  #part(record: PeerRecord): void {
    const { dialer } = this.#parts
    for (const connection of dialer.connectionsTo(record)) dialer.parted.add(connection)
    record.tending.unusedLooks = 0
    this.#unlink(record)
  }

  #isSpare(record: PeerRecord, kept: ReadonlySet<string>): boolean {
    const { directory, neighbours, dialer, isAgent } = this.#parts
    // A client may have come through a tunnel, which nobody else can open again.
    if (!record.isUp || !isAgent || record.info?.role !== 'agent' || !directory.isLarge()) return false
    if (kept.has(record.peer) || neighbours.has(record) || this.#callers.has(record)) return false

    const [connection, another] = dialer.connectionsTo(record)
    const isPlain = connection !== undefined && another === undefined && !carriesRequest(connection)
    return isPlain && record.tending.unusedLooks >= limits.spareLooks
  }

  #dial(peers: Iterable<string>): void {
    const { records, dialer } = this.#parts
    for (const peer of peers) {
      const record = records.get(peer)
      if (record?.isPresent) dialer.dialSoon(record)
    }
  }

  /** Asks a peer that can't be dialled to dial this one. The leader and the successors have a link to it, if anybody has. */
  call(record: PeerRecord): boolean {
    const { records, directory, outbox, isAgent } = this.#parts
    if (!isAgent || !directory.isLarge() || record.isNear || this.#callers.has(record)) return false

    const hubs = [...this.of('leader'), ...this.of('successors')].flatMap((peer) => records.get(peer) ?? [])
    const callers = hubs.filter(({ isUp }) => isUp).slice(0, limits.callersMax)
    for (const caller of callers) outbox.tell(caller, { type: 'call', peer: record.peer })
    return callers.length > 0
  }

  onCall(from: PeerRecord, peer: string): void {
    const called = this.#parts.records.get(peer)
    if (called?.isUp) this.#parts.outbox.tell(called, { type: 'call_back', peer: from.peer })
  }

  onCallBack(peer: string): void {
    const record = this.#parts.records.get(peer)
    if (record?.info?.role !== 'agent' || record.isUp) return
    this.#callers.add(record)
    this.#parts.dialer.dialSoon(record, true)
  }

  onGone(record: PeerRecord): void {
    this.#callers.delete(record)
  }
}
