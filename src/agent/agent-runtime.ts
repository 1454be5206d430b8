/**
 * Holds what this agent needs to run one plan: the plan, the engine, and what the decisions so far have said. It is created when the plan is
 * proposed, and doesn't touch storage or write files before the plan starts.
 *
 * The agent calls `ready` before it accepts the plan, `logOperations` at the start, `note` for each decision, and `close` at the end. It gets
 * each stage from `armer`.
 */

import type { Decision, Member, PeerId, ReleaseDecision } from '../barrier/mod.ts'
import { Lease, type LogFile, runAtOnce } from '../io/mod.ts'
import { describedOutline, type Plan, type PlanStage } from '../plan/mod.ts'
import type { PlannedCommand } from '../plan/types.ts'
import { firstSequenceOf, pastOf } from '../results/mod.ts'
import { orElse } from '../shared/io-errors.ts'
import type { Action } from '../work/timed-command.ts'
import type { Engine } from '../work/types.ts'
import { CatchUp } from './catch-up.ts'
import { ChannelEnd, type Wires } from './channel-end.ts'
import { planOfSpec } from './control/submitted-plan.ts'
import { inheritedDecisions, isInherited, isResumed } from './earlier-attempts.ts'
import { type NodeRules, type OpenPlan, openPlan } from './open-plan.ts'
import type { Participant } from './own-parts.ts'
import { PlanCourse, type RunStage } from './plan-course.ts'
import { StageArmer } from './stage-armer.ts'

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

/**
 * How this process enters the plan:
 * - `fresh`: at the start of a new plan. It has missed nothing.
 * - `resumed`: at the start of a new attempt at an interrupted plan (`--resume`). It has missed the earlier attempts.
 * - `returned`: while the plan runs, because it replaces a lost process or was cut off itself. It has missed all decisions so far.
 */
type Entry = 'fresh' | 'resumed' | 'returned'

function entryOf({ self, start, wasMember }: AgentRuntimeOptions): Entry {
  const isOnRoster = start.members.some(({ peer }) => peer === self.peer)
  if (wasMember || !isOnRoster) return 'returned'
  return isResumed(start) ? 'resumed' : 'fresh'
}

export class AgentRuntime {
  /** The decision that starts the plan. */
  readonly start: Participant['start']
  /** This agent's name on the roster. It differs from the peer's own name if another peer has the same. */
  readonly agent: string
  readonly entry: Entry
  /** The first stage that no earlier attempt has finished. It is 1 in a new plan. */
  readonly firstSequence: number
  /** The plan as all members read it. Undefined if this version can't read it: then every stage fails with the reason. */
  readonly plan: Plan | undefined
  /** What the decisions so far say about the members, and about the steps that are left out. */
  readonly course: PlanCourse
  /** Carries what the engine tells other agents during a stage, and hears from them. */
  readonly channelEnd: ChannelEnd
  /** The leader's permission to use the storage. */
  readonly lease: Lease = new Lease()
  /** Tells the engine what this process has missed, and restores the storage of a resumed plan. */
  readonly catchUp: CatchUp
  readonly armer: StageArmer
  /** Resolves at the start of the plan, when there is a result folder. */
  readonly #logFile = Promise.withResolvers<LogFile>()
  /** The engine, and this agent's parts of the plan. Rejects if this agent can't run the plan. */
  readonly #open: Promise<OpenPlan>

  constructor(options: AgentRuntimeOptions) {
    const { self, start, runId, sharesHost, offsetMs, versionOf } = options
    this.start = start
    this.agent = start.members.find(({ peer }) => peer === self.peer)?.name ?? self.name
    this.entry = entryOf(options)
    this.firstSequence = firstSequenceOf(start.spec)
    this.channelEnd = new ChannelEnd(start, self.peer, options.wires)
    this.plan = orElse(() => planOfSpec(start.spec), undefined)
    this.course = new PlanCourse(start, this.plan)

    const participant: Participant = { runId, start, sharesHost, agent: this.agent, course: this.course }
    this.#open = this.#openPlan(participant, options)
    this.#open.catch(() => {})
    this.catchUp = new CatchUp({ ...participant, offsetMs }, this.#open, this.entry !== 'fresh')
    this.armer = new StageArmer({ ...participant, lease: this.lease, versionOf }, this.plan, this.#open, this.catchUp)

    for (const decision of inheritedDecisions(start)) this.#record(decision)
    if (this.entry === 'fresh') void this.armer.armAhead(1, start.members)
  }

  /** Creates the engine for the plan. */
  #openPlan(participant: Participant, options: AgentRuntimeOptions): Promise<OpenPlan> {
    const { containment, ownPlan, endpoint, resultFolders } = options
    const logFile: LogFile = async (name) => await (await this.#logFile.promise)(name)
    const ofNode = { containment, ownPlan, endpoint, resultFolders }
    const forEngine = { lease: this.lease, channel: this.channelEnd.channel, logFile }
    const isReturned = this.entry === 'returned'

    // Reading an unreadable plan again throws the reason.
    const reading = Promise.try(() => this.plan ?? planOfSpec(this.start.spec))
    return reading.then((plan) => openPlan(plan, { ...participant, ...ofNode, ...forEngine, isReturned }))
  }

  /**
   * Resolves when this agent can accept the plan. If something has failed, the first stage reports why when it runs. `runningSequence`: the
   * stage that the others are in, in which a returned process will probably be admitted.
   */
  async ready(runningSequence = 0): Promise<void> {
    switch (this.entry) {
      case 'fresh':
        return await this.armer.armAhead(1, this.start.members)
      case 'resumed':
        // No stage can be armed before the storage is restored.
        await this.#open.catch(() => {})
        return
      case 'returned':
        return await this.armer.rehearse(Math.max(this.firstSequence, runningSequence)).catch(() => {})
    }
  }

  /** Returns an iteration of the plan. Undefined if this version can't read the plan. */
  planned(sequence: number): PlanStage | undefined {
    return this.plan?.stages[sequence - 1]
  }

  /** Returns the outline of the plan, or undefined if this agent can't run the plan. */
  outline(): Promise<Plan['outline'] | undefined> {
    return this.#open.then(() => describedOutline(this.plan as Plan, this.start.members)).catch(() => undefined)
  }

  /** Tells whether the agents begin to restore the storage in this stage. They do that in stage 1 of a resumed plan. */
  beginsRestoring(sequence: number): boolean {
    return sequence === 1 && isResumed(this.start)
  }

  /** Whether the agents wait for each other between the arming and the load. All of them get the same answer. */
  waitsUntilArmed(sequence: number): boolean {
    // No load may begin before all agents have restored the storage.
    if (this.beginsRestoring(sequence)) return true
    return this.planned(sequence)?.waitsUntilArmed === true && this.course.reasonToSkip(sequence) === undefined
  }

  /** Returns the names of the commands that the submitter runs during the stage: those that name no agent in `on`. */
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
    // The constructor has recorded the inherited ones.
    if (!isInherited(decision, this.start)) this.#record(decision)
  }

  #record(decision: Decision): void {
    this.channelEnd.note(decision)
    if (decision.kind !== 'abort') this.catchUp.note(this.course.note(decision))
  }

  /** Records the processes that have come back during a stage. Call it for each change of members. */
  noteChange(change: ReleaseDecision): void {
    this.channelEnd.admit(change.returned ?? [])
    this.course.noteChange(change)
  }

  /** Tells a returned process how long after the start of the running stage its load began, ms. Infinite if it hasn't yet. */
  async loadAfterMs(sequence: number, members: readonly Member[]): Promise<number> {
    if (this.course.reasonToSkip(sequence) !== undefined) return 0

    const { parts, engine } = await this.#open
    await this.catchUp.recalled()
    const { work, context } = parts.partIn(sequence, members, this.course.incarnations)
    return await engine.loadAfterMs(work, context)
  }

  /**
   * Returns the commands that must run before a released stage (its key `before`); none if the stage is left out. In a resumed plan, it first
   * waits until the storage is restored. Rejects if the stage can't run in any case.
   */
  async commandsBefore(sequence: number, members: readonly Member[]): Promise<readonly PlannedCommand[]> {
    await this.#open
    const commands = this.planned(sequence)?.before
    if (commands === undefined) return []

    // Too few members are a reason to leave a step out.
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

  /** Stops the engine: see `Engine.close`. Throws if it doesn't stop cleanly. */
  async close(onRelease?: Parameters<Engine['close']>[0]): Promise<void> {
    // If the plan never started, the engine may still wait for a result folder.
    this.#logFile.resolve(async () => null)
    // If it couldn't be created, the first stage has reported why.
    const open = await this.#open.catch(() => null)
    await open?.engine.close(onRelease)
  }
}
