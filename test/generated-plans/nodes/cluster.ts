/** Runs one plan on nodes in this process. Each has a real mesh on loopback, a real agent and a real engine. */

import path from 'node:path'
import { Agent } from '../../../src/agent/agent.ts'
import type { LogEvent } from '../../../src/agent/events.ts'
import { Observers } from '../../../src/agent/observer.ts'
import { resolveContainment } from '../../../src/io/mod.ts'
import type { Mesh, MeshEvent } from '../../../src/mesh/mod.ts'
import { type Plan, toPlanSpec } from '../../../src/plan/mod.ts'
import { ownVersion } from '../../../src/shared/system/version.ts'
import { led, met, type World } from '../../mesh/helpers.ts'
import { agentsOf, type Case, LISTED_FOLDER, type Loss } from '../case.ts'
import { changesObjects } from '../entries.ts'
import { iterationsOf } from '../validate.ts'
import type { ResultFolder, Site } from './site.ts'

/** Only ends a run that hangs. It counts for each iteration, because a long plan on a busy machine takes minutes. */
const ITERATION_MS_MAX = 90_000

export interface ClusterOptions {
  readonly given: Case
  readonly plan: Plan
  readonly site: Site
  readonly world: World
  readonly runId: string
  /** Called once for each iteration, before any agent begins it. */
  readonly onIteration: (sequence: number) => void
}

export class Cluster {
  readonly #options: ClusterOptions
  readonly #nodes = new Map<string, { readonly mesh: Mesh; readonly agent: Agent }>()
  readonly #results: ResultFolder[] = []
  #processes = 0
  readonly #ended = Promise.withResolvers<void>()
  readonly #lossSequence: number | undefined
  /** Resolves when the engine of the lost agent has stopped. */
  readonly #lost = Promise.withResolvers<unknown>()
  #isLost = false
  #sequence = 0
  #hangTimer: NodeJS.Timeout | undefined

  constructor(options: ClusterOptions) {
    this.#options = options
    this.#lossSequence = iterationsOf(options.plan).find(({ stage }) => stage === options.given.loss?.stage)?.sequence
  }

  /** Resolves to the result folder of each process, in the order in which they have ended. */
  async run(): Promise<ResultFolder[]> {
    const { given, plan, world, runId } = this.#options
    for (const name of agentsOf(given)) await this.#startNode(name)
    await met(world.peers)
    await led(world.peers)

    const onHang = (): void => this.#ended.reject(new Error(`Iteration ${this.#sequence} hangs`))
    this.#hangTimer = setTimeout(onHang, ITERATION_MS_MAX)
    try {
      const leader = world.peers.find(({ mesh }) => mesh.status().role === 'leader')
      leader?.mesh.submit(toPlanSpec(plan, runId, given.agents))
      await this.#ended.promise
      return this.#results
    } finally {
      clearTimeout(this.#hangTimer)
      await Promise.all([...this.#nodes.values()].map(({ agent }) => agent.leave(0)))
    }
  }

  async #startNode(name: string): Promise<void> {
    const { given, plan, site, world, runId } = this.#options
    const join = [...this.#nodes].flatMap(([other, node]) => (other === name ? [] : node.mesh.addrs()))
    const { mesh } = await world.peer(name, { runId, join, rendezvousDir: null, version: ownVersion() })
    this.#processes++

    const observers = new Observers()
    observers.add({ log: (event) => this.#onLog(name, event) })
    mesh.onEvent((event) => this.#onMeshEvent(name, event))

    // As under `paceline run`, the plan may use its places. It only gets `--allow` if it changes objects that aren't its own.
    const changes = given.plan.stages.flatMap(({ workload = [] }) => workload.filter(changesObjects))
    const allowed = changes.some((entry) => entry.path.includes(LISTED_FOLDER)) ? plan.targetsFor(name) : []
    const agent = new Agent({
      mesh,
      runId,
      containment: resolveContainment(allowed, true),
      ownPlan: plan.hash,
      endpoint: site.endpointOf(name),
      out: path.join(world.folder, `results-${this.#processes}`),
      atEnd: 'nothing',
      beforeReady: (_, { sequence }) => this.#beforeReady(name, sequence),
      observers,
    })
    this.#nodes.set(name, { mesh, agent })
  }

  #onMeshEvent(name: string, event: MeshEvent): void {
    if (event.type === 'fault') this.#ended.reject(event.error)
    if (event.type !== 'run_stage') return

    if (event.sequence > this.#sequence) {
      this.#sequence = event.sequence
      this.#hangTimer?.refresh()
      this.#options.onIteration(event.sequence)
    }
    if (this.#momentOfLoss(name, event.sequence) === 'before its work') setImmediate(() => this.#lose(name))
  }

  #onLog(name: string, event: LogEvent): void {
    if (event.event === 'stage.started' && this.#momentOfLoss(name, event.sequence) === 'during its work') {
      void this.#options.site.underWay().then(() => this.#lose(name))
    }
    if (event.event !== 'run.finished') return

    this.#results.push({ agent: name, folder: event.results })
    if (this.#results.length === this.#processes) this.#ended.resolve()
  }

  /** A killed process stops at once, but an engine takes a moment. The others wait for that, so none of its work is in a later iteration. */
  async #beforeReady(name: string, sequence: number): Promise<void> {
    if (this.#momentOfLoss(name, sequence) !== undefined) this.#lose(name)
    else if (sequence === this.#lossSequence && (this.#isLost || this.#results.length === 0)) await this.#lost.promise
  }

  #momentOfLoss(name: string, sequence: number): Loss['moment'] | undefined {
    const { loss } = this.#options.given
    return sequence === this.#lossSequence && name === loss?.agent ? loss.moment : undefined
  }

  /** The mesh closes first, so that the agent can't say goodbye or hand over its report. */
  #lose(name: string): void {
    const node = this.#nodes.get(name)
    if (this.#isLost || node === undefined) return

    this.#isLost = true
    this.#lost.resolve(Promise.all([node.mesh.close(), node.agent.leave(0)]))
    if (this.#options.given.loss?.comesBack)
      this.#lost.promise.then(() => this.#startNode(name)).catch(this.#ended.reject)
  }
}
