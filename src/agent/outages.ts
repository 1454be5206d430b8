/** When this agent was cut off from the others, for the results of its stages. */

import type { CoreStatus } from '../barrier/mod.ts'
import type { MeshEvent } from '../mesh/mod.ts'
import type { Outage } from '../results/mod.ts'

/** If only the leader was lost, there is a new one much earlier. */
const LEADERLESS_MS_MIN = 1000

interface Loss {
  /** The last message before the leader was lost, and when the loss was noticed. */
  readonly heardAt: number
  readonly at: number
  /** The leader, if its connection was closed. */
  readonly closed: string | null
}

export class Outages {
  readonly #now: () => number
  /** Null while there is a leader. */
  #lost: Loss | null = null
  #ended: Outage[] = []
  #decidedAt = 0

  constructor(now: () => number) {
    this.#now = now
  }

  /** `status`: after the event. */
  note(event: MeshEvent, status: () => CoreStatus): void {
    const at = this.#now()
    if (event.type === 'decided') this.#decidedAt = at
    if (event.type === 'leader_lost') this.#lost ??= this.#lossOf(event.ballot.peer, status(), at)
    const lost = this.#lost
    if (event.type !== 'leader_elected' || lost === null) return
    this.#lost = null
    // A leader that stays disconnected has died. That isn't an outage of this agent, even if the election takes seconds.
    const hasDied = lost.closed !== null && !isConnected(status(), lost.closed)
    if (!hasDied && at - lost.at >= LEADERLESS_MS_MIN) this.#ended.push({ from: lost.heardAt, until: at })
  }

  #lossOf(leader: string, status: CoreStatus, at: number): Loss {
    // Members may not have spoken with each other for long, but a decision shows that the majority was in reach.
    const heardAt = Math.max(this.#decidedAt, at - silenceOfMost(status))
    return { heardAt, at, closed: isConnected(status, leader) ? null : leader }
  }

  /** Those that `take` would give now. */
  soFar(): readonly Outage[] {
    return this.#ended
  }

  /** Those that have ended since the last call. */
  take(): readonly Outage[] {
    const ended = this.#ended
    this.#ended = []
    return ended
  }
}

function isConnected({ self, peers }: CoreStatus, peer: string): boolean {
  return peer === self.peer || peers.some(({ member, connected }) => member.peer === peer && connected)
}

/** How long ago this peer last heard enough members for a majority, ms. */
function silenceOfMost({ self, members, peers }: CoreStatus): number {
  const silences = members.flatMap(({ peer }) => {
    if (peer === self.peer) return []
    return [peers.find(({ member }) => member.peer === peer)?.lastHeardMs ?? 0]
  })
  return silences.sort((a, b) => a - b)[Math.floor(members.length / 2) - 1] ?? 0
}
