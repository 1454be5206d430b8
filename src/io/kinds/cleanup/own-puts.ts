/** Recognizes objects that puts of this run created, and shares them among the agents and threads of a cleanup. */

import type { LaneContext } from '../../lanes/lane.ts'
import { type PutNames, putNames } from '../../shared/objects/collections.ts'
import { type Seat, seatAmong } from '../../shared/objects/shares.ts'
import { hashText } from '../../shared/random.ts'
import type { CleanupWork } from '../../shared/types.ts'

export class OwnPuts {
  readonly #work: CleanupWork
  readonly #names: PutNames
  /** This agent's position among those that see the same puts. */
  readonly #seat: Seat
  /** How the names of other agents' puts start. These agents delete them. */
  readonly #othersTags: readonly string[]
  readonly #threads: number
  readonly #thread: number

  constructor({ job, seat }: Pick<LaneContext, 'job' | 'seat'>, work: CleanupWork) {
    const { context, threads } = job
    this.#work = work
    this.#names = putNames(context, context.agent)
    this.#seat = seatAmong(work.putSharers, context)
    const sharers = work.putSharers ?? context.agents
    const others = context.agents.filter((agent) => agent !== context.agent && sharers.includes(agent))
    this.#othersTags = others.map((agent) => putNames(context, agent).agentTag)
    this.#threads = threads
    this.#thread = seat.index % threads
  }

  /** Whether any agent has put it, in any plan of the run. `prefix`: what the plan's names of puts start with. */
  includes(name: string, prefix: string): boolean {
    return name.startsWith(prefix) && name.startsWith(this.#names.runTag, prefix.length)
  }

  /** True for this thread's share of the agent's own puts, and of those of lost agents. */
  isOurs(name: string, prefix: string): boolean {
    if (!this.includes(name, prefix) || hashText(name) % this.#threads !== this.#thread) return false
    if (name.startsWith(this.#names.agentTag, prefix.length)) return true
    if (this.#othersTags.some((tag) => name.startsWith(tag, prefix.length))) return false
    // Not the hash that selects the thread: agents may have different numbers of threads.
    return this.#work.sharing === 'isolated' || hashText(name, 1) % this.#seat.agents === this.#seat.agentIndex
  }
}
