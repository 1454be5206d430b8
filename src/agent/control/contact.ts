/**
 * Whether the submitter's news of the plan is current. After a sleep or a broken connection, old documents arrive as if they were new,
 * and a command that they start could disturb a later iteration.
 */

import type { PeerId } from '../../barrier/mod.ts'
import { type AskedMesh, askStatus } from './ask-peers.ts'

/** Longer than the change to another peer, and shorter than the 15 s for which agents hold an iteration for a silent submitter. */
const GAP_MS = 8000
const ANSWER_MS = 2000

/** Tracks whether the submitter's news of the plan is current, or may be old after a sleep or a broken connection. */
export class Contact {
  readonly #mesh: AskedMesh
  #peerId: PeerId | null = null
  /** By the wall clock, because the monotonic one stands still while the machine sleeps. */
  #heardAt = Date.now()
  #hadGap = false

  constructor(mesh: AskedMesh) {
    this.#mesh = mesh
  }

  /** False from a gap on, until `confirm` finds that the submitter has caught up. */
  get isCurrent(): boolean {
    return !this.#hadGap && Date.now() - this.#heardAt < GAP_MS
  }

  heard(from: PeerId): void {
    this.#hadGap = !this.isCurrent
    this.#heardAt = Date.now()
    this.#peerId = from
  }

  /** Asks the followed peer whether it still works on the iteration with this sequence. */
  async confirm(sequence: number): Promise<'yes' | 'no' | 'unknown'> {
    if (this.#peerId === null) return 'unknown'
    const peer = { peerId: this.#peerId, addrs: [] }
    const askedAt = Date.now()
    const status = await askStatus(this.#mesh, peer, ANSWER_MS)

    // Without a leader, it can't know whether the others have gone on.
    if (status === null || status.core.leaderless !== null) return 'unknown'
    if (status.core.plan === null || status.core.sequence !== sequence) return 'no'
    // The machine has slept since the question, so the answer may be old.
    if (Date.now() - askedAt > ANSWER_MS) return 'unknown'

    this.#hadGap = false
    this.#heardAt = Date.now()
    return status.work?.sequence === sequence && status.work.progress.isOver === true ? 'no' : 'yes'
  }
}
