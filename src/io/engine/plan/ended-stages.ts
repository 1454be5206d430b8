/**
 * Follows the stages that have ended, until the inventory contains them.
 *
 * An agent arms the next stage before the barrier has brought the reports of the others. So it guesses that they have done what it has done
 * itself, and checks that guess when the barrier is released.
 */

import { isDeepStrictEqual } from 'node:util'
import { type Outcome, type Receipt, receiptOf } from '../../../work/inventory/effects.ts'
import type { StageContext, StageResult, StageWork } from '../../../work/types.ts'

export interface WorkInContext {
  readonly work: StageWork
  /** With the members that began the stage. */
  readonly context: StageContext
}

/** A stage whose barrier was released. */
export interface ReleasedStage extends WorkInContext {
  /** By agent. One that has none was lost or late. */
  readonly receipts: ReadonlyMap<string, Receipt>
  /** See `Outcome`. */
  readonly lostTotals?: Outcome['lostTotals']
  /** The members that were still working at the release. */
  readonly late: readonly string[]
}

/**
 * Returns a stage once its barrier is released, and is then not asked for it again. Undefined while the barrier is open, and null if the
 * stage was left out.
 */
export type Released = (sequence: number) => ReleasedStage | null | undefined

/**
 * The last stage that this process has run.
 * - `settled`: its reports have replaced the guess, or there is no such stage.
 * - `ended`: no stage has been armed since.
 * - `guessed`: the next stage was armed with the guess.
 */
type LastStage = { readonly state: 'settled' } | { readonly state: 'ended' | 'guessed'; readonly guess: ReleasedStage }

/** Queues the released stages that the inventory lacks, and keeps the guess for the stage that isn't released yet. */
export class EndedStages {
  readonly #released: Released
  /** The sequence of the last barrier whose release is known. */
  #releasedUpTo = 0
  readonly #queue: ReleasedStage[] = []
  #last: LastStage = { state: 'settled' }

  constructor(released: Released) {
    this.#released = released
  }

  /** The oldest released stage that the inventory lacks. */
  get oldest(): ReleasedStage | undefined {
    return this.#queue[0]
  }

  dropOldest(): void {
    this.#queue.shift()
  }

  /** Queues the stages before `next` whose barriers were released since the last call. */
  takeReleases(next: StageContext): void {
    while (this.#releasedUpTo + 1 < next.sequence) {
      const stage = this.#released(this.#releasedUpTo + 1)
      if (stage === undefined) return

      this.#releasedUpTo++
      if (stage !== null) this.#queue.push(stage)
    }
  }

  noteOwnEnd(stage: WorkInContext, result: StageResult): void {
    this.#last = { state: 'ended', guess: asIfAllAlike(stage, receiptOf(result)) }
  }

  /** Returns the guess with which the next stage is armed. Null if none is needed, because the reports have arrived. */
  useGuess(): ReleasedStage | null {
    if (this.#last.state === 'settled') return null

    const { guess } = this.#last
    if (guess.context.sequence <= this.#releasedUpTo) {
      this.#last = { state: 'settled' }
      return null
    }
    this.#last = { state: 'guessed', guess }
    return guess
  }

  /** Tells whether a queued stage has something that the last answer of `useGuess` didn't foresee. */
  hasSurprise(): boolean {
    const last = this.#last
    return this.#queue.some((stage) => last.state !== 'guessed' || !isAsGuessed(stage, last.guess))
  }
}

/** Returns the release that a stage would have if all its agents had done what this one has. */
function asIfAllAlike({ work, context }: WorkInContext, own: Receipt): ReleasedStage {
  // The markers that this agent has seen prove nothing about the storage of the others.
  const { sees: _, ...forInventory } = own.forInventory ?? {}
  const receipt = { ...own, forInventory }
  const receipts = new Map(context.agents.map((agent) => [agent, receipt]))
  return { work, context, receipts, late: [] }
}

function isAsGuessed(stage: ReleasedStage, guess: ReleasedStage): boolean {
  if (stage.context.sequence !== guess.context.sequence) return false
  if (stage.late.length > 0) return false
  return isDeepStrictEqual(withoutTotals(stage), withoutTotals(guess))
}

/** Returns the receipts without their totals, which differ after each timed stage. Only listings need those, and they wait for the reports. */
function withoutTotals({ receipts }: ReleasedStage): Map<string, unknown> {
  const comparable = new Map<string, unknown>()
  for (const [agent, receipt] of receipts) {
    const forInventory = { ...receipt.forInventory, totals: null }
    comparable.set(agent, { ...receipt, forInventory })
  }
  return comparable
}
