/** Tells the agents when the launcher has seen a peer end. A deleted pod or a firewall refuses no connection, so they can't see that. */

import { type AskedMesh, agentsOf, askPeer } from './ask-peers.ts'
import type { PlanView } from './progress.ts'

const TELL_MS = 3000

export class EndedPeers {
  readonly #mesh: AskedMesh
  /** By agent: the peer ID of the process that the launcher has started. A spare host that takes the name later is another one. */
  readonly #started = new Map<string, string>()
  readonly #seen = new Set<string>()
  #lost: ReadonlySet<string> = new Set()
  /** Lost processes that were still running after their loss. Their end proves nothing about their work. */
  #outlived = new Set<string>()
  #isRunning = false

  constructor(mesh: AskedMesh) {
    this.#mesh = mesh
  }

  see({ agents, sequence, stages, end }: Pick<PlanView, 'agents' | 'sequence' | 'stages' | 'end'>): void {
    for (const { name, peer } of agents) {
      if (!this.#seen.has(peer) && !this.#started.has(name)) this.#started.set(name, peer)
      this.#seen.add(peer)
    }
    this.#lost = new Set(agents.flatMap(({ peer, state }) => (state === 'dead' ? peer : [])))
    this.#outlived = new Set([...this.#outlived].filter((peer) => this.#lost.has(peer)))
    this.#isRunning = end === null && sequence <= stages.length
  }

  /** The exit code of this agent's peer has just arrived. If the others had lost it before, it has outlived its last edition. */
  async exited(agent: string): Promise<void> {
    const peer = this.#started.get(agent)
    if (peer === undefined) return

    if (this.#lost.has(peer)) this.#outlived.add(peer)
    else await this.#tell(peer)
  }

  /** The launcher has just found this agent's peer at work on its host. */
  foundWorking(agent: string): void {
    const peer = this.#started.get(agent)
    if (peer !== undefined && this.#lost.has(peer)) this.#outlived.add(peer)
  }

  /** The launcher has found that this agent's peer no longer runs, and has started another one. */
  async replaced(agent: string): Promise<void> {
    const peer = this.#started.get(agent)
    this.#started.delete(agent)
    if (peer !== undefined && !this.#outlived.has(peer)) await this.#tell(peer)
  }

  /** If no agent gets it, the results say that the process may have worked on. */
  async #tell(peer: string): Promise<void> {
    if (!this.#isRunning) return

    const others = agentsOf(this.#mesh).filter(({ connected, peerId }) => connected && peerId !== peer)
    await Promise.allSettled(
      others.map((other) =>
        askPeer(this.#mesh, other, { type: 'ended', peer }, AbortSignal.timeout(TELL_MS), () => null),
      ),
    )
  }
}
