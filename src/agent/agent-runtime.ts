/**
 * Arms the stages of one plan on this agent: it turns the decisions so far into this agent's work, and has the engine get that work ready.
 * It is created when the plan is proposed, and doesn't touch storage or write files before the plan starts.
 *
 * The agent calls `ready` before it accepts the plan, `logOperations` at the start, `note` for each decision, and `arm` for each stage.
 * A process that joins a running plan or resumes one must first learn what it has missed. catch-up.ts does that, and `arm` waits for it.
 */

import type { Decision, Member, PeerId, ReleaseDecision } from '../barrier/mod.ts'
import { hold, idle, Lease, type LogFile, runAtOnce } from '../io/mod.ts'
import { describedOutline, type Plan, type PlanStage } from '../plan/mod.ts'
import type { PlannedCommand } from '../plan/types.ts'
import { attemptsBefore, firstSequenceOf, inWholeRun, pastOf } from '../results/mod.ts'
import { orElse } from '../shared/io-errors.ts'
import type { Action } from '../work/timed-command.ts'
import type { ArmedStage, Engine, StageResult } from '../work/types.ts'
import { CatchUp } from './catch-up.ts'
import { ChannelEnd, type Wires } from './channel-end.ts'
import { planOfSpec } from './control/submitted-plan.ts'
import { makeUpContext, makeUpRun } from './make-up.ts'
import { type NodeRules, type OpenPlan, openPlan } from './open-plan.ts'
import type { Participant } from './own-parts.ts'
import { PlanCourse, type RunStage } from './plan-course.ts'
import { type StageOwner, withLastCount, withPlanRules } from './plan-rules.ts'
import { withTimeLimit } from './time-limit.ts'

export interface AgentRuntimeOptions extends NodeRules, Pick<Participant, 'runId' | 'start' | 'sharesHost'> {
  readonly self: Pick<Member, 'peer' | 'name'>
  /** Where this node, and a command that has started it on this machine, write results. */
  readonly resultFolders: readonly string[]
  /** True if this process has been in the plan before, and was cut off. */
  readonly wasMember: boolean
  /** Paceline's version on a peer; undefined if unknown. */
  readonly versionOf: (peer: PeerId) => string | undefined
  /** Leader's clock minus the own one, ms. */
  readonly offsetMs: () => number
  readonly wires: Wires
}

export class AgentRuntime {
  readonly start: Participant['start']
  /** This agent's name on the roster. It differs from the peer's own name if another peer has the same. */
  readonly agent: string
  /** True if this process joins a running plan: it replaces a lost process, or was cut off itself. */
  readonly isReturned: boolean
  readonly isResumed: boolean
  /** The first stage that this attempt runs. It is 1 unless the plan was resumed. */
  readonly firstSequence: number
  /** The plan as all members read it. Undefined if this version can't read it: then every stage fails with the reason. */
  readonly plan: Plan | undefined
  readonly course: PlanCourse
  readonly channelEnd: ChannelEnd
  readonly lease: Lease = new Lease()
  readonly catchUp: CatchUp
  readonly #self: StageOwner
  /** Resolves at the start of the plan, when there is a result folder. */
  readonly #logFile = Promise.withResolvers<LogFile>()
  /** The engine, and this agent's parts of the plan. Rejects if this agent can't run the plan. */
  readonly #open: Promise<OpenPlan>
  /** The stage that was armed last. `key` has all that its arming depends on: if that changes, the stage is armed again. */
  #armed: { readonly key: string; readonly stage: Promise<ArmedStage> } | undefined
  /** The last make-up that this agent has helped in. It takes the place of its stage. */
  #makeUp: { readonly sequence: number; readonly stage: Promise<ArmedStage> } | undefined

  constructor(options: AgentRuntimeOptions) {
    const { self, start } = options
    const member = start.members.find(({ peer }) => peer === self.peer)
    this.start = start
    this.agent = member?.name ?? self.name
    this.isReturned = options.wasMember || member === undefined
    this.isResumed = attemptsBefore(start.spec).length > 0
    this.firstSequence = firstSequenceOf(start.spec)
    this.channelEnd = new ChannelEnd(start, self.peer, options.wires)
    this.plan = orElse(() => planOfSpec(start.spec), undefined)
    this.course = new PlanCourse(start, this.plan)

    const { agent, course, isReturned, lease } = this
    const logFile: LogFile = async (name) => await (await this.#logFile.promise)(name)
    const opening = { ...options, agent, course, isReturned, lease, logFile, channel: this.channelEnd.channel }
    this.#self = opening
    // Reading an unreadable plan again throws the reason.
    this.#open = Promise.try(() => this.plan ?? planOfSpec(start.spec)).then((plan) => openPlan(plan, opening))
    this.#open.catch(() => {})

    const isBehind = this.isReturned || this.isResumed
    this.catchUp = new CatchUp(opening, this.#open, isBehind)
    if (this.firstSequence > 1) this.#noteEarlierAttempts()
    if (!isBehind) void this.armAhead(1, start.members)
  }

  /** Records the decisions of the earlier attempts, which the start of a resumed plan carries. */
  #noteEarlierAttempts(): void {
    const decided = { decision: this.start, unilateral: false, waitedMs: 0 }
    for (const { decision } of inWholeRun(this.start, decided)) this.#record(decision)
  }

  /**
   * Resolves when this agent can accept the plan. If something has failed, the first stage reports why when it runs. `openSequence`: for an
   * agent that comes back, the stage in which it will probably be admitted.
   */
  async ready(openSequence = 0): Promise<void> {
    if (this.isReturned) await this.#rehearse(Math.max(this.firstSequence, openSequence)).catch(() => {})
    else if (this.isResumed) await this.#open.catch(() => {})
    else await this.armAhead(1, this.start.members)
  }

  /** Arms a stage for practice, which starts threads, loads code and probes the storage. The arming after the admission is then quick. */
  async #rehearse(sequence: number): Promise<void> {
    const { parts, engine } = await this.#open
    const { planned, work, context } = parts.partIn(sequence)
    if (planned.before === undefined) await engine.arm(work, context)
  }

  /** Returns an iteration of the plan. Undefined if this version can't read the plan. */
  planned(sequence: number): PlanStage | undefined {
    return this.plan?.stages[sequence - 1]
  }

  /** Returns the outline of the plan, or undefined if this agent can't run the plan. */
  outline(): Promise<Plan['outline'] | undefined> {
    return this.#open.then(() => describedOutline(this.plan as Plan, this.start.members)).catch(() => undefined)
  }

  /** Whether the agents wait for each other between the arming and the load. All of them get the same answer. */
  waitsUntilArmed(sequence: number): boolean {
    // A resumed plan restores its storage in stage 1, and no load may begin before all agents have done that.
    if (sequence === 1 && this.isResumed) return true
    return this.planned(sequence)?.waitsUntilArmed === true && this.course.reasonToSkip(sequence) === undefined
  }

  /** Returns the names of the commands that the submitter runs during the stage. */
  submitterCommands(sequence: number): string[] {
    return (this.planned(sequence)?.during ?? []).flatMap(({ name, on }) => (on === null ? name : []))
  }

  /** Tells the engine where to write the operation log and the logs of fio. Call it when the plan starts. */
  logOperations(file: LogFile): void {
    this.#logFile.resolve(file)
  }

  /** Records what a decision says about members, results and the steps to come. Call it for each decision, before the next stage runs. */
  note(decision: Decision): void {
    if (decision.kind === 'start') this.channelEnd.inherit(pastOf(decision.spec).states)
    const isOfEarlierAttempt = this.firstSequence > 1 && decision.sequence < this.firstSequence
    if (!isOfEarlierAttempt) this.#record(decision)
  }

  #record(decision: Decision): void {
    this.channelEnd.note(decision)
    if (decision.kind !== 'abort') this.catchUp.note(this.course.note(decision))
  }

  /** Call it for each change of members. */
  noteChange(change: ReleaseDecision): void {
    this.channelEnd.admit(change.returned ?? [])
    this.course.noteChange(change)
  }

  /** For the stage in which this process is admitted: how long after its start the load began, ms. Infinite if it hasn't yet. */
  async loadAfterMs(sequence: number, members: readonly Member[]): Promise<number> {
    if (this.course.reasonToSkip(sequence) !== undefined) return 0

    const { parts, engine } = await this.#open
    await this.catchUp.recalled()
    const { work, context } = parts.partIn(sequence, members, this.course.incarnations)
    return await engine.loadAfterMs(work, context)
  }

  /**
   * Returns the commands of `before` that a released stage waits for. It has none if it is left out. In a resumed plan, they wait until the
   * storage is restored. Rejects if the stage can't run in any case.
   */
  async commandsBefore(sequence: number, members: readonly Member[]): Promise<readonly PlannedCommand[]> {
    await this.#open
    const commands = this.planned(sequence)?.before
    if (commands === undefined) return []

    this.course.steps.noteMembers(sequence, members.length)
    await this.catchUp.restored()
    return this.course.reasonToSkip(sequence) === undefined ? commands : []
  }

  /** Runs one of this agent's commands of `before`, if this node allows that, and returns its outcome. */
  async runBefore({ on: _, ...command }: PlannedCommand, event: RunStage, signal: AbortSignal): Promise<Action> {
    const { parts, containment } = await this.#open
    const { context } = parts.begunPartIn(event.sequence, event.members)
    return await runAtOnce(command, { context, containment, signal })
  }

  /**
   * Arms a stage that isn't released yet. Arming uses the storage, so a stage with commands of `before` is only armed after those. Never
   * rejects: the stage reports its errors when it runs.
   */
  async armAhead(sequence: number, members: readonly Member[]): Promise<void> {
    const hasCommandsBefore = this.planned(sequence)?.before !== undefined
    await (hasCommandsBefore ? this.#open : this.arm(sequence, members)).catch(() => {})
  }

  /**
   * Returns the armed stage, and arms it if that hasn't been done for these members. A step of a search has to wait for its rate.
   * `lateByMs`: for the stage in which this process is admitted, how long it will have run at this process's start.
   */
  arm(sequence: number, members: readonly Member[], lateByMs?: number): Promise<ArmedStage> {
    const { course } = this
    if (this.#makeUp?.sequence === sequence) return this.#makeUp.stage
    course.steps.noteMembers(sequence, members.length)
    if (course.reasonToSkip(sequence) !== undefined) return this.#skip(sequence, members)
    if (course.steps.rateOf(sequence) === null) return Promise.reject(new Error('The rate of this step is not decided'))
    if (course.turns.agentIn(sequence) === null)
      return Promise.reject(new Error('The agent of this step is not chosen'))

    // A late process works with the processes that are members now, and any other with those that began the stage.
    const atStageStart = lateByMs === undefined ? course.incarnationsAt(sequence) : undefined
    const incarnations = atStageStart ?? course.incarnations
    const names = course.inOrder(members).map(({ name }) => name)
    const key = JSON.stringify([sequence, names, course.unfinishedBefore(sequence), incarnations, lateByMs])
    if (this.#armed?.key === key) return this.#armed.stage

    const stage = this.#open.then(async (open) => {
      await this.catchUp.restored()
      await this.catchUp.recalled()
      const part = open.parts.partIn(sequence, members, incarnations)
      const context = lateByMs === undefined ? part.context : { ...part.context, lateByMs }
      return withPlanRules(await open.engine.arm(part.work, context), { ...part, context }, open, this.#self)
    })
    stage.catch(() => {})
    this.#armed = { key, stage }
    return stage
  }

  /** Returns a stage that is left out. If it is the plan's last, it still counts the puts. */
  #skip(sequence: number, members: readonly Member[]): Promise<ArmedStage> {
    return hold(async (gate) => {
      const open = await this.#open.catch(() => null)
      const options = await gate.start()
      const result = await idle(options)
      if (sequence !== open?.parts.plan.stages.length) return result

      const part = open.parts.partIn(sequence, members, this.course.incarnations)
      return await withLastCount(result, part, open, options.signal)
    })
  }

  /**
   * Arms this agent's part of the shares that lost agents have left. From then on, `arm` returns that for the stage. `earlier`: what this
   * process has done in the stage so far.
   */
  beginMakeUp({ sequence, members }: RunStage, order: NonNullable<RunStage['makeUp']>, earlier: StageResult): void {
    const { keptReports } = this.course
    const arming = this.#open.then(async ({ parts, engine }) => {
      const { planned, work, context } = parts.partIn(sequence, members, this.course.incarnations)
      const armed = await engine.arm(work, makeUpContext(context, order, this.start.members, keptReports))
      return withTimeLimit(armed, planned.timeoutMs, this.lease)
    })
    arming.catch(() => {})

    const run = makeUpRun(earlier, order.lost, arming)
    this.#armed = undefined
    this.#makeUp = { sequence, stage: hold(async (gate) => await run(await gate.start())) }
  }

  /** Stops the engine: see `Engine.close`. Throws if it doesn't stop cleanly. */
  async close(onRelease?: Parameters<Engine['close']>[0]): Promise<void> {
    this.#logFile.resolve(async () => null)
    // If it couldn't be created, the first stage has reported why.
    const open = await this.#open.catch(() => null)
    await open?.engine.close(onRelease)
  }
}
