/**
 * Runs engines as agents do, without a mesh. It is the only place where tests and benchmarks create an engine. It doesn't import Vitest, so
 * the programs that tests start can use it too.
 */

import { createEngine } from '../../src/io/create-engine.ts'
import { Channel } from '../../src/io/engine/channel/channel.ts'
import type { ReleasedStage, WorkInContext } from '../../src/io/engine/plan/ended-stages.ts'
import type { EngineOptions } from '../../src/io/engine/plan/runtime.ts'
import { Lease } from '../../src/io/system/lease.ts'
import type { Plan } from '../../src/plan/types.ts'
import type { Post } from '../../src/work/channel/topic.ts'
import { type Receipt, receiptOf } from '../../src/work/inventory/effects.ts'
import { EMPTY_INVENTORY } from '../../src/work/inventory/inventory.ts'
import { ONLY_FINISHED } from '../../src/work/inventory/twins.ts'
import { topicOf } from '../../src/work/kinds/topics.ts'
import type { ArmedStage, Containment, Engine, PastStage, StageContext, StageWork } from '../../src/work/types.ts'

export type TestOptions = Partial<Omit<EngineOptions, 'released'>>

/** Stands for a stage that a test has jumped over. */
const LEFT_OUT: StageWork = { type: 'validation', targets: [], bytesNeeded: 0, commands: [] }

/** What the agents of one plan have in common. It stands in for the mesh: it passes on their messages, and keeps their reports. */
export class TestPlan {
  readonly #id: string
  /** By agent. */
  readonly #channels = new Map<string, Channel>()
  /** By sequence, and then by agent. */
  readonly #receipts = new Map<number, Map<string, Receipt>>()

  /**
   * By default, all plans have one ID, so a test's engines only meet each other's locks if their run IDs differ. Stages with the same
   * sequence then write the same bytes.
   */
  constructor(id = 'test-plan') {
    this.#id = id
  }

  /** Returns a channel that reaches the other agents once it has joined. Nobody waits for an agent that the test doesn't run. */
  newChannel(): Channel {
    const send = (post: Post, to?: readonly string[]): void => this.#deliver(post, channel, to)
    const channel = new Channel({ id: this.#id, publish: send, send, isLost: (agent) => !this.#channels.has(agent) })
    return channel
  }

  join(agent: string, channel: Channel): void {
    this.#channels.set(agent, channel)
  }

  report({ sequence, agent }: StageContext, receipt: Receipt): void {
    const receipts = this.#receipts.get(sequence) ?? new Map<string, Receipt>()
    this.#receipts.set(sequence, receipts.set(agent, receipt))
  }

  /**
   * Returns the release of a stage. The context of the `next` one says what has become of the members: those that it lacks were lost, and
   * its `unfinished` ones are late. Any other member that the test hasn't run counts as finished.
   */
  releaseOf(stage: WorkInContext, { agents, unfinished: late = [] }: StageContext): ReleasedStage {
    const reported = this.#receipts.get(stage.context.sequence)
    const ready = stage.context.agents.filter((agent) => agents.includes(agent) && !late.includes(agent))
    const receipts = new Map(ready.map((agent) => [agent, reported?.get(agent) ?? ONLY_FINISHED]))
    return { ...stage, receipts, late }
  }

  #deliver(post: Post, from: Channel, to: readonly string[] | undefined): void {
    const topic = topicOf(post)
    const sender = [...this.#channels].find(([, channel]) => channel === from)?.[0]
    if (topic === undefined || sender === undefined) return

    for (const [agent, channel] of this.#channels) {
      if (channel === from || to?.includes(agent) === false) continue
      const message = topic.schema.parse(JSON.parse(JSON.stringify(post.message)))
      setImmediate(() => channel.receive(topic, message, sender))
    }
  }
}

/**
 * Creates the engine of one agent of a `plan`.
 *
 * A test needn't name its `stages` ahead: the plan then grows as it arms them. It needn't number them either: a stage whose sequence has
 * run already gets the next one.
 */
export function createTestEngine(containment: Containment, options: TestOptions = {}, plan = new TestPlan()): Engine {
  return new TestAgent(containment, options, plan)
}

/** Returns what an agent tells its engine about a parsed plan. */
export function optionsOf(plan: Plan, agent: string, agents: readonly string[] = [agent]): TestOptions {
  const stages = plan.stages.map((stage) => stage.workFor(agent))
  return { stages, inventory: plan.objects?.beforeRun(agent, agents) ?? EMPTY_INVENTORY }
}

/** Does an agent's part around the engine: it arms each stage ahead, and then releases the barrier before it with the reports of all. */
class TestAgent implements Engine {
  readonly #engine: Engine
  readonly #plan: TestPlan
  readonly #channel: Channel
  readonly #stages: StageWork[]
  /** The stages that this agent has run or recalled, by sequence. */
  readonly #begun = new Map<number, WorkInContext>()
  /** The barriers that are released, by sequence. Null if the stage was left out. */
  readonly #releases = new Map<number, ReleasedStage | null>()
  #lastSequence = 0

  constructor(containment: Containment, options: TestOptions, plan: TestPlan) {
    const stages = options.stages ?? options.works ?? []
    this.#plan = plan
    this.#channel = plan.newChannel()
    this.#stages = [...stages]
    this.#engine = createEngine(containment, {
      works: stages,
      interruptions: [],
      inventory: EMPTY_INVENTORY,
      surroundings: { commandsIn: [], targets: [] },
      endpoint: null,
      channel: this.#channel,
      lease: new Lease(),
      opLog: null,
      logFile: async () => null,
      resultFolders: [],
      mayBeReplaced: false,
      ...options,
      stages: this.#stages,
      released: (sequence) => this.#releases.get(sequence),
    })
  }

  async arm(work: StageWork, given: StageContext): Promise<ArmedStage> {
    const isMakeUp = given.makeUp !== undefined
    const sequence = isMakeUp ? given.sequence : Math.max(given.sequence, this.#lastSequence + 1)
    const context = { ...given, sequence }
    this.#addToPlan({ work, context })

    const armed = await this.#engine.arm(work, context)
    return {
      finishArming: async (options) => {
        this.#releaseBefore(context)
        return await armed.finishArming(options)
      },
      run: async (options) => {
        this.#releaseBefore(context)
        this.#begin({ work, context })
        const result = await armed.run(options)
        this.#plan.report(context, receiptOf(result))
        return result
      },
    }
  }

  countPuts(...args: Parameters<Engine['countPuts']>): ReturnType<Engine['countPuts']> {
    return this.#engine.countPuts(...args)
  }

  recall(stages: readonly PastStage[]): void {
    for (const past of stages) {
      const result = past.ownResult()
      this.#addToPlan(past)
      this.#releaseBefore(past.context)
      this.#begin(past)
      this.#plan.report(past.context, result === null ? { isFinished: past.isFinished } : receiptOf(result))
    }
    this.#engine.recall(stages)
  }

  checkAllowed: Engine['checkAllowed'] = (stages) => this.#engine.checkAllowed(stages)
  checkResumed: Engine['checkResumed'] = (...all) => this.#engine.checkResumed(...all)
  loadAfterMs: Engine['loadAfterMs'] = (work, context) => this.#engine.loadAfterMs(work, context)
  close: Engine['close'] = (onRelease) => this.#engine.close(onRelease)

  #addToPlan({ work, context: { agent, sequence } }: WorkInContext): void {
    this.#plan.join(agent, this.#channel)
    while (this.#stages.length < sequence) this.#stages.push(LEFT_OUT)
    this.#stages[sequence - 1] = work
  }

  #begin({ work, context }: WorkInContext): void {
    this.#begun.set(context.sequence, { work, context })
    this.#lastSequence = context.sequence
  }

  /** Releases all barriers before the `next` stage. */
  #releaseBefore(next: StageContext): void {
    for (let sequence = this.#releases.size + 1; sequence < next.sequence; sequence++) {
      const begun = this.#begun.get(sequence)
      this.#releases.set(sequence, begun === undefined ? null : this.#plan.releaseOf(begun, next))
    }
  }
}
