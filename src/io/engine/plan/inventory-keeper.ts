/** Keeps an agent's inventory from stage to stage. It folds the agreed reports, so a process that comes back gets the same one. */

import { isDeepStrictEqual } from 'node:util'
import { attemptOf } from '../../../work/attempts.ts'
import { crewOf } from '../../../work/crew.ts'
import { afterStage } from '../../../work/inventory/after.ts'
import type { Break } from '../../../work/inventory/damage.ts'
import { type Effects, type Receipt, receiptOf } from '../../../work/inventory/effects.ts'
import type { Interruption, StageEffects } from '../../../work/inventory/interruption.ts'
import { EMPTY_INVENTORY, type Inventory } from '../../../work/inventory/inventory.ts'
import { mayRewrite, withoutVariants } from '../../../work/inventory/rewrites.ts'
import { ONLY_FINISHED } from '../../../work/inventory/twins.ts'
import type { LaneWork } from '../../../work/lanes/lane-plan.ts'
import { collectionOf, setsIn } from '../../../work/objects/collections.ts'
import { hashNumbers, hashText } from '../../../work/random.ts'
import type { StageContext, StageResult, StageWork } from '../../../work/types.ts'
import { compute, type Threads } from '../tasks/run-task.ts'

/** Up to this many objects are divided on the calling thread, which takes less time than asking another one. The answer is the same. */
const FEW_OBJECTS = 20_000

/**
 * Tells whether the inventory and the work together have at most FEW_OBJECTS prepared objects. The calling thread then divides them among
 * the agents itself, without a worker thread.
 */
export function areFew({ lots: ranges }: Inventory, work: LaneWork | undefined): boolean {
  const sets = [...ranges.map(({ set }) => set), ...(work === undefined ? [] : setsIn(work))]
  return sets.reduce((sum, set) => sum + collectionOf(set).count, 0) <= FEW_OBJECTS
}

/** A stage whose barrier was released. */
export interface ReleasedStage {
  readonly work: StageWork
  /** With the members that began it. */
  readonly context: StageContext
  /** These two as in `Outcome`. */
  readonly receipts: ReadonlyMap<string, Receipt>
  readonly late: readonly string[]
}

type WorkInContext = Pick<ReleasedStage, 'work' | 'context'>

export interface InventoryOptions {
  /** For a resumed plan: how its earlier attempts have ended, in order. */
  readonly interruptions?: readonly Interruption<WorkInContext>[]
  /** The work of each sequence from 1 on. Unlike `works`, it includes stages that may be left out. */
  readonly stages?: readonly StageWork[]
  /** What exists before the first stage. Default: the objects that a workload names as prepared. */
  readonly inventory?: Inventory
  /**
   * Gives a stage once its barrier is released, and is then not asked for it again. Null if it was left out. Without this option, the
   * engine only knows its own results, so deletes by several agents leave objects unsure. After a cleanup, it then trusts the next
   * work that names the objects as prepared: another engine may have made them again.
   */
  readonly released?: (sequence: number) => ReleasedStage | null | undefined
}

interface Ended extends Pick<ReleasedStage, 'work' | 'context'> {
  readonly receipt: Receipt
  readonly isPrepare: boolean
}

interface Unfolded extends ReleasedStage {
  readonly variant?: number | undefined
}

interface Host extends Threads {
  readonly channel: { readonly id: string }
  effectsOf(work: StageWork): Effects
}

/** Keeps an agent's inventory (which objects exist) up to date from stage to stage, from the reports that the barriers have released. */
export class InventoryKeeper {
  /** Only in a resumed plan, once `before` has been called for its first stage. */
  lastBreak: Break | undefined
  readonly #host: Host
  readonly #options: InventoryOptions
  readonly #commandsIn: readonly number[]
  #inventory: Inventory
  /** The number of stages that have been released, and those of them that the inventory doesn't contain yet. */
  #released = 0
  readonly #unfolded: Unfolded[] = []
  /** The stage that the last answer of `before` has guessed at. */
  #guessed: ReleasedStage | null = null
  /** The last stage of this process, until it is released. */
  #ended: Ended | null = null
  /** The sequences of stages that this process has finished for its predecessor. */
  readonly #madeUp = new Set<number>()
  /** The variants of ended stages. A program may give all its stages the same sequence, and each must write new bytes. */
  readonly #used = new Map<number, number>()
  #lastRewrite: number | undefined
  /** Those that the inventory doesn't contain yet. */
  readonly #interruptions: Interruption<WorkInContext>[]

  /** `commandsIn`: the sequences of the stages that have commands of `during`, or that commands of `before` follow. */
  constructor(host: Host, options: InventoryOptions, commandsIn: readonly number[] = []) {
    this.#host = host
    this.#options = options
    this.#commandsIn = commandsIn
    this.#interruptions = [...(options.interruptions ?? [])]
    this.#inventory = options.inventory ?? EMPTY_INVENTORY
  }

  /** Whether the agents learn of each other's work, and start their loads together. */
  get isAgreed(): boolean {
    return this.#options.released !== undefined
  }

  /**
   * Returns the variant of the contents (the number that makes their bytes new) for a stage that writes each byte once. It is the same on
   * all agents, and differs from stage to stage and from run to run.
   */
  variantFor(context: StageContext): number {
    const { sequence, makeUp } = context
    const used = this.#used.get(sequence)
    if (makeUp !== undefined && used !== undefined) return used
    return hashNumbers(hashText(attemptOf(context)?.id ?? this.#host.channel.id), sequence, used ?? 0) || 1
  }

  /** Returns the variant of the contents that a stage has used. Undefined unless this process has run the stage. */
  variantUsedIn(sequence: number): number | undefined {
    return this.#used.get(sequence)
  }

  noteEnd(work: StageWork, context: StageContext, result: StageResult): void {
    if (!this.isAgreed && this.#ended !== null) this.#take(withoutReports(this.#ended, context))
    this.#used.set(context.sequence, this.variantFor(context))
    const isPrepare = this.#host.effectsOf(work).prepares !== undefined
    this.#ended = { work, context, receipt: receiptOf(result), isPrepare }
  }

  noteMadeUp({ sequence }: StageContext): void {
    this.#madeUp.add(sequence)
  }

  /**
   * The inventory at the start of a stage. Until the barrier before it is released, this is a guess: that the other agents have done
   * what this one has. The pool must have no job.
   */
  async before(context: StageContext): Promise<Inventory> {
    this.#takeReleased(context)
    for (let [stage] = this.#unfolded; stage !== undefined; [stage] = this.#unfolded) {
      await this.#foldInterruptions(stage.context)
      this.#inventory = await this.#after(stage)
      this.#unfolded.shift()
    }
    await this.#foldInterruptions(context)
    // A make-up divides the objects as its stage did.
    if (context.makeUp !== undefined) return this.#inventory

    this.#guessed = this.#ended && (this.isAgreed ? asIfAllAlike : withoutReports)(this.#ended, context)
    const inventory = this.#guessed === null ? this.#inventory : await this.#after(this.#guessed)

    // Other agents may begin a later stage while this one still reads.
    this.#lastRewrite ??=
      1 + (this.#options.stages ?? []).findLastIndex((work) => mayRewrite(this.#host.effectsOf(work)))
    return context.mayFallBehind === true && context.sequence < this.#lastRewrite
      ? withoutVariants(inventory)
      : inventory
  }

  /** Whether the reports have shown since the last call of `before` that its guess was wrong. */
  hasGuessedWrong(context: StageContext): boolean {
    this.#takeReleased(context)
    const guessed = this.#guessed
    return this.#unfolded.some(
      ({ context: { sequence }, receipts, late }) =>
        sequence !== guessed?.context.sequence ||
        late.length > 0 ||
        !isDeepStrictEqual(forArming(receipts), forArming(guessed.receipts)),
    )
  }

  /** Those that came before this run of the stage. */
  async #foldInterruptions({ sequence }: StageContext): Promise<void> {
    const withEffects = (stage: WorkInContext): StageEffects => ({
      effects: this.#effectsOf(stage),
      crew: crewOf(stage.context),
    })

    for (const one of this.#interruptions.filter((each) => each.sequence <= sequence)) {
      const interruption = { ...one, begun: one.begun.map(withEffects), next: one.next && withEffects(one.next) }
      const before = this.#inventory
      this.#inventory = await compute(this.#host, 'afterInterruption', before, interruption)
      this.lastBreak = { before, interruption, inventory: this.#inventory }
      this.#interruptions.shift()
    }
  }

  #effectsOf({ work, context }: WorkInContext): Effects {
    return { ...this.#host.effectsOf(work), ...(this.#commandsIn.includes(context.sequence) && { isUnknown: true }) }
  }

  #takeReleased(next: StageContext): void {
    const { released } = this.#options
    if (released === undefined) return

    while (this.#released + 1 < next.sequence) {
      const stage = released(this.#released + 1)
      if (stage === undefined) return
      this.#take(stage)
    }
  }

  #take(stage: ReleasedStage | null): void {
    this.#released++
    if (stage === null) return

    this.#unfolded.push({ ...stage, variant: this.variantUsedIn(stage.context.sequence) })
    if (stage.context.sequence === this.#ended?.context.sequence) this.#ended = null
  }

  async #after({ work, context, receipts, late, variant }: Unfolded): Promise<Inventory> {
    const { sequence, agent } = context
    const effects = this.#effectsOf({ work, context })
    const outcome = {
      crew: crewOf(context),
      receipts: this.#madeUp.has(sequence) ? new Map([[agent, ONLY_FINISHED]]) : receipts,
      late,
      variant: variant ?? this.variantUsedIn(sequence) ?? this.variantFor(context),
    }

    const inventory = this.#inventory
    const isQuick = areFew(inventory, effects.prepares ?? effects.loads)
    const next = isQuick
      ? afterStage(inventory, effects, outcome)
      : await compute(this.#host, 'after', inventory, effects, outcome)
    return this.isAgreed ? next : { ...next, lots: next.lots.filter(({ state }) => state !== 'cleaned') }
  }
}

/** The totals differ after each timed stage. Only listings need them, and those wait for the reports. */
function forArming(receipts: ReleasedStage['receipts']): Map<string, unknown> {
  return new Map(
    [...receipts].map(([agent, one]) => [agent, { ...one, forInventory: { ...one.forInventory, totals: null } }]),
  )
}

/** What this agent has seen proves nothing about the storage of the others. */
function asIfAllAlike({ work, context, receipt }: Ended): ReleasedStage {
  const { sees: _, ...forInventory } = receipt.forInventory ?? {}
  const guess = { ...receipt, forInventory }
  return { work, context, receipts: new Map(context.agents.map((agent) => [agent, guess])), late: [] }
}

/** Agents that share objects must all know the same. So only the next stage's context says who has finished a prepare, even this agent. */
function withoutReports(
  { work, context, receipt, isPrepare }: Ended,
  { agents, unfinished = [] }: StageContext,
): ReleasedStage {
  const { taken: _, forInventory: { hasDeletedAllTaken: __, reached: ___, ...forInventory } = {}, ...rest } = receipt
  const isAlone = context.agents.length === 1 || ('sharing' in work && work.sharing === 'isolated')
  const isFailedPrepare = isPrepare && (!receipt.isFinished || receipt.hasErrors === true)
  const own = isFailedPrepare ? ONLY_FINISHED : isAlone ? receipt : { ...rest, forInventory }

  const finished = agents.filter((agent) => !unfinished.includes(agent))
  const receipts = new Map(finished.map((agent) => [agent, agent === context.agent ? own : { isFinished: true }]))
  return { work, context, receipts, late: unfinished }
}
