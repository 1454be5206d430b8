/** Lets the engine of a restarted agent, or of a resumed plan, learn what the stages before its first one have left. */

import { crewOf } from '../work/crew.ts'
import type { PastStage, StageContext, StageWork } from '../work/types.ts'
import type { PlanRuntime } from './engine/plan/runtime.ts'
import { runnerOf } from './kinds/table.ts'

/** Keeps the stages that this process hasn't run until their kinds are told about them. */
export class PastStages {
  readonly #runtime: PlanRuntime
  #untold: PastStage[] = []
  #hasCaughtUp = false

  constructor(runtime: PlanRuntime) {
    this.#runtime = runtime
  }

  add(stages: readonly PastStage[]): void {
    this.#untold.push(...stages)
  }

  /** Asks the other agents, once after a restart, what this agent's former processes have found and written. */
  async catchUp(context: StageContext): Promise<void> {
    if (this.#hasCaughtUp || (this.#untold.length === 0 && context.lateByMs === undefined)) return

    const { handover, knownMounts, closing } = this.#runtime
    this.#hasCaughtUp = true
    await handover.catchUp(context, closing)
    knownMounts.inherit(context.agent)
  }

  /** Tells each kind about its stages, before `next` is armed. One failure doesn't keep the later stages from that. Throws the first. */
  async recallBefore(next: StageWork, { isMounted }: { readonly isMounted: boolean }): Promise<void> {
    const runtime = this.#runtime
    const stages = this.#untold
    // Recalling may write locks or objects. So without the mount, only the kind that runs without it is recalled now.
    this.#untold = isMounted ? [] : stages.filter(({ work }) => runnerOf(work) !== runnerOf(next))

    const works = [...stages.map(({ work }) => work), next]
    const errors: unknown[] = []
    runtime.devices.recall(stages)
    for (const [at, past] of stages.entries()) {
      const { work, context } = past
      runtime.attendance.enter(context)
      runtime.claim(work)
      if (this.#untold.includes(past)) continue

      try {
        await runnerOf(work).recall?.({ ...past, context: crewOf(context) }, runtime, works.slice(at + 1))
      } catch (error) {
        errors.push(error)
      }
    }
    if (errors.length > 0) throw errors[0]
  }
}
