/**
 * Everything that one plan needs on this agent: the parsed plan, the engine, and the next stage, armed. It is created when
 * the plan is proposed, and doesn't touch storage or write files before the plan starts.
 */

import {
  type Decision,
  isFinal,
  type Member,
  type Output,
  type PeerId,
  type ReleaseDecision,
  type StageReport,
  type StartDecision,
} from '../barrier/mod.ts'
import {
  allowPlan,
  createEngine,
  hold,
  idle,
  Lease,
  now,
  type ReleasedStage,
  runAtOnce,
  untilAnswering,
  withCommands,
} from '../io/mod.ts'
import { describedOutline, type Plan, type PlanStage } from '../plan/mod.ts'
import type { PlannedCommand, PlanObjects } from '../plan/types.ts'
import { attemptsBefore, beginsAttempt, firstSequenceOf, inWholeRun, noteOf, pastOf } from '../results/mod.ts'
import { decodeReport, ifReadable } from '../results/reports/stage-report.ts'
import { uriFault } from '../shared/uri.ts'
import type { Attempt } from '../work/attempts.ts'
import type { Interruption } from '../work/inventory/interruption.ts'
import { EMPTY_INVENTORY } from '../work/inventory/inventory.ts'
import type { DirectUnits } from '../work/paths.ts'
import { patienceOf } from '../work/progress.ts'
import { withCauses } from '../work/results/causes.ts'
import type { Action } from '../work/timed-command.ts'
import type {
  ArmedStage,
  Containment,
  Engine,
  PastStage,
  RestoreStep,
  Run,
  StageContext,
  StageResult,
  StageWork,
  ValidationWork,
} from '../work/types.ts'
import { ChannelEnd, type Wires } from './channel-end.ts'
import { planOfSpec } from './control/submitted-plan.ts'
import { attemptsOf, formerStorageOf, interruptionOf, validationForRest } from './earlier-attempts.ts'
import { refuseFormerObjects } from './former-objects.ts'
import { makeUpRun } from './make-up.ts'
import { ownAbout } from './own-about.ts'
import { bufferedLoads, findDirectUnits, planWithUnits } from './path-target.ts'
import { Releases } from './releases.ts'
import { checkVersionOfRun, failIfOtherVersion } from './same-version.ts'
import { StepWatch } from './step-watch.ts'
import { withTimeLimit } from './time-limit.ts'
import { TurnWatch } from './turn-watch.ts'

export interface AgentRuntimeOptions {
  readonly self: Pick<Member, 'peer' | 'name'>
  readonly runId: string
  /** The places that this node may use, and whether it may run commands. */
  readonly containment: Containment
  /** SHA-256 of the plan for which the user has started this node. The places that this plan names are allowed. */
  readonly ownPlan?: string | null
  /** The endpoint for S3 targets that name no host. Null: take it from the environment. */
  readonly endpoint: string | null
  /** Where this node keeps its result folders. */
  readonly out?: string
  /** Where the command that has started it on this machine keeps its own. */
  readonly parentOut?: string | undefined
  readonly start: StartDecision
  /** True if this process has been in the plan before, and was cut off. */
  readonly wasMember?: boolean
  /** Paceline's version on a peer; undefined if unknown. */
  readonly versionOf: (peer: PeerId) => string | undefined
  /** Whether another peer runs on this host. Default: none does. */
  readonly sharesHost?: (peer: PeerId) => boolean
  /** Leader's clock minus the own one, ms. Default: 0. */
  readonly offsetMs?: () => number
  readonly wires?: Wires
}

/**
 * For each agent's name, how often another process has taken it over. Names such as `constructor` must not find anything, so it has no
 * prototype.
 */
type Incarnations = Readonly<Record<string, number>>
const NONE: Incarnations = Object.create(null)

type RunStage = Extract<Output, { type: 'run_stage' }>

interface OwnStage {
  readonly planned: PlanStage
  readonly work: StageWork
  readonly context: StageContext
}

interface Prepared {
  /** The plan as all members read it. */
  readonly agreed: Plan
  /** The plan that this agent runs. It is `agreed`, unless a load can't use direct I/O in a path of this agent. */
  readonly plan: Plan
  readonly units: DirectUnits
  readonly engine: Engine
  readonly containment: Containment
}

/**
 * Keeps one plan and its engine on this agent. It arms each stage, and follows the decisions that say which members and steps come next.
 */
export class AgentRuntime {
  readonly start: StartDecision
  /** This agent's name on the roster. It differs from the peer's own name if another peer has the same. */
  readonly agent: string
  /** True if this process joins a running plan: it replaces a lost process, or was cut off itself. */
  readonly isReturned: boolean
  /** The first stage that this attempt runs. It is 1 unless the plan was resumed. */
  readonly firstSequence: number
  readonly isResumed: boolean
  readonly channelEnd: ChannelEnd
  readonly lease: Lease = new Lease()
  readonly #options: AgentRuntimeOptions
  readonly #releases: Releases
  readonly #logFile = Promise.withResolvers<(name: string) => Promise<string | null>>()
  readonly #prepared: Promise<Prepared>
  /** The next stage, armed. If its members or those that finished the last one change, it is armed again. */
  #armed: { readonly sequence: number; readonly members: string; readonly stage: Promise<ArmedStage> } | null = null
  /** Decides which steps and rounds are left out. It knows no steps until the plan is read. */
  #steps = new StepWatch()
  #turns = new TurnWatch()
  /** Members that had not finished a stage when it was released, by its sequence. */
  readonly #unfinished = new Map<number, readonly string[]>()
  /** Decisions from before this process was a member; null once it is one. */
  #missed: (StartDecision | ReleaseDecision)[] | null
  #recalled: Promise<void> = Promise.resolve()
  /** For each name, how often it was given to another process. `#incarnationsAt` has the counts at the start of each stage. */
  #incarnations = NONE
  readonly #incarnationsAt = new Map<number, Incarnations>()
  /** Reports of replaced members that no release has repeated yet. */
  #kept: readonly StageReport[] = []
  /** The last make-up that this agent has helped in. It takes the place of its stage. */
  #makeUp: { readonly sequence: number; readonly stage: Promise<ArmedStage> } | null = null
  /** All attempts of a resumed plan, including this one. Empty unless the plan was resumed. */
  #attempts: readonly Attempt[] = []
  #restoreSteps: RestoreStep[] = []
  /** The promise of the last call of `resumeIn`. */
  #resumed: Promise<void> = Promise.resolve()

  constructor(options: AgentRuntimeOptions) {
    const { self, start } = options
    this.#options = options
    this.start = start
    this.agent = start.members.find(({ peer }) => peer === self.peer)?.name ?? self.name
    this.channelEnd = new ChannelEnd(start, self.peer, options.wires)
    this.isReturned = options.wasMember === true || !start.members.some(({ peer }) => peer === self.peer)
    this.firstSequence = firstSequenceOf(start.spec)
    this.isResumed = attemptsBefore(start.spec).length > 0
    this.#missed = this.isReturned || this.isResumed ? [] : null
    this.#releases = new Releases(start)
    this.#prepared = this.#prepare()
    // The engine starts later, and then needs the steps and members of the earlier attempts.
    const past = this.firstSequence > 1 ? inWholeRun(start, { decision: start, unilateral: false, waitedMs: 0 }) : []
    for (const { decision } of past) this.#note(decision)

    if (this.#missed === null) void this.armAhead(1, start.members)
    else this.#prepared.catch(() => {})
  }

  /** Parses the plan and creates the engine. Rejects if the plan is invalid, or names a place that this node doesn't allow. */
  async #prepare(): Promise<Prepared> {
    const plan = planOfSpec(this.start.spec)
    this.#steps = new StepWatch(plan)
    this.#turns = new TurnWatch(plan.stages)
    // Steps that may be left out get their threads when they are armed.
    const worksOf = ({ stages }: Plan): StageWork[] =>
      stages.filter(({ position }) => !this.#steps.mayEndAfter(position)).map((stage) => stage.workFor(this.agent))
    const works = worksOf(plan)
    const { containment: general, ownPlan, endpoint } = this.#options
    const named = plan.placesFor(this.agent).flatMap(({ uri }) => (uriFault(uri) === null ? uri : []))
    // Allowing the plan's places resolves their paths. The other agents only wait for a part of a long op_timeout.
    const timeouts = works.flatMap((work) => ('opTimeoutMs' in work ? patienceOf(work).silenceMs : []))
    const answerMs = Math.min(plan.agentReadyTimeoutMs / 2, ...new Set(timeouts))
    if (plan.hash === ownPlan) await untilAnswering(named, answerMs)
    const allowed = plan.hash === ownPlan ? allowPlan(general, named) : general
    const containment = { ...allowed, safeguards: plan.safeguards }
    if (!this.isReturned && !this.isResumed)
      await refuseFormerObjects(plan, this.agent, { containment, endpoint }, answerMs)
    const logFile = async (name: string): Promise<string | null> => await (await this.#logFile.promise)(name)
    const opLog = plan.opLog === null ? null : logFile(plan.opLog)
    const { channel } = this.channelEnd
    const units = await findDirectUnits(plan, this.agent, containment, answerMs)
    const own = planWithUnits(plan, units)
    const stages = own.stages.map((stage) => stage.workFor(this.agent))
    this.#attempts = attemptsOf(this.start, stages)
    const names = this.start.members.map(({ name }) => name)
    const engine = createEngine(containment, {
      endpoint,
      channel,
      works: own === plan ? works : worksOf(own),
      stages,
      interruptions: this.#interruptionsOf(own),
      inventory: own.objects?.beforeRun(this.agent, names) ?? EMPTY_INVENTORY,
      released: (sequence) => this.#released(own, sequence),
      surroundings: {
        commandsIn: own.stages.flatMap(({ position }) => (isFollowedByCommand(own, position) ? position : [])),
        targets: [...new Set(names.flatMap((name) => own.targetsFor(name)))],
      },
      opLog,
      logFile,
      resultFolders: [this.#options.out, this.#options.parentOut].flatMap((out) => out ?? []),
      lease: this.lease,
      mayBeReplaced: plan.stages.some(({ spec }) => spec.barrier.rejoinMs !== undefined),
    })
    engine.checkAllowed(this.#unvalidatedIn(own))
    return { agreed: plan, plan: own, units, containment, engine }
  }

  /** The stages whose missing `--allow` can be known at the start, but would only show when they begin. */
  #unvalidatedIn(plan: Plan): OwnStage[] {
    if (this.isReturned || this.firstSequence > 1 || plan.stages.some(({ validates }) => validates)) return []

    // A command may change links and files, so nothing is known about the stages after it.
    if (plan.stages[0]?.before !== undefined) return []
    const command = plan.stages.find(({ isCommand, position }) => isCommand || isFollowedByCommand(plan, position))
    const later = plan.stages.slice(1, command?.position).filter(({ spec }) => !spec.optional)
    return later.map(({ position }) => this.#partIn(plan, position, this.start.members))
  }

  /** Returns, for each earlier attempt, the stages that it had begun when it ended. */
  #interruptionsOf(plan: Plan): Interruption<OwnStage>[] {
    return attemptsBefore(this.start.spec).map((ended, at) => {
      const attempts = this.#attempts.slice(0, at + 1)

      return interruptionOf(ended, attempts[at] as Attempt, (sequence) => {
        if (sequence > plan.stages.length || this.reasonToSkip(sequence) !== undefined) return null
        const part = this.#partIn(plan, sequence, this.start.members)
        return { ...part, context: { ...part.context, attempts } }
      })
    })
  }

  /**
   * Does the next step of checking and restoring the storage for a resumed plan. Call it when each stage begins, up to the first one with
   * work. Throws if the plan can't go on, and so does the next `arm`.
   * As far as the barriers of earlier attempts go, each separates two steps: then all agents check before one deletes, and all have made
   * room before one writes.
   */
  resumeIn(sequence: number, signal: AbortSignal): Promise<void> {
    const perform = async (): Promise<void> => {
      if (sequence === 1) this.#restoreSteps = await this.#checkResumed(signal)
      else await this.#restoreSteps.shift()?.(signal)

      if (sequence + 1 < this.firstSequence) return
      for (const step of this.#restoreSteps.splice(0)) await step(signal)
    }
    this.#resumed = perform()
    return this.#resumed
  }

  /** Checks that this version and the storage can continue the plan, and returns the steps that restore the storage. */
  async #checkResumed(signal: AbortSignal): Promise<RestoreStep[]> {
    const { spec, members } = this.start
    checkVersionOfRun(noteOf(spec)?.origin.version)
    this.enter(true)
    const { plan, engine } = await this.#prepared
    await this.#recalled

    const partOf = ({ position }: PlanStage): OwnStage => this.#partIn(plan, position, members)
    const later = plan.stages.slice(this.firstSequence - 1).map(partOf)
    const validated = plan.stages.slice(0, this.firstSequence - 1).findLast(({ validates }) => validates)
    const works = later.map(({ work }) => work)
    const validation =
      validated === undefined ? null : validationForRest(partOf(validated).work as ValidationWork, works)

    const { context } = later[0] as OwnStage
    const cleanup = (plan.objects as PlanObjects).cleanupFor(this.agent, context.agents)
    const former = formerStorageOf(this.agent, ownAbout().host, pastOf(spec))
    return await engine.checkResumed({ later, validation, cleanup, ...former }, context, signal)
  }

  /**
   * Resolves when the first stage is armed. If that failed, the stage reports why when it runs. `openSequence`: for an agent that
   * comes back, the stage in which it will probably be admitted.
   */
  async ready(openSequence = 0): Promise<void> {
    if (this.isReturned) await Promise.allSettled([this.#rehearse(Math.max(this.firstSequence, openSequence))])
    else await Promise.allSettled([this.isResumed ? this.#prepared : this.armAhead(1, this.start.members)])
  }

  /**
   * Arms a stage for practice, which starts threads, loads code and probes the storage. The arming after the admission is then as quick as
   * on other agents.
   */
  async #rehearse(sequence: number): Promise<void> {
    const { plan, engine } = await this.#prepared
    if (sequence > plan.stages.length || plan.stages[sequence - 1]?.before !== undefined) return
    const { work, context } = this.#partIn(plan, sequence, this.start.members)
    await engine.arm(work, context)
  }

  /** Returns the outline of the plan for these members, or undefined if this version can't read the plan. */
  async outline(members: readonly { readonly name: string }[]): Promise<Plan['outline'] | undefined> {
    return await this.#prepared.then(({ agreed }) => describedOutline(agreed, members)).catch(() => undefined)
  }

  async keepsSamples(): Promise<boolean> {
    return await this.#prepared.then(({ plan }) => plan.keptIntervalMs !== undefined).catch(() => false)
  }

  /**
   * Tells the engine where to write its logs. Call it when the plan starts. `file` gives the path of the operation log, or of a log of fio;
   * null if no results are written here.
   */
  logOperations(file: (name: string) => Promise<string | null>): void {
    this.#logFile.resolve(file)
  }

  /** Records what a decision says about members, results and the steps to come. Call it for each decision, before the next stage runs. */
  note(decision: Decision): void {
    if (decision.kind === 'start') this.channelEnd.inherit(pastOf(decision.spec).states)
    if (this.firstSequence === 1 || decision.sequence >= this.firstSequence) this.#note(decision)
  }

  #note(agreed: Decision): void {
    this.channelEnd.note(agreed)
    if (agreed.kind === 'abort') return

    const decision = beginsAttempt(this.start.spec, agreed.sequence + 1)
      ? { ...agreed, members: this.start.members }
      : agreed
    this.#missed?.push(decision)
    this.#steps.noteMembers(decision.sequence + 1, decision.members.length)
    this.#steps.note(agreed, decision.members)
    this.#turns.note(decision)
    this.#incarnationsAt.set(decision.sequence + 1, this.#incarnations)
    this.#kept = []
    if (agreed.kind === 'start') return

    this.#unfinished.set(agreed.sequence, unfinishedIn({ ...agreed, members: decision.members }))
    this.#releases.note(agreed, decision.members)
  }

  /**
   * Returns a released stage for the inventory: undefined if its release isn't known, null if it was left out. See
   * `Released`.
   */
  #released(plan: Plan, sequence: number): ReleasedStage | null | undefined {
    const release = this.#releases.take(sequence)
    if (release === undefined) return undefined
    if (this.reasonToSkip(sequence) !== undefined) return null

    const { work, context } = this.#partIn(plan, sequence, release.members, this.#incarnationsAt.get(sequence))
    return { work, context, receipts: release.receipts, lostTotals: release.lostTotals, late: release.late }
  }

  /** Records the processes that have come back, and keeps the reports of those that they replace. Call it for each change of members. */
  noteChange({ returned = [], reports }: ReleaseDecision): void {
    this.channelEnd.admit(returned)
    const next = returned.map(({ name }) => [name, (this.#incarnations[name] ?? 0) + 1])
    this.#incarnations = Object.assign(Object.create(null), this.#incarnations, Object.fromEntries(next))
    this.#kept = [...this.#kept, ...reports]
  }

  /**
   * Tells the engine about the stages that this process has missed. Call it when the process is admitted. Unless it `mayWork`, the running
   * stage counts as missed too.
   */
  enter(mayWork: boolean): void {
    const missed = this.#missed ?? []
    const reports = [...missed.flatMap((one) => (one.kind === 'release' ? one.reports : [])), ...this.#kept]
    this.#recalled = this.#recall(mayWork ? missed.slice(0, -1) : missed, reports.filter(isFinal))
    // The next stage reports it.
    this.#recalled.catch(() => {})
    this.#missed = null
  }

  /** Why a step of a load curve is left out; undefined if the stage runs. */
  reasonToSkip(sequence: number): string | undefined {
    return this.#steps.reasonToSkip(sequence) ?? this.#turns.reasonToSkip(sequence)
  }

  /**
   * Returns the rate that a search has chosen for this step. Undefined if the stage isn't a step of a search, or the step before it hasn't
   * been decided.
   */
  searchedRate(sequence: number): number | undefined {
    return this.#steps.rateOf(sequence) ?? undefined
  }

  /** Whether the load curve that the stage belongs to may end after it, or later turns depend on it. */
  mayEndAfter(sequence: number): boolean {
    return this.#steps.mayEndAfter(sequence) || this.#turns.isCompared(sequence)
  }

  /** Whether the agents wait for each other between the arming and the load. All of them get the same answer. */
  async waitsUntilArmed(sequence: number): Promise<boolean> {
    // No barrier follows the restoring then.
    if (sequence === 1 && this.isResumed) return true

    const prepared = await this.#prepared.catch(() => null)
    return prepared?.plan.stages[sequence - 1]?.waitsUntilArmed === true && this.reasonToSkip(sequence) === undefined
  }

  /** Whether the stage's load begins some time after its start, such as after writes that aren't measured. */
  async isDelayed(sequence: number): Promise<boolean> {
    const prepared = await this.#prepared.catch(() => null)
    return prepared?.plan.stages[sequence - 1]?.isDelayed === true
  }

  /** For the stage in which this process is admitted: how long after its start the load began, ms. Infinite if it hasn't yet. */
  async loadAfterMs(sequence: number, members: readonly Member[]): Promise<number> {
    if (this.reasonToSkip(sequence) !== undefined) return 0

    const { plan, engine } = await this.#prepared
    await this.#recalled
    const { work, context } = this.#partIn(plan, sequence, members, this.#incarnations)
    return await engine.loadAfterMs(work, context)
  }

  /** Returns the planned duration of a stage, including its warm-up. Null if the plan doesn't say. */
  async plannedSeconds(sequence: number): Promise<number | null> {
    const prepared = await this.#prepared.catch(() => null)
    return prepared?.plan.stages[sequence - 1]?.expectedSeconds ?? null
  }

  async warmupSeconds(sequence: number): Promise<number> {
    const prepared = await this.#prepared.catch(() => null)
    return prepared?.plan.stages[sequence - 1]?.warmupSeconds ?? 0
  }

  /** Names of the commands that the submitter runs during the stage. */
  async submitterCommands(sequence: number): Promise<string[]> {
    const prepared = await this.#prepared.catch(() => null)
    return (prepared?.plan.stages[sequence - 1]?.during ?? []).flatMap(({ name, on }) => (on === null ? name : []))
  }

  /**
   * Returns the commands of `before` that a released stage waits for. It has none if it is left out, or can't run in any case. In a resumed
   * plan, they wait until the storage is restored.
   */
  async commandsBefore(sequence: number, members: readonly Member[]): Promise<readonly PlannedCommand[]> {
    const prepared = await this.#prepared.catch(() => null)
    const commands = prepared?.plan.stages[sequence - 1]?.before
    if (commands === undefined) return []

    this.#steps.noteMembers(sequence, members.length)
    const [restoring] = await Promise.allSettled([this.#resumed])
    return restoring.status === 'fulfilled' && this.reasonToSkip(sequence) === undefined ? commands : []
  }

  /** Runs one of this agent's commands of `before`, if this node allows that, and returns its outcome. */
  async runBefore(
    { on: _, ...command }: PlannedCommand,
    { sequence, members }: RunStage,
    signal: AbortSignal,
  ): Promise<Action> {
    const { plan, containment } = await this.#prepared
    const { context } = this.#partIn(plan, sequence, members, this.#incarnationsAt.get(sequence))
    return await runAtOnce(command, { context, containment, signal })
  }

  /**
   * Arms a stage that isn't released yet. Arming uses the storage, so a stage with commands of `before` is only armed after those. Never
   * rejects: the stage reports its errors when it runs.
   */
  async armAhead(sequence: number, members: readonly Member[]): Promise<void> {
    const armedAtCall = this.#armed
    const prepared = await this.#prepared.catch(() => null)
    if (prepared?.plan.stages[sequence - 1]?.before !== undefined) return

    // A stage that was armed meanwhile may have newer members, and must not be replaced.
    const stage = this.#armed === armedAtCall ? this.arm(sequence, members) : this.#armed?.stage
    await stage?.catch(() => {})
  }

  /**
   * Starts the lanes for a stage. Errors are reported when the stage runs. A step of a search has to wait for its rate.
   * `lateByMs`: for the stage in which this process is admitted, how long it will have run at this process's start.
   */
  arm(sequence: number, members: readonly Member[], lateByMs?: number): Promise<ArmedStage> {
    if (this.#makeUp?.sequence === sequence) return this.#makeUp.stage
    this.#steps.noteMembers(sequence, members.length)
    if (this.reasonToSkip(sequence) !== undefined) return this.#skip(sequence, members)
    if (this.#steps.rateOf(sequence) === null) return Promise.reject(new Error('The rate of this step is not decided'))
    if (this.#turns.agentIn(sequence) === null) return Promise.reject(new Error('The agent of this step is not chosen'))
    const unfinished = this.#unfinished.get(sequence - 1) ?? []
    const incarnations = (lateByMs === undefined && this.#incarnationsAt.get(sequence)) || this.#incarnations
    const key = JSON.stringify([this.#inOrder(members).map(({ name }) => name), unfinished, incarnations, lateByMs])
    if (this.#armed?.sequence === sequence && this.#armed.members === key) return this.#armed.stage
    const stage = this.#prepared.then(async (prepared) => {
      const { plan, engine } = prepared
      await this.#resumed
      await this.#recalled
      const part = this.#partIn(plan, sequence, members, incarnations)
      const context = lateByMs === undefined ? part.context : { ...part.context, lateByMs }
      return this.#withPlanRules(await engine.arm(part.work, context), { ...part, context }, prepared)
    })
    stage.catch(() => {})
    this.#armed = { sequence, members: key, stage }
    return stage
  }

  /** Adds what the plan asks for around the engine's work: commands, the time limit, the last count, and the check of the version. */
  #withPlanRules(armed: ArmedStage, part: OwnStage, prepared: Prepared): ArmedStage {
    const { planned, work, context } = part
    const { units, containment } = prepared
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
      const result = await withLastCount(await limited.run(options), part, prepared, options.signal)
      return planned.validates ? failIfOtherVersion(result, leader, this.#options.versionOf(ballot.peer)) : result
    }
    return { ...limited, run }
  }

  /** Returns a stage that is left out. If it is the plan's last, it still counts the puts. */
  #skip(sequence: number, members: readonly Member[]): Promise<ArmedStage> {
    return hold(async (gate) => {
      const prepared = await this.#prepared.catch(() => null)
      const options = await gate.start()
      const result = await idle(options)
      if (sequence !== prepared?.plan.stages.length) return result

      return await withLastCount(
        result,
        this.#partIn(prepared.plan, sequence, members, this.#incarnations),
        prepared,
        options.signal,
      )
    })
  }

  /**
   * Arms this agent's part of the shares that lost agents have left. From then on, `arm` returns that for the stage. `earlier`: what this
   * process has done in the stage so far.
   */
  beginMakeUp({ sequence, members }: RunStage, order: NonNullable<RunStage['makeUp']>, earlier: StageResult): void {
    const { lost } = order
    const finished = this.#kept.filter((one) => one.sequence === sequence && isFinal(one) && one.status === 'ok')
    const hadFinished = lost.every((agent) => finished.some(({ name }) => name === agent))

    const arming = this.#prepared.then(async ({ plan, engine }) => {
      const { planned, work, context } = this.#partIn(plan, sequence, members, this.#incarnations)
      const began = context.agents
      const helpers = began.filter((agent) => order.helpers.some(({ name }) => name === agent))
      const gone = this.start.members.flatMap(({ name }) => (lost.includes(name) || !began.includes(name) ? name : []))
      const heirOf = gone.filter((_, at) => helpers[at % helpers.length] === this.agent)

      const armed = await engine.arm(work, { ...context, gone, heirOf, makeUp: { began, lost, helpers, hadFinished } })
      return withTimeLimit(armed, planned.timeoutMs, this.lease)
    })
    arming.catch(() => {})
    this.#armed = null
    const run = makeUpRun(earlier, lost, arming)
    this.#makeUp = { sequence, stage: hold(async (gate) => await run(await gate.start())) }
  }

  #hasRestartSince({ lateByMs, incarnations }: StageContext): boolean {
    return (
      lateByMs !== undefined ||
      Object.entries(this.#incarnations).some(([name, count]) => count !== incarnations?.[name])
    )
  }

  /** Sorts members as they were at the start of the plan. Shares go by position, so an agent that has come back takes its old share. */
  #inOrder(members: readonly Member[]): Member[] {
    const byName = new Map(members.map((member) => [member.name, member]))
    return this.start.members.flatMap(({ name }) => byName.get(name) ?? [])
  }

  /** What this agent does in an iteration with these members. */
  #partIn(plan: Plan, sequence: number, unordered: readonly Member[], incarnations = NONE): OwnStage {
    const { runId, start, sharesHost } = this.#options
    const { agent } = this
    const members = this.#inOrder(unordered)
    const names = members.map(({ name }) => name)
    const agentIndex = names.indexOf(agent)
    // The cleanup of an earlier run also inherits from the agents of that run that it lacks.
    const all = new Set([...start.members.map(({ name }) => name), ...(plan.outline.removal?.needs ?? [])])
    const gone = [...all].filter((name) => !names.includes(name))
    const planned = plan.stages[sequence - 1]
    if (planned === undefined) throw new Error(`The plan has no stage ${sequence}`)
    // An agent that was away must still learn who shared its places.
    const own = planned.workFor(agent, agentIndex < 0 ? [...names, agent] : names, this.searchedRate(sequence))
    // A best effort doesn't depend on other agents, so it doesn't look for them.
    const isAlone = planned.spec.barrier.policy === 'best_effort'
    const works = planned.validates ? plan.stages.map((one) => one.workFor(agent, names)) : []
    const turn = this.#turns.agentIn(sequence)
    const context = {
      run: plan.cleanupRun ?? runId,
      plan: start.plan.number,
      stage: planned.name,
      sequence,
      agent,
      agentIndex,
      agents: names,
      incarnation: incarnations[agent] ?? 0,
      incarnations,
      ...(planned.agents === undefined ? {} : { working: planned.agents }),
      ...(turn === undefined ? {} : { turnOf: turn ?? agent }),
      agentsOnHost:
        1 + members.slice(0, turn === undefined ? planned.agents : 0).filter(({ peer }) => sharesHost?.(peer)).length,
      gone,
      heirOf: gone.filter((_, at) => at % names.length === agentIndex),
      unfinished: this.#unfinished.get(sequence - 1) ?? [],
      mayFallBehind: names.length > 1 && planned.spec.barrier.policy !== 'all_or_nothing',
      isNewRun: noteOf(this.start.spec)?.origin.isNewRun === true,
      ...(this.#attempts.length > 0 && { attempts: this.#attempts }),
      // Depends only on the plan, so that a repeated run makes the same random choices.
      seed: Number.parseInt(plan.shownHash.slice(0, 8), 16),
      targets: plan.targetsFor(agent),
    }
    return { planned, work: { ...own, ...(planned.validates ? { works, isAlone } : {}) }, context }
  }

  /** Tells the engine what ran before this process was admitted. `decisions`: those that began these stages. */
  async #recall(decisions: readonly (StartDecision | ReleaseDecision)[], all: readonly StageReport[]): Promise<void> {
    const { plan, engine } = await this.#prepared
    const offsetMs = this.#options.offsetMs?.() ?? 0
    const reports = new Map(all.filter(({ name }) => name === this.agent).map((report) => [report.sequence, report]))
    const stages = decisions.flatMap(({ sequence: before, members, startAt }): PastStage[] => {
      if (this.reasonToSkip(before + 1) !== undefined) return []
      const own = reports.get(before + 1)
      const { work, context } = this.#partIn(plan, before + 1, members, this.#incarnationsAt.get(before + 1))
      const ownResult = () => (own && ifReadable(decodeReport, own.payload)?.result) ?? null
      return [
        { work, context, startAt: Math.min(now(), startAt - offsetMs), isFinished: own?.status === 'ok', ownResult },
      ]
    })
    engine.recall(stages)
  }

  /** Stops the engine: see `Engine.close`. Throws if it doesn't stop cleanly. */
  async close(onRelease?: Parameters<Engine['close']>[0]): Promise<void> {
    this.#logFile.resolve(async () => null)
    // If preparing failed, the first stage has reported why.
    const prepared = await this.#prepared.catch(() => null)
    await prepared?.engine.close(onRelease)
  }
}

/** Tells whether a command runs between the start of an iteration and the arming of the next one. It may change anything on the storage. */
function isFollowedByCommand({ stages }: Plan, sequence: number): boolean {
  return (stages[sequence - 1]?.during ?? []).length > 0 || stages[sequence]?.before !== undefined
}

/**
 * Returns the names of the members that go on without having finished the released stage. Some policies keep members that were late or
 * failed, and a member that has come back may only have waited.
 */
function unfinishedIn({ sequence, members, ready, reports, returned = [] }: ReleaseDecision): string[] {
  const own = reports.filter((report) => report.sequence === sequence && isFinal(report))
  const failed = own.filter(({ status }) => status === 'failed').map(({ name }) => name)
  return members.flatMap(({ peer, name }) => {
    const isDone = returned.some((one) => one.peer === peer)
      ? own.some((report) => report.name === name && report.status === 'ok')
      : ready.includes(peer) && !failed.includes(name)
    return isDone ? [] : [name]
  })
}

/** Adds the count of the puts to the result of the plan's last stage, unless that has failed the run. */
async function withLastCount(
  result: StageResult,
  { planned, work, context }: OwnStage,
  { plan, engine }: Prepared,
  signal: AbortSignal,
): Promise<StageResult> {
  const hasFailedRun = result.status !== 'ok' && !planned.spec.optional
  if (context.sequence !== plan.stages.length || hasFailedRun) return result
  return await engine.countPuts(work, context, result, signal)
}
