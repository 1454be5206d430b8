/** When this agent was cut off from the others, for the results of its stages. */

import type { CoreStatus } from '../../barrier/mod.ts'
import type { MeshEvent } from '../../mesh/mod.ts'
import type { Outage } from '../results/mod.ts'

/** If only the leader was lost, there is a new one much earlier. */
const LEADERLESS_MS_MIN = 1000

export class Outages {
  readonly #now: () => number
  /** The last message before the leader was lost, and when the loss was noticed; null while there is a leader. */
  #lost: { readonly heardAt: number; readonly at: number } | null = null
  #ended: Outage[] = []
  #decidedAt = 0

  constructor(now: () => number) {
    this.#now = now
  }

  /** `status`: after the event. */
  note({ type }: MeshEvent, status: () => CoreStatus): void {
    const at = this.#now()
    if (type === 'decided') this.#decidedAt = at
    // Members may not have spoken with each other for long, but a decision shows that the majority was in reach.
    if (type === 'leader_lost') this.#lost ??= { heardAt: Math.max(this.#decidedAt, at - silenceOfMost(status())), at }
    if (type !== 'leader_elected' || this.#lost === null) return
    if (at - this.#lost.at >= LEADERLESS_MS_MIN) this.#ended.push({ from: this.#lost.heardAt, until: at })
    this.#lost = null
  }

  /** Those that have ended since the last call. */
  take(): readonly Outage[] {
    const ended = this.#ended
    this.#ended = []
    return ended
  }
}

/** How long ago this peer last heard enough members for a majority, ms. */
function silenceOfMost({ self, members, peers }: CoreStatus): number {
  const silences = members.flatMap(({ peer }) => {
    if (peer === self.peer) return []
    return [peers.find(({ member }) => member.peer === peer)?.lastHeardMs ?? 0]
  })
  return silences.sort((a, b) => a - b)[Math.floor(members.length / 2) - 1] ?? 0
}
