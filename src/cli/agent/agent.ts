/**
 * One agent's part in a plan. When a plan is proposed, it reads the plan, starts the engine and arms stage 1 before it
 * accepts. When the plan starts, it opens its journal. It runs each stage that is released, reports ready, and arms the next
 * one while it waits. When the plan ends, it completes the results. The agreement itself is in src/barrier.
 */

import type { Member, Output, PeerId, PlanStatus, StageReport, StartDecision } from '../../barrier/mod.ts'
import {
  type CommandNews,
  type Containment,
  NOT_BEGUN,
  now,
  type StageProgress,
  type StageResult,
  type ToldAction,
} from '../../io/mod.ts'
import type { Mesh, MeshEvent } from '../../mesh/mod.ts'
import type { HandedPlan, HandIn } from '../control/hand-in.ts'
import { exitOf, NO_OUTLINE } from '../model/mod.ts'
import { reportShare, toldReport } from '../results/analysis/stage-report.ts'
import { sumOf } from '../results/analysis/stage-result.ts'
import {
  EarlyPosts,
  Journal,
  markOwner,
  type Observation,
  type Owner,
  observationOf,
  stepLoadOf,
  takeOverFormer,
  wasTakenOver,
} from '../results/mod.ts'
import { atMost } from '../shared/at-most.ts'
import { EXIT_INTERRUPTED, EXIT_OF_STATUS } from '../shared/exit-codes.ts'
import { describeFailure } from '../shared/failure.ts'
import { AgentRuntime } from './agent-runtime.ts'
import type { Wires } from './channel-end.ts'
import { completeResults } from './complete-results.ts'
import type { BeforeReady, Observer } from './observer.ts'
import { Outages } from './outages.ts'
import { ownAbout } from './own-about.ts'
import { runFrom } from './stage-run.ts'
import { hasBegun, hasSatOut, startOf } from './stage-start.ts'
import { SubmitterCommands } from './submitter-commands.ts'

export interface AgentOptions {
  readonly mesh: Mesh
  readonly runId: string
  readonly containment: Containment
  /** SHA-256 of the plan for which its user has started this node; null: none. */
  readonly ownPlan: string | null
  /** For S3 targets that name no host; null: from the environment. */
  readonly endpoint: string | null
  /** Parent of the result folders. */
  readonly out: string
  /**
   * What follows when a plan ends. `all`: the tables, the logs and the page. `verdict`: no files, but the exit code needs the
   * results. `nothing`: the exit code only says how the plan ended.
   */
  readonly atEnd: 'all' | 'verdict' | 'nothing'
  /** The flag `--kill`. Reports carry it, so that every result folder knows that a loss was asked for. */
  readonly kill?: string | undefined
  readonly beforeReady?: BeforeReady | undefined
  readonly handIn: HandIn
  readonly observers: Required<Observer>
}

type Event<T extends Output['type']> = Extract<Output, { type: T }>

/** The next stage is armed before this one is reported ready, unless arming takes longer than this. */
const ARM_AHEAD_MS = 3000

export interface Agent {
  /**
   * Ends the plan for this agent, whose peer has left the run: cancels the stage and completes the results. Resolves to the
   * exit code of the plan: `exit`, unless the plan had ended already; null if there was no plan.
   */
  leave(exit: number): Promise<number | null>
  /** Tells all members of the submission's plan what its submitter says about its commands. */
  passOn(submission: string, news: CommandNews): void
}

/** Takes part in every plan whose roster contains this peer, one at a time. */
export function startAgent(options: AgentOptions): Agent {
  const { mesh } = options
  let proposed: AgentRuntime | null = null
  let work: PlanWork | null = null
  /** The open barrier of a plan that runs without this peer. */
  let openSequence = 0
  const wires: Wires = {
    send: (peer, text) => mesh.posts?.send(peer, text),
    spread: (data) => mesh.publishProgress(data, true),
  }
  mesh.posts?.onPost((from, text) => work?.hear(from, text))
  const runtimeFor = (start: StartDecision): AgentRuntime => {
    const wasMember = work?.planId === start.plan.uid
    const { runId, containment, ownPlan, endpoint } = options
    const self = { peer: mesh.peerId, name: mesh.name }
    const versionOf = (peer: PeerId) => mesh.peers().find(({ peerId }) => peerId === peer)?.version
    const sharesHost = (peer: PeerId) => mesh.sharesHost?.(peer) === true
    const peers = { wires, versionOf, sharesHost, offsetMs: () => mesh.status().clock?.offsetMs ?? 0 }
    return new AgentRuntime({ self, runId, containment, ownPlan, endpoint, start, wasMember, ...peers })
  }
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
    // If this process was cut off, its former work must have stopped before it is admitted again.
    await Promise.all([proposed.ready(openSequence), work?.planId === start.plan.uid && work.stopped()])
  })
  mesh.onEvent((event) => {
    if (event.type === 'plan_elsewhere') openSequence = event.sequence
    if (event.type === 'plan_withdrawn') void withdraw()
    if (event.type === 'plan_withdrawn' || event.type === 'plan_started')
      work?.settleReturn(event.type === 'plan_started')
    if (event.type === 'plan_elsewhere' && event.isReturning && event.plan.uid === work?.planId) work.awaitReturn()
    if (event.type === 'plan_started') work = new PlanWork(options, takeProposed() ?? runtimeFor(event.decision))
    if (work === null) return
    work.noteOutage(event)
    if (event.type === 'agent_progress') work.hear(event.from, event.data)
    if (event.type === 'run_stage') work.runStage(event)
    if (event.type === 'cancel_stage') work.cancelStage(event.reason)
    if (event.type === 'decided') work.record(event)
    if (event.type === 'members_changed') work.change(event)
    if (event.type === 'plan_finished') void work.finish(event)
    else work.observe(observationOf(event, work.agent, now()))
  })
  return {
    passOn: (submission, news) => work?.passOn(submission, news),
    leave: async (exit) => {
      await withdraw()
      return (await work?.leave(exit)) ?? null
    },
  }
}

interface AgentEnd {
  readonly status: PlanStatus
  readonly reason: string
  readonly unilateral: boolean
  /** Reports of other peers that no decision contains. */
  readonly reports: readonly StageReport[]
  readonly exit: number
}

/** One plan on one agent. */
class PlanWork {
  readonly agent: string
  readonly planId: string
  readonly #options: AgentOptions
  readonly #start: StartDecision
  readonly #handed: HandedPlan
  readonly #runtime: AgentRuntime
  readonly #results: Promise<Journal | null>
  readonly #outages = new Outages(now)
  /** Set if this process asks to be admitted again. Resolves to whether it was. */
  #return: PromiseWithResolvers<boolean> | null = null
  /** Set if a later process may take over the result folder. */
  #owner: Owner | null = null
  readonly #commands: SubmitterCommands
  /** The last progress of the running stage. */
  #progress: StageProgress = NOT_BEGUN
  #running: { readonly cancel: AbortController; readonly done: Promise<void> } | null = null
  /** Our report of the last stage, until a decision contains it. */
  #own: StageReport | null = null
  /** Resolves to the exit code. */
  #finished: Promise<number> | null = null
  /** Resolves when all decisions so far are written. They are written one after another. */
  #recorded: Promise<void> = Promise.resolve()

  constructor(options: AgentOptions, runtime: AgentRuntime) {
    this.#options = options
    this.#runtime = runtime
    this.#start = runtime.start
    this.agent = runtime.agent
    this.planId = runtime.start.plan.uid
    this.#commands = new SubmitterCommands(runtime.channelEnd.channel, runtime.agent)
    this.#handed = options.handIn.begin(runtime.start.spec.submission)
    this.#results = this.#open()
    const kept = new EarlyPosts()
    void this.#results.then((results) => kept.passTo(results?.folder ?? null))
    runtime.channelEnd.onPost = (post) => {
      kept.add(post)
      options.observers.post(runtime.start.plan, post)
    }
    void runtime.logOperations((name) => this.#opLogFile(name))
  }

  /** Null if results aren't written here. */
  async #opLogFile(name: string): Promise<string | null> {
    try {
      return (await (await this.#results)?.folder.opLogFile(this.agent, name)) ?? null
    } catch (error) {
      this.#warn('Cannot write the operation log', error)
      return null
    }
  }

  async #open(): Promise<Journal | null> {
    try {
      const { out, runId, observers } = this.#options
      const outline = (await this.#runtime.outline(this.#start.members)) ?? NO_OUTLINE
      observers.outline(this.#start.plan, outline)
      const journal = await Journal.open({ out, runId, start: this.#start, outline })
      await this.#takeOver(journal).catch((error) =>
        this.#warn("Could not take over the former process's results", error),
      )
      return journal
    } catch (error) {
      this.#warn('Cannot write results', error)
      return null
    }
  }

  async #takeOver({ folder }: Journal): Promise<void> {
    const { plan, spec } = this.#start
    if (spec.stages.every(({ barrier }) => barrier.rejoinMs === undefined)) return
    const owner = { planId: plan.uid, agent: this.agent }
    await markOwner(folder.dir, owner)
    this.#owner = owner
    if (this.#runtime.isReturned) await takeOverFormer(folder, owner)
  }

  runStage(event: Event<'run_stage'>): void {
    const { plan, sequence, members, late } = event
    const { mesh } = this.#options
    const cancel = new AbortController()
    this.#commands.stageBegins()
    this.#progress = NOT_BEGUN
    // The engine ends a stage whose work stands still. So while it reports, the stage is worth waiting for.
    const onProgress = (progress: StageProgress): void => {
      mesh.working?.(plan, sequence)
      this.#tell(sequence, progress)
    }
    const run = async (): Promise<void> => {
      if (late !== undefined) this.#runtime.enter(late.mayWork)
      if (late?.mayWork === false) return this.#onlyWait(event)
      if (late !== undefined) this.#tell(sequence, NOT_BEGUN)
      const stage = { event, runtime: this.#runtime, mesh, signal: cancel.signal, onProgress }
      const start = await startOf(stage)
      // The core assumes 0 if it has no measurement. Only on the leader is that exact.
      const isOffsetUnknown = start.offsetMs === 0 && mesh.status().clock?.offsetMs !== 0
      const measured = await runFrom(start, stage, (at) => this.#logStarted(sequence, at, start.offsetMs))
      if (hasSatOut(measured)) return this.#onlyWait(event)
      const skipped = this.#runtime.reasonToSkip(sequence)
      const load = this.#runtime.mayEndAfter(sequence) ? stepLoadOf(measured) : undefined
      const outages = this.#outages.take()
      const report = {
        result: measured,
        offsetMs: start.offsetMs,
        ...(isOffsetUnknown ? { isOffsetUnknown } : {}),
        about: ownAbout(),
        load,
        skipped,
        ioRate: this.#runtime.searchedRate(sequence),
        outages: outages.length > 0 ? outages : undefined,
        kill: this.#options.kill,
        witnessed: this.#runtime.witness.of(sequence),
      }
      const share = reportShare(this.#start.spec, members.length)
      const early = toldReport(report, share)
      this.#logFinished(sequence, early.result, sumOf(measured.stats), skipped)
      const commands = skipped === undefined ? await this.#outcomes(sequence, early.result, cancel.signal) : undefined
      const { result, payload, whole } = commands === undefined ? early : toldReport({ ...report, commands }, share)
      if (whole !== null) await this.#keepWhole(sequence, whole)
      const { status } = result
      if (hasBegun(result)) this.#own = { peer: mesh.peerId, name: this.agent, sequence, status, payload }
      // The plan has ended for this agent: nobody waits for its report.
      if (cancel.signal.aborted) return
      await this.#options.beforeReady?.(plan, { sequence, status, payload })
      // Arm first: the last agent to be ready would otherwise start late.
      if (status === 'ok') await this.#armAhead(sequence + 1, members)
      mesh.ready(plan, sequence, status, payload)
      if (status !== 'ok') void this.#armAhead(sequence + 1, members)
    }
    this.#running = { cancel, done: run() }
  }

  /** For a stage that this process was admitted to, and has no work in. A ready without results starts no time limit for the others. */
  #onlyWait({ plan, sequence, members }: Event<'run_stage'>): void {
    this.#options.mesh.ready(plan, sequence, 'ok', '')
    void this.#armAhead(sequence + 1, members)
  }

  #logStarted(sequence: number, at: number, offsetMs: number): void {
    const plan = this.#start.plan.number
    this.#options.observers.log({
      event: 'stage.started',
      plan,
      sequence,
      stage: this.#stageName(sequence),
      at,
      offsetMs,
    })
  }

  #logFinished(sequence: number, result: StageResult, sums: ReturnType<typeof sumOf>, skipped?: string): void {
    const { status, seconds, reason, code } = result
    const { ops, bytes, errors } = sums
    this.#options.observers.log({
      event: 'stage.finished',
      ...{ plan: this.#start.plan.number, sequence, stage: this.#stageName(sequence) },
      ...{ status, ops, bytes, errors, seconds },
      ...(status === 'ok' ? {} : { reason, code }),
      ...(skipped === undefined ? {} : { skipped }),
    })
  }

  /** Waits for the commands that the submitter runs during the stage. Undefined if there are none. */
  async #outcomes(sequence: number, { status }: StageResult, signal: AbortSignal): Promise<ToldAction[] | undefined> {
    const names = await this.#runtime.submitterCommands(sequence)
    if (names.length === 0) return undefined
    const { optional, barrier } = this.#start.spec.stages[sequence - 1] ?? {}
    // A failure that excludes this agent or aborts the plan is reported at once.
    if (status === 'ok' || optional || barrier?.policy === 'best_effort') {
      const over = { ...this.#progress, opsPerSecond: 0, bytesPerSecond: 0, p99Ns: 0, waiting: undefined, isOver: true }
      const crowdedMs = this.#options.mesh.crowdedMs?.() ?? 0
      await this.#commands.untilEnded(sequence, names, {
        signal,
        crowdedMs,
        onWaiting: () => this.#tell(sequence, over),
      })
    }
    return this.#commands.known(sequence)
  }

  #tell(sequence: number, { latencies, ...progress }: StageProgress): void {
    this.#progress = { ...progress, latencies }
    this.#options.observers.progress({ uid: this.#start.plan.uid, sequence, progress, latencies })
  }

  passOn(submission: string, news: CommandNews): void {
    if (this.#finished === null && submission === this.#start.spec.submission) this.#commands.passOn(news)
  }

  async #keepWhole(sequence: number, report: string): Promise<void> {
    try {
      await (await this.#results)?.folder.keepWhole(this.agent, sequence, report)
    } catch (error) {
      this.#warn('Could not write a result that is too large to send', error)
    }
  }

  async #armAhead(sequence: number, members: readonly Member[]): Promise<void> {
    if (sequence > this.#start.spec.stages.length) return
    await atMost(ARM_AHEAD_MS, this.#runtime.arm(sequence, members)).catch(() => {})
  }

  cancelStage(reason: string): void {
    this.#running?.cancel.abort(new Error(reason))
  }

  record({ decision, unilateral }: Event<'decided'>): void {
    if (decision.plan.uid !== this.#start.plan.uid) return
    this.#runtime.note(decision)
    const { peerId } = this.#options.mesh
    const isOwn = ({ peer, sequence }: StageReport) => peer === peerId && sequence === this.#own?.sequence
    if (decision.kind !== 'start' && decision.reports.some(isOwn)) this.#own = null
    this.#recorded = this.#recorded.then(async () => {
      try {
        await (await this.#results)?.record(decision, unilateral)
      } catch (error) {
        this.#warn(`Could not write decision ${decision.sequence}`, error)
      }
    })
  }

  change({ change }: Event<'members_changed'>): void {
    if (change.plan.uid === this.planId) this.#runtime.noteChange(change)
  }

  hear(from: PeerId, data: unknown): void {
    if (this.#finished !== null) return
    this.#runtime.channelEnd.receive(from, data)
  }

  /** The plan isn't over for this process before `settleReturn`, although it was excluded. */
  awaitReturn(): void {
    this.#return ??= Promise.withResolvers()
  }

  settleReturn(isBack: boolean): void {
    this.#return?.resolve(isBack)
  }

  async stopped(): Promise<void> {
    await this.#finished
  }

  noteOutage(event: MeshEvent): void {
    this.#outages.note(event, () => this.#options.mesh.status())
  }

  observe(observation: Observation | null): void {
    if (observation === null || this.#finished !== null) return
    void this.#results.then((results) => results?.observe(observation))
  }

  async leave(exit: number): Promise<number> {
    const reason = 'this peer left the run'
    this.cancelStage(reason)
    return await this.#end({ status: 'excluded', reason, unilateral: false, reports: [], exit })
  }

  async finish({ plan, status, reason, unilateral, reports }: Event<'plan_finished'>): Promise<void> {
    if (plan.uid !== this.#start.plan.uid) return
    await this.#end({ status, reason, unilateral, reports, exit: EXIT_OF_STATUS[status] })
  }

  /** Only the first call has an effect. Resolves when the results are written and the engine has stopped. */
  async #end(end: AgentEnd): Promise<number> {
    this.#finished ??= this.#close(end)
    return await this.#finished
  }

  async #close({ status, reason, unilateral, reports, ...end }: AgentEnd): Promise<number> {
    await this.#running?.done
    const undelivered = this.#undelivered(reports)
    // If the plan completed, its decisions contain all reports.
    this.#handed.end(status === 'completed' ? [] : undelivered)
    if (undelivered.length > 0) this.#options.observers.undelivered(this.#start.plan, undelivered)
    await this.#recorded
    const results = await this.#ownResults()
    const onFailure = (error: unknown) => this.#warn('Could not complete the results', error)
    const ending = {
      end: { status, reason, unilateral },
      undelivered,
      agent: this.agent,
      atEnd: this.#options.atEnd,
      onFailure,
    }
    const verdict = results === null ? 'unfinished' : await completeResults(results, ending)
    const exit = end.exit === EXIT_INTERRUPTED && verdict !== 'data_lost' ? end.exit : exitOf(status, verdict)
    await this.#runtime.close().catch((error) => this.#warn('Could not stop the engine', error))
    const plan = this.#start.plan.number
    const { log, planFinished } = this.#options.observers
    log({ event: 'run.finished', plan, status, exit, reason, unilateral, results: results?.folder.dir ?? '' })
    if (this.#return === null) planFinished(exit)
    else void this.#return.promise.then((isBack) => isBack || planFinished(exit))
    // Last, because a client that learns of it may stop this peer.
    this.#handed.close()
    return exit
  }

  /** Null if there are none, or if the folder now belongs to the process that has replaced this one. */
  async #ownResults(): Promise<Journal | null> {
    const results = await this.#results
    if (results === null || this.#owner === null) return results
    return (await wasTakenOver(results.folder, this.#owner)) ? null : results
  }

  /** `held`: reports that the core has. It doesn't have ours if it cancelled the stage. */
  #undelivered(held: readonly StageReport[]): readonly StageReport[] {
    const own = this.#own
    if (own === null) return held
    return [own, ...held.filter(({ peer, sequence }) => peer !== own.peer || sequence !== own.sequence)]
  }

  #stageName(sequence: number): string {
    return this.#start.spec.stages[sequence - 1]?.name ?? `stage ${sequence}`
  }

  #warn(what: string, error: unknown): void {
    warn(this.#options.observers, what, error)
  }
}

function warn({ log }: Required<Observer>, what: string, error: unknown): void {
  const { code, message } = describeFailure(error)
  log({ event: 'node.warning', code, message: `${what}: ${message}` })
}
