/** What happens on a node, for everything that shows or records it: log, traces, clients, live view and metrics. */

import type { PlanRef, StageReport } from '../barrier/mod.ts'
import type { Outline } from '../criteria/mod.ts'
import type { MeshEvent } from '../mesh/mod.ts'
import type { Editions } from '../results/mod.ts'
import { describeFailure } from '../shared/system/failure.ts'
import type { Post } from '../work/channel/topic.ts'
import type { AgentProgress } from './control/feed.ts'
import type { LogEvent } from './events.ts'

/** Gets this agent's final report of a stage. The agent becomes ready when it resolves. */
export type BeforeReady = (plan: PlanRef, report: Pick<StageReport, 'sequence' | 'status' | 'payload'>) => Promise<void>

/** Methods must not throw. */
export interface Observer {
  /** Anything that the mesh reports, including the progress of other agents. */
  readonly meshEvent?: (event: MeshEvent) => void
  /** An event of the public log. */
  readonly log?: (event: LogEvent) => void
  /** This agent has read the plan that it takes part in. */
  readonly outline?: (plan: PlanRef, outline: Outline) => void
  /** Progress of this agent's stage, once a second. */
  readonly progress?: (progress: AgentProgress) => void
  /** A state on the channel that is news to this agent. */
  readonly post?: (plan: PlanRef, post: Post) => void
  /** At the start of a plan: where this agent will keep its own editions, and those that it witnesses. */
  readonly editions?: (plan: PlanRef, editions: Editions) => void
  /** At the end of a plan: the reports that no decision contains. */
  readonly undelivered?: (plan: PlanRef, reports: readonly StageReport[]) => void
  /** The plan has ended for this agent, and its results are written. */
  readonly planFinished?: (exit: number) => void
}

/** Passes everything on to each observer, in the order in which they were added. */
export class Observers implements Required<Observer> {
  readonly #all: Observer[] = []

  add(...observers: readonly Observer[]): void {
    this.#all.push(...observers)
  }

  readonly meshEvent = this.#toAll((one) => one.meshEvent)
  readonly log = this.#toAll((one) => one.log)
  readonly outline = this.#toAll((one) => one.outline)
  readonly progress = this.#toAll((one) => one.progress)
  readonly post = this.#toAll((one) => one.post)
  readonly editions = this.#toAll((one) => one.editions)
  readonly undelivered = this.#toAll((one) => one.undelivered)
  readonly planFinished = this.#toAll((one) => one.planFinished)

  /** Logs an error as a `node.warning` event, with `what` in front of its message. */
  warn(what: string, error: unknown): void {
    const { code, message } = describeFailure(error)
    this.log({ event: 'node.warning', code, message: `${what}: ${message}` })
  }

  #toAll<Args extends unknown[]>(
    methodOf: (one: Observer) => ((...args: Args) => void) | undefined,
  ): (...args: Args) => void {
    return (...args) => {
      for (const one of this.#all) methodOf(one)?.apply(one, args)
    }
  }
}
