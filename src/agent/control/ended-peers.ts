/** Tells the agents when the launcher has seen a peer end. A deleted pod or a firewall refuses no connection, so they can't see that. */

import { type AskedMesh, agentsOf, askPeer } from './ask-peers.ts'
import type { PlanView } from './progress.ts'

const TELL_MS = 3000

/** Tracks the peers that a launcher has started, and tells the other agents when one of them has ended during a plan. */
export class EndedPeers {
  readonly #mesh: AskedMesh
  /** By agent: the peer ID of the process that the launcher has started. A spare host that takes the name later is another one. */
  readonly #started = new Map<string, string>()
  readonly #seen = new Set<string>()
  /** By peer ID: when the launcher saw it exit. The agents compare that with its last sign of life. */
  readonly #exitedAt = new Map<string, number>()
  #isRunning = false

  constructor(mesh: AskedMesh) {
    this.#mesh = mesh
  }

  /** Learns from a view of the plan which peer each agent is, and whether the plan still runs. */
  see({ agents, sequence, stages, end }: Pick<PlanView, 'agents' | 'sequence' | 'stages' | 'end'>): void {
    for (const { name, peer } of agents) {
      if (!this.#seen.has(peer) && !this.#started.has(name)) this.#started.set(name, peer)
      this.#seen.add(peer)
    }
    this.#isRunning = end === null && sequence <= stages.length
  }

  /** False before the plan's start and after its end, when nobody needs to be told. */
  get isRunning(): boolean {
    return this.#isRunning
  }

  /** Tells the other agents that this agent's peer has ended. `at`: when its connection to the launcher ended, by `performance.now()`. */
  async exited(agent: string, at = performance.now()): Promise<void> {
    const peer = this.#started.get(agent)
    if (peer === undefined) return

    this.#exitedAt.set(peer, at)
    await this.#tell(peer)
  }

  /**
   * Notes that the launcher has started another process for this agent. `hasEnded`: the host itself has said that the former one no longer
   * runs, and the other agents are told so. A scheduler's word isn't enough.
   */
  async replaced(agent: string, hasEnded: boolean): Promise<void> {
    const peer = this.#started.get(agent)
    this.#started.delete(agent)
    if (peer !== undefined && hasEnded) await this.#tell(peer)
  }

  /** If no agent gets it, the results say that the process may have worked on. */
  async #tell(peer: string): Promise<void> {
    if (!this.#isRunning) return

    const exitedAt = this.#exitedAt.get(peer)
    const msAgo = exitedAt === undefined ? undefined : performance.now() - exitedAt
    const others = agentsOf(this.#mesh).filter(({ connected, peerId }) => connected && peerId !== peer)
    await Promise.allSettled(
      others.map((other) =>
        askPeer(this.#mesh, other, { type: 'ended', peer, msAgo }, AbortSignal.timeout(TELL_MS), () => null),
      ),
    )
  }
}
