/** Folds a plan's prepares and cleanups into the inventory, to know which sets each stage will find. Pure. */

import {
  afterEarlierLoads,
  afterEarlierPrepare,
  EMPTY_INVENTORY,
  hasObjectsOf,
  type Inventory,
  type ObjectSet,
  type TreeSpec,
} from '../../io/mod.ts'
import { createdIn, type PlanContext, type Whole } from '../kinds/mod.ts'
import type { AgentPlace } from '../language/places.ts'
import { expandOps, type PrepareTemplate } from '../language/storage.ts'
import type { Stage } from './read-stages.ts'

export class PreparedSets {
  readonly #plan: PlanContext
  readonly #whole: Whole
  readonly #running: ReadonlySet<Stage>
  readonly #written: readonly Stage[]
  /** Without a prepare stage, the plan's prepare section says what an earlier run has left. */
  readonly #section: readonly PrepareTemplate[]
  /** By the target and the endpoints. */
  readonly #byPlace = new Map<string, ReadonlyMap<Stage, Inventory>>()
  /** Each of a thousand steps may ask about a thousand sets. */
  readonly #answers = new Map<Inventory, Map<string, boolean>>()

  /** `stages`: those that run. `written`: also the skipped ones. */
  constructor(plan: PlanContext, whole: Whole, stages: readonly Stage[], written: readonly Stage[]) {
    this.#plan = plan
    this.#whole = whole
    this.#running = new Set(stages)
    this.#written = [...new Set([...written, ...stages])]
    this.#section = plan.prepare === null || written.some(({ prepares }) => prepares != null) ? [] : [plan.prepare]
  }

  /** What exists before the run. Skipped prepares count as done, in their order, as `--prepare-only` does them. */
  beforeRun(place: AgentPlace): Inventory {
    const skipped = this.#written.flatMap((stage) => (this.#running.has(stage) ? [] : (stage.prepares ?? [])))
    const prepared = this.#after(EMPTY_INVENTORY, [...this.#section, ...skipped], place)

    const onlyCleans = [...this.#running].every(({ cleans }) => cleans)
    return onlyCleans ? afterEarlierLoads(prepared, expandOps(this.#whole.entries, place)) : prepared
  }

  /** Whether stages before this one have prepared the set since the last cleanup. Only the agents learn what workloads do to it. */
  exists(set: ObjectSet | TreeSpec, stage: Stage, place: AgentPlace): boolean {
    const inventory = this.#before(stage, place)
    const answers = this.#answers.get(inventory) ?? new Map<string, boolean>()
    this.#answers.set(inventory, answers)

    const key = JSON.stringify({ ...set, sharers: null })
    const answer = answers.get(key) ?? hasObjectsOf(inventory, set)
    answers.set(key, answer)
    return answer
  }

  #before(stage: Stage, place: AgentPlace): Inventory {
    const key = JSON.stringify([place.target, place.endpoints])
    const byStage = this.#byPlace.get(key) ?? this.#fold(place)
    this.#byPlace.set(key, byStage)
    return byStage.get(stage) ?? EMPTY_INVENTORY
  }

  #fold(place: AgentPlace): Map<Stage, Inventory> {
    const byStage = new Map<Stage, Inventory>()
    let inventory = this.#after(EMPTY_INVENTORY, this.#section, place)
    for (const stage of this.#written) {
      byStage.set(stage, inventory)
      if (stage.prepares != null) inventory = this.#after(inventory, [stage.prepares], place)
      if (stage.cleans && this.#running.has(stage)) inventory = EMPTY_INVENTORY
    }
    return byStage
  }

  #after(inventory: Inventory, prepares: readonly PrepareTemplate[], place: AgentPlace): Inventory {
    const crew = { agent: place.name, agents: place.members.names, targets: place.endpoints ?? [] }
    return prepares.reduce((known, prepare) => {
      const work = {
        ...createdIn(this.#whole.createdBy(prepare), place),
        sharing: this.#plan.settings.sharing,
        forceOverwrite: prepare.written.force_overwrite,
        skipVerification: prepare.written.skip_verification,
      }
      return afterEarlierPrepare(known, work, crew)
    }, inventory)
  }
}
