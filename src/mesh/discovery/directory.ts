/**
 * Who is in the run, besides the linked peers. In a small run, a peer dials each one that it hears of. In a large run it only notes
 * it as present, and dials when there is a message for it.
 *
 * What others say can add a peer, but never takes one away or brings one back: this peer then looks for itself.
 */

import { barrierLimits } from '../../barrier/mod.ts'
import { limits } from '../limits.ts'
import type { PeerRecord } from '../links/peer-record.ts'
import type { Shared } from '../links/peers-types.ts'
import { checkIntroduced, type Introduced, type Introduction } from '../messages/wire.ts'
import { echoKey, tryEcho } from '../transport/echo.ts'
import type { PeerInfo } from '../types.ts'
import { isSameAddress, withPeer } from './addresses.ts'
import { LARGE_PACKETS_LOST } from './dial-errors.ts'
import { type Dialer, hasEnded } from './dialer.ts'
import type { Entry } from './rendezvous.ts'

export interface DirectoryEvents {
  /** It is present now. `teller`: the peer that has said so. */
  onPresent(record: PeerRecord, info: PeerInfo, teller?: string): void
  onLost(record: PeerRecord, teller: string): void
}

/**
 * Tracks which peers are in the run, from introductions, multicast DNS and this host's rendezvous folder. It dials them, or in a large run
 * only notes them as present.
 */
export class Directory {
  readonly #parts: Shared & { readonly dialer: Dialer; readonly peerId: string }
  readonly #events: DirectoryEvents
  readonly #checking = new Set<PeerRecord>()
  /** The other agents that are linked or present. */
  readonly agents = new Set<string>()

  constructor(shared: Shared, dialer: Dialer, events: DirectoryEvents) {
    this.#parts = { ...shared, dialer, peerId: shared.node.peerId.toString() }
    this.#events = events
  }

  /** Tells whether the run has too many agents to link them all to each other. `more`: agents that will be here in a moment. */
  isLarge(more = 0): boolean {
    return this.agents.size + more + Number(this.#parts.isAgent) > barrierLimits.smallRunMax
  }

  /** Returns the factor for the mesh's timers. Above 256 agents, they grow as the heartbeats do. */
  slowness(): number {
    return Math.max(1, this.agents.size / barrierLimits.usualPaceMax)
  }

  /** Peers of which only the addresses are known. */
  unmet(): PeerRecord[] {
    return [...this.#parts.records.all()].filter(({ info }) => info === undefined)
  }

  /** Tells whether an agent that is here listens at this address, whichever side has dialled. */
  hasAgentAt(address: string): boolean {
    const { records, dialer } = this.#parts
    const isSame = (one: string): boolean => isSameAddress(one, address)
    return records.agents().some((record) => dialer.targets(record, isSame).length > 0)
  }

  /**
   * Returns where to look for a later process of this peer. Nowhere if it is banned, or on this host, where the rendezvous folder shows its
   * successor.
   */
  formerAddresses(peer: string): string[] {
    const { records, dialer } = this.#parts
    const record = records.get(peer)
    return record === undefined || record.isNear || record.guard.banned ? [] : dialer.targets(record)
  }

  /** True while an unknown peer is being dialled, or is connected but hasn't said hello. */
  isConnecting(onlyNear = false): boolean {
    const unmet = this.unmet().filter(({ isNear }) => isNear || !onlyNear)
    return unmet.some((record) => record.isTrying('dial') || this.#parts.dialer.isConnected(record))
  }

  /** Connects to a peer of which only the addresses are known. */
  meet(peer: string, addrs: readonly string[]): void {
    const record = this.#recordOf(peer, addrs)
    if (record !== undefined && !record.isPresent) this.#parts.dialer.dialSoon(record)
  }

  /**
   * Dials a peer that multicast DNS has found, unless several unknown peers are being dialled. If hundreds start at once, they must not all
   * dial each other.
   */
  discover(peer: string, addrs: readonly string[]): void {
    if (this.#dialledStrangers() < limits.discoveredDialsMax) this.meet(peer, addrs)
  }

  /** Dials a peer from this host's rendezvous folder, which has `count` entries. In a large run it only notes the peer as present. */
  meetHere({ peer, addrs, who, pid }: Omit<Entry, 'seal'>, count: number): void {
    const { wire, run, role, ...identity } = who
    const record = this.#recordOf(peer, addrs)
    if (record === undefined) return

    const { identity: self } = this.#parts
    if (wire === self.wire && run === self.run && role === 'agent') record.pid = pid
    const isLarge = count > barrierLimits.smallRunMax || this.isLarge()
    if (isLarge && record.isNear && isNew(record)) this.#notePresent(record, identity)
    else this.meet(peer, addrs)
  }

  /**
   * Takes in the peers that `teller` introduces, and checks those that it has lost. Returns the first fault of the introduction, if it has
   * one.
   */
  hear(teller: string, { peers, lost = [] }: Introduction): string | undefined {
    const { records, peerId } = this.#parts
    const news = peers.filter(({ peer }) => peer !== peerId && records.get(peer)?.isHere !== true)
    const unknown = news.filter(({ peer }) => records.get(peer) === undefined)
    const isLarge = this.isLarge() || this.isLarge(unknown.length + this.#dialledStrangers())

    for (const document of news) {
      const checked = checkIntroduced(document)
      if (!checked.ok) return checked.fault
      this.#hearOf(checked.value, teller, isLarge)
    }
    for (const peer of lost) {
      const record = records.get(peer)
      if (record?.isPresent) void this.#check(record, teller)
    }
    return undefined
  }

  #hearOf({ peer, addrs, ...identity }: Introduced, teller: string, isLarge: boolean): void {
    const { records, dialer, isAgent } = this.#parts
    const isUnknown = records.get(peer) === undefined
    const record = this.#recordOf(
      peer,
      addrs.map((address) => withPeer(address, peer)),
    )
    if (record === undefined) return
    // Once is enough: the folder of this host is also read regularly.
    if (isUnknown) this.#parts.events.onHearsay(peer)
    if (record.isHere) return

    // A client has questions for every agent, and often a route to only some of them.
    if (!isLarge || !isAgent) dialer.dialSoon(record)
    else if (record.info === undefined) this.#notePresent(record, identity, teller)
    else void this.#check(record, teller)
  }

  #recordOf(peer: string, addrs: readonly string[]): PeerRecord | undefined {
    if (this.#parts.closing.aborted || peer === this.#parts.peerId) return undefined
    const record = this.#parts.records.ofHearsay(peer)
    // What a peer says about itself counts more than what others say.
    if (record !== undefined && record.info === undefined && addrs.length > 0) {
      record.addrs = addrs.slice(0, limits.addressesMax)
    }
    return record
  }

  #notePresent(record: PeerRecord, identity: Omit<Introduced, 'peer' | 'addrs'>, teller?: string): void {
    const { name, incarnation, version, runtime } = identity
    const { peer: peerId, addrs } = record
    const info: PeerInfo = { peerId, name, incarnation, role: 'agent', version, runtime, addrs, connected: true }
    this.#events.onPresent(record, info, teller)
  }

  #dialledStrangers(): number {
    return this.unmet().filter((record) => record.isTrying('dial')).length
  }

  /** Another peer thinks otherwise about this one than we do. */
  async #check(record: PeerRecord, teller: string): Promise<void> {
    if (this.#checking.has(record)) return
    const wasPresent = record.isPresent
    this.#checking.add(record)
    const isThere = await this.#answers(record)
    this.#checking.delete(record)

    const { isUp, isPresent, info } = record
    if (this.#parts.closing.aborted || isUp || isPresent !== wasPresent || info === undefined) return
    if (isPresent && isThere === false) this.#events.onLost(record, teller)
    if (!isPresent && isThere === true) this.#events.onPresent(record, info, teller)
    if (!isPresent && isThere !== true) record.tending.seek()
  }

  /** An echo needs no handshake, and only that very process answers it. Undefined if it may be too busy. */
  async #answers(record: PeerRecord): Promise<boolean | undefined> {
    if (hasEnded(record)) return false
    const { dialer, secret } = this.#parts
    const key = echoKey(secret, record.peer)
    const trials = dialer.targets(record).map((address) => tryEcho(address, key, this.#parts.closing))
    const echoes = await Promise.all(trials)

    if (echoes.includes('passed') || echoes.includes(LARGE_PACKETS_LOST)) return true
    return echoes.includes('unknown') || echoes.length === 0 ? undefined : false
  }
}

function isNew(record: PeerRecord): boolean {
  return record.info === undefined && !record.isTrying('dial')
}
