/**
 * While no agent talks to the command, asks the hosts what has become of their peers, and decides when to stop waiting. The mesh
 * can't decide that: through a tunnel, a peer that has ended looks the same as a broken connection.
 */

import { addAbortListener } from 'node:events'
import { abortWaitMs } from '../../../barrier/mod.ts'
import type { PeerState } from './peer-folder.ts'

const TICK_MS = 250
/** The machine was asleep if a tick takes longer. That time counts for no limit. */
const TICK_MAX_MS = 10_000
/** A longer time without a message counts as silence. A followed agent says something every second or two. */
const QUIET_MS = 3000
/** The pause between two looks at a host. It grows by a tenth of the silence. */
const PAUSE_MS = 1000
const PAUSE_MAX_MS = 5000
/** Each look starts a process. At this pace, 1,000 hosts take 16 s, and this machine still has time to hear the agents. */
const LOOKS_PER_TICK = 16
/** Once a host knows how the plan ended, the others have this long to answer, and to complete their files. */
const LAST_HOSTS_MS = 30_000
/** After Ctrl-C, the user waits this long for a host. */
const STOPPING_MS = 8000
export const GIVE_UP_MS = 15 * 60_000

export interface Watched {
  /** Asks its host. Never rejects, and takes a bounded time. */
  look(): Promise<PeerState>
  isRefused(): boolean
  /** It has a plan, but its process hasn't run between the last two looks. */
  isFrozen(): boolean
  stop(): Promise<unknown>
}

/**
 * Why the command stops waiting. Only after `over` has the plan ended: no peer works on it any more. Otherwise a host has `refused` a login,
 * the hosts were `unreachable` or frozen for `GIVE_UP_MS`, or the plan was `not stopped` after Ctrl-C because no working peer answers.
 */
export type WaitEnd = 'over' | 'refused' | 'unreachable' | 'not stopped'

/** What was found since an agent was last heard. All times are by the lookout's `#awakeMs`. */
interface Silence {
  readonly since: number
  /** The last answer of each host. */
  readonly states: Map<Watched, PeerState>
  /** When a peer was last known to work. */
  workingAt: number
  /** The same, without frozen peers. */
  movingAt: number
  /** When a host first knew the end that the group has decided. */
  decidedAt: number | null
}

export class Lookout {
  readonly #peers: readonly Watched[]
  readonly #outcome = Promise.withResolvers<WaitEnd>()
  /** When to look at each peer again; infinite during a look. */
  readonly #dueAt = new Map<Watched, number>()
  #timer: NodeJS.Timeout | undefined
  /** The clock of this class: the time since `start`, without the time that this machine was asleep. */
  #awakeMs = 0
  #silence = silenceSince(0)
  /** When the user asked to stop the plan. */
  #stopAskedAt: number | null = null

  constructor(peers: readonly Watched[]) {
    this.#peers = peers
  }

  /** Resolves to the reason why the command stops waiting. Stays pending while agents are heard. */
  get outcome(): Promise<WaitEnd> {
    return this.#outcome.promise
  }

  get isStarted(): boolean {
    return this.#timer !== undefined
  }

  get isInTouch(): boolean {
    return this.#awakeMs - this.#silence.since < QUIET_MS
  }

  /** Starts to watch for silence. Call it once the plan is accepted. `stop` fires when the user asks to stop the plan. */
  start(stop?: AbortSignal): void {
    if (stop !== undefined) addAbortListener(stop, () => (this.#stopAskedAt ??= this.#awakeMs))

    let tickAt = performance.now()
    this.#timer ??= setInterval(() => {
      const elapsedMs = performance.now() - tickAt
      tickAt += elapsedMs
      this.#awakeMs += elapsedMs > TICK_MAX_MS ? TICK_MS : elapsedMs
      if (!this.isInTouch) this.#tick()
    }, TICK_MS)
  }

  heard(): void {
    this.#silence = silenceSince(this.#awakeMs)
  }

  close(): void {
    clearInterval(this.#timer)
  }

  #tick(): void {
    const outcome = this.#decide()
    if (outcome !== null) {
      this.close()
      this.#outcome.resolve(outcome)
      return
    }

    const dueAt = (peer: Watched): number => this.#dueAt.get(peer) ?? 0
    const due = this.#peers.filter((peer) => dueAt(peer) <= this.#awakeMs).sort((a, b) => dueAt(a) - dueAt(b))
    for (const peer of due.slice(0, LOOKS_PER_TICK)) void this.#look(peer)
  }

  async #look(peer: Watched): Promise<void> {
    const silence = this.#silence
    this.#dueAt.set(peer, Number.POSITIVE_INFINITY)
    const state = await peer.look()

    silence.states.set(peer, state)
    if (state === 'decided') silence.decidedAt ??= this.#awakeMs
    if (state === 'working') silence.workingAt = this.#awakeMs
    if (state === 'working' && !peer.isFrozen()) silence.movingAt = this.#awakeMs
    // After Ctrl-C, hosts stop their peers themselves if the mesh stays silent for longer than an abort can take.
    const isAbortOverdue = this.#stoppingFor(this.#silence.since) >= abortWaitMs(this.#peers.length)
    if (state === 'working' && isAbortOverdue) void peer.stop()

    const pauseMs = Math.min(PAUSE_MAX_MS, PAUSE_MS + (this.#awakeMs - silence.since) / 10)
    this.#dueAt.set(peer, this.#awakeMs + pauseMs)
  }

  #decide(): WaitEnd | null {
    const { states, workingAt, movingAt, decidedAt } = this.#silence
    const found = [...states.values()]
    const isNoneAtWork = states.size === this.#peers.length && !found.includes('working')

    if (isNoneAtWork && !found.includes('unknown')) return 'over'
    if (decidedAt !== null) return this.#awakeMs - decidedAt >= LAST_HOSTS_MS ? 'over' : null
    if (this.#stoppingFor(workingAt) >= STOPPING_MS) return 'not stopped'
    if (isNoneAtWork && this.#peers.some((peer) => peer.isRefused())) return 'refused'
    return this.#awakeMs - movingAt >= GIVE_UP_MS ? 'unreachable' : null
  }

  /** How long the user has been waiting for a stop, counted from `since` at the earliest. */
  #stoppingFor(since: number): number {
    return this.#stopAskedAt === null ? 0 : this.#awakeMs - Math.max(since, this.#stopAskedAt)
  }
}

function silenceSince(since: number): Silence {
  return { since, states: new Map(), workingAt: since, movingAt: since, decidedAt: null }
}
