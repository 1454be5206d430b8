/**
 * Arms the stages of one plan on this agent. It is created when the plan is proposed, and doesn't touch storage or write files before the
 * plan starts. plan-course.ts follows the decisions, own-parts.ts makes this agent's work from them, and open-plan.ts creates the engine.
 *
 * Every agent calls `ready` before it accepts the plan, `logOperations` at the start, and then `note` for each decision and `noteChange` for
 * each change of members. The way to its first load differs:
 * - Fresh: the constructor arms stage 1, and `ready` waits for that.
 * - Returned (it joins a running plan): `ready` arms a stage for practice. `note` collects decisions in `#missed`. At the admission, `enter`
 *   gives them to the engine. `loadAfterMs` and `arm` wait for that (`#recalled`).
 * - Resumed: the constructor collects the decisions of earlier attempts in `#missed`. `resumeIn(1)` calls `enter`, checks the storage, and
 *   fills `#restoreSteps`. That call and later ones run the steps. `arm` waits for the last call (`#resumed`).
 */

import { type Decision, isFinal, type Member, type Output, type PeerId, type ReleaseDecision } from '../barrier/mod.ts'
import { hold, idle, Lease, type LogFile, runAtOnce, withCommands } from '../io/mod.ts'
import { describedOutline, type Plan, type PlanStage } from '../plan/mod.ts'
import type { PlannedCommand } from '../plan/types.ts'
import { attemptsBefore, firstSequenceOf, inWholeRun, noteOf, pastOf } from '../results/mod.ts'
import { withCauses } from '../work/results/causes.ts'
import type { Action } from '../work/timed-command.ts'
import type { ArmedStage, Engine, RestoreStep, Run, StageContext, StageResult } from '../work/types.ts'
import { ChannelEnd, type Wires } from './channel-end.ts'
import { planOfSpec } from './control/submitted-plan.ts'
import { makeUpContext, makeUpRun } from './make-up.ts'
import { type NodeRules, type OpenPlan, openPlan } from './open-plan.ts'
import type { OwnPart, Participant } from './own-parts.ts'
import { bufferedLoads } from './path-target.ts'
import { type Beginning, PlanCourse } from './plan-course.ts'
import { checkVersionOfRun, failIfOtherVersion } from './same-version.ts'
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

type RunStage = Extract<Output, { type: 'run_stage' }>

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
  readonly #options: AgentRuntimeOptions
  readonly #logFile = Promise.withResolvers<LogFile>()
  readonly #open: Promise<OpenPlan>
  /** The stage that was armed last. `key` has all that its arming depends on: if that changes, the stage is armed again. */
  #armed: { readonly key: string; readonly stage: Promise<ArmedStage> } | undefined
  /** The last make-up that this agent has helped in. It takes the place of its stage. */
  #makeUp: { readonly sequence: number; readonly stage: Promise<ArmedStage> } | undefined
  /** The decisions since the start of the run, if this process has to catch up on them: see `enter`. */
  readonly #missed: Beginning[] = []
  /** True in a returned or resumed agent, until `enter`. */
  #isCatchingUp: boolean
  /** The outcomes of `enter` and of the last `resumeIn`. A stage is only armed after both, and fails if they have. */
  #recalled: Promise<void> = Promise.resolve()
  #resumed: Promise<void> = Promise.resolve()
  /** The steps that `resumeIn` still has to run. */
  #restoreSteps: RestoreStep[] = []

  constructor(options: AgentRuntimeOptions) {
    const { self, start } = options
    const member = start.members.find(({ peer }) => peer === self.peer)
    this.#options = options
    this.start = start
    this.agent = member?.name ?? self.name
    this.isReturned = options.wasMember || member === undefined
    this.isResumed = attemptsBefore(start.spec).length > 0
    this.firstSequence = firstSequenceOf(start.spec)
    this.channelEnd = new ChannelEnd(start, self.peer, options.wires)
    this.#isCatchingUp = this.isReturned || this.isResumed

    const reading = Promise.withResolvers<Plan>()
    try {
      this.plan = planOfSpec(start.spec)
      reading.resolve(this.plan)
    } catch (error) {
      reading.reject(error)
    }
    this.course = new PlanCourse(start, this.plan)
    // The engine needs the steps and members of the earlier attempts.
    const past = this.firstSequence > 1 ? inWholeRun(start, { decision: start, unilateral: false, waitedMs: 0 }) : []
    for (const { decision } of past) this.#note(decision)

    const { agent, course, isReturned, lease } = this
    const logFile: LogFile = async (name) => await (await this.#logFile.promise)(name)
    const opening = { ...options, agent, course, isReturned, lease, logFile, channel: this.channelEnd.channel }
    this.#open = reading.promise.then((plan) => openPlan(plan, opening))
    this.#open.catch(() => {})
    if (!this.#isCatchingUp) void this.armAhead(1, start.members)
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
    // No barrier follows the restoring then.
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
    if (this.firstSequence === 1 || decision.sequence >= this.firstSequence) this.#note(decision)
  }

  #note(decision: Decision): void {
    this.channelEnd.note(decision)
    if (decision.kind === 'abort') return

    const beginning = this.course.note(decision)
    if (this.#isCatchingUp) this.#missed.push(beginning)
  }

  /** Call it for each change of members. */
  noteChange(change: ReleaseDecision): void {
    this.channelEnd.admit(change.returned ?? [])
    this.course.noteChange(change)
  }

  /**
   * Tells the engine about the stages that this process has missed. Call it when the process is admitted. Unless it `mayWork`, the running
   * stage counts as missed too.
   */
  enter(mayWork: boolean): void {
    const missed = this.#missed.splice(0)
    const released = missed.flatMap((one) => (one.kind === 'release' ? one.reports : []))
    const reports = [...released, ...this.course.keptReports].filter(isFinal)
    this.#isCatchingUp = false
    this.#recalled = this.#open.then(({ parts, engine }) =>
      engine.recall(parts.pastStages(mayWork ? missed.slice(0, -1) : missed, reports, this.#options.offsetMs())),
    )
    this.#recalled.catch(() => {})
  }

  /** For the stage in which this process is admitted: how long after its start the load began, ms. Infinite if it hasn't yet. */
  async loadAfterMs(sequence: number, members: readonly Member[]): Promise<number> {
    if (this.course.reasonToSkip(sequence) !== undefined) return 0

    const { parts, engine } = await this.#open
    await this.#recalled
    const { work, context } = parts.partIn(sequence, members, this.course.incarnations)
    return await engine.loadAfterMs(work, context)
  }

  /**
   * Does the next step of checking and restoring the storage for a resumed plan. Throws if the plan can't go on, and so does the next `arm`.
   *
   * The stages before `firstSequence` have no work left, so each runs one step. Their barriers make all agents check before one deletes, and
   * delete before one writes. If `firstSequence` is 4, stage 1 checks, stage 2 deletes, and stage 3 prepares objects again. With fewer
   * stages, the last call runs all remaining steps: if `firstSequence` is 1 or 2, stage 1 runs all three.
   */
  resumeIn(sequence: number, signal: AbortSignal): Promise<void> {
    const perform = async (): Promise<void> => {
      if (sequence === 1) this.#restoreSteps = await this.#checkResumed(signal)
      else await this.#restoreSteps.shift()?.(signal)

      const isLastCall = sequence + 1 >= this.firstSequence
      if (!isLastCall) return
      for (const step of this.#restoreSteps.splice(0)) await step(signal)
    }
    this.#resumed = perform()
    return this.#resumed
  }

  /** Checks that this version and the storage can continue the plan, and returns the steps that restore the storage. */
  async #checkResumed(signal: AbortSignal): Promise<RestoreStep[]> {
    checkVersionOfRun(noteOf(this.start.spec)?.origin.version)
    this.enter(true)
    const { parts, engine } = await this.#open
    await this.#recalled
    return await engine.checkResumed(parts.resumption(), parts.partIn(this.firstSequence).context, signal)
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
    await this.#resumed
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
    await (this.planned(sequence)?.before === undefined ? this.arm(sequence, members) : this.#open).catch(() => {})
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

    const incarnations = (lateByMs === undefined && course.incarnationsAt(sequence)) || course.incarnations
    const names = course.inOrder(members).map(({ name }) => name)
    const key = JSON.stringify([sequence, names, course.unfinishedBefore(sequence), incarnations, lateByMs])
    if (this.#armed?.key === key) return this.#armed.stage

    const stage = this.#open.then(async (open) => {
      await this.#resumed
      await this.#recalled
      const part = open.parts.partIn(sequence, members, incarnations)
      const context = lateByMs === undefined ? part.context : { ...part.context, lateByMs }
      return this.#withPlanRules(await open.engine.arm(part.work, context), { ...part, context }, open)
    })
    stage.catch(() => {})
    this.#armed = { key, stage }
    return stage
  }

  /** Adds what the plan asks for around the engine's work: commands, the time limit, the last count, and the check of the version. */
  #withPlanRules(armed: ArmedStage, part: OwnPart, open: OpenPlan): ArmedStage {
    const { planned, work, context } = part
    const { units, containment } = open
    // With `rejoin`, the restart of an agent is a fault that the user has asked for.
    const restarts = planned.spec.barrier.rejoinMs !== undefined && { hasFaults: () => this.#hasRestartSince(context) }
    const buffered = bufferedLoads(work, context, units)
    const load: Run = async (options) => withCauses(await armed.run({ ...restarts, ...options }), buffered)

    const { during = [] } = planned
    const commands = during.filter(({ on }) => on === this.agent)
    const timed = during.length > 0 ? withCommands(load, commands, { context, containment }) : load
    const limited = withTimeLimit({ ...armed, run: timed }, planned.timeoutMs, this.lease)

    const { leader, ballot } = this.start
    const run: Run = async (options) => {
      const result = await withLastCount(await limited.run(options), part, open, options.signal)
      return planned.validates ? failIfOtherVersion(result, leader, this.#options.versionOf(ballot.peer)) : result
    }
    return { ...limited, run }
  }

  #hasRestartSince({ lateByMs, incarnations }: StageContext): boolean {
    const counts = Object.entries(this.course.incarnations)
    return lateByMs !== undefined || counts.some(([name, count]) => count !== incarnations?.[name])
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

/** Adds the count of the puts to the result of the plan's last stage, unless that has failed the run. */
async function withLastCount(
  result: StageResult,
  { planned, work, context }: OwnPart,
  { parts, engine }: OpenPlan,
  signal: AbortSignal,
): Promise<StageResult> {
  const hasFailedRun = result.status !== 'ok' && !planned.spec.optional
  if (context.sequence !== parts.plan.stages.length || hasFailedRun) return result
  return await engine.countPuts(work, context, result, signal)
}
