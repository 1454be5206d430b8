/**
 * Runs one plan on this agent, from its start until its results are written. It passes the mesh's events to the stages, the runtime, the
 * exchange of editions and the journal. At the end, it completes the results, stops the engine, and tells the node and its clients.
 */

import {
  describeEnding,
  type Output,
  type PeerId,
  rankOf,
  type StageReport,
  type StartDecision,
  type Unreported,
  type WantedEdition,
} from '../barrier/mod.ts'
import { exitOf } from '../criteria/mod.ts'
import { now } from '../io/mod.ts'
import type { MeshEvent } from '../mesh/mod.ts'
import { inWholeRun, wholeReport } from '../results/mod.ts'
import type { FaultFlags } from '../shared/deeds.ts'
import { EXIT_INTERRUPTED } from '../shared/exit-codes.ts'
import { IoError } from '../shared/io-errors.ts'
import type { CommandNews } from '../work/timed-command.ts'
import type { LeftFiles } from '../work/types.ts'
import type { AgentRuntime } from './agent-runtime.ts'
import type { Closing } from './control/client-protocol.ts'
import { LEFT_FOLDERS_MAX } from './control/client-protocol.ts'
import { observationOf } from './control/observations.ts'
import { EditionExchange } from './editions/edition-exchange.ts'
import { EndHandshake } from './end-handshake.ts'
import type { BeforeReady } from './observer.ts'
import { OwnFaults } from './own-faults.ts'
import { OwnResults, type ResultOptions } from './own-results.ts'
import { OwnStages } from './own-stages.ts'

export interface WorkOptions extends ResultOptions {
  /** The values of `--kill` and the like. Reports carry them, so that every result folder knows which faults were asked for. */
  readonly faults?: Partial<FaultFlags>
  readonly beforeReady?: BeforeReady | undefined
}

export type PlanFinished = Extract<Output, { type: 'plan_finished' }>

interface AgentEnd extends Pick<PlanFinished, 'status' | 'ending' | 'unilateral' | 'reports'> {
  /** This agent leaves because of a Ctrl-C or the like. */
  readonly isInterrupted: boolean
  /** Only after an abort: the members that may still be working. */
  readonly stillWorking?: readonly Unreported[]
}

/** How a plan ends for an agent that leaves the run. */
export const LEFT = { code: 'left_run' } as const

export class PlanWork {
  readonly planId: string
  readonly stages: OwnStages
  readonly #options: WorkOptions
  readonly #start: StartDecision
  readonly #runtime: AgentRuntime
  readonly #exchange: EditionExchange
  readonly #faults: OwnFaults
  readonly #results: OwnResults
  readonly #handshake = new EndHandshake()
  /** This process was excluded from the plan, and has asked to be admitted again. */
  #asksToReturn = false
  /** The answer to that request: this process gets its next `PlanWork`, or the plan is withdrawn. */
  readonly #returnOutcome = Promise.withResolvers<'admitted' | 'withdrawn'>()
  /** Resolves to the exit code. Null while the plan runs. */
  #finished: Promise<number> | null = null

  /** `previous`: the last plan of this process. It is the same plan if the process was cut off, and comes back. */
  constructor(options: WorkOptions, runtime: AgentRuntime, previous: PlanWork | null) {
    const { mesh, observers } = options
    const { start, agent } = runtime
    this.planId = start.plan.uid
    this.#options = options
    this.#start = start
    this.#runtime = runtime

    const self = { peer: mesh.peerId, name: agent }
    const exchange = new EditionExchange({ start, self, send: (peer, text) => mesh.posts.send(peer, text) })
    this.#exchange = exchange
    previous?.answerReturn('admitted')
    if (previous?.planId === this.planId) exchange.editions.addAllOf(previous.#exchange.editions)
    observers.editions(start.plan, exchange.editions)

    this.#faults = new OwnFaults(options.faults ?? {}, runtime, mesh, observers.log)
    this.#results = new OwnResults(options, runtime, exchange.editions, (reason) => this.stages.stop(reason, 'report'))
    const { recorder } = this.#results
    this.stages = new OwnStages({ ...options, faults: this.#faults, runtime, exchange, recorder })

    runtime.channelEnd.onPost = (post) => {
      recorder.addPost(post)
      observers.post(start.plan, post)
    }
    runtime.logOperations((name) => this.#results.logFile(name))
  }

  /** Acts on an event of the mesh, and records it if it is an observation about a peer. */
  take(event: MeshEvent): void {
    this.stages.noteOutage(event)
    this.stages.noteLease(event)
    this.#actOn(event)

    const observation = observationOf(event, this.#runtime.agent, now())
    if (observation !== null && this.#finished === null) this.#results.recorder.observe(observation)
  }

  #actOn(event: MeshEvent): void {
    switch (event.type) {
      case 'run_stage':
        return this.stages.run(event)
      case 'cancel_stage':
        return this.stages.stop(describeEnding(event.ending), 'drop')
      case 'stop_stage':
        return this.stages.stop(describeEnding(event.ending), 'report')
      case 'agent_progress':
        return this.hear(event.from, event.data)
      case 'progress':
        return this.#exchange.noteLost(event.digest.dead)
      case 'decided':
        return this.#record(event)
      case 'members_changed':
        if (event.change.plan.uid !== this.planId) return
        this.#runtime.noteChange(event.change)
        return this.#exchange.noteChange(event.change)
      case 'plan_elsewhere':
        if (event.isReturning && event.plan.uid === this.planId) this.#asksToReturn = true
        return
      case 'plan_withdrawn':
        return this.answerReturn('withdrawn')
      case 'plan_finished': {
        if (event.plan.uid !== this.planId) return
        const ofAbort = event.status === 'aborted' && { stillWorking: this.stages.stillWorking(event) }
        this.#finished ??= this.#close({ ...event, isInterrupted: false, ...ofAbort })
      }
    }
  }

  /** Answers this process's request to be admitted again, if it has made one. `#tellNode` waits for that. */
  answerReturn(outcome: 'admitted' | 'withdrawn'): void {
    if (this.#asksToReturn) this.#returnOutcome.resolve(outcome)
  }

  /** Applies a decision of this plan, and appends it to the journal. */
  #record(decided: Extract<Output, { type: 'decided' }>): void {
    const { decision } = decided
    if (decision.plan.uid !== this.planId) return
    this.#runtime.note(decision)
    this.#exchange.note(decision)
    if (decision.kind !== 'abort') this.#faults.note(decision)
    this.#results.recorder.writeDecision(decision.sequence, (journal) =>
      journal?.recordAll(inWholeRun(this.#start, decided)),
    )
  }

  /** Passes a message from another agent to the exchange of editions and to the engine's channel. */
  hear(from: PeerId, document: unknown): void {
    this.#exchange.receive(from, document)
    if (this.#finished === null) this.#runtime.channelEnd.receive(from, document)
  }

  /** Tells the other members what the submitter says about its commands. */
  passOn(submission: string, news: CommandNews): void {
    if (this.#finished === null && submission === this.#start.spec.submission) this.stages.commands.passOn(news)
  }

  /** The newest edition of a process's report that is here, unless the leader has it already. */
  editionFor(wanted: WantedEdition): StageReport | undefined {
    const held = this.#exchange.editions.get(wanted)
    return held !== undefined && rankOf(held.report) > wanted.after ? wholeReport(held, this.#start) : undefined
  }

  /** Waits for the end of a submission's plan: `written`, or `releasing` if the lock files take longer to remove. Null for another plan. */
  untilWritten(submission: string): Promise<Closing | null> {
    return submission === this.#start.spec.submission ? this.#handshake.answerClient() : Promise.resolve(null)
  }

  /** Waits for the end of the plan on this agent, if that has begun. */
  async stopped(): Promise<void> {
    await this.#finished
  }

  /** Ends the plan for this agent alone. Resolves to its exit code. Of the codes that the node may ask for, only EXIT_INTERRUPTED counts. */
  async leave(askedExit: number): Promise<number> {
    this.stages.stop(describeEnding(LEFT), 'drop')
    const isInterrupted = askedExit === EXIT_INTERRUPTED
    this.#finished ??= this.#close({ status: 'excluded', ending: LEFT, unilateral: false, reports: [], isInterrupted })
    return await this.#finished
  }

  /** Ends the plan here. Resolves to the exit code when the results are written and the engine has stopped. */
  async #close(end: AgentEnd): Promise<number> {
    const { status, ending, unilateral, stillWorking } = end
    using results = this.#results
    const undelivered = await this.#undeliveredAfter(end.reports)
    const stopped = stillWorking && { stopped: this.#membersExcept(stillWorking) }
    const { verdict, isWhole, dir } = await results.complete({ status, ending, unilateral, ...stopped }, undelivered)
    // Only lost data matters more than a Ctrl-C.
    const exit = end.isInterrupted && verdict !== 'data_lost' ? EXIT_INTERRUPTED : exitOf(status, verdict)
    const leftLocks = await this.#stopEngine()

    const mayStillWork = stillWorking?.map(({ peer: _, state: __, ...one }) => one) ?? []
    this.#options.observers.log({
      event: 'run.finished',
      ...{ plan: this.#start.plan.number, status, exit, reason: describeEnding(ending), unilateral, results: dir },
      ...(mayStillWork.length > 0 && { mayStillWork }),
    })
    void this.#tellNode(exit, leftLocks.length > 0)

    // Last, because a client that learns of it may stop this peer.
    this.#handshake.noteWritten({ type: 'written', isWhole, left: leftLocks })
    return exit
  }

  /** Waits for the running stage, and returns the reports that no decision contains. `reports`: those that the core still had. */
  async #undeliveredAfter(reports: readonly StageReport[]): Promise<StageReport[]> {
    const { editions } = this.#exchange
    // The check of a resumed plan isn't a stage.
    for (const report of reports) if (report.sequence >= this.#runtime.firstSequence) editions.add(report)
    await this.stages.ended()

    const undelivered = editions.reports(this.#start)
    if (undelivered.length > 0) this.#options.observers.undelivered(this.#start.plan, undelivered)
    return undelivered
  }

  /** Stops the engine, and returns the lock files that stay. */
  async #stopEngine(): Promise<LeftFiles[]> {
    const { observers } = this.#options
    let release: Promise<readonly LeftFiles[]> = Promise.resolve([])
    const onRelease = (begun: typeof release): void => {
      release = begun
      this.#handshake.noteReleasing()
    }
    await this.#runtime.close(onRelease).catch((error) => observers.warn('Could not stop the engine', error))

    const leftLocks = (await release).slice(0, LEFT_FOLDERS_MAX)
    for (const { folder, names, reason } of leftLocks)
      observers.warn(`Could not remove ${names.join(', ')} from ${folder}`, new IoError('CLEANUP_INCOMPLETE', reason))
    return leftLocks
  }

  /** Tells the node that the plan has ended, unless this process is admitted again. A node with `--once` then leaves. */
  async #tellNode(exit: number, hasLeftLocks: boolean): Promise<void> {
    // No decision says which lock files stay, so the command must first get its answer.
    if (hasLeftLocks) await this.#handshake.untilClientHasHeard()
    const isBack = this.#asksToReturn && (await this.#returnOutcome.promise) === 'admitted'
    if (!isBack) this.#options.observers.planFinished(exit)
  }

  #membersExcept(members: readonly Unreported[]): string[] {
    const names = new Set(members.map(({ name }) => name))
    return this.#start.members.flatMap(({ name }) => (names.has(name) ? [] : name))
  }
}
