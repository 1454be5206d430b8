/** Shares the objects that this run has put among the agents and threads of a cleanup. */

import type { LaneContext } from '../../lanes/lane.ts'
import { putNames } from '../../shared/objects/collections.ts'
import { type Seat, seatAmong } from '../../shared/objects/shares.ts'
import { hashText } from '../../shared/random.ts'
import type { CleanupWork } from '../../shared/types.ts'

export class PutShare {
  readonly #work: CleanupWork
  /** How the names of this agent's puts start. */
  readonly #ownTag: string
  /** This agent's position among those that see the same puts. */
  readonly #seat: Seat
  /** How the names of other agents' puts start. These agents delete them. */
  readonly #othersTags: readonly string[]
  readonly #threads: number
  readonly #thread: number

  constructor({ job, seat }: Pick<LaneContext, 'job' | 'seat'>, work: CleanupWork) {
    const { context, threads } = job
    this.#work = work
    this.#ownTag = putNames(context, context.agent).agentTag
    this.#seat = seatAmong(work.putSharers, context)
    const sharers = work.putSharers ?? context.agents
    const others = context.agents.filter((agent) => agent !== context.agent && sharers.includes(agent))
    this.#othersTags = others.map((agent) => putNames(context, agent).agentTag)
    this.#threads = threads
    this.#thread = seat.index % threads
  }

  /** True for this thread's share of the agent's own puts, and of those of lost agents. `prefix` comes before the tags in `name`. */
  includes(name: string, prefix: string): boolean {
    if (hashText(name) % this.#threads !== this.#thread) return false
    if (name.startsWith(this.#ownTag, prefix.length)) return true
    if (this.#othersTags.some((tag) => name.startsWith(tag, prefix.length))) return false
    // Not the hash that selects the thread: agents may have different numbers of threads.
    return this.#work.sharing === 'isolated' || hashText(name, 1) % this.#seat.agents === this.#seat.agentIndex
  }
}
