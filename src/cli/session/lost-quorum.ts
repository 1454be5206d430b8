/** Whether the agents that have told a client of a lost quorum prove that the plan is over for all others too. Pure. */

import { type Member, majorityOf, type PeerId } from '../../barrier/mod.ts'
import type { NodeDocument } from '../control/client-protocol.ts'
import { hasStoppedAlone } from '../control/stop-agents.ts'
import type { Plan } from '../plan/mod.ts'

export class LostQuorum {
  readonly #stages: Plan['stages']
  /** Of the running stage. */
  #sequence = 0
  #members: readonly Member[] = []
  readonly #gaveUp = new Set<PeerId>()
  /** Names of the members that have said goodbye, as a host does that shuts down. */
  #left: readonly string[] = []
  readonly #leaderless = new Set<PeerId>()
  /** These still worked on the running stage after they had lost their leader, so no leader has their report. */
  readonly #unreported = new Set<PeerId>()

  constructor({ stages }: Pick<Plan, 'stages'>) {
    this.#stages = stages
  }

  take(document: NodeDocument, from: PeerId): void {
    switch (document.type) {
      case 'decision':
        if (document.unilateral) return
        this.#sequence = document.decision.sequence + 1
        this.#members = document.decision.members
        this.#leaderless.clear()
        this.#unreported.clear()
        return
      case 'members':
        this.#members = document.members
        return
      case 'alive':
        this.#left = document.leaderless?.missing.flatMap(({ name, reason }) => (reason === 'left' ? name : [])) ?? []
        if (document.leaderless === null) {
          this.#leaderless.delete(from)
          this.#unreported.delete(from)
        } else this.#leaderless.add(from)
        return
      case 'progress': {
        const isAtWork = document.peer === from && document.sequence === this.#sequence && !document.progress.isOver
        if (isAtWork && this.#leaderless.has(from)) this.#unreported.add(from)
        return
      }
      case 'finished':
        if (document.status === 'quorum_lost' || hasStoppedAlone(document)) this.#gaveUp.add(from)
        return
      default:
        return
    }
  }

  /** True if the other members are too few for a decision, or can only decide to abort. */
  get isFinal(): boolean {
    if (this.#members.length === 0) return false
    const others = this.#members.filter(({ peer, name }) => !this.#gaveUp.has(peer) && !this.#left.includes(name))
    if (others.length < majorityOf(this.#members.length)) return true

    const barrier = this.#stages[this.#sequence - 1]?.spec.barrier
    const needsAll = barrier?.policy === 'all_or_nothing' && barrier.rejoinMs === undefined
    return needsAll && this.#members.some(({ peer }) => this.#gaveUp.has(peer) && this.#unreported.has(peer))
  }
}
