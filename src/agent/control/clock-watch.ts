/** Compares a command's wall clock with that of an agent, so that it can turn its own times into the plan's, and back. */

import type { RunSummary } from '../../criteria/mod.ts'
import type { PeerInfo } from '../../mesh/mod.ts'
import type { ClockComparison } from '../../results/mod.ts'
import { Scope } from '../../shared/system/scope.ts'
import { type AskedMesh, agentsOf, askPeer } from './ask-peers.ts'
import type { NodeDocument } from './client-protocol.ts'

/** The clocks of two hosts drift apart. */
const COMPARE_EVERY_MS = 15_000
const JUMP_MS = 100
const RETRY_MS = 1000
const ANSWER_MS = 3000
/** The fastest round trip counts. */
const ROUND_TRIPS = 3
/** Smaller changes don't matter for rows of a second. */
const SAME_MS = 5
/** One answer is enough, but some agents may be cut off. */
const ASKED_MAX = 8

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
  /** The wall clock minus `performance.now()` at the last comparison. It changes if the clock is set, or the machine sleeps. */
  #wallAheadMs = 0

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

  /** Compares the clocks again if that is due, if the wall clock has jumped, or if the command now follows another agent: the earlier one may be lost. */
  heard(from: PeerInfo): void {
    const wallAheadMs = Date.now() - performance.now()
    const isDue = performance.now() >= this.#dueAt || Math.abs(wallAheadMs - this.#wallAheadMs) > JUMP_MS
    if (this.#isComparing || (from.peerId === this.#followed && !isDue)) return

    const isMember = ({ name }: PeerInfo): boolean => this.#members.has(name)
    const peer = isMember(from) ? from : agentsOf(this.#mesh).find((one) => isMember(one) && one.connected)
    if (peer === undefined) return

    this.#followed = from.peerId
    this.#wallAheadMs = wallAheadMs
    this.#isComparing = true
    this.settled = this.#compare(peer)
  }

  async #compare(peer: PeerInfo): Promise<void> {
    let best: Measured | null = null
    for (let trips = 0; trips < ROUND_TRIPS; trips++) {
      // It is tried again soon. Without any comparison, the results say that the rows have no place.
      const measured = await compareClock(this.#mesh, peer).catch(() => null)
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

  close(): void {
    this.#members = new Set()
  }
}

/**
 * Asks the agents of a plan for the time, and returns the plan's clock minus this machine's wall clock, ms. Null if none of them answers.
 * It asks now, because the machine may have slept since the plan began.
 */
export async function planAheadMs(mesh: AskedMesh, { stages }: Pick<RunSummary, 'stages'>): Promise<number | null> {
  const compared = stages.flatMap(({ agents }) => agents).filter(({ isOffsetUnknown }) => isOffsetUnknown !== true)
  const offsets = new Map(compared.map(({ name, offsetMs }) => [name, offsetMs]))
  const peers = agentsOf(mesh).filter(({ name, connected }) => connected && offsets.has(name))
  using done = new Scope()

  const ask = async (peer: PeerInfo): Promise<number> => {
    const measured = await compareClock(mesh, peer, done.signal)
    if (measured === null) throw new Error(`${peer.name} didn't tell its time`)
    return measured.offsetMs + (offsets.get(peer.name) as number)
  }
  return await Promise.any(peers.slice(0, ASKED_MAX).map(ask)).catch(() => null)
}

/** Makes one round trip to an agent. Null if it doesn't answer in time. */
async function compareClock(mesh: AskedMesh, peer: PeerInfo, ...signals: AbortSignal[]): Promise<Measured | null> {
  const askedAt = Date.now()
  const read = (answer: NodeDocument): Measured | null => {
    const at = Date.now()
    // Otherwise the wall clock was set meanwhile, or the machine has slept.
    if (answer.type !== 'clock' || at < askedAt || at > askedAt + ANSWER_MS) return null

    const errorMs = Math.ceil((at - askedAt) / 2) + 1
    const offsetMs = Math.round(answer.now - (askedAt + at) / 2)
    // Most clocks are synchronized more precisely than this can measure.
    const { leaderOffsetMs } = answer
    return { at, agent: peer.name, offsetMs: Math.abs(offsetMs) <= errorMs ? 0 : offsetMs, errorMs, leaderOffsetMs }
  }
  const signal = AbortSignal.any([AbortSignal.timeout(ANSWER_MS), ...signals])
  return await askPeer(mesh, peer, { type: 'clock' }, signal, read)
}

/** Whether a comparison is with another agent, or rules out the offset of the last one. */
function isNews(fresh: ClockComparison, last: ClockComparison): boolean {
  return fresh.agent !== last.agent || Math.abs(fresh.offsetMs - last.offsetMs) > fresh.errorMs + SAME_MS
}
