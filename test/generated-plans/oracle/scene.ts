/** The evidence about one iteration, and the objects that each entry of its stage means. */

import { type Case, type Entry, isIsolated, placesOf, type Stage } from '../case.ts'
import { entriesWithSizeSteps, performs } from '../entries.ts'
import { agentIn, isBookkeeping, isPrepared, matcherOf, stepSizeIn, topFolderOf } from '../names.ts'
import { type Address, keyOf, type LoggedOp, type LoggedRequest, loggedOpOf, type StoredObject } from '../storage.ts'
import type { Iteration, Run } from './evidence.ts'

export const sum = (numbers: readonly number[]): number => numbers.reduce((total, number) => total + number, 0)

/** The puts that an agent reads back before a stage deletes them. */
const SAMPLED_MAX = 16

function byKey(objects: readonly StoredObject[]): Map<string, StoredObject> {
  return new Map(objects.filter(({ name }) => !isBookkeeping(name)).map((object) => [keyOf(object), object]))
}

export class Scene {
  readonly given: Case
  readonly stage: Stage
  readonly iteration: Iteration
  readonly log: readonly LoggedRequest[]
  readonly earlierLog: readonly LoggedRequest[]
  readonly before: ReadonlyMap<string, StoredObject>
  readonly after: ReadonlyMap<string, StoredObject>
  /** An agent is lost in this iteration. */
  readonly hasLoss: boolean
  readonly isAfterLoss: boolean
  /** The log begins with the plan's first iteration. */
  readonly hasWholeLog: boolean
  readonly #lostIn: number | undefined

  constructor(given: Case, run: Run, iteration: Iteration) {
    const stage = given.plan.stages.find(({ name }) => name === iteration.stage)
    if (stage === undefined) throw new Error(`The plan has no stage ${iteration.stage}`)
    const log = run.log.filter(({ name }) => !isBookkeeping(name))

    this.given = given
    this.stage = stage
    this.iteration = iteration
    this.earlierLog = log.filter((request) => request.iteration < iteration.sequence)
    this.before = byKey(iteration.before)
    this.log = this.#withoutSample(log.filter((request) => request.iteration === iteration.sequence))
    this.after = byKey(run.iterations[run.iterations.indexOf(iteration) + 1]?.before ?? run.final)

    const withLoss = run.iterations.find((one) => one.stage === given.loss?.stage)
    this.hasLoss = withLoss === iteration
    this.isAfterLoss = withLoss !== undefined && withLoss.sequence < iteration.sequence
    this.#lostIn = withLoss?.sequence
    this.hasWholeLog = run.iterations[0]?.sequence === 1
  }

  /** Before a load that deletes, each agent may read a few of its own puts once. They come first, and no result counts them. */
  #withoutSample(log: readonly LoggedRequest[]): readonly LoggedRequest[] {
    const ops = this.entries.map(({ op }) => loggedOpOf(op))
    if (!ops.includes('delete')) return log

    const isOnObject = (op: LoggedOp): boolean => op !== 'list' && op !== 'versions'
    const requests = log.filter(({ op }) => isOnObject(op))
    const counted = sum([...new Set(ops)].filter(isOnObject).map((op) => this.counted(op)))
    const warmUpOps = sum(this.iteration.reported.map((one) => one.warmUpOps ?? 0))
    const most = ops.includes('get') ? requests.length - counted - warmUpOps : requests.length

    const makerOf = (request: LoggedRequest): string | undefined => this.before.get(keyOf(request))?.maker
    const sample: LoggedRequest[] = []
    for (const request of requests) {
      const { op, name, agent } = request
      const maker = makerOf(request)
      const own = sample.filter((one) => makerOf(one) === maker)
      // Through a gateway, the log doesn't know who has asked.
      const isOwnPut = !isPrepared(name) && maker !== undefined && maker === (agent ?? maker)
      const isNew = own.every((one) => keyOf(one) !== keyOf(request))
      if (sample.length >= most || op !== 'get' || !isOwnPut || !isNew || own.length === SAMPLED_MAX) break
      sample.push(request)
    }
    return log.filter((request) => !sample.includes(request))
  }

  /** Whether its process was lost before it could report it. */
  wasLost({ agent, iteration }: LoggedRequest): boolean {
    return iteration === this.#lostIn && agent === this.given.loss?.agent
  }

  get entries(): readonly Entry[] {
    return this.stage.workload ?? []
  }

  get workers(): readonly string[] {
    const { members, step } = this.iteration
    return members.slice(0, step.agents).filter((agent) => agent === (step.agent ?? agent))
  }

  /** The workers that are there at its end. */
  get finishers(): readonly string[] {
    const { loss } = this.given
    return this.workers.filter((agent) => !this.hasLoss || agent !== loss?.agent || loss.comesBack)
  }

  performersOf(entry: Entry): string[] {
    return this.workers.filter((agent) => performs(agent, entry))
  }

  logged(...ops: readonly LoggedOp[]): LoggedRequest[] {
    return this.log.filter(({ op }) => ops.includes(op))
  }

  counted(op: LoggedOp): number {
    const rows = this.iteration.reported.flatMap(({ ops }) => ops)
    return sum(rows.filter((row) => loggedOpOf(row.op) === op).map(({ count }) => count))
  }

  isExisting(kind: 'listed' | 'foreign', { name }: Address): boolean {
    return this.given.existing.some((group) => group.kind === kind && group.names.includes(name))
  }

  /** An isolated agent may only use its own objects, and those that were there before. */
  mayUse(agent: string, { place, name, maker }: StoredObject): boolean {
    if (!placesOf(this.given.site, agent).includes(place)) return false
    return !isIsolated(this.given.plan) || agent === (agentIn(name) ?? maker ?? agent)
  }

  /** At the start of the iteration. A path that matches prepared objects means only those. */
  objectsOf({ path }: Entry, agent: string): StoredObject[] {
    const matches = matcherOf(path)
    const hasOwnSet = entriesWithSizeSteps(this.stage).some((entry) => topFolderOf(entry.path) === topFolderOf(path))
    const stepSize = hasOwnSet ? this.iteration.step.size : undefined

    const found = [...this.before.values()]
      .filter(({ name }) => matches(name) && stepSizeIn(name) === stepSize)
      .filter((object) => this.mayUse(agent, object) && !this.isExisting('foreign', object))
    const prepared = found.filter(({ name }) => isPrepared(name))
    return prepared.length > 0 ? prepared : found
  }
}
