/** When this agent was cut off from the others, for the results of its stages. */

import { type CoreStatus, majorityOf } from '../barrier/mod.ts'
import type { MeshEvent } from '../mesh/mod.ts'
import type { Outage } from '../results/mod.ts'

/** If only the leader was lost, there is a new one much earlier. */
const LEADERLESS_MS_MIN = 1000

/** Agents that reach each other elect a leader within this time, also on slow links. */
const ELECTION_MS_MAX = 10_000

interface Loss {
  /** The last message before the leader was lost, and when the loss was noticed. */
  readonly heardAt: number
  readonly at: number
  readonly leader: string
  readonly wasClosed: boolean
}

/** Records the times in which this agent was cut off from the other agents. The loss of the leader alone doesn't count. */
export class Outages {
  readonly #now: () => number
  /** Null while there is a leader. */
  #lost: Loss | null = null
  #ended: Outage[] = []
  #decidedAt = 0

  constructor(now: () => number) {
    this.#now = now
  }

  /** Follows the losses and elections of leaders, and records an outage when it ends. `status` gives the state after the event. */
  note(event: MeshEvent, status: () => CoreStatus): void {
    const at = this.#now()
    if (event.type === 'decided') this.#decidedAt = at
    if (event.type === 'leader_lost') this.#lost ??= this.#lossOf(event.ballot.peer, status(), at)
    const lost = this.#lost
    if (event.type !== 'leader_elected' || lost === null) return
    this.#lost = null
    // An agent that goes on alone has elected itself. It hasn't come back, and the others may all have died.
    if (status().unilateral) return

    const isOutage =
      at - lost.at >= LEADERLESS_MS_MIN && !hasLeaderFailed(lost, status(), at) && !wereOthersPaused(lost, status(), at)
    if (isOutage) this.#ended.push({ from: lost.heardAt, until: at })
  }

  #lossOf(leader: string, status: CoreStatus, at: number): Loss {
    // Members may not have spoken with each other for long, but a decision shows that the majority was in reach. So does the last
    // heartbeat of a leader that has fallen silent.
    const ofLeader = silenceOf(status, leader)
    const heartbeatAt = ofLeader < LEADERLESS_MS_MIN ? 0 : at - ofLeader
    const heardAt = Math.max(this.#decidedAt, heartbeatAt, at - silenceOfMost(status))
    return { heardAt, at, leader, wasClosed: !isConnected(status, leader) }
  }

  /** Returns the outages that `take` would return, but keeps them. */
  soFar(): readonly Outage[] {
    return this.#ended
  }

  /** Returns the outages that have ended since the last call. */
  take(): readonly Outage[] {
    const ended = this.#ended
    this.#ended = []
    return ended
  }
}

/** A leader that stays disconnected has died, and one that stays silent is cut off itself. Neither is an outage of this agent. */
function hasLeaderFailed({ leader, wasClosed, at }: Loss, status: CoreStatus, now: number): boolean {
  if (wasClosed && !isConnected(status, leader)) return true
  return now - at < Math.min(ELECTION_MS_MAX, silenceOf(status, leader))
}

/** The members that say that they were suspended at the loss explain it, if the others are too few for a leader. */
function wereOthersPaused({ at }: Loss, status: CoreStatus, now: number): boolean {
  const lostMs = now - at
  const paused = new Set(
    status.peers.flatMap(({ member, pause }) =>
      pause !== undefined && pause.fromMs >= lostMs && pause.untilMs <= lostMs ? member.peer : [],
    ),
  )
  const { members } = status
  const awake = members.filter(({ peer }) => isConnected(status, peer) && !paused.has(peer))
  return members.some(({ peer }) => paused.has(peer)) && awake.length < majorityOf(members.length)
}

/** In ms. 0 for this peer, and for one that it has never met. */
function silenceOf({ peers }: CoreStatus, peer: string): number {
  return peers.find(({ member }) => member.peer === peer)?.lastHeardMs ?? 0
}

function isConnected({ self, peers }: CoreStatus, peer: string): boolean {
  return peer === self.peer || peers.some(({ member, connected }) => member.peer === peer && connected)
}

/** How long ago this peer last heard enough members for a majority, ms. */
function silenceOfMost(status: CoreStatus): number {
  const { self, members } = status
  const silences = members.flatMap(({ peer }) => (peer === self.peer ? [] : silenceOf(status, peer)))
  return silences.sort((a, b) => a - b)[Math.floor(members.length / 2) - 1] ?? 0
}
