/**
 * Says whether a case can work, from bounds on the objects that each stage finds. The generator and the shrinker drop a case if that
 * depends on chance, or on something that the manual leaves open.
 */

import {
  agentsOf,
  type Case,
  type Entry,
  hasStorageOnEachHost,
  isBucket,
  isIsolated,
  MKDIR_FOLDER,
  type Plan,
  prepareOf,
  type Stage,
} from '../case.ts'
import {
  changesObjects,
  creates,
  entriesWithSizeSteps,
  needsObjects,
  performs,
  removes,
  takesAway,
} from '../entries.ts'
import { matcherOf, namesOf, topFolderOf } from '../names.ts'
import { Stock } from './stock.ts'

type Outlook = 'works' | 'impossible' | 'unclear'

/** If a mix creates this many objects on average, it creates none in less than one of 100,000 runs. */
const SAFE_MEAN = 12

/** Whether all stages surely work, up to the case's impossible stage, which surely doesn't. */
export function isSound(given: Case): boolean {
  const forecast = new Forecast(given)
  for (const stage of given.plan.stages) {
    const outlook = forecast.play(stage)
    if (stage.name === given.impossibleStage) return outlook === 'impossible'
    if (outlook !== 'works') return false
  }
  return given.impossibleStage === undefined
}

class Forecast {
  readonly #case: Case
  readonly #stocks: readonly Stock[]

  #members: readonly string[]

  constructor(given: Case) {
    const { plan, site, existing } = given
    this.#case = given
    this.#members = agentsOf(given)

    const areApart = isIsolated(plan) || hasStorageOnEachHost(site)
    this.#stocks = areApart ? this.#members.map((agent) => new Stock([agent])) : [new Stock(this.#members)]
    for (const { kind, names } of existing.filter(({ kind }) => kind !== 'prepared')) {
      for (const stock of this.#stocks) stock.add(names, kind)
    }
  }

  play(stage: Stage): Outlook {
    if (stage.workload !== undefined) return this.#load(stage, stage.workload)

    if (stage.type === 'cleanup' && this.#mayFailStrictly(stage)) return 'unclear'

    // The others finish a lost share, so the loss changes no stock that is still used.
    this.#noteLoss(stage)
    const sets = this.#setsOf(stage)
    for (const stock of this.#stocks) {
      for (const names of sets) stock.add(names, 'prepared')
      if (stage.type === 'cleanup') stock.remove(stock.ownNames())
    }
    return 'works'
  }

  /** A strict cleanup fails if an object is missing, unless the plan has surely deleted it. */
  #mayFailStrictly(cleanup: Stage): boolean {
    const { plan, loss } = this.#case
    if (![plan.prepare, ...plan.stages].some((prepare) => prepare?.cleanup_mode === 'strict')) return false
    return cleanup !== plan.stages.at(-1) || loss !== undefined || this.#isUndeclared()
  }

  #setsOf(stage: Stage): string[][] {
    const prepare = stage.type === 'prepare' ? prepareOf(this.#case.plan, stage) : {}
    return (prepare.ensure_objects ?? []).map((set) => namesOf(set, prepare))
  }

  #noteLoss({ name }: Stage): boolean {
    const { loss } = this.#case
    if (loss?.stage !== name) return false

    if (!loss.comesBack) this.#members = this.#members.filter((agent) => agent !== loss.agent)
    return true
  }

  #load(stage: Stage, workload: readonly Entry[]): Outlook {
    const iterations = workersOfIterations(stage, this.#members)
    const hasLoss = this.#noteLoss(stage)
    if (hasLoss && (stage.steps?.agents ?? stage.steps?.agent) !== undefined) return 'unclear'
    if (!workload.every((entry) => this.#members.some((agent) => performs(agent, entry)))) return 'unclear'

    for (const [at, workers] of iterations.entries()) {
      if (!workload.some((entry) => workers.some((agent) => performs(agent, entry)))) return 'unclear'

      for (const stock of this.#stocks) {
        const agents = workers.filter((agent) => stock.agents.includes(agent))
        const entries = workload.filter((entry) => agents.some((agent) => performs(agent, entry)))
        const trouble = entries.map((entry) => this.#outlookOf(entry, stage, stock)).find((one) => one !== 'works')
        if (trouble !== undefined) return at === 0 ? trouble : 'unclear'

        const mayBeLeftOut = at > 0 && stage.stop_when !== undefined
        const finishers = mayBeLeftOut ? [] : agents.filter((agent) => !hasLoss || agent !== this.#case.loss?.agent)
        for (const entry of entries.filter(creates)) stock.addNew(entry, this.#leastCreated(entry, stage, finishers))
        for (const { path } of entries.filter(({ op, pattern = 'random' }) => op === 'write' && pattern !== 'random')) {
          for (const name of stock.find(path, 'prepared')) stock.written.add(name)
        }
        for (const entry of entries.filter(removes)) {
          const names = stock.meantBy(entry.path)
          if (stage.epochs !== undefined && workload.length === 1 && !hasLoss) stock.remove(names)
          else stock.mayLack(names, this.#mostRemoved(entry, stage, agents, names.length))
        }
      }
    }
    return iterations.length > 0 ? 'works' : 'unclear'
  }

  #outlookOf(entry: Entry, stage: Stage, stock: Stock): Outlook {
    const { plan, site } = this.#case
    const { op, path } = entry
    const folder = topFolderOf(path)
    if (plan.verify && !isBucket(site) && mayMixContents(plan, stage, entry)) return 'unclear'
    // A put into a tree replaces its files.
    if (op === 'put' && folder === 'tree/')
      return stock.leastIn(path) > 0 && !this.#isUndeclared() ? 'works' : 'unclear'
    if (op === 'put' || op === 'mkdir') return 'works'
    if (this.#isUndeclared()) return 'unclear'
    if (!needsObjects(entry)) return stock.leastIn(`${folder}**`) > 0 ? 'works' : 'unclear'

    const isPrepared = stock.find(path, 'prepared').length > 0
    if (stock.meantBy(path).length === 0) {
      const hasPuts = entriesIn(plan, folder).some(creates)
      const isPlanned = plan.stages.some((one) => this.#setsOf(one).some((names) => names.some(matcherOf(path))))
      return isPlanned && !hasPuts ? 'impossible' : 'unclear'
    }
    if (entry.blocks === 'written' && !stock.meantBy(path).some((name) => stock.written.has(name))) return 'unclear'
    if (!isPrepared && stock.find(`${folder}**`, 'foreign').length > 0) return 'unclear'
    if (entriesWithSizeSteps(stage).length > 0 && (!isPrepared || removes(entry) || plan.skip)) return 'unclear'

    // Isolated agents would each take these objects for their own.
    const sharesListed = isIsolated(plan) && !hasStorageOnEachHost(site) && stock.find(path, 'listed').length > 0
    if (sharesListed && changesObjects(entry)) return 'unclear'
    // The rules for folders don't say who gets those of an agent that doesn't work.
    if (folder === MKDIR_FOLDER && (this.#case.loss ?? entry.agents ?? stage.steps) !== undefined) return 'unclear'

    const rivals = (stage.workload ?? []).filter((other) => topFolderOf(other.path) === folder)
    const needed = rivals.length > 1 && rivals.some(takesAway) ? 2 * rivals.length * stock.agents.length : 1
    return stock.leastIn(path) >= needed ? 'works' : 'unclear'
  }

  /** Each host has a server of its own, but the plan doesn't say so. Then no agent can count on any object. */
  #isUndeclared(): boolean {
    return this.#case.site === 'bucket on each host' && !isIsolated(this.#case.plan)
  }

  #leastCreated(entry: Entry, stage: Stage, agents: readonly string[]): number {
    const { workload = [], expected_tasks: tasks } = stage
    const weightOf = ({ weight = 1 }: Entry): number => weight
    if (topFolderOf(entry.path) === 'tree/') return 0

    let least = 0
    for (const agent of agents.filter((one) => performs(one, entry))) {
      const mix = workload.filter((other) => performs(agent, other))
      const share = weightOf(entry) / mix.reduce((sum, other) => sum + weightOf(other), 0)
      const followsWeights = mix.every(
        (other) => (other.credentials ?? other.lane_group ?? other.io_rate ?? other.concurrency) === undefined,
      )

      if (mix.length === 1 && tasks !== undefined) least += Math.floor(tasks / (entry.versions ?? 1))
      else if (mix.length === 1 && stage.epochs === undefined) least += 1
      else if (followsWeights && (tasks ?? 0) * share >= SAFE_MEAN) least += 1
    }
    return least
  }

  #mostRemoved(entry: Entry, stage: Stage, agents: readonly string[], all: number): number {
    if (stage.epochs !== undefined) return all

    const seconds = (stage.duration ?? 0) + (stage.warmup_period ?? this.#case.plan.warmup_period ?? 0)
    const mean = seconds * Number(entry.io_rate ?? stage.io_rate ?? Number.POSITIVE_INFINITY)
    // The gaps between operations are random.
    const each = stage.expected_tasks ?? Math.ceil(mean + 5 * Math.sqrt(mean))
    return each * (entry.batch_size ?? 1) * agents.filter((agent) => performs(agent, entry)).length
  }
}

function entriesIn({ stages }: Pick<Plan, 'stages'>, folder: string): Entry[] {
  return stages.flatMap(({ workload = [] }) => workload).filter(({ path }) => topFolderOf(path) === folder)
}

/** A file with parts of different contents can't be verified, so `validate` may refuse such an entry. */
function mayMixContents(plan: Plan, stage: Stage, { op, path, size }: Entry): boolean {
  const folder = topFolderOf(path)
  const putsOf = (stages: Stage[]): Entry[] => entriesIn({ stages }, folder).filter((entry) => entry.op === 'put')
  if (op === 'put') return folder === 'tree/' && (size === undefined || putsOf([stage]).length > 1)
  if (op !== 'write') return false

  const sets = [plan.prepare, ...plan.stages].flatMap((prepare) => prepare?.ensure_objects ?? [])
  const writers = [...sets.filter((set) => topFolderOf(set.base_uri) === folder), ...putsOf(plan.stages)]
  return new Set(writers.map((one) => [one.fill, one.dedup_factor, one.compress_factor].join())).size > 1
}

function workersOfIterations(
  { steps = {}, repeat = 1, epochs = 1 }: Stage,
  members: readonly string[],
): (readonly string[])[] {
  let groups = [members]
  if (steps.agent !== undefined) groups = members.map((agent) => [agent])
  if (steps.agents !== undefined) {
    groups = steps.agents.filter((count) => count <= members.length).map((count) => members.slice(0, count))
  }

  const endpoints = steps.endpoint === undefined ? 1 : 2
  const values = (steps.size ?? steps.block_size ?? steps.concurrency)?.length ?? 1
  return groups.flatMap((group) => Array.from({ length: repeat * epochs * endpoints * values }, () => group))
}
