/** Arms this agent's stages: it has the engine get their work ready, so that only the start is missing. */

import type { Member } from '../barrier/mod.ts'
import { hold, idle } from '../io/mod.ts'
import type { Plan } from '../plan/mod.ts'
import type { ArmedStage, StageResult } from '../work/types.ts'
import type { CatchUp } from './catch-up.ts'
import { makeUpContext, makeUpRun } from './make-up.ts'
import type { OpenPlan } from './open-plan.ts'
import type { RunStage } from './plan-course.ts'
import { type StageOwner, withLastCount, withPlanRules } from './plan-rules.ts'
import { withTimeLimit } from './time-limit.ts'

export class StageArmer {
  readonly #owner: StageOwner
  readonly #plan: Plan | undefined
  readonly #open: Promise<OpenPlan>
  readonly #catchUp: CatchUp
  /** The stage that was armed last. `key` has all that its arming depends on: if that changes, the stage is armed again. */
  #armed: { readonly key: string; readonly stage: Promise<ArmedStage> } | undefined
  /** The last make-up that this agent has helped in. It takes the place of its stage. */
  #makeUp: { readonly sequence: number; readonly stage: Promise<ArmedStage> } | undefined

  /** `plan`: undefined if this version can't read it. `open` then rejects. */
  constructor(owner: StageOwner, plan: Plan | undefined, open: Promise<OpenPlan>, catchUp: CatchUp) {
    this.#owner = owner
    this.#plan = plan
    this.#open = open
    this.#catchUp = catchUp
  }

  /**
   * Returns what this agent runs for a stage: the make-up that has begun in it, a stage without work if it is left out, or else the stage's
   * own work. Rejects if the results that choose a step's rate or agent aren't decided yet.
   *
   * `lateByMs`: only for the stage in which this process is admitted, how long that stage will have run when the process starts.
   */
  arm(sequence: number, members: readonly Member[], lateByMs?: number): Promise<ArmedStage> {
    const { course } = this.#owner
    if (this.#makeUp?.sequence === sequence) return this.#makeUp.stage

    // Too few members are a reason to leave a step out.
    course.steps.noteMembers(sequence, members.length)
    if (course.reasonToSkip(sequence) !== undefined) return this.#armLeftOut(sequence, members)

    if (course.steps.rateOf(sequence) === null) return Promise.reject(new Error('The rate of this step is not decided'))
    if (course.turns.agentIn(sequence) === null)
      return Promise.reject(new Error('The agent of this step is not chosen'))
    return this.#armWork(sequence, members, lateByMs)
  }

  /**
   * Arms a stage that isn't released yet. Arming uses the storage, so a stage with commands of `before` is only armed after those. Never
   * rejects: the stage reports its errors when it runs.
   */
  async armAhead(sequence: number, members: readonly Member[]): Promise<void> {
    const hasCommandsBefore = this.#plan?.stages[sequence - 1]?.before !== undefined
    await (hasCommandsBefore ? this.#open : this.arm(sequence, members)).catch(() => {})
  }

  /** Arms a stage for practice, which starts threads, loads code and probes the storage. The real arming is then quick. */
  async rehearse(sequence: number): Promise<void> {
    const { parts, engine } = await this.#open
    const { planned, work, context } = parts.partIn(sequence)
    if (planned.before === undefined) await engine.arm(work, context)
  }

  /**
   * Arms this agent's part of the shares that lost agents have left. From then on, `arm` returns that for the stage. `earlier`: what this
   * process has done in the stage so far.
   */
  beginMakeUp({ sequence, members }: RunStage, order: NonNullable<RunStage['makeUp']>, earlier: StageResult): void {
    const { course, start, lease } = this.#owner
    const { keptReports } = course
    const arming = this.#open.then(async ({ parts, engine }) => {
      const { planned, work, context } = parts.partIn(sequence, members, course.incarnations)
      const armed = await engine.arm(work, makeUpContext(context, order, start.members, keptReports))
      return withTimeLimit(armed, planned.timeoutMs, lease)
    })
    arming.catch(() => {})

    const run = makeUpRun(earlier, order.lost, arming)
    this.#armed = undefined
    this.#makeUp = { sequence, stage: hold(async (gate) => await run(await gate.start())) }
  }

  /** Arms the stage's own work, or returns the last arming if nothing has changed since. */
  #armWork(sequence: number, members: readonly Member[], lateByMs: number | undefined): Promise<ArmedStage> {
    const { course } = this.#owner
    const isLate = lateByMs !== undefined
    // `incarnations` counts the restarts of each agent, and so says which processes work together. A late process works with those that are
    // members now, and any other with those that began the stage.
    const incarnations = isLate ? course.incarnations : (course.incarnationsAt(sequence) ?? course.incarnations)
    const names = course.inOrder(members).map(({ name }) => name)
    const key = JSON.stringify([sequence, names, course.unfinishedBefore(sequence), incarnations, lateByMs])
    if (this.#armed?.key === key) return this.#armed.stage

    const stage = this.#open.then(async (open) => {
      await this.#catchUp.restored()
      await this.#catchUp.recalled()
      const part = open.parts.partIn(sequence, members, incarnations)
      const context = isLate ? { ...part.context, lateByMs } : part.context
      return withPlanRules(await open.engine.arm(part.work, context), { ...part, context }, open, this.#owner)
    })
    stage.catch(() => {})
    this.#armed = { key, stage }
    return stage
  }

  /** Returns a stage that does no work. If it is the plan's last, it still counts the puts. */
  #armLeftOut(sequence: number, members: readonly Member[]): Promise<ArmedStage> {
    return hold(async (gate) => {
      const open = await this.#open.catch(() => null)
      const options = await gate.start()
      const result = await idle(options)
      if (sequence !== open?.parts.plan.stages.length) return result

      const part = open.parts.partIn(sequence, members, this.#owner.course.incarnations)
      return await withLastCount(result, part, open, options.signal)
    })
  }
}
