/**
 * One agent's part in a plan. When a plan is proposed, it reads the plan, starts the engine and arms stage 1 before it
 * accepts. When the plan starts, it opens its journal. It runs each stage that is released, reports ready, and arms the next
 * one while it waits. When the plan ends, it completes the results. own-stages.ts has the steps of one stage, and the
 * agreement itself is in src/barrier.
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
import { exitOf, NO_OUTLINE } from '../criteria/mod.ts'
import { now, Scope } from '../io/mod.ts'
import type { Mesh } from '../mesh/mod.ts'
import {
  inWholeRun,
  Journal,
  markOwner,
  type Observation,
  type Owner,
  Recorder,
  readEditions,
  removeEditions,
  takeOverFormer,
  wasTakenOver,
  wholeReport,
} from '../results/mod.ts'
import type { FaultFlags } from '../shared/deeds.ts'
import { EXIT_INTERRUPTED, EXIT_OF_STATUS } from '../shared/exit-codes.ts'
import { IoError } from '../shared/io-errors.ts'
import { jsonIn } from '../shared/json-in.ts'
import { atMost } from '../shared/system/at-most.ts'
import { describeFailure } from '../shared/system/failure.ts'
import type { CommandNews } from '../work/timed-command.ts'
import type { LeftFiles } from '../work/types.ts'
import { AgentRuntime } from './agent-runtime.ts'
import type { Wires } from './channel-end.ts'
import { completeResults } from './complete-results.ts'
import { type Closing, LEFT_FOLDERS_MAX } from './control/client-protocol.ts'
import { RELEASING_MS } from './control/members-written.ts'
import { observationOf } from './control/observations.ts'
import { EditionExchange } from './editions/edition-exchange.ts'
import { notePredecessors, watchFolder } from './editions/folder-heirs.ts'
import { watchLosses } from './editions/lost-members.ts'
import { firstWitnesses } from './editions/witnesses.ts'
import type { BeforeReady, Observer } from './observer.ts'
import type { NodeRules } from './open-plan.ts'
import { OwnFaults } from './own-faults.ts'
import { OwnStages } from './own-stages.ts'

/** An agent whose lock files stay waits this long for a client to ask, ms. */
const ASKED_MS = 10_000

export interface AgentOptions extends NodeRules {
  readonly mesh: Mesh
  readonly runId: string
  /** Parent of the result folders. */
  readonly out: string
  /** The same for a command that has started this node on its own machine, because it writes there during the stages. */
  readonly parentOut?: string | undefined
  /**
   * What follows when a plan ends. `all`: the tables, the logs and the page. `verdict`: no files, but the exit code needs the
   * results. `nothing`: the exit code only says how the plan ended.
   */
  readonly atEnd: 'all' | 'verdict' | 'nothing'
  /** The values of `--kill` and the like. Reports carry them, so that every result folder knows which faults were asked for. */
  readonly faults?: Partial<FaultFlags>
  readonly beforeReady?: BeforeReady | undefined
  readonly observers: Required<Observer>
}

type Event<T extends Output['type']> = Extract<Output, { type: T }>

const LEFT = { code: 'left_run' } as const

export interface Agent {
  /** Stops the stage, and gives its report to another member. Call it before the peer leaves a running plan. */
  handOver(): Promise<void>
  /**
   * Ends the plan for this agent, whose peer has left the run: cancels the stage and completes the results. Resolves to the
   * exit code of the plan: `exit`, unless the plan had ended already; null if there was no plan.
   */
  leave(exit: number): Promise<number | null>
  /** Resolves when no stage runs, and the last one has published its report. */
  stageEnded(): Promise<void>
  /** Returns the members that may still be working when the latest plan has ended like this. */
  stillWorking(end: Event<'plan_finished'>): Unreported[]
  /**
   * Resolves when the submission's plan has ended here, or to `releasing` each second while the agent removes its lock files. Null at once
   * if it isn't the latest plan.
   */
  untilWritten(submission: string): Promise<Closing | null>
  /** Tells all members of the submission's plan what its submitter says about its commands. */
  passOn(submission: string, news: CommandNews): void
}

/** Makes this peer an agent: it takes part in every plan whose roster contains it, one at a time. */
export function startAgent(options: AgentOptions): Agent {
  const { mesh } = options
  let proposed: AgentRuntime | null = null
  let work: PlanWork | null = null
  /** The open barrier of a plan that runs without this peer. */
  let openSequence = 0
  const wires: Wires = {
    send: (peer, text) => mesh.posts.send(peer, text),
    spread: (data) => mesh.publishProgress(data, true),
    isLost: watchLosses(mesh),
  }
  mesh.posts.onPost((from, text) => work?.hear(from, jsonIn(text)))
  mesh.editions.keep((plan, wanted) => (plan.uid === work?.planId ? work.editionFor(wanted) : undefined))
  const runtimeFor = (start: StartDecision): AgentRuntime =>
    new AgentRuntime({
      ...options,
      start,
      wires,
      self: { peer: mesh.peerId, name: mesh.name },
      resultFolders: [options.out, options.parentOut].flatMap((out) => out ?? []),
      wasMember: work?.planId === start.plan.uid,
      versionOf: (peer) => mesh.peers().find(({ peerId }) => peerId === peer)?.version,
      sharesHost: (peer) => mesh.sharesHost(peer),
      offsetMs: () => mesh.status().clock?.offsetMs ?? 0,
    })
  /** The runtime that was prepared for the proposed plan, if any. */
  const takeProposed = (): AgentRuntime | null => {
    const runtime = proposed
    proposed = null
    return runtime
  }
  const withdraw = async (): Promise<void> => {
    await takeProposed()
      ?.close()
      .catch((error) => warn(options.observers, 'Could not stop the engine', error))
  }
  mesh.onProposed(async (start) => {
    proposed = runtimeFor(start)
    mesh.posts.keepLinks(firstWitnesses(proposed.agent, start.members))
    // If this process was cut off, its former work must have stopped before it is admitted again.
    const stopped = work?.planId === start.plan.uid && work.stopped()
    await Promise.all([proposed.ready(openSequence), stopped, proposed.isReturned && notePredecessors(options, start)])
  })
  mesh.onEvent((event) => {
    if (event.type === 'plan_elsewhere') openSequence = event.sequence
    if (event.type === 'plan_withdrawn') void withdraw()
    if (event.type === 'plan_withdrawn' || event.type === 'plan_started')
      work?.settleReturn(event.type === 'plan_started')
    if (event.type === 'plan_elsewhere' && event.isReturning && event.plan.uid === work?.planId) work.awaitReturn()
    if (event.type === 'plan_started') work = new PlanWork(options, takeProposed() ?? runtimeFor(event.decision), work)
    if (work === null) return
    work.stages.noteOutage(event)
    work.stages.noteLease(event)
    if (event.type === 'agent_progress') work.hear(event.from, event.data)
    if (event.type === 'run_stage') work.stages.run(event)
    if (event.type === 'cancel_stage') work.stages.stop(describeEnding(event.ending), 'drop')
    if (event.type === 'stop_stage') work.stages.stop(describeEnding(event.ending), 'report')
    if (event.type === 'progress') work.exchange.noteLost(event.digest.dead)
    if (event.type === 'decided') work.record(event)
    if (event.type === 'members_changed') work.change(event)
    if (event.type === 'plan_finished') void work.finish(event)
    else work.observe(observationOf(event, work.agent, now()))
  })
  return {
    passOn: (submission, news) => work?.passOn(submission, news),
    stageEnded: async () => await work?.stages.ended(),
    stillWorking: (end) => work?.stages.stillWorking(end) ?? [],
    untilWritten: async (submission) => (await work?.untilWritten(submission)) ?? null,
    handOver: async () => await work?.stages.handOver(describeEnding(LEFT)),
    leave: async (exit) => {
      await withdraw()
      return (await work?.leave(exit)) ?? null
    },
  }
}

interface AgentEnd extends Pick<Event<'plan_finished'>, 'status' | 'ending' | 'unilateral' | 'reports'> {
  readonly exit: number
  /** Only after an abort: the members that may still be working. */
  readonly stillWorking?: readonly Unreported[]
}

/** Runs one plan on this agent, from its start until its results are written. */
class PlanWork {
  readonly agent: string
  readonly planId: string
  readonly stages: OwnStages
  readonly exchange: EditionExchange
  readonly #options: AgentOptions
  readonly #start: StartDecision
  /** Resolves when a client has got `#written`. */
  readonly #told = Promise.withResolvers<void>()
  readonly #written = Promise.withResolvers<Closing>()
  /** Resolves when the engine begins to remove its lock files. */
  readonly #releasing = Promise.withResolvers<void>()
  readonly #untilWritten = new Scope()
  readonly #runtime: AgentRuntime
  readonly #faults: OwnFaults
  readonly #recorder = new Recorder<Journal>((what, error) => this.#warn(`Could not write ${what}`, error))
  readonly #opened: Promise<unknown>
  /** Resolves to whether this process was admitted again. Null unless it asks for that. */
  #return: PromiseWithResolvers<boolean> | null = null
  /** The owner that this process has written into its result folder. Null unless a later process may take the folder over. */
  #owner: Owner | null = null
  /** Resolves to the exit code. Null while the plan runs. */
  #finished: Promise<number> | null = null

  /** `before`: the last plan of this process. It is the same plan if the process was cut off, and comes back. */
  constructor(options: AgentOptions, runtime: AgentRuntime, before: PlanWork | null) {
    const { mesh, observers, faults = {}, beforeReady } = options
    this.#options = options
    this.#runtime = runtime
    this.#start = runtime.start
    this.agent = runtime.agent
    this.planId = runtime.start.plan.uid

    const exchange = new EditionExchange({
      start: runtime.start,
      self: { peer: mesh.peerId, name: runtime.agent },
      send: (peer, text) => mesh.posts.send(peer, text),
    })
    this.exchange = exchange
    if (before?.planId === this.planId) exchange.editions.addAllOf(before.exchange.editions)
    observers.editions(runtime.start.plan, exchange.editions)
    this.#faults = new OwnFaults(faults, runtime, mesh, observers.log)
    this.stages = new OwnStages({
      mesh,
      observers,
      faults: this.#faults,
      beforeReady,
      runtime,
      exchange,
      recorder: this.#recorder,
    })

    this.#opened = this.#recorder.use(() => this.#open()).catch((error) => this.#warn('Cannot write results', error))
    this.#recorder.write('results', () => this.#opened)
    runtime.channelEnd.onPost = (post) => {
      this.#recorder.addPost(post)
      options.observers.post(runtime.start.plan, post)
    }
    runtime.logOperations((name) => this.#logFile(name))
  }

  /** Returns the path for a log in the result folder, or null if results aren't written here. */
  async #logFile(name: string): Promise<string | null> {
    try {
      await this.#opened
      return (await this.#recorder.results?.folder.logFile(this.agent, name)) ?? null
    } catch (error) {
      this.#warn('Cannot write logs into the result folder', error)
      return null
    }
  }

  async #open(): Promise<Journal> {
    const { out, runId, observers } = this.#options
    const outline = (await this.#runtime.outline()) ?? NO_OUTLINE
    observers.outline(this.#start.plan, outline)
    const journal = await Journal.open({ out, runId, start: this.#start, outline })
    this.#recorder.keepEditions(journal.folder.dir, this.exchange.editions, this.#start.spec)
    await this.#takeOver(journal).catch((error) =>
      this.#warn("Could not take over the former process's results", error),
    )
    return journal
  }

  /**
   * In a plan with `rejoin`, marks the result folder as this process's. If the process has come back, it also collects the editions that
   * its predecessors have left.
   */
  async #takeOver({ folder }: Journal): Promise<void> {
    const { plan, spec } = this.#start
    if (spec.stages.every(({ barrier }) => barrier.rejoinMs === undefined)) return
    const { mesh } = this.#options
    const owner = { planId: plan.uid, agent: this.agent, process: { peer: mesh.peerId, incarnation: mesh.incarnation } }
    await markOwner(folder.dir, owner)
    this.#owner = owner
    void watchFolder(mesh, folder.dir, owner, this.#untilWritten.signal, (reason) => this.stages.stop(reason, 'report'))
    if (!this.#runtime.isReturned) return

    for (const former of await takeOverFormer(folder, owner)) {
      for (const report of await readEditions(former, this.#start)) this.exchange.editions.add(report)
      await removeEditions(former)
    }
  }

  passOn(submission: string, news: CommandNews): void {
    if (this.#finished === null && submission === this.#start.spec.submission) this.stages.commands.passOn(news)
  }

  /** The newest edition of a process's report that is here, unless the leader has it already. */
  editionFor(wanted: WantedEdition): StageReport | undefined {
    const held = this.exchange.editions.get(wanted)
    return held !== undefined && rankOf(held.report) > wanted.after ? wholeReport(held, this.#start) : undefined
  }

  /** Applies a decision of this plan, and appends it to the journal. */
  record(decided: Event<'decided'>): void {
    const { decision } = decided
    if (decision.plan.uid !== this.#start.plan.uid) return
    this.#runtime.note(decision)
    this.exchange.note(decision)
    if (decision.kind !== 'abort') this.#faults.note(decision)
    this.#recorder.writeDecision(decision.sequence, (results) => results?.recordAll(inWholeRun(this.#start, decided)))
  }

  change({ change }: Event<'members_changed'>): void {
    if (change.plan.uid !== this.planId) return
    this.#runtime.noteChange(change)
    this.exchange.noteChange(change)
  }

  /** Passes a message from another agent to the exchange of editions and to the engine's channel. */
  hear(from: PeerId, document: unknown): void {
    this.exchange.receive(from, document)
    if (this.#finished === null) this.#runtime.channelEnd.receive(from, document)
  }

  /** Puts off reporting the end of the plan until `settleReturn`, because this process was excluded and asks to be admitted again. */
  awaitReturn(): void {
    this.#return ??= Promise.withResolvers()
  }

  settleReturn(isBack: boolean): void {
    this.#return?.resolve(isBack)
  }

  async untilWritten(submission: string): Promise<Closing | null> {
    if (submission !== this.#start.spec.submission) return null

    await this.#releasing.promise
    const closing = await atMost(RELEASING_MS, this.#written.promise)
    if (closing === 'late') return { type: 'releasing' }

    this.#told.resolve()
    return closing
  }

  async stopped(): Promise<void> {
    await this.#finished
  }

  observe(observation: Observation | null): void {
    if (observation !== null && this.#finished === null) this.#recorder.observe(observation)
  }

  async leave(exit: number): Promise<number> {
    this.stages.stop(describeEnding(LEFT), 'drop')
    return await this.#end({ status: 'excluded', ending: LEFT, unilateral: false, reports: [], exit })
  }

  async finish(event: Event<'plan_finished'>): Promise<void> {
    const { plan, status, ending, unilateral, reports } = event
    if (plan.uid !== this.#start.plan.uid) return

    const ofAbort = status === 'aborted' && { stillWorking: this.stages.stillWorking(event) }
    await this.#end({ status, ending, unilateral, reports, exit: EXIT_OF_STATUS[status], ...ofAbort })
  }

  /**
   * Ends the plan here, and resolves to the exit code when the results are written and the engine has stopped. Only the first call has an
   * effect.
   */
  async #end(end: AgentEnd): Promise<number> {
    this.#finished ??= this.#close(end)
    return await this.#finished
  }

  async #close({ status, ending, unilateral, reports, stillWorking, ...end }: AgentEnd): Promise<number> {
    const { editions } = this.exchange
    // The check of a resumed plan is no stage.
    for (const report of reports) if (report.sequence >= this.#runtime.firstSequence) editions.add(report)
    await this.stages.ended()
    const undelivered = editions.reports(this.#start)
    if (undelivered.length > 0) this.#options.observers.undelivered(this.#start.plan, undelivered)
    await this.#recorder.written
    await this.#recorder.closeEditions()
    const results = await this.#ownResults()
    let isWritten = results !== null
    const onFailure = (error: unknown): void => {
      isWritten = false
      this.#warn('Could not complete the results', error)
    }
    const reason = describeEnding(ending)
    const completion = {
      end: { status, ending, unilateral, ...(stillWorking && { stopped: this.#allBut(stillWorking) }) },
      undelivered,
      agent: this.agent,
      atEnd: this.#options.atEnd,
      onFailure,
    }
    const verdict = results === null ? 'unfinished' : await completeResults(results, completion)
    const exit = end.exit === EXIT_INTERRUPTED && verdict !== 'data_lost' ? end.exit : exitOf(status, verdict)
    const left = await this.#stopEngine()
    const plan = this.#start.plan.number
    const { log, planFinished } = this.#options.observers
    const mayStillWork = stillWorking?.map(({ peer: _, state: __, ...one }) => one) ?? []
    log({
      event: 'run.finished',
      ...{ plan, status, exit, reason, unilateral, results: results?.folder.dir ?? '' },
      ...(mayStillWork.length > 0 && { mayStillWork }),
    })
    const finish = (): void => {
      if (this.#return === null) planFinished(exit)
      else void this.#return.promise.then((isBack) => isBack || planFinished(exit))
    }
    // A node with `--once` then leaves. But no decision says which lock files stay, so the command must first get its answer.
    if (left.length === 0) finish()
    else void atMost(ASKED_MS, this.#told.promise).then(finish)
    // Last, because a client that learns of it may stop this peer.
    this.#written.resolve({ type: 'written', isWhole: isWritten, left })
    this.#releasing.resolve()
    this.#untilWritten.end()
    return exit
  }

  /** Stops the engine, and returns the lock files that stay. */
  async #stopEngine(): Promise<LeftFiles[]> {
    let release: Promise<readonly LeftFiles[]> = Promise.resolve([])
    const onRelease = (begun: typeof release): void => {
      release = begun
      this.#releasing.resolve()
    }
    await this.#runtime.close(onRelease).catch((error) => this.#warn('Could not stop the engine', error))

    const left = (await release).slice(0, LEFT_FOLDERS_MAX)
    for (const { folder, names, reason } of left)
      this.#warn(`Could not remove ${names.join(', ')} from ${folder}`, new IoError('CLEANUP_INCOMPLETE', reason))
    return left
  }

  /** Returns the names of the plan's other members. */
  #allBut(members: readonly Unreported[]): string[] {
    const names = new Set(members.map(({ name }) => name))
    return this.#start.members.flatMap(({ name }) => (names.has(name) ? [] : name))
  }

  /** Returns this process's journal. Null if there is none, or if the folder belongs to the process that has replaced this one. */
  async #ownResults(): Promise<Journal | null> {
    const { results } = this.#recorder
    if (results === null || this.#owner === null) return results
    return (await wasTakenOver(results.folder, this.#owner)) ? null : results
  }

  #warn(what: string, error: unknown): void {
    warn(this.#options.observers, what, error)
  }
}

/** Logs an error as a `node.warning` event, with `what` in front of its message. */
export function warn({ log }: Required<Observer>, what: string, error: unknown): void {
  const { code, message } = describeFailure(error)
  log({ event: 'node.warning', code, message: `${what}: ${message}` })
}
