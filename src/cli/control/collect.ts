/**
 * Asks members for reports that no decision contains, because a stage was cancelled there or its barrier was never released.
 * The answer ends when the member has written its own results, so all folders are complete once every member has answered.
 * The client waits only a short time.
 */

import { type Decision, isFinal, type PeerId, type StageReport } from '../../barrier/mod.ts'
import { type AskedMesh, askPeer } from './ask-peers.ts'
import type { NodeDocument } from './client-protocol.ts'

/** A cancelled stage ends within a second, and writing results takes less, unless the host is busy. */
const COLLECT_MS = 5000

export class Collector {
  readonly #mesh: AskedMesh
  readonly #submission: string
  readonly #onReport: (report: StageReport) => void
  readonly #asked = new Map<PeerId, Promise<void>>()

  constructor(mesh: AskedMesh, submission: string, onReport: (report: StageReport) => void) {
    this.#mesh = mesh
    this.#submission = submission
    this.#onReport = onReport
  }

  /** Asks each peer once. */
  ask(peer: PeerId): void {
    if (this.#asked.has(peer)) return
    this.#asked.set(peer, this.#ask(peer))
  }

  /** Resolves when all have answered, or after the timeout. */
  async done(): Promise<void> {
    await Promise.all(this.#asked.values())
  }

  async #ask(peerId: PeerId): Promise<void> {
    const signal = AbortSignal.timeout(COLLECT_MS)
    const request = { type: 'undelivered', submission: this.#submission } as const
    // No document is the last one, so the answer is read to its end.
    const read = (document: NodeDocument): null => {
      if (document.type === 'undelivered' && !signal.aborted) this.#onReport(document.report)
      return null
    }
    // A peer that has gone keeps its report in its own results, if it has one.
    await askPeer(this.#mesh, { peerId, addrs: [] }, request, signal, read).catch(() => null)
  }
}

/** Peers whose stage this decision cancels: they have reports that it doesn't contain. */
export function stoppedBy(decision: Decision): PeerId[] {
  const { members, sequence } = decision
  if (decision.kind === 'start') return []
  const { excluded, reports } = decision
  if (decision.kind === 'release') return excluded.flatMap(({ peer, reason }) => (reason === 'straggler' ? [peer] : []))
  const gone = excluded.filter(({ reason }) => reason === 'dead' || reason === 'left').map(({ peer }) => peer)
  const told = reports.filter((report) => report.sequence === sequence && isFinal(report)).map(({ peer }) => peer)
  return members.map(({ peer }) => peer).filter((peer) => !gone.includes(peer) && !told.includes(peer))
}
