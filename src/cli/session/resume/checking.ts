/** Holds back the decisions of a resumed plan until its agents have checked the storage, so that a refusal leaves no folder. Pure. */

import type { StartDecision } from '../../../barrier/mod.ts'
import { type Decided, firstSequenceOf, inWholeRun, lacksObjects, type Past } from '../../results/mod.ts'

export class ResumeCheck {
  /** Why the plan was aborted before it could go on; null if it wasn't. */
  refusal: string | null = null
  /** The refusal is about objects that are gone. */
  lacksObjects = false
  readonly #past: Past | undefined
  readonly #held: Decided[] = []
  #start: StartDecision | undefined

  /** `past`: in the place of the one that the plan's note has. */
  constructor(past: Past | undefined) {
    this.#past = past
  }

  /** Returns the decisions to record now. Unless the plan was resumed, that is the same one. */
  take(decided: Decided): Decided[] {
    const { decision } = decided
    if (decision.kind === 'start') this.#start = decision
    if (this.#start === undefined) return [decided]

    const first = firstSequenceOf(this.#start.spec)
    this.#held.push(...inWholeRun(this.#start, decided, this.#past))

    const last = this.#held.at(-1)?.decision
    if (last?.kind === 'abort' && decision.sequence < first) this.refusal = last.reason
    if (this.refusal !== null && decision.kind === 'abort') this.lacksObjects = lacksObjects(decision)

    return this.refusal === null && decision.sequence + 1 >= first ? this.#held.splice(0) : []
  }
}
