/** The stages of one plan on this agent. It runs each one, publishes its editions, arms the next one, and reports ready. */

import type { Member, Output, PlanRef, StartDecision, Unreported } from '../barrier/mod.ts'
import { NOT_BEGUN, now } from '../io/mod.ts'
import type { Mesh, MeshEvent } from '../mesh/mod.ts'
import { keptSamplesName, SampleFile } from '../results/folder/kept-samples.ts'
import { holdsSyncs, type Journal, type Outage, type Recorder, stepLoadOf } from '../results/mod.ts'
import { type Printed, printedByCommands } from '../results/reports/printed.ts'
import { type ReportContent, reportForDecision, type ToldReport } from '../results/reports/stage-report.ts'
import { failedStage, sumOf } from '../results/reports/stage-result.ts'
import { atMost } from '../shared/system/at-most.ts'
import { receiptOf } from '../work/inventory/effects.ts'
import { type AgentCause, causeOf, withCauses } from '../work/results/causes.ts'
import type { Edition } from '../work/results/editions.ts'
import type { Row } from '../work/results/rows.ts'
import type { ToldAction } from '../work/timed-command.ts'
import type { StageProgress, StageResult } from '../work/types.ts'
import type { AgentRuntime } from './agent-runtime.ts'
import { BeforeCommands } from './before-commands.ts'
import type { EditionExchange } from './editions/edition-exchange.ts'
import { HeardCommands } from './heard-commands.ts'
import { takeLogLoss } from './log.ts'
import { continuedReport } from './make-up.ts'
import type { BeforeReady, Observer } from './observer.ts'
import { Outages } from './outages.ts'
import { ownAbout } from './own-about.ts'
import type { FinishedStage, OwnFaults } from './own-faults.ts'
import { passBarrier } from './passing.ts'
import { ProgressReports } from './progress-reports.ts'
import { runFrom } from './stage-run.ts'
import { hasBegun, hasSatOut, type ReleasedStage, type Start, waitForStageStart } from './stage-start.ts'
import { stillWorking } from './unreported.ts'

export interface OwnStagesOptions {
  readonly mesh: Mesh
  readonly runtime: AgentRuntime
  readonly exchange: EditionExchange
  readonly observers: Required<Observer>
  readonly faults: OwnFaults
  readonly beforeReady: BeforeReady | undefined
  readonly recorder: Pick<Recorder<Journal>, 'hold' | 'written' | 'write' | 'results'>
}

type RunStage = Extract<Output, { type: 'run_stage' }>

/** The next stage is armed before this one is reported ready, unless arming takes longer than this. */
const ARM_AHEAD_MS = 3000

/** If the plan holds syncs, an agent waits this long for those that it can't leave out. A disk that hangs must not stop the plan. */
const SYNCS_MS = 5000

/** An agent that leaves waits this long for its stage to stop. After that, its last edition counts. */
const STOP_MS = 1000

/**
 * The reason of the signal that stops a stage. `next` says what becomes of its report:
 * - `drop`: the barrier doesn't wait for it any more.
 * - `report`: the leader is about to abort the plan, and waits for it.
 * - `hand over`: this agent leaves, and another member keeps the report. A ready would make it count as failed, and not as gone.
 */
class StageStop extends Error {
  readonly next: 'drop' | 'report' | 'hand over'

  constructor(message: string, next: StageStop['next']) {
    super(message)
    this.next = next
  }
}

/** Undefined while the stage isn't stopped. */
function afterStop(signal: AbortSignal): StageStop['next'] | undefined {
  return (signal.reason as StageStop | undefined)?.next
}

/**
 * Runs the stages of one plan on this agent. For each, it publishes the results so far and the final report, arms the next stage, and tells
 * the barrier that it is ready.
 */
export class OwnStages {
  readonly commands: HeardCommands
  readonly #options: OwnStagesOptions
  readonly #runtime: AgentRuntime
  readonly #start: StartDecision
  readonly #outages = new Outages(now)
  /** The last progress of the running stage. */
  #progress: StageProgress = NOT_BEGUN
  readonly #reports: ProgressReports
  #running: { readonly sequence: number; readonly done: Promise<void> } | null = null
  /** Stops the latest stage, with a `StageStop`. */
  #stop = new AbortController()
  /** When the duration of the running stage ends, by the own clock. Null if it has none, or its load hasn't begun. */
  #loadEndsAt: number | null = null
  /** The last final report, which a make-up adds to. */
  #reported: ReportContent | null = null

  constructor(options: OwnStagesOptions) {
    const { runtime } = options
    this.#options = options
    this.#runtime = runtime
    this.#start = runtime.start
    this.#reports = new ProgressReports(runtime.start.plan.uid, runtime.start.members.length, ownAbout().host)
    this.commands = new HeardCommands(runtime.channelEnd.channel, runtime.agent)
  }

  /** Begins a released stage, and returns at once. `ended` waits for it. */
  run(event: RunStage): void {
    this.#stop = new AbortController()
    this.commands.stageBegins()
    this.#progress = NOT_BEGUN
    this.#loadEndsAt = null
    this.#running = { sequence: event.sequence, done: this.#run(event, this.#stop.signal) }
  }

  /** Stops the running stage. Only the first stop counts. */
  stop(reason: string, next: StageStop['next']): void {
    this.#stop.abort(new StageStop(reason, next))
  }

  /** Returns the members that may still be working when the plan has ended like this. */
  stillWorking(end: Extract<Output, { type: 'plan_finished' }>): Unreported[] {
    const policies = this.#start.spec.stages.slice(0, this.#running?.sequence).map(({ barrier }) => barrier.policy)
    return stillWorking(end, policies, this.#loadEndsAt === null ? null : Math.max(0, this.#loadEndsAt - now()))
  }

  async ended(): Promise<void> {
    await this.#running?.done
  }

  /** Stops the stage, and gives its report to another member. */
  async handOver(reason: string): Promise<void> {
    const { mesh, exchange } = this.#options
    if (this.#running === null) return
    const { sequence, done } = this.#running
    this.stop(reason, 'hand over')
    await atMost(STOP_MS, done)

    const held = exchange.editions.get({ sequence, peer: mesh.peerId })
    const { plan, members } = mesh.status()
    // If the stage hasn't stopped yet, the witnesses have its last edition.
    if (held === undefined || held.samples !== null || plan === null || members.length < 2) return
    await mesh.editions.deposit(plan, held.report)
  }

  async #run(event: RunStage, signal: AbortSignal): Promise<void> {
    const { plan, sequence, members, late } = event
    const { mesh, beforeReady, recorder } = this.#options
    if (event.makeUp !== undefined) return await this.#help(event, event.makeUp, signal)
    if (sequence < this.#runtime.firstSequence)
      return await passBarrier({ event, runtime: this.#runtime, mesh, signal })
    // The stage reports why the plan can't go on.
    if (sequence === 1 && this.#runtime.isResumed && late === undefined)
      this.#runtime.resumeIn(1, signal).catch(() => {})
    if (late !== undefined) this.#runtime.enter(late.mayWork)
    if (late?.mayWork === false) return this.#onlyWait(event)
    if (late !== undefined) this.#tell(sequence, NOT_BEGUN)

    const measured = await this.#measure(event, signal)
    if (late !== undefined && hasSatOut(measured.result)) return this.#onlyWait(event)
    const told = await this.#finalReport(event, measured, signal)
    const { result, payload, whole } = told
    const { status } = result
    this.#keepOwn(sequence, told)

    if (!signal.aborted) await this.#meetFaults(plan, { sequence, status, payload }, signal)
    if (signal.aborted) {
      if (afterStop(signal) === 'report') mesh.ready(plan, sequence, status, hasBegun(result) ? payload : '')
      return
    }
    await beforeReady?.(plan, { sequence, status, payload })
    // A new folder and a large report are synced in any case, which must not last into the next stage.
    if (holdsSyncs(this.#start.spec) && (sequence === 1 || whole !== null)) await atMost(SYNCS_MS, recorder.written)
    // Arm first: the last agent to be ready would otherwise start late.
    if (status === 'ok') await this.#armAhead(sequence + 1, members)
    mesh.ready(plan, sequence, status, payload)
    if (status !== 'ok') void this.#armAhead(sequence + 1, members)
  }

  /** Brings about the faults that the stage's final report names, if any. */
  async #meetFaults(plan: PlanRef, report: FinishedStage['report'], signal: AbortSignal): Promise<void> {
    const due = this.#reported
    if (due === null || (due.killedBy ?? due.delayedBy) === undefined) return

    // Only a few members get the report, but every command hears the progress.
    const progress = {
      ...afterWork(this.#progress),
      row: undefined,
      isKilled: due.killedBy && true,
      delay: due.delayedBy?.[0]?.kind,
    }
    const tell = (): void => this.#tell(report.sequence, progress)
    tell()
    await this.#options.faults.carryOut(due, { plan, report, signal, onWaiting: tell })
  }

  /** Does this agent's part of the lost shares. Commands and faults have had their turn in the stage's first pass. */
  async #help(event: RunStage, makeUp: NonNullable<RunStage['makeUp']>, signal: AbortSignal): Promise<void> {
    const { plan, sequence, members } = event
    const { mesh } = this.#options
    // The core only names helpers that have reported.
    const earlier = this.#reported as ReportContent
    this.#runtime.beginMakeUp(event, makeUp, earlier.result)

    const measured = await this.#measure(event, signal, (report) => continuedReport(earlier, report))
    const told = this.#publishFinal(event, measured, signal)
    this.#keepOwn(sequence, told)

    const staying = members.filter(({ name }) => !makeUp.lost.includes(name))
    if (!signal.aborted) await this.#armAhead(sequence + 1, staying)
    if (!signal.aborted || afterStop(signal) === 'report') mesh.ready(plan, sequence, told.result.status, told.payload)
  }

  /** Stores the parts of a final report that the journal won't have. */
  #keepOwn(sequence: number, told: ToldReport): void {
    this.#options.recorder.write('the own report', (results) =>
      results?.folder.keepOwn(this.#runtime.agent, sequence, told),
    )
  }

  /** Runs the stage, and publishes an edition of its report every second. `amend` changes these and the final report. */
  async #measure(
    event: RunStage,
    signal: AbortSignal,
    amend = (report: ReportContent) => report,
  ): Promise<ReportContent> {
    const { plan, sequence, makeUp } = event
    const { mesh, exchange, recorder } = this.#options
    const { warmupSeconds = 0, expectedSeconds = null } = this.#runtime.planned(sequence) ?? {}
    // The engine ends a stage whose work stands still. So while it reports, the stage is worth waiting for.
    const onProgress = (progress: StageProgress): void => {
      mesh.working(plan, sequence)
      recorder.hold.progressed(sequence, progress, warmupSeconds)
      this.#tell(sequence, progress)
    }
    const stage = { event, runtime: this.#runtime, mesh, signal, onProgress }
    const { start, fault, printed } = await this.#untilStart(stage)

    const reportOf = await this.#reporter(sequence, start)
    if (fault !== null) return { ...reportOf(failedStage(fault, now()), this.#outages.take()), printed }

    const keepsSamples = this.#runtime.plan?.keptIntervalMs !== undefined
    const file = keepsSamples && makeUp === undefined ? this.#sampleFile(sequence) : undefined
    const measured = await runFrom(start, stage, {
      onSample: file && ((sample) => this.#keepSample(file, sample)),
      onStarted: (at) => {
        this.#loadEndsAt = expectedSeconds === null ? null : at + 1000 * expectedSeconds
        if (makeUp === undefined) this.#logStarted(sequence, at, start.offsetMs)
      },
      onEdition: (edition: Edition) =>
        exchange.publish(
          sequence,
          amend(reportOf(edition.result, this.#outages.soFar())),
          edition.samples,
          makeUp?.pass,
        ),
    })
    const result = withCauses(measured, unwrittenFiles(file))
    const load = this.#runtime.course.mayEndAfter(sequence) ? stepLoadOf(result) : undefined
    return amend({ ...reportOf(result, this.#outages.take()), load, receipt: receiptOf(result) })
  }

  /** Waits for the commands of `before`, and then for the start. With a `fault`, the stage is neither armed nor run. */
  async #untilStart(stage: ReleasedStage): Promise<{ start: Start; fault: Error | null; printed: Printed[] }> {
    using before = new BeforeCommands(stage, this.commands)
    const fault = await before.pass()
    const start = fault === null ? await waitForStageStart(stage) : stage.event
    return { start, fault, printed: printedByCommands(before.outcomes) }
  }

  /** Returns the file in which this process keeps every sample of a stage. */
  #sampleFile(sequence: number): SampleFile {
    const { mesh, recorder } = this.#options
    const name = keptSamplesName(sequence, mesh.peerId)
    return new SampleFile(async () => (await recorder.results?.folder.logFile(this.#runtime.agent, name)) ?? null)
  }

  /** Appends a sample to its file. The load doesn't wait for that. */
  #keepSample(file: SampleFile, sample: Row): void {
    if (file.add(sample)) this.#options.recorder.write('the rows of perf_log.interval', () => file.flush())
  }

  /** Returns a function that makes a report from a result, by adding what the engine doesn't know. */
  async #reporter(
    sequence: number,
    { offsetMs, offsetErrorMs }: Start,
  ): Promise<(result: StageResult, outages: readonly Outage[]) => ReportContent> {
    const { mesh } = this.#options
    // The core assumes 0 if it has no measurement. Only on the leader is that exact.
    const isOffsetUnknown = offsetMs === 0 && mesh.status().clock?.offsetMs !== 0
    const names = this.#runtime.submitterCommands(sequence)
    const faults = await this.#options.faults.asked()

    return (result, outages) => {
      const skipped = this.#runtime.course.reasonToSkip(sequence)
      return {
        result,
        offsetMs,
        // Rounded up to a microsecond.
        ...(offsetErrorMs !== undefined && { offsetErrorMs: Math.ceil(offsetErrorMs * 1000) / 1000 }),
        ...(isOffsetUnknown ? { isOffsetUnknown } : {}),
        about: ownAbout(),
        skipped,
        ioRate: this.#runtime.course.searchedRate(sequence),
        outages: outages.length > 0 ? outages : undefined,
        ...faults,
        commands: names.length > 0 && skipped === undefined ? this.commands.known(sequence, names) : undefined,
      }
    }
  }

  /**
   * Publishes and logs the final report. The submitter's commands may outlast the load by minutes, so the report is published before their
   * outcomes, and again with them.
   */
  async #finalReport(event: RunStage, report: ReportContent, signal: AbortSignal): Promise<ToldReport> {
    const { sequence } = event
    const first = report.commands === undefined ? await this.#withFaults(event, report, signal) : report
    const early = this.#publishFinal(event, first, signal)
    this.#logFinished(sequence, early.result, sumOf(report.result.stats), report.skipped)
    if (report.commands === undefined) return early

    const commands = await this.#outcomes(sequence, early.result, signal)
    return this.#publishFinal(event, await this.#withFaults(event, { ...report, commands }, signal), signal)
  }

  /**
   * Adds the faults that this agent gets to the last report of a stage. A process that has joined the stage late is spared, because it
   * may replace the one that got them.
   */
  async #withFaults({ sequence, late }: RunStage, report: ReportContent, signal: AbortSignal): Promise<ReportContent> {
    const due = late === undefined ? await this.#options.faults.dueAt(sequence) : {}
    return signal.aborted ? report : { ...report, ...due }
  }

  /** Encodes a final report to fit its share of a decision, sends it to the witnesses if the stage has begun, and returns it. */
  #publishFinal({ sequence, members, makeUp }: RunStage, content: ReportContent, signal: AbortSignal): ToldReport {
    const { mesh, exchange } = this.#options
    this.#reported = content
    const told = reportForDecision(content, this.#start.spec, members.length)
    const { result, payload } = told
    if (!hasBegun(result)) return told

    // A follower's ready takes its report to the leader, but the leader's own report would stay on its host.
    const atOnce = mesh.status().role === 'leader' ? 1 : 0
    // A final report would tell a successor that the work is done.
    const unfinished = afterStop(signal) === 'hand over' &&
      result.code === 'CANCELLED' && { serial: exchange.nextSerial }
    const report = {
      peer: mesh.peerId,
      name: this.#runtime.agent,
      sequence,
      status: result.status,
      payload,
      ...unfinished,
      ...(makeUp && { pass: makeUp.pass }),
    }
    // After a cancelled stage, the process may end at any moment.
    exchange.publishFinal(report, content, signal.aborted ? members.length : atOnce)
    return told
  }

  /**
   * Renews or ends the engine's lease as the event says. A stage that needs a lease hears of it right after `run_stage`, before any of its
   * work.
   */
  noteLease(event: MeshEvent): void {
    if (event.type === 'run_stage') this.#runtime.lease.renew(Number.POSITIVE_INFINITY)
    if (event.type === 'lease') this.#runtime.lease.renew(event.until)
    // It must not even remove the file that it was writing, although `best_effort` has given it no lease.
    if (event.type === 'cancel_stage' && this.#mayHaveLostShare(event.sequence)) this.#runtime.lease.renew(0)
  }

  /** Tells whether other agents may take over this agent's work in a cancelled stage. */
  #mayHaveLostShare(sequence: number): boolean {
    const stage = this.#start.spec.stages[sequence - 1]
    const isAborting = afterStop(this.#stop.signal) === 'report'
    return stage?.isMadeUp === true && stage.barrier.policy !== 'all_or_nothing' && !isAborting
  }

  noteOutage(event: MeshEvent): void {
    this.#outages.note(event, () => this.#options.mesh.status())
  }

  /**
   * Reports ready without results, in a stage that this process was admitted to and has no work in. Such a ready starts no time limit for
   * the other agents.
   */
  #onlyWait({ plan, sequence, members }: RunStage): void {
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

  /** Waits for the commands that the submitter runs during the stage. */
  async #outcomes(sequence: number, { status }: StageResult, signal: AbortSignal): Promise<ToldAction[]> {
    const names = this.#runtime.submitterCommands(sequence)
    const { optional, barrier } = this.#start.spec.stages[sequence - 1] ?? {}
    // A failure that excludes this agent or aborts the plan is reported at once.
    if (status === 'ok' || optional || barrier?.policy === 'best_effort') {
      const over = afterWork(this.#progress)
      const crowdedMs = this.#options.mesh.crowdedMs()
      await this.commands.untilEnded(sequence, names, {
        signal,
        crowdedMs,
        onWaiting: () => this.#tell(sequence, over),
      })
    }
    return this.commands.known(sequence, names)
  }

  /** Remembers the stage's progress, and passes it to the observers. */
  #tell(sequence: number, progress: StageProgress): void {
    this.#progress = progress
    this.#options.observers.progress(this.#reports.next(sequence, progress))
  }

  async #armAhead(sequence: number, members: readonly Member[]): Promise<void> {
    if (sequence > this.#start.spec.stages.length) return
    await atMost(ARM_AHEAD_MS, this.#runtime.armAhead(sequence, members))
  }

  #stageName(sequence: number): string {
    return this.#start.spec.stages[sequence - 1]?.name ?? `stage ${sequence}`
  }
}

/** Returns what an agent reports after its work has ended: its last counts, without rates. */
function afterWork(last: StageProgress): StageProgress {
  return { ...last, opsPerSecond: 0, bytesPerSecond: 0, p99Ns: 0, waiting: undefined, host: undefined, isOver: true }
}

/** Returns the warnings about this agent's rows and its log, if a full disk or another fault has kept lines out of them. */
function unwrittenFiles(samples: SampleFile | undefined): (AgentCause | null)[] {
  const [ofRows, ofLog] = [samples?.loss ?? null, takeLogLoss()]
  return [
    ofRows === null ? null : causeOf('ROWS_NOT_KEPT', { reason: ofRows }),
    ofLog === null ? null : causeOf('LOG_NOT_WRITTEN', { reason: ofLog }),
  ]
}
