/** Gives each stage its variant: the number that makes the bytes which it writes differ from those of all other stages and runs. */

import { attemptOf } from '../../../work/attempts.ts'
import { hashNumbers, hashText } from '../../../work/random.ts'
import type { StageContext } from '../../../work/types.ts'

/** Computes the variants of one plan's stages, and remembers those of the stages that this process has run. */
export class StageVariants {
  readonly #planId: string
  /** By sequence. */
  readonly #used = new Map<number, number>()

  constructor(planId: string) {
    this.#planId = planId
  }

  /** Returns the variant for a stage that writes each byte once. It is the same on all agents, and never 0. */
  of(context: StageContext): number {
    const id = attemptOf(context)?.id ?? this.#planId
    return hashNumbers(hashText(id), context.sequence, 0) || 1
  }

  noteEnd(context: StageContext): void {
    this.#used.set(context.sequence, this.of(context))
  }

  /** Returns the variant that a stage has used. Undefined unless this process has run the stage. */
  usedIn(sequence: number): number | undefined {
    return this.#used.get(sequence)
  }
}
