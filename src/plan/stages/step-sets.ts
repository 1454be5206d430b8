/**
 * Gives each step of `steps: { size }` prepared objects of its own.
 *
 * Example: a plan prepares 100 objects in `data/`, and a stage gets `data/*` with the sizes 4KiB and 1MiB. The prepare then creates 100
 * objects in `data/size-4KiB/` and 100 in `data/size-1MiB/`. In each step, paths match those of its size as if they were in `data/`.
 * The set that the plan has written is only created if another stage may use it.
 */

import { parseSize } from '../../shared/quantities.ts'
import { mayMatch } from '../../work/objects/amounts.ts'
import { isPathOfFolders } from '../../work/objects/folder-paths.ts'
import { OPERATIONS } from '../../work/operations.ts'
import type { ObjectSet } from '../../work/types.ts'
import { type PlanContext, setsOf } from '../kinds/mod.ts'
import { type AgentPlace, groupByOwnSettings, Places } from '../language/places.ts'
import type { PlanSource } from '../language/source.ts'
import { expandOps, type OpTemplate, type PrepareTemplate } from '../language/storage.ts'
import type { ParsedStage } from './read-stages.ts'

/** A prepare with exactly one entry of `ensure_objects`, or with its tree. */
type OneSet = PrepareTemplate

/** One set that a prepare creates. `size`: the value of its step; null if it is as the plan has written it. */
interface Created {
  readonly written: OneSet
  readonly size: string | null
  readonly set: OneSet
}

/** Works out which object sets the prepares create for sweeps over `size`, one for each size, and which of them each step may use. */
export class StepSets {
  /** The target and endpoints of one agent from each group of agents with the same settings. */
  readonly #places: readonly AgentPlace[]
  readonly #prepares: readonly PrepareTemplate[]
  /** The sets of each prepare, as the plan has written them. */
  readonly #written: ReadonlyMap<PrepareTemplate, readonly OneSet[]>
  /** For each stage with steps over the size: the sets that it reads, and in which of its steps. */
  readonly #read = new Map<ParsedStage, ReadonlyMap<OneSet, readonly string[]>>()
  /** For the same stages: the prepares that come after them. */
  readonly #later = new Map<ParsedStage, readonly PrepareTemplate[]>()
  /** The sets that a prepare really creates. It only has the prepares that a stage with steps over the size reads. */
  readonly #created = new Map<PrepareTemplate, readonly Created[]>()

  /**
   * Reports a problem for a read that finds no prepared objects. `stages`: also the skipped ones, so that a later run finds or deletes the
   * same objects.
   */
  constructor(
    source: PlanSource,
    plan: PlanContext,
    stages: readonly ParsedStage[],
    prepares: readonly PrepareTemplate[],
  ) {
    const names = plan.agents.length === 0 ? [''] : plan.agents.map(({ name }) => name)
    const places = new Places(plan, names)
    this.#places = groupByOwnSettings(plan, names).map(([name = '']) => places.placeOf(name))
    this.#prepares = prepares
    this.#written = new Map(prepares.map((prepare) => [prepare, splitIntoSets(prepare)]))

    for (const [at, stage] of stages.entries()) {
      if (sizesOf(stage).length === 0) continue
      const earlier = prepares.filter((prepare) => stages.findIndex((one) => one.prepares === prepare) < at)
      this.#read.set(stage, this.#setsReadBy(stage, earlier, source))
      this.#later.set(stage, prepares.slice(earlier.length))
    }

    for (const [prepare, sets] of this.#written) {
      if (sets.every((set) => this.#sizesFor(set).length === 0)) continue
      this.#created.set(
        prepare,
        sets.flatMap((set) => this.#createdFor(set, stages)),
      )
    }
  }

  /** Returns the sets that a prepare really creates, with those for steps over the size. */
  createdBy(prepare: PrepareTemplate): PrepareTemplate[] {
    return this.#created.get(prepare)?.map(({ set }) => set) ?? [prepare]
  }

  /**
   * Returns the sets of all prepares for one step of a stage. Sets that its operations must not choose from are marked as repeats. `step`:
   * the size of that step, if it has one.
   */
  seenIn(stage: ParsedStage, step: string | undefined): readonly PrepareTemplate[] {
    if (this.#read.size === 0) return this.#prepares
    return this.#prepares.flatMap((prepare) => this.#seenIn(prepare, stage, step))
  }

  #seenIn(prepare: PrepareTemplate, stage: ParsedStage, step: string | undefined): PrepareTemplate[] {
    // Its sets may equal earlier ones, which the steps replace.
    if (this.#later.get(stage)?.includes(prepare))
      return this.createdBy(prepare).map((set) => changed(set, { isRepeat: true }))

    const seen = this.#created.get(prepare)?.map(({ written, size, set }) => {
      const sizes = this.#read.get(stage)?.get(written)
      const isUsed = sizes === undefined ? size === null : size === step && sizes.includes(size)
      return isUsed ? set : changed(set, { isRepeat: true })
    })
    return seen ?? [prepare]
  }

  /** Returns the sets of the `earlier` prepares that a stage reads, each with the sizes of the steps that read it. */
  #setsReadBy(stage: ParsedStage, earlier: readonly PrepareTemplate[], source: PlanSource): Map<OneSet, string[]> {
    const sizes = sizesOf(stage)
    const prepared = earlier.flatMap((prepare) => this.#written.get(prepare) ?? [])
    const read = new Map<OneSet, string[]>()

    for (const op of stage.sizedReads ?? []) {
      const sets = prepared.filter((set) => this.#mayUse(op, set))
      if (sets.length === 0) {
        const advice = 'Add a count of objects in that folder to ensure_objects of a prepare, or correct the path'
        const fault = `needs prepared objects for the ${op.op.op} of "${op.path}", to give each step its own`
        source.problem([...stage.keys, 'steps', 'size'], `${fault}. ${advice}`)
      }

      // A plan that writes a set for each size wants their counts: 10,000 small objects, but only 20 large ones.
      const hasEachSize = sizes.every((size) => sets.some((set) => hasSize(set, size)))
      for (const set of sets) {
        const own = sizes.filter((size) => !hasEachSize || hasSize(set, size))
        read.set(set, [...(read.get(set) ?? []), ...own])
      }
    }
    return read
  }

  /** Returns the sizes in which any stage needs this set. Stages with the same size share its objects. */
  #sizesFor(set: OneSet): string[] {
    return [...new Set([...this.#read.values()].flatMap((read) => read.get(set) ?? []))]
  }

  /** Returns a copy of a set for each size that steps need, and the set as written, unless the steps replace it for all stages. */
  #createdFor(written: OneSet, stages: readonly ParsedStage[]): Created[] {
    const ofSteps = this.#sizesFor(written).map((size) => {
      const set = changed(written, { size: { kind: 'fixed', bytes: parseSize(size) ?? 0 }, subfolder: `size-${size}/` })
      return { written, size, set }
    })

    const isKept = ofSteps.length === 0 || stages.some((stage) => this.#needsAsWritten(stage, written))
    return isKept ? [{ written, size: null, set: written }, ...ofSteps] : ofSteps
  }

  /** Tells whether a stage may use the set in the size and folder that the plan has written. */
  #needsAsWritten(stage: ParsedStage, set: OneSet): boolean {
    if (stage.prepares != null || stage.cleans || stage.validates) return false
    if (this.#read.get(stage)?.has(set)) return false
    // Nobody knows what a command or a job reads.
    return stage.ops?.some((op) => this.#mayUse(op, set)) ?? true
  }

  /** Tells whether a workload entry may touch objects of this set on any agent. */
  #mayUse(template: OpTemplate, set: OneSet): boolean {
    const { op } = template.op
    // A put only replaces the files of a tree. A list sees all that is in its folder.
    if (op === 'put' && set.tree === null) return false
    if (OPERATIONS[op].isOnFolders && OPERATIONS[op].does !== 'read') return false
    if (OPERATIONS[op].acceptsFolders && isPathOfFolders(template.path)) return true

    return this.#places.some((place) => {
      const { objects, trees } = setsOf([set], place)
      return expandOps([template], place).some((one) => [...objects, ...trees].some((placed) => mayMatch(one, placed)))
    })
  }
}

/** Returns the values of a stage's steps over `size`; empty without such steps. */
function sizesOf({ repeats }: ParsedStage): readonly string[] {
  return repeats.settings.find(({ setting }) => setting === 'size')?.values ?? []
}

function splitIntoSets(prepare: PrepareTemplate): OneSet[] {
  return prepare.tree === null ? prepare.objects.map((one) => ({ ...prepare, objects: [one] })) : [prepare]
}

function hasSize({ objects, tree }: OneSet, text: string): boolean {
  const size = tree?.size ?? objects[0]?.set.size
  return size?.kind === 'fixed' && size.bytes === parseSize(text)
}

/** Returns a copy of a set with these fields changed. */
function changed(one: OneSet, changes: Partial<Pick<ObjectSet, 'size' | 'subfolder' | 'isRepeat'>>): OneSet {
  return {
    ...one,
    objects: one.objects.map((entry) => ({ ...entry, set: { ...entry.set, ...changes } })),
    tree: one.tree && { ...one.tree, ...changes },
  }
}
