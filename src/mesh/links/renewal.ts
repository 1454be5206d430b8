/**
 * Replaces a connection on which a peer no longer answers. After an outage TCP needs as long as it lasted to recover, and the peer
 * would be taken for dead; a new connection works at once, also over another network.
 * Peers for which this happens often have a bad line.
 */

import { setTimeout as sleep } from 'node:timers/promises'
import type { Connection } from '@libp2p/interface'
import { steadyNow } from '../../shared/system/clock.ts'
import { limits } from '../limits.ts'

/** Tracks for one peer whether an answer from it is awaited, and how often it has dropped out recently. */
export class Answers {
  /** Set from the first question until the peer is heard. */
  wait: NodeJS.Timeout | undefined
  isRenewing = false
  /** When the peer didn't answer for a while and then did, during the last `limits.dropoutsForgottenMs`. */
  dropouts: number[] = []

  /** Ends the wait for an answer, because something has arrived from the peer. */
  heard(): void {
    clearTimeout(this.wait)
    this.wait = undefined
  }

  recentDropouts(): number {
    this.dropouts = this.dropouts.filter((at) => steadyNow() - at < limits.dropoutsForgottenMs)
    return this.dropouts.length
  }
}

export interface Answering {
  readonly isUp: boolean
  readonly addrs: readonly string[]
  readonly answers: Answers
}

export interface RenewalActs<T extends Answering> {
  /** Sends a message that every peer answers. */
  ask(peer: T): void
  /** Makes a new connection beside the old ones. */
  connectAgain(peer: T): Promise<Connection | 'gone' | 'silent'>
  /** Moves the messages for the peer to that connection. */
  link(peer: T, connection: Connection): Promise<void>
  hangUp(peer: T, why: string): void
  /** The peer drops out and comes back again and again. */
  onBadLine(peer: T, dropouts: number): void
  /** Stretches the waits, because the leader of a large run answers later. */
  slowness(): number
}

/** Replaces the connection to a peer that doesn't answer in time, and reports peers for which that happens often. */
export class Renewal<T extends Answering> {
  readonly #acts: RenewalActs<T>
  #closed = false

  constructor(acts: RenewalActs<T>) {
    this.#acts = acts
  }

  close(): void {
    this.#closed = true
  }

  /** Expects to hear from the peer at once. If it stays silent, it is asked, and then its connection is replaced. */
  onAsked(peer: T): void {
    const { answers } = peer
    if (answers.wait !== undefined || answers.isRenewing || peer.addrs.length === 0) return

    this.#ifSilentFor(limits.askAgainMs, answers, () => {
      this.#acts.ask(peer)
      this.#ifSilentFor(limits.unansweredMs - limits.askAgainMs, answers, () => void this.#renew(peer))
    })
  }

  #ifSilentFor(ms: number, answers: Answers, act: () => void): void {
    const waitMs = ms * this.#acts.slowness()
    const dueAt = steadyNow() + waitMs
    const check = (): void => {
      if (answers.wait !== wait || this.#closed) return
      // A process that is late itself shares its cores with too many. More handshakes would make that worse.
      if (steadyNow() - dueAt > limits.starvedMs) this.#ifSilentFor(ms, answers, act)
      else act()
    }
    // Sockets are looked at first: an answer may have come while this process was busy.
    const wait = setTimeout(() => setImmediate(check), waitMs).unref()
    answers.wait = wait
  }

  async #renew(peer: T): Promise<void> {
    const { answers } = peer
    answers.isRenewing = true
    const isSilent = () => peer.isUp && answers.wait !== undefined && !this.#closed
    try {
      while (isSilent()) {
        const connection = await this.#acts.connectAgain(peer)
        if (connection === 'gone') return this.#acts.hangUp(peer, 'its process is gone')
        if (connection === 'silent') await sleep(limits.renewAgainMs, undefined, { ref: false })
        else if (isSilent()) await this.#acts.link(peer, connection)
        else await connection.close()
        if (connection !== 'silent') break
      }
      if (peer.isUp && !this.#closed) this.#noteDropout(peer)
    } catch {
      // The new connection broke as well; the next message tries again.
    } finally {
      answers.isRenewing = false
      answers.wait = undefined
    }
  }

  #noteDropout(peer: T): void {
    const before = peer.answers.recentDropouts()
    peer.answers.dropouts.push(steadyNow())
    // Once, until it has been quiet again.
    if (before + 1 === limits.dropoutsMax) this.#acts.onBadLine(peer, before + 1)
  }
}
