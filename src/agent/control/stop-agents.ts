/** Takes an abort to each agent. Without a majority there is no decision, and only the agents that hear it themselves stop. */

import { barrierLimits, type PeerId, someOf } from '../../barrier/mod.ts'
import type { PeerInfo } from '../../mesh/mod.ts'
import { type AskedMesh, askPeer } from './ask-peers.ts'
import type { ClientRequest, NodeDocument } from './client-protocol.ts'

/** Null: the agent has died, or hasn't answered in time. */
export type StopAnswer = Extract<NodeDocument, { type: 'finished' | 'no_plan' | 'withdrawn' }> | null

/** Tells whether an agent has aborted the plan by itself, without a decision of the group. */
export function hasStoppedAlone(end: { readonly status: string; readonly unilateral: boolean }): boolean {
  return end.status === 'aborted' && end.unilateral
}

/**
 * Explains that the agents have stopped without a majority, and how to stop those that may go on. `goingOn`: the members that aren't known
 * to have stopped or ended.
 */
export function describeStop(goingOn: readonly string[]): string {
  const what = `no majority decided within ${barrierLimits.stopAloneMs / 1000} s, so the agents in reach stopped by themselves`
  if (goingOn.length === 0) return what
  return `${what}. ${someOf(goingOn)} may go on: run "paceline abort" on a host that reaches them, or end their processes`
}

/** Sends an abort to single agents, and waits up to `patienceMs` for each to stop. */
export class AgentStopper {
  readonly #mesh: AskedMesh
  readonly #request: ClientRequest
  readonly #patienceMs: number
  readonly #asked = new Map<PeerId, Promise<StopAnswer>>()
  readonly #closing = new AbortController()

  constructor(mesh: AskedMesh, request: Extract<ClientRequest, { type: 'abort' }>, patienceMs: number) {
    this.#mesh = mesh
    this.#request = request
    this.#patienceMs = patienceMs
  }

  /** Asks each agent once, and resolves when the plan has ended there. `onEditions` gets its last work. */
  ask(peer: Pick<PeerInfo, 'peerId' | 'addrs'>, onEditions?: (document: NodeDocument) => void): Promise<StopAnswer> {
    const answer = this.#asked.get(peer.peerId) ?? this.#ask(peer, onEditions)
    this.#asked.set(peer.peerId, answer)
    return answer
  }

  /** Ends the waits. */
  close(): void {
    this.#closing.abort()
  }

  async #ask(
    peer: Pick<PeerInfo, 'peerId' | 'addrs'>,
    onEditions?: (document: NodeDocument) => void,
  ): Promise<StopAnswer> {
    const late = new AbortController()
    const timer = setTimeout(() => late.abort(), this.#patienceMs)
    const signal = AbortSignal.any([this.#closing.signal, late.signal])
    const read = (document: NodeDocument): StopAnswer => {
      if (document.type === 'editions') onEditions?.(document)
      return answerIn(document)
    }

    const answer = await askPeer(this.#mesh, peer, this.#request, signal, read).catch(() => null)
    clearTimeout(timer)
    return answer
  }
}

function answerIn(document: NodeDocument): StopAnswer {
  return document.type === 'finished' || document.type === 'no_plan' || document.type === 'withdrawn' ? document : null
}
