/** Compares a command's wall clock with that of an agent, so that what the command has seen itself gets its place among the agents' rows. */

import type { PeerInfo } from '../../mesh/mod.ts'
import type { ClockComparison } from '../../results/mod.ts'
import { type AskedMesh, agentsOf, askPeer } from './ask-peers.ts'
import type { NodeDocument } from './client-protocol.ts'

/** A wall clock may be set at any time. */
const COMPARE_EVERY_MS = 15_000
const RETRY_MS = 1000
const ANSWER_MS = 3000
/** The fastest round trip counts. */
const ROUND_TRIPS = 3
/** Smaller changes don't matter for rows of a second. */
const SAME_MS = 5

interface Measured extends ClockComparison {
  /** The leader's clock minus the agent's. Null if the agent doesn't know it. */
  readonly leaderOffsetMs: number | null
}

/** Keeps a comparison up to date while a command follows a plan. */
export class ClockWatch {
  /** The leader's clock minus this one, ms. Null while it is unknown. */
  leaderAheadMs: number | null = null
  /** Resolves when no comparison is under way. Never rejects. */
  settled: Promise<void> = Promise.resolve()
  readonly #mesh: AskedMesh
  readonly #onChange: (comparison: ClockComparison) => void
  /** Only the members of the plan have their clocks in its results. */
  #members: ReadonlySet<string> = new Set()
  #last: ClockComparison | null = null
  #followed: string | null = null
  #isComparing = false
  /** By `performance.now()`. */
  #dueAt = 0

  /** `onChange` gets the first comparison, and each that says something new. */
  constructor(mesh: AskedMesh, onChange: (comparison: ClockComparison) => void) {
    this.#mesh = mesh
    this.#onChange = onChange
  }

  /** Makes the first comparison. Resolves when it has succeeded or failed. */
  async begin(members: readonly { readonly name: string }[], from: PeerInfo): Promise<void> {
    this.#members = new Set(members.map(({ name }) => name))
    this.heard(from)
    await this.settled
  }

  /** Compares the clocks again if that is due, or if the command now follows another agent: the earlier one may be lost. */
  heard(from: PeerInfo): void {
    if (this.#isComparing || (from.peerId === this.#followed && performance.now() < this.#dueAt)) return

    const isMember = ({ name }: PeerInfo): boolean => this.#members.has(name)
    const peer = isMember(from) ? from : agentsOf(this.#mesh).find((one) => isMember(one) && one.connected)
    if (peer === undefined) return

    this.#followed = from.peerId
    this.#isComparing = true
    this.settled = this.#compare(peer)
  }

  async #compare(peer: PeerInfo): Promise<void> {
    let best: Measured | null = null
    for (let trips = 0; trips < ROUND_TRIPS; trips++) {
      // It is tried again soon. Without any comparison, the results say that the rows have no place.
      const measured = await this.#ask(peer).catch(() => null)
      if (measured === null) break
      if (best === null || measured.errorMs < best.errorMs) best = measured
    }

    this.#isComparing = false
    this.#dueAt = performance.now() + (best === null ? RETRY_MS : COMPARE_EVERY_MS)
    if (best === null) return

    const { leaderOffsetMs, ...comparison } = best
    if (this.#last === null || isNews(comparison, this.#last)) {
      this.#last = comparison
      this.#onChange(comparison)
    }
    if (leaderOffsetMs !== null) this.leaderAheadMs = Math.round(this.#last.offsetMs + leaderOffsetMs)
  }

  async #ask(peer: PeerInfo): Promise<Measured | null> {
    const askedAt = Date.now()
    const read = (answer: NodeDocument): Measured | null => {
      const at = Date.now()
      if (answer.type !== 'clock' || at < askedAt) return null

      const errorMs = Math.ceil((at - askedAt) / 2) + 1
      const offsetMs = Math.round(answer.now - (askedAt + at) / 2)
      // Most clocks are synchronized more precisely than this can measure.
      const { leaderOffsetMs } = answer
      return { at, agent: peer.name, offsetMs: Math.abs(offsetMs) <= errorMs ? 0 : offsetMs, errorMs, leaderOffsetMs }
    }
    return await askPeer(this.#mesh, peer, { type: 'clock' }, AbortSignal.timeout(ANSWER_MS), read)
  }

  close(): void {
    this.#members = new Set()
  }
}

/** Whether a comparison is with another agent, or rules out the offset of the last one. */
function isNews(fresh: ClockComparison, last: ClockComparison): boolean {
  return fresh.agent !== last.agent || Math.abs(fresh.offsetMs - last.offsetMs) > fresh.errorMs + SAME_MS
}
