/** Folds a plan's prepares and cleanups into the inventory, to know which sets each stage will find. Pure. */

import { isDeepStrictEqual } from 'node:util'
import { oncePer } from '../../shared/once-per.ts'
import { EMPTY_INVENTORY, type Inventory } from '../../work/inventory/inventory.ts'
import { foldersOfRange, foldersOfSet } from '../../work/inventory/places.ts'
import { afterEarlierLoads, afterEarlierPrepare, hasObjectsOf } from '../../work/inventory/preparing.ts'
import { type PreparedSet, setsIn } from '../../work/objects/collections.ts'
import { createdIn, type PlanContext, type Whole } from '../kinds/mod.ts'
import type { AgentPlace } from '../language/places.ts'
import { expandOps, type PrepareTemplate } from '../language/storage.ts'
import type { ParsedStage } from './read-stages.ts'

/** Works out which prepared object sets exist before the run and before each stage, from the plan's prepares and cleanups. */
export class PreparedSets {
  readonly #plan: PlanContext
  readonly #whole: Whole
  readonly #running: ReadonlySet<ParsedStage>
  readonly #written: readonly ParsedStage[]
  /** Without a prepare stage, the plan's prepare section says what an earlier run has left. */
  readonly #section: readonly PrepareTemplate[]
  /** By the target and the endpoints. */
  readonly #byPlace = new Map<string, History>()
  readonly #positions: ReadonlyMap<ParsedStage, number>

  /** `stages`: those that run. `written`: also the skipped ones. */
  constructor(plan: PlanContext, whole: Whole, stages: readonly ParsedStage[], written: readonly ParsedStage[]) {
    this.#plan = plan
    this.#whole = whole
    this.#running = new Set(stages)
    this.#written = [...new Set([...written, ...stages])]
    this.#positions = new Map(this.#written.map((stage, at) => [stage, at]))
    this.#section = plan.prepare === null || written.some(({ prepares }) => prepares != null) ? [] : [plan.prepare]
  }

  /** What exists before the run. Skipped prepares count as done, in their order, as `--prepare-only` does them. */
  beforeRun(place: AgentPlace): Inventory {
    const skipped = this.#written.flatMap((stage) => (this.#running.has(stage) ? [] : (stage.prepares ?? [])))
    const prepared = this.#after(EMPTY_INVENTORY, [...this.#section, ...skipped], place)

    const onlyCleans = [...this.#running].every(({ cleans }) => cleans)
    return onlyCleans ? afterEarlierLoads(prepared, expandOps(this.#whole.entries, place)) : prepared
  }

  /** Tells whether stages before this one have prepared a set since the last cleanup. Only the agents learn what workloads do to it. */
  existingBefore(stage: ParsedStage, place: AgentPlace): (set: PreparedSet) => boolean {
    const position = this.#positions.get(stage) ?? -1
    return (set) => this.#historyOf(place).has(set, position)
  }

  readonly #historyOf = oncePer((place: AgentPlace): History => {
    const key = JSON.stringify([place.target, place.endpoints])
    return this.#byPlace.getOrInsertComputed(key, () => this.#fold(place))
  })

  #fold(place: AgentPlace): History {
    const history = new History()
    // It doesn't matter here who makes the objects.
    const crew = { agent: place.name, agents: [place.name], targets: place.endpoints ?? [] }
    const prepare = (template: PrepareTemplate, from: number): void => {
      const work = this.#workOf(template, place)
      for (const set of setsIn(work)) {
        const alone = 'count' in set ? { objects: [set], trees: [] } : { objects: [], trees: [set] }
        history.change(set, from, (known) => afterEarlierPrepare(known, { ...work, ...alone }, crew))
      }
    }

    for (const template of this.#section) prepare(template, 0)
    for (const [at, stage] of this.#written.entries()) {
      if (stage.prepares != null) prepare(stage.prepares, at + 1)
      if (stage.cleans && this.#running.has(stage)) history.clear(at + 1)
    }
    return history
  }

  #after(inventory: Inventory, prepares: readonly PrepareTemplate[], place: AgentPlace): Inventory {
    const crew = { agent: place.name, agents: place.members.names, targets: place.endpoints ?? [] }
    return prepares.reduce(
      (known, prepare) => afterEarlierPrepare(known, this.#workOf(prepare, place), crew),
      inventory,
    )
  }

  #workOf(prepare: PrepareTemplate, place: AgentPlace): Parameters<typeof afterEarlierPrepare>[1] {
    return {
      ...createdIn(this.#whole.createdBy(prepare), place),
      sharing: this.#plan.settings.sharing,
      forceOverwrite: prepare.written.force_overwrite,
      skipVerification: prepare.written.skip_verification,
    }
  }
}

/** What some folders contain from one stage on. No range leads from these folders to another one. */
interface Contents {
  readonly from: number
  readonly ranges: Inventory['ranges']
}

/** The inventory before each stage. It is kept by folder, so that a prepare costs the same however many others the plan has. */
class History {
  /** The oldest first. */
  readonly #byFolder = new Map<string, Contents[]>()
  readonly #filled = new Set<Contents[]>()
  /** Each of a thousand stages may ask about a thousand sets. */
  readonly #answersFor = oncePer((set: PreparedSet) => ({
    folders: foldersOfSet(set).map((folder) => this.#byFolder.get(folder) ?? []),
    last: null as { readonly contents: readonly (Contents | undefined)[]; readonly exists: boolean } | null,
  }))

  change(set: PreparedSet, from: number, change: (before: Inventory) => Inventory): void {
    const before = inventoryOf(foldersOfSet(set).map((folder) => this.#byFolder.get(folder)?.at(-1)))
    const { ranges } = change(before)
    if (isDeepStrictEqual(ranges, before.ranges)) return

    const contents = { from, ranges }
    for (const folder of new Set([...before.ranges, ...ranges].flatMap(foldersOfRange))) {
      const all = this.#byFolder.get(folder) ?? []
      all.push(contents)
      this.#byFolder.set(folder, all)
      this.#filled.add(all)
    }
  }

  clear(from: number): void {
    for (const all of this.#filled) all.push({ from, ranges: [] })
    this.#filled.clear()
  }

  /** Only after the last change. */
  has(set: PreparedSet, position: number): boolean {
    const answers = this.#answersFor(set)
    const contents = answers.folders.map((all) => all.findLast(({ from }) => from <= position))
    if (answers.last?.contents.every((one, at) => one === contents[at]) !== true) {
      answers.last = { contents, exists: hasObjectsOf(inventoryOf(contents), set) }
    }
    return answers.last?.exists === true
  }
}

function inventoryOf(contents: readonly (Contents | undefined)[]): Inventory {
  return { ...EMPTY_INVENTORY, ranges: [...new Set(contents)].flatMap((one) => one?.ranges ?? []) }
}
