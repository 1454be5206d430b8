/** Takes an abort to each agent. Without a majority there is no decision, and only the agents that hear it themselves stop. */

import { setTimeout as sleep } from 'node:timers/promises'
import { abortWaitMs, type PeerId } from '../../barrier/mod.ts'
import type { PeerInfo } from '../../mesh/mod.ts'
import { Scope } from '../../shared/system/scope.ts'
import { type AskedMesh, askPeer } from './ask-peers.ts'
import type { ClientRequest, NodeDocument } from './client-protocol.ts'

/** Null: the agent has died, or hasn't answered in time. */
export type StopAnswer = Extract<NodeDocument, { type: 'finished' | 'no_plan' | 'withdrawn' }> | null

/** An agent answers after its plan has ended, so a command waits this much longer than the agent may need. */
const ANSWER_MS = 2000
/** The pause before an agent that couldn't be reached is tried again. */
const RETRY_AFTER_MS = 500

/** Returns how long a command waits for an agent that it has asked to abort, ms. That is longer than the leader waits for the members. */
export function stopPatienceMs(members: number, crowdedMs = 0): number {
  return abortWaitMs(members, crowdedMs) + ANSWER_MS
}

export interface StopOrder {
  readonly request: Extract<ClientRequest, { type: 'abort' }>
  readonly patienceMs: number
  /** If the agent can't be reached, it is tried again while this is true. A starved process may miss a handshake, and answer the next. */
  readonly mayAnswer: () => boolean
  /** Gets what the agent sends before its answer, such as its last work. */
  readonly onDocument: (document: NodeDocument) => void
}

/** Sends an abort to single agents, and waits for each to stop. */
export class AgentStopper {
  readonly #mesh: AskedMesh
  readonly #asked = new Map<PeerId, Promise<StopAnswer>>()
  readonly #over: AbortSignal

  /** `over` ends all waits. */
  constructor(mesh: AskedMesh, over: AbortSignal) {
    this.#mesh = mesh
    this.#over = over
  }

  /** Asks each agent once, and resolves when the plan has ended there. */
  ask(peer: Pick<PeerInfo, 'peerId' | 'addrs'>, order: StopOrder): Promise<StopAnswer> {
    return this.#asked.getOrInsertComputed(peer.peerId, () => this.#ask(peer, order))
  }

  async #ask(
    peer: Pick<PeerInfo, 'peerId' | 'addrs'>,
    { request, patienceMs, mayAnswer, onDocument }: StopOrder,
  ): Promise<StopAnswer> {
    using patience = new Scope().limit(patienceMs)
    const signal = AbortSignal.any([this.#over, patience.signal])
    const read = (document: NodeDocument): StopAnswer => {
      if (document.type === 'finished' || document.type === 'no_plan' || document.type === 'withdrawn') return document
      onDocument(document)
      return null
    }
    const askOnce = (): Promise<StopAnswer> => askPeer(this.#mesh, peer, request, signal, read).catch(() => null)
    let answer = await askOnce()
    while (answer === null && mayAnswer()) {
      await sleep(RETRY_AFTER_MS, undefined, { signal }).catch(() => {})
      if (signal.aborted) break
      answer = await askOnce()
    }
    return answer
  }
}
