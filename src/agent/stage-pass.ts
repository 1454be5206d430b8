/**
 * One pass of this agent through a released stage, up to its "ready" at the barrier. The usual pass has these steps:
 * 1. `#measure` waits for the start and runs the load. Each second, it publishes an edition: the report so far, in case this process dies.
 * 2. `#report` publishes the final report, brings about the faults of `--kill` and the like, arms the next stage, and says "ready".
 * `run` chooses among that and three other passes: a make-up, the restoring of a resumed plan's storage, and that of a process that joins late.
 */

import { NOT_BEGUN, now } from '../io/mod.ts'
import type { Mesh } from '../mesh/mod.ts'
import { keptSamplesName, SampleFile } from '../results/folder/kept-samples.ts'
import { holdsSyncs, type Journal, type Outage, type Recorder, stepLoadOf } from '../results/mod.ts'
import { type Printed, printedByCommands } from '../results/reports/printed.ts'
import {
  encodeReport,
  type ReportContent,
  reportForDecision,
  type ToldReport,
} from '../results/reports/stage-report.ts'
import { failedStage, sumOf } from '../results/reports/stage-result.ts'
import { atMost, unlessAborted, untilAborted } from '../shared/system/at-most.ts'
import { receiptOf } from '../work/inventory/effects.ts'
import { type AgentCause, causeOf, withCauses } from '../work/results/causes.ts'
import type { ToldAction } from '../work/timed-command.ts'
import type { StageProgress, StageResult } from '../work/types.ts'
import type { AgentRuntime } from './agent-runtime.ts'
import { BeforeCommands } from './before-commands.ts'
import type { EditionExchange } from './editions/edition-exchange.ts'
import type { HeardCommands } from './heard-commands.ts'
import { takeLogLoss } from './log.ts'
import { continuedReport } from './make-up.ts'
import type { BeforeReady, Observers } from './observer.ts'
import type { Outages } from './outages.ts'
import { ownAbout } from './own-about.ts'
import type { FinishedStage, OwnFaults } from './own-faults.ts'
import type { RunStage } from './plan-course.ts'
import type { ProgressReports } from './progress-reports.ts'
import { runFrom } from './stage-run.ts'
import { hasBegun, hasSatOut, type ReleasedStage, type Start, waitForStageStart } from './stage-start.ts'

/** What all stages of a plan share. */
export interface StageTools {
  readonly mesh: Mesh
  readonly runtime: AgentRuntime
  readonly exchange: EditionExchange
  readonly observers: Observers
  readonly faults: OwnFaults
  readonly beforeReady?: BeforeReady | undefined
  readonly recorder: Recorder<Journal>
  readonly commands: HeardCommands
  readonly outages: Outages
  readonly progressReports: ProgressReports
  /** The final report that was published last. It names the faults that are due, and a make-up adds to it. */
  readonly finalReports: { last: ReportContent | null }
}

/** The next stage is armed before this one is reported ready, unless arming takes longer than this. */
const ARM_AHEAD_MS = 3000

/** Some plans keep syncs of result files out of their loads. The agent then waits for its syncs, but only this long: the disk may hang. */
const SYNCS_MS = 5000

/**
 * The reason of the signal that stops a stage. `next` says what becomes of its report:
 * - `drop`: the barrier doesn't wait for it any more.
 * - `report`: the leader is about to abort the plan, and waits for it.
 * - `hand over`: this agent leaves, and another member keeps the report. A ready would make it count as failed, and not as gone.
 */
export class StageStop extends Error {
  readonly next: 'drop' | 'report' | 'hand over'

  constructor(message: string, next: StageStop['next']) {
    super(message)
    this.next = next
  }
}

/** Undefined while the stage isn't stopped. */
export function afterStop(signal: AbortSignal): StageStop['next'] | undefined {
  return (signal.reason as StageStop | undefined)?.next
}

export class StagePass implements ReleasedStage {
  readonly event: RunStage
  readonly runtime: AgentRuntime
  readonly mesh: Mesh
  /** Stops the stage, with a `StageStop`. */
  readonly signal: AbortSignal
  readonly #tools: StageTools
  #progress: StageProgress = NOT_BEGUN
  /** When the stage's duration ends, by the own clock. Null if it has none, or its load hasn't begun. */
  #loadEndsAt: number | null = null

  constructor(tools: StageTools, event: RunStage, signal: AbortSignal) {
    this.event = event
    this.runtime = tools.runtime
    this.mesh = tools.mesh
    this.signal = signal
    this.#tools = tools
  }

  /** The rest of the stage's duration. Null if it has none, or its load hasn't begun. */
  loadLeftMs(): number | null {
    return this.#loadEndsAt === null ? null : Math.max(0, this.#loadEndsAt - now())
  }

  /** Gets the engine's progress. The engine ends a stage whose work stands still, so while it reports, the barrier is told to wait. */
  readonly onProgress = (progress: StageProgress): void => {
    const { plan, sequence } = this.event
    this.mesh.working(plan, sequence)
    this.#tools.recorder.hold.progressed(sequence, progress, this.runtime.planned(sequence)?.warmupSeconds ?? 0)
    this.#showProgress(progress)
  }

  async run(): Promise<void> {
    const { runtime, signal } = this
    const { sequence, late, makeUp } = this.event
    if (makeUp !== undefined) return await this.#helpMakeUp(makeUp)
    if (sequence < runtime.firstSequence) return await this.#restoreStorage()
    if (late !== undefined) return await this.#joinLate(late.mayWork)

    // The arming waits for the restoring. If that fails, the stage reports why.
    if (runtime.beginsRestoring(sequence)) runtime.catchUp.resumeIn(sequence, signal).catch(() => {})
    await this.#report(await this.#measure())
  }

  /** The pass of a process that was admitted in the middle of this stage. It does the rest of the work if it can. */
  async #joinLate(mayWork: boolean): Promise<void> {
    this.runtime.catchUp.enter(mayWork)
    if (!mayWork) return this.#onlyWait()

    this.#showProgress(NOT_BEGUN)
    const measured = await this.#measure()
    if (hasSatOut(measured.result)) return this.#onlyWait()
    await this.#report(measured)
  }

  /** Publishes the final report, brings about the planned faults, and becomes ready. */
  async #report(measured: ReportContent): Promise<void> {
    const { plan, sequence } = this.event
    const { beforeReady, recorder } = this.#tools
    const encoded = await this.#finalReport(measured)
    const { result, payload, whole } = encoded
    const report = { sequence, status: result.status, payload }
    this.#keepOwn(encoded)

    if (!this.signal.aborted) await this.#carryOutFaults(report)
    if (this.signal.aborted) {
      if (afterStop(this.signal) === 'report') this.#ready(result.status, hasBegun(result) ? payload : '')
      return
    }

    await beforeReady?.(plan, report)
    // A new folder and a large report are synced in any case, which must not last into the next stage.
    const [isNewFolder, isLargeReport] = [sequence === 1, whole !== null]
    if ((isNewFolder || isLargeReport) && holdsSyncs(this.runtime.start.spec)) await atMost(SYNCS_MS, recorder.written)

    // Arm first, because the last agent to be ready would otherwise start late. A failure is reported at once.
    if (result.status === 'ok') await this.#armNext()
    this.#ready(result.status, payload)
    if (result.status !== 'ok') void this.#armNext()
  }

  /** Does this agent's part of the lost shares. Commands and faults have had their turn in the stage's first pass. */
  async #helpMakeUp(makeUp: NonNullable<RunStage['makeUp']>): Promise<void> {
    const { event, signal } = this
    // The core only names helpers that have reported.
    const earlier = this.#tools.finalReports.last as ReportContent
    this.runtime.armer.beginMakeUp(event, makeUp, earlier.result)

    const encoded = this.#publishFinal(await this.#measure((report) => continuedReport(earlier, report)))
    this.#keepOwn(encoded)
    if (!signal.aborted) await this.#armNext(event.members.filter(({ name }) => !makeUp.lost.includes(name)))
    if (!signal.aborted || afterStop(signal) === 'report') this.#ready(encoded.result.status, encoded.payload)
  }

  /** In place of a stage that an earlier attempt has finished, does the next step of checking or restoring the storage. */
  async #restoreStorage(): Promise<void> {
    const { runtime, signal } = this
    const { sequence, members } = this.event
    try {
      await unlessAborted(signal, runtime.catchUp.resumeIn(sequence, signal))
      if (sequence + 1 === runtime.firstSequence)
        await untilAborted(signal, runtime.armer.armAhead(sequence + 1, members))
      this.#ready('ok', '')
    } catch (error) {
      const report = { result: failedStage(error, now()), offsetMs: 0, about: ownAbout() }
      this.#ready('failed', signal.aborted ? '' : encodeReport(report))
    }
  }

  /** Reports ready without results, because this process was admitted too late to work. That starts no time limit for the other agents. */
  #onlyWait(): void {
    this.#ready('ok', '')
    void this.#armNext()
  }

  /** Runs the stage, and publishes an edition of its report every second. `amend` changes these and the final report. */
  async #measure(amend = (report: ReportContent) => report): Promise<ReportContent> {
    const { sequence, makeUp } = this.event
    const { exchange, recorder, outages } = this.#tools
    const { start, error, printed } = await this.#untilStart()
    const reportOf = await this.#reportMaker(start)
    if (error !== null) return { ...reportOf(failedStage(error, now()), outages.take()), printed }

    const file = this.#sampleFile()
    const measured = await runFrom(start, this, {
      // The load doesn't wait for this write.
      onSample: file && ((row) => file.add(row) && recorder.write('the rows of perf_log.interval', () => file.flush())),
      onStarted: (at) => this.#noteStart(at, start.offsetMs),
      onEdition: ({ result, samples }) =>
        exchange.publish(sequence, amend(reportOf(result, outages.soFar())), samples, makeUp?.pass),
    })

    const result = withCauses(measured, unwrittenFiles(file))
    // Rules such as `stop_when` read `load`, and the inventory of objects reads `receipt`.
    const load = this.runtime.course.mayEndAfter(sequence) ? stepLoadOf(result) : undefined
    return amend({ ...reportOf(result, outages.take()), load, receipt: receiptOf(result) })
  }

  /** Waits for the commands of `before`, and then for the start. After an `error` in those commands, the stage is neither armed nor run. */
  async #untilStart(): Promise<{ start: Start; error: Error | null; printed: Printed[] }> {
    using before = new BeforeCommands(this, this.#tools.commands)
    const error = await before.pass()
    const start = error === null ? await waitForStageStart(this) : this.event
    return { start, error, printed: printedByCommands(before.outcomes) }
  }

  #noteStart(at: number, offsetMs: number): void {
    const seconds = this.runtime.planned(this.event.sequence)?.expectedSeconds ?? null
    this.#loadEndsAt = seconds === null ? null : at + 1000 * seconds
    if (this.event.makeUp === undefined)
      this.#tools.observers.log({ event: 'stage.started', ...this.#logFields(), at, offsetMs })
  }

  /** Returns the file in which this process keeps every sample of the stage. Undefined unless the plan asks for that. */
  #sampleFile(): SampleFile | undefined {
    const { runtime, mesh, recorder } = this.#tools
    if (runtime.plan?.keptIntervalMs === undefined || this.event.makeUp !== undefined) return undefined
    const name = keptSamplesName(this.event.sequence, mesh.peerId)
    return new SampleFile(async () => (await recorder.results?.folder.logFile(runtime.agent, name)) ?? null)
  }

  /** Returns a function that makes a report from a result, by adding what the engine doesn't know. */
  async #reportMaker({ offsetMs, offsetErrorMs }: Start) {
    const { runtime, mesh, commands, faults } = this.#tools
    const { sequence } = this.event
    // The core assumes 0 if it has no measurement. Only on the leader is that exact.
    const isOffsetUnknown = offsetMs === 0 && mesh.status().clock?.offsetMs !== 0
    const names = runtime.submitterCommands(sequence)
    const askedFaults = await faults.asked()

    return (result: StageResult, outages: readonly Outage[]): ReportContent => {
      const skipped = runtime.course.reasonToSkip(sequence)
      return {
        result,
        offsetMs,
        // Rounded up to a microsecond.
        ...(offsetErrorMs !== undefined && { offsetErrorMs: Math.ceil(offsetErrorMs * 1000) / 1000 }),
        ...(isOffsetUnknown && { isOffsetUnknown }),
        about: ownAbout(),
        skipped,
        ioRate: runtime.course.searchedRate(sequence),
        outages: outages.length > 0 ? outages : undefined,
        ...askedFaults,
        commands: names.length > 0 && skipped === undefined ? commands.known(sequence, names) : undefined,
      }
    }
  }

  /**
   * Publishes and logs the final report. The submitter's commands may outlast the load by minutes, so the report is published before their
   * outcomes, and again with them.
   */
  async #finalReport(report: ReportContent): Promise<ToldReport> {
    const hasSubmitterCommands = report.commands !== undefined
    const encoded = this.#publishFinal(hasSubmitterCommands ? report : await this.#withDueFaults(report))
    this.#logFinished(encoded.result, report)
    if (!hasSubmitterCommands) return encoded

    const commands = await this.#commandOutcomes(encoded.result)
    return this.#publishFinal(await this.#withDueFaults({ ...report, commands }))
  }

  /** Waits for the commands that the submitter runs during the stage. */
  async #commandOutcomes({ status }: StageResult): Promise<ToldAction[]> {
    const { runtime, mesh, commands } = this.#tools
    const { sequence } = this.event
    const names = runtime.submitterCommands(sequence)
    const { optional, barrier } = runtime.start.spec.stages[sequence - 1] ?? {}

    // A failure that excludes this agent or aborts the plan is reported at once.
    if (status === 'ok' || optional || barrier?.policy === 'best_effort') {
      const over = afterWork(this.#progress)
      const onWaiting = (): void => this.#showProgress(over)
      await commands.untilEnded(sequence, names, { signal: this.signal, crowdedMs: mesh.crowdedMs(), onWaiting })
    }
    return commands.known(sequence, names)
  }

  /** Adds the faults that this agent gets next. A process that has joined the stage late is spared: it may replace the one that got them. */
  async #withDueFaults(report: ReportContent): Promise<ReportContent> {
    const due = this.event.late === undefined ? await this.#tools.faults.dueAt(this.event.sequence) : {}
    return this.signal.aborted ? report : { ...report, ...due }
  }

  /** Brings about the faults that the final report names, if any. */
  async #carryOutFaults(report: FinishedStage['report']): Promise<void> {
    const { killedBy, killAt, delayedBy } = this.#tools.finalReports.last ?? {}
    if (killedBy === undefined && delayedBy === undefined) return

    // Only a few members get the report, but every command hears the progress.
    const progress = {
      ...afterWork(this.#progress),
      row: undefined,
      isKilled: killedBy && true,
      delay: delayedBy?.[0]?.kind,
    }
    const show = (): void => this.#showProgress(progress)
    show()
    const stage = { plan: this.event.plan, report, signal: this.signal, onWaiting: show }
    await this.#tools.faults.carryOut({ killedBy, killAt, delayedBy }, stage)
  }

  /** Encodes a final report to fit its share of a decision, sends it to the witnesses if the stage has begun, and returns it. */
  #publishFinal(content: ReportContent): ToldReport {
    const { runtime, mesh, exchange, finalReports } = this.#tools
    const { sequence, members, makeUp } = this.event
    finalReports.last = content
    const encoded = reportForDecision(content, runtime.start.spec, members.length)
    const { result, payload } = encoded
    if (!hasBegun(result)) return encoded

    // A serial number marks the report as an edition. Without one, it would tell a successor that the work is done.
    const isUnfinished = afterStop(this.signal) === 'hand over' && result.code === 'CANCELLED'
    const marks = { ...(isUnfinished && { serial: exchange.nextSerial }), ...(makeUp && { pass: makeUp.pass }) }
    const report = { peer: mesh.peerId, name: runtime.agent, sequence, status: result.status, payload, ...marks }

    // A follower's ready takes its report to the leader, but the leader's own report would stay on its host. After a cancelled stage, the
    // process may end at any moment.
    const usualCopies = mesh.status().role === 'leader' ? 1 : 0
    exchange.publishFinal(report, content, this.signal.aborted ? members.length : usualCopies)
    return encoded
  }

  /** Stores the parts of a final report that the journal won't have. */
  #keepOwn(encoded: ToldReport): void {
    const { runtime, recorder } = this.#tools
    recorder.write('the own report', (results) => results?.folder.keepOwn(runtime.agent, this.event.sequence, encoded))
  }

  #logFinished({ status, seconds, reason, code }: StageResult, { result, skipped }: ReportContent): void {
    const { ops, bytes, errors } = sumOf(result.stats)
    this.#tools.observers.log({
      event: 'stage.finished',
      ...this.#logFields(),
      ...{ status, ops, bytes, errors, seconds },
      ...(status !== 'ok' && { reason, code }),
      ...(skipped !== undefined && { skipped }),
    })
  }

  /** Returns the fields with which the log names this stage. */
  #logFields(): { plan: number; sequence: number; stage: string } {
    const { plan, spec } = this.runtime.start
    const { sequence } = this.event
    return { plan: plan.number, sequence, stage: spec.stages[sequence - 1]?.name ?? `stage ${sequence}` }
  }

  /** Remembers the stage's progress, and passes it to the observers. */
  #showProgress(progress: StageProgress): void {
    this.#progress = progress
    this.#tools.observers.progress(this.#tools.progressReports.next(this.event.sequence, progress))
  }

  /** Tells the barrier that this agent has finished. `payload`: its encoded report; empty if it has none. */
  #ready(status: StageResult['status'], payload: string): void {
    this.mesh.ready(this.event.plan, this.event.sequence, status, payload)
  }

  async #armNext(members = this.event.members): Promise<void> {
    const next = this.event.sequence + 1
    if (next <= this.runtime.start.spec.stages.length)
      await atMost(ARM_AHEAD_MS, this.runtime.armer.armAhead(next, members))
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
