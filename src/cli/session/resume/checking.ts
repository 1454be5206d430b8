/** Holds back the decisions of a resumed plan until its agents have checked the storage, so that a refusal leaves no folder. Pure. */

import { describeEnding, type StartDecision } from '../../../barrier/mod.ts'
import { codesIn, type Decided, firstSequenceOf, inWholeRun, type Past } from '../../../results/mod.ts'
import { REFUSALS } from './refusals.ts'

/** Holds back the decisions of a resumed plan until its agents have accepted the storage, and keeps their reason if they refuse it. */
export class ResumeCheck {
  /** Why the plan was aborted before it could go on; null if it wasn't. */
  refusal: string | null = null
  /** With which the agents of an aborted plan have failed. */
  #codes: readonly string[] = []
  readonly #past: Past | undefined
  readonly #held: Decided[] = []
  #start: StartDecision | undefined

  /** `past`: in the place of the one that the plan's note has. */
  constructor(past: Past | undefined) {
    this.#past = past
  }

  /** The refusal is about objects that are gone. On other storage, a cleanup would find nothing of the run. */
  get lacksObjects(): boolean {
    const isGone = this.#codes.includes('OBJECTS_GONE') || this.#codes.includes('NOT_RESTORABLE')
    return isGone && !this.#codes.includes('OTHER_STORAGE')
  }

  /** Undefined unless the agents' reason has an exit code of its own. A plan that goes on at stage 1 is refused in that stage. */
  get exit(): number | undefined {
    return this.#codes.some((code) => REFUSALS.includes(code)) ? 2 : undefined
  }

  /** Returns the decisions to record now. Unless the plan was resumed, that is the same one. */
  take(decided: Decided): Decided[] {
    const { decision } = decided
    if (decision.kind === 'start') this.#start = decision
    if (this.#start === undefined) return [decided]

    const first = firstSequenceOf(this.#start.spec)
    this.#held.push(...inWholeRun(this.#start, decided, this.#past))

    const last = this.#held.at(-1)?.decision
    if (last?.kind === 'abort' && decision.sequence < first) this.refusal = describeEnding(last.ending)
    if (decision.kind === 'abort' && decision.sequence <= first) this.#codes = codesIn(decision)

    return this.refusal === null && decision.sequence + 1 >= first ? this.#held.splice(0) : []
  }
}
