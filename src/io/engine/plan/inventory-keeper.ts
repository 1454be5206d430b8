/**
 * Keeps an agent's inventory (which objects exist) from stage to stage. It adds each stage with the reports that its barrier has released,
 * so all agents get the same inventory, and so does a process that comes back.
 */

import { crewOf } from '../../../work/crew.ts'
import { afterStage } from '../../../work/inventory/after.ts'
import type { Break } from '../../../work/inventory/damage.ts'
import type { Effects, Outcome } from '../../../work/inventory/effects.ts'
import type { Interruption, StageEffects } from '../../../work/inventory/interruption.ts'
import type { Inventory } from '../../../work/inventory/inventory.ts'
import { mayRewrite, withoutVariants } from '../../../work/inventory/rewrites.ts'
import { ONLY_FINISHED } from '../../../work/inventory/twins.ts'
import type { StageContext, StageResult, StageWork } from '../../../work/types.ts'
import { areFew, compute, type Threads } from '../tasks/run-task.ts'
import { EndedStages, type Released, type ReleasedStage, type WorkInContext } from './ended-stages.ts'
import type { Surroundings } from './kept-listings.ts'
import type { StageVariants } from './stage-variants.ts'

/** What the inventory needs to know about the plan. */
export interface InventoryOptions {
  /** The work of each sequence from 1 on. Unlike `works`, it includes stages that may be left out. */
  readonly stages: readonly StageWork[]
  /** The commands and targets of the whole plan. */
  readonly surroundings: Surroundings
  /** What exists before the first stage. */
  readonly inventory: Inventory
  /** How the earlier attempts of a resumed plan have ended, in order. Empty for any other plan. */
  readonly interruptions: readonly Interruption<WorkInContext>[]
  readonly released: Released
}

interface Host extends Threads {
  readonly variants: StageVariants
  effectsOf(work: StageWork): Effects
}

export class InventoryKeeper {
  /** The last interruption, with the inventories around it. Only in a resumed plan, once `before` has been called for its first stage. */
  lastBreak: Break | undefined
  readonly #host: Host
  readonly #options: InventoryOptions
  /** It only contains released stages, and never a guess. */
  #inventory: Inventory
  readonly #ended: EndedStages
  /** The interruptions that the inventory doesn't contain yet. */
  readonly #interruptions: Interruption<WorkInContext>[]
  /** The sequences of the stages that this process has finished for its predecessor. */
  readonly #madeUp = new Set<number>()
  /** The sequence of the plan's last stage that may rewrite objects; 0 if none does. It is computed when it is first needed. */
  #lastRewrite: number | undefined

  constructor(host: Host, options: InventoryOptions) {
    this.#host = host
    this.#options = options
    this.#inventory = options.inventory
    this.#ended = new EndedStages(options.released)
    this.#interruptions = [...options.interruptions]
  }

  noteEnd(work: StageWork, context: StageContext, result: StageResult): void {
    this.#ended.noteOwnEnd({ work, context }, result)
  }

  noteMadeUp({ sequence }: StageContext): void {
    this.#madeUp.add(sequence)
  }

  /**
   * Returns the inventory at the start of a stage. Until the barrier before it is released, this is a guess: that the other agents have done
   * what this one has. The pool must have no job.
   */
  async before(context: StageContext): Promise<Inventory> {
    await this.#addReleasedBefore(context)
    // A make-up divides the objects as its stage did.
    if (context.makeUp !== undefined) return this.#inventory

    const guess = this.#ended.useGuess()
    const inventory = guess === null ? this.#inventory : await this.#after(guess)
    return this.#mayMeetRewrites(context) ? withoutVariants(inventory) : inventory
  }

  /** Tells whether the reports have shown since the last call of `before` that its guess was wrong. */
  hasGuessedWrong(context: StageContext): boolean {
    this.#ended.takeReleases(context)
    return this.#ended.hasSurprise()
  }

  /** Adds the released stages and the interruptions before the `next` stage, in the order in which they happened. */
  async #addReleasedBefore(next: StageContext): Promise<void> {
    this.#ended.takeReleases(next)
    while (this.#ended.oldest !== undefined) {
      const stage = this.#ended.oldest
      await this.#addInterruptionsUpTo(stage.context.sequence)
      this.#inventory = await this.#after(stage)
      this.#ended.dropOldest()
    }
    await this.#addInterruptionsUpTo(next.sequence)
  }

  /** Adds the interruptions that came before the last run of this stage. */
  async #addInterruptionsUpTo(sequence: number): Promise<void> {
    for (const due of this.#interruptions.filter((one) => one.sequence <= sequence)) {
      const interruption = this.#withEffects(due)
      const before = this.#inventory
      this.#inventory = await compute(this.#host, 'afterInterruption', before, interruption)
      this.lastBreak = { before, interruption, inventory: this.#inventory }
      this.#interruptions.shift()
    }
  }

  /** Replaces the stages of an interruption by what they do to objects. */
  #withEffects(interruption: Interruption<WorkInContext>): Interruption<StageEffects> {
    const convert = (stage: WorkInContext): StageEffects => ({
      effects: this.#effectsOf(stage),
      crew: crewOf(stage.context),
    })
    const { begun, next } = interruption
    return { ...interruption, begun: begun.map(convert), next: next && convert(next) }
  }

  /** Returns the inventory after a stage, and leaves the kept one as it is. */
  async #after(stage: ReleasedStage): Promise<Inventory> {
    const inventory = this.#inventory
    const effects = this.#effectsOf(stage)
    const outcome = this.#outcomeOf(stage)
    if (areFew(inventory, effects.prepares ?? effects.loads)) return afterStage(inventory, effects, outcome)

    return await compute(this.#host, 'after', inventory, effects, outcome)
  }

  /** Returns what a stage does to objects. If a command runs during or right after it, anything else may happen to them too. */
  #effectsOf({ work, context }: WorkInContext): Effects {
    const effects = this.#host.effectsOf(work)
    const hasCommand = this.#options.surroundings.commandsIn.includes(context.sequence)
    return hasCommand ? { ...effects, isUnknown: true } : effects
  }

  #outcomeOf({ context, receipts, lostTotals, late }: ReleasedStage): Outcome {
    const isMadeUp = this.#madeUp.has(context.sequence)
    return {
      crew: crewOf(context),
      receipts: isMadeUp ? new Map([[context.agent, ONLY_FINISHED]]) : receipts,
      lostTotals,
      late,
      variant: this.#host.variants.of(context),
    }
  }

  /** Tells whether other agents may rewrite objects in a later stage while this agent still reads them in this one. */
  #mayMeetRewrites({ mayFallBehind, sequence }: StageContext): boolean {
    if (mayFallBehind !== true) return false

    this.#lastRewrite ??= 1 + this.#options.stages.findLastIndex((work) => mayRewrite(this.#host.effectsOf(work)))
    return sequence < this.#lastRewrite
  }
}
