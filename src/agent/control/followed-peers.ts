/** What a client knows about each peer of a plan, and who may therefore still go on with it. Pure. */

import {
  type Leaderless,
  type Member,
  majorityOf,
  type PeerId,
  type TooFew,
  type Unreported,
} from '../../barrier/mod.ts'
import type { PeerInfo } from '../../mesh/mod.ts'
import type { Plan } from '../../plan/mod.ts'
import type { NodeDocument } from './client-protocol.ts'
import { hasStoppedAlone } from './plan-ends.ts'

class FollowedPeer {
  /** True if the peer has told all that it knows: it has ended, was excluded, or goes on alone. */
  isDone = false
  /** True if the peer has lost the quorum, or has stopped without a decision. */
  hasGivenUp = false
  /** True if the peer's last answer was that it doesn't know the plan. */
  isStranger = false
  hasMissedAbort = false
  /** True if the peer has answered the abort with the group's decision, and hasn't been asked for the documents since. */
  hasEnd = false
  /** When to ask it again, by `performance.now()`. 0 if it has never failed. */
  retryAt = 0
  /**
   * True if the peer has been unreachable or long without a leader since the last decision. After a split, the other peers may continue.
   */
  seemsCutOff = false
  /**
   * Whether the peer has a leader. `unreported`: it still worked on the running stage after it had lost its leader, so no leader has its
   * report.
   */
  lead: 'led' | 'leaderless' | 'unreported' = 'led'
}

/** Keeps what a client has learned about each peer of a plan, and tells which members may still go on with the plan. */
export class FollowedPeers {
  readonly #peers = new Map<PeerId, FollowedPeer>()
  /** The sequence of the running stage, as the group has agreed. */
  #sequence = 0
  #members: readonly Member[] = []
  /** The last news of who is missing. Null while the followed peer has a leader. */
  #leaderless: Pick<Leaderless, 'members' | 'missing'> | null = null
  /** Names of the members that may still be working, by all answers to an abort so far. Null before the first answer. */
  #stillWorking: ReadonlySet<string> | null = null

  /** Returns the record of a peer, which the caller may change. Creates it if the peer is new. */
  of(peerId: PeerId): FollowedPeer {
    return this.#peers.getOrInsertComputed(peerId, () => new FollowedPeer())
  }

  /** Updates the records from a document that the peer `from` has sent. Give it each decision only once. */
  take(document: NodeDocument, from: PeerId): void {
    const peer = this.of(from)
    switch (document.type) {
      case 'decision':
        if (document.unilateral) return
        this.#sequence = document.decision.sequence + 1
        this.#members = document.decision.members
        for (const one of this.#peers.values()) one.lead = 'led'
        return
      case 'members':
        this.#members = document.members
        return
      case 'alive': {
        const { leaderless } = document
        this.#leaderless = leaderless
        if (leaderless === null) peer.lead = 'led'
        else if (peer.lead === 'led') peer.lead = 'leaderless'
        return
      }
      case 'progress': {
        const isAtWork = document.peer === from && document.sequence === this.#sequence && !document.progress.isOver
        if (isAtWork && peer.lead === 'leaderless') peer.lead = 'unreported'
        return
      }
      case 'finished':
        peer.hasGivenUp ||= document.status === 'quorum_lost' || hasStoppedAlone(document)
        if (document.stillWorking !== undefined) this.#narrow(document.stillWorking)
    }
  }

  /** A member has stopped if any agent knows that. */
  #narrow(stillWorking: readonly Unreported[]): void {
    const names = stillWorking.map(({ name }) => name)
    this.#stillWorking = new Set(names.filter((name) => this.mayStillWork(name)))
  }

  /** Returns those of these agents that may still have news: first the connected ones, and of these the ones that may have a leader. */
  withNews(agents: readonly PeerInfo[]): PeerInfo[] {
    const place = ({ connected, peerId }: PeerInfo) => (connected ? 0 : 2) + (this.of(peerId).seemsCutOff ? 1 : 0)
    return agents.filter(({ peerId }) => !this.of(peerId).isDone).sort((a, b) => place(a) - place(b))
  }

  /** Returns an agent that has the end, or else one that has never failed. Each silent one that came first would delay the end by seconds. */
  firstToAsk(agents: readonly PeerInfo[]): PeerInfo | undefined {
    const withEnd = agents.find(({ peerId }) => this.of(peerId).hasEnd)
    return withEnd ?? agents.find(({ peerId }) => this.of(peerId).retryAt === 0)
  }

  /** Returns the agent whose retry has been due longest. Two silent ones would otherwise take turns, and hide all others. */
  dueAgain(agents: readonly PeerInfo[], now: number): PeerInfo | undefined {
    const retryAt = ({ peerId }: PeerInfo): number => this.of(peerId).retryAt
    const due = agents.filter((agent) => retryAt(agent) <= now)
    return due.sort((a, b) => Number(b.connected) - Number(a.connected) || retryAt(a) - retryAt(b))[0]
  }

  forgetCuts(): void {
    for (const one of this.#peers.values()) one.seemsCutOff = false
  }

  /** False if an agent's answer to an abort says that this member has stopped. */
  mayStillWork(name: string): boolean {
    return this.#stillWorking?.has(name) ?? true
  }

  /** The names of the members that are known to have stopped after an abort. */
  stopped(): string[] {
    const hasStopped = ({ peer, name }: Member): boolean => this.of(peer).hasGivenUp || !this.mayStillWork(name)
    return this.#members.filter(hasStopped).map(({ name }) => name)
  }

  /** Returns the members that are missing, if the others are too few for a decision. */
  tooFew(): TooFew | undefined {
    const { members = 0, missing = [] } = this.#leaderless ?? {}
    const isTooFew = members > 0 && members - missing.length < majorityOf(members)
    return isTooFew ? { members, agents: missing, more: 0 } : undefined
  }

  /** True if the members that haven't given up are too few for a decision, or can only decide to abort. */
  isLostForAll({ stages }: Pick<Plan, 'stages'>): boolean {
    if (this.#members.length === 0) return false
    const left = this.#leaderless?.missing.flatMap(({ name, reason }) => (reason === 'left' ? name : [])) ?? []
    const others = this.#members.filter(({ peer, name }) => !this.of(peer).hasGivenUp && !left.includes(name))
    if (others.length < majorityOf(this.#members.length)) return true

    const barrier = stages[this.#sequence - 1]?.spec.barrier
    const needsAll = barrier?.policy === 'all_or_nothing' && barrier.rejoinMs === undefined
    return needsAll && this.#members.some(({ peer }) => this.of(peer).hasGivenUp && this.of(peer).lead === 'unreported')
  }
}
