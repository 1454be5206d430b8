/** Keeps what a command hears of a plan, and writes it into the command's result folder while the plan runs. */

import { setTimeout as sleep } from 'node:timers/promises'
import type { NodeDocument } from '../../agent/control/client-protocol.ts'
import { barrierLimits, type StageReport } from '../../barrier/mod.ts'
import { describedOutline } from '../../plan/mod.ts'
import { writeReport } from '../../report/mod.ts'
import {
  type Decided,
  DeferredFolder,
  Editions,
  holdsSyncs,
  noteOf,
  type OpenFolder,
  openResults,
  type PlanEnd,
  Recorder,
  type ResultsInit,
  ResultsSoFar,
  type RunSummary,
  removeEditions,
  rewindResults,
  untilDiskIsQuiet,
  withUnwritten,
} from '../../results/mod.ts'
import { untilAborted } from '../../shared/system/at-most.ts'
import { describeFailedOutput } from './failed-output.ts'
import type { Heard } from './outcome.ts'
import { ResumeCheck } from './resume/checking.ts'
import { takeOverServerRows } from './server-reading.ts'
import type { SessionOptions } from './session-options.ts'
import { describeUnwritten, type Unwritten, unwrittenOf } from './unwritten.ts'

/**
 * Keeps the decisions and the editions (the agents' results so far) in memory, and queues a write for each decision. The first write
 * creates the folder, and `finish` completes it. A write that fails costs no results, because the next decision tries again.
 *
 * A sync of the folder can disturb a load on the same disk. So a write waits until the next stage has begun, and a plan that `holdsSyncs`
 * gets a `DeferredFolder`, which keeps the decisions in memory until `#writeDeferred`.
 */
export class HeardResults {
  /** The agents' results so far, of the stages that no decision has ended. */
  readonly editions = new Editions()
  readonly resumeCheck: ResumeCheck
  readonly #options: SessionOptions
  readonly #warn: (line: string) => void
  readonly #recorder = new Recorder<OpenFolder>((_, error) => this.#noteUnwritten(error))
  /** Fires when no stage will start any more. From then on, no write waits for a quiet moment. */
  readonly #stagesOver = new AbortController()
  #decisions: Decided[] = []
  /** The start decision, with all else that is needed to create the folder. Null until the plan has started. */
  #started: ResultsInit | null = null
  #unwritten: Unwritten | null = null
  /** True once `finish` makes its last try. The last screen tells if that fails, so it needs no warning. */
  #isFinishing = false

  /** `warn` gets a line when the folder can't be written for the first time. */
  constructor(options: SessionOptions, warn: (line: string) => void) {
    this.#options = options
    this.#warn = warn
    this.resumeCheck = new ResumeCheck(options.noted?.past)
  }

  get decisions(): readonly Decided[] {
    return this.#decisions
  }

  /** The result folder; null until it exists. */
  get dir(): string | null {
    return this.#recorder.results?.dir ?? null
  }

  /** Why the result folder lacks something; null if it doesn't. */
  get unwritten(): Unwritten | null {
    return this.#unwritten
  }

  /** Whether no stage will start any more. */
  get isOver(): boolean {
    return this.#stagesOver.signal.aborted
  }

  /** Takes a document that isn't a decision, if the results need it. */
  take(document: NodeDocument): void {
    const { stages } = this.#options.plan
    switch (document.type) {
      case 'progress': {
        const { sequence, progress } = document
        return this.#recorder.hold.progressed(sequence, progress, stages[sequence - 1]?.warmupSeconds)
      }
      case 'post':
        return this.#recorder.addPost(document.post)
      case 'observed':
        return this.#recorder.observe(document.observation)
      case 'editions':
        for (const one of document.editions) if (stages[one.sequence - 1] !== undefined) this.editions.add(one)
    }
  }

  /** Adds a decision, and queues its write. Returns false if it is held back, because a resumed plan still checks its storage. */
  addDecision(decided: Decided): boolean {
    const toRecord = this.resumeCheck.take(decided)
    if (toRecord.length === 0) return false

    this.editions.settle(decided.decision)
    for (const one of toRecord) this.#record(one)
    return true
  }

  #record(decided: Decided): void {
    const { out, runId, plan } = this.#options
    const { decision } = decided
    this.#decisions.push(decided)
    if (decision.kind === 'start')
      this.#started = { out, runId, start: decision, outline: describedOutline(plan, decision.members) }
    if (decision.kind === 'abort' || decision.sequence >= plan.stages.length) this.#stagesOver.abort()

    const quietMoment = this.#untilQuietMoment(decision.sequence + 1)
    this.#recorder.writeDecision(decision.sequence, async (folder) => {
      await quietMoment
      if (folder === null) await this.#openFolder(decision.sequence)
      else await folder.recordDecision(decision, decided)
    })
  }

  /** Waits until a write can't disturb agents on this host that are starting the iteration `next`. */
  async #untilQuietMoment(next: number): Promise<void> {
    // A deferred folder only syncs its first files. That must be over before the first load, so it doesn't wait.
    if (this.#started !== null && holdsSyncs(this.#started.start.spec)) return

    const { signal } = this.#stagesOver
    await sleep(barrierLimits.startLeadMaxMs, undefined, { signal }).catch(() => {})

    // The steps that search for a peak are so short that one sync can take most of a step, so the write also waits for an idle disk.
    // In other stages it matters more that a killed command leaves a whole folder.
    const { stages } = this.#options.plan.outline
    const stage = stages.find(({ iterations }) => iterations.some(({ sequence }) => sequence === next))
    if (this.dir !== null && stage?.isPeak === true) await untilAborted(signal, untilDiskIsQuiet(this.dir))
  }

  /** Creates the folder with all decisions up to `sequence`, also after an earlier attempt has failed. */
  async #openFolder(sequence: number): Promise<void> {
    const started = this.#started
    if (started === null) return

    const decisions = this.#decisions.filter(({ decision }) => decision.sequence <= sequence)
    const { spec } = started.start
    const folder = await this.#recorder.use(() =>
      holdsSyncs(spec) ? DeferredFolder.open(started) : openResults(started),
    )
    this.#recorder.keepEditions(folder.dir, this.editions, spec)

    const errors: unknown[] = []
    for (const one of decisions) await folder.recordDecision(one.decision, one).catch((error) => errors.push(error))
    if (errors.length > 0) throw errors.at(-1)
  }

  /** Discards the decisions after `sequence`, which one peer has made alone. */
  rewind(sequence: number): void {
    this.#decisions = this.#decisions.filter(({ decision }) => decision.sequence <= sequence)
    this.editions.forgetAfter(sequence)
    if (this.#decisions.length === 0) this.#started = null

    const started = this.#started
    if (started === null) return
    const kept = [...this.#decisions]
    this.#writeDeferred()
    this.#recorder.write('the results', async (folder) => {
      if (folder === null) return
      await this.#recorder.use(async () => {
        await folder.saveHeard()
        return await rewindResults(folder.dir, started, kept)
      })
    })
  }

  /** Queues the write of the decisions that a deferred folder has kept in memory. */
  #writeDeferred(): void {
    this.#recorder.write('the results', (folder) => folder instanceof DeferredFolder && folder.catchUp())
  }

  /** Call it when no stage will start any more. Resolves when all that was heard is written, or has failed. */
  async flush(): Promise<void> {
    this.#stagesOver.abort()
    this.#writeDeferred()
    await this.#recorder.written
  }

  /** Completes the folder and its report, and returns the summary. Null if the plan never started. Never rejects: see `unwritten`. */
  async finish(end: PlanEnd): Promise<RunSummary | null> {
    const { servers, stop, attachedTo } = this.#options
    await this.#recorder.written
    this.#isFinishing = true
    if (this.dir === null) await this.#openFolder(Number.POSITIVE_INFINITY).catch((error) => this.#noteUnwritten(error))
    await servers?.finish(stop.atOnce)

    const folder = this.#recorder.results
    if (folder !== null) {
      if (attachedTo !== null) await takeOverServerRows(folder.dir)
      await this.#finishFolder(folder, end).catch((error) => this.#noteUnwritten(error))
    }
    const summary = folder?.summary(end) ?? this.summaryInMemory(end)
    return summary === null || this.#unwritten === null ? summary : withUnwritten(summary, this.#unwritten.message)
  }

  async #finishFolder(folder: OpenFolder, end: PlanEnd): Promise<void> {
    for (const report of this.#undelivered()) folder.addUndelivered(report)
    await this.#recorder.closeEditions()
    await folder.finish(end)
    await removeEditions(folder.dir)
    await writeReport(folder.dir)
    // What failed earlier is written now.
    this.#unwritten = null
  }

  /** Returns the summary that the folder would get. Null if the plan never started. */
  summaryInMemory(end: PlanEnd): RunSummary | null {
    if (this.#started === null) return null

    const results = new ResultsSoFar(this.#started.runId, this.#started.start, this.#started.outline)
    for (const { decision, unilateral, waitedMs } of this.#decisions) results.add(decision, unilateral, waitedMs)
    for (const report of this.#undelivered()) results.addUndelivered(report)
    return results.summary(end)
  }

  /** Returns what the last screen needs of the plan's decisions, and no summary has. */
  aboutPlan(): Pick<Heard, 'planId' | 'isGenerated' | 'failedOutput'> {
    if (this.#started === null) return {}

    const { start, outline } = this.#started
    const decided = this.#decisions.flatMap(({ decision }) => (decision.kind === 'start' ? [] : decision.reports))
    return {
      planId: start.plan.uid,
      isGenerated: noteOf(start.spec)?.origin.isGenerated,
      failedOutput: describeFailedOutput([...decided, ...this.#undelivered()], outline),
    }
  }

  /** Returns the newest edition of each report that no decision contains. */
  #undelivered(): StageReport[] {
    return this.#started === null ? [] : this.editions.reports(this.#started.start)
  }

  /** The user is warned once. If the last try fails too, the last screen says so. */
  #noteUnwritten(error: unknown): void {
    const isNews = this.#unwritten === null && !this.#isFinishing
    this.#unwritten = unwrittenOf(error, this.#options.out)
    if (isNews) this.#warn(`warning: ${describeUnwritten(this.#unwritten)} Paceline tries again after each stage.`)
  }

  [Symbol.dispose](): void {
    this.#stagesOver.abort()
    void this.#recorder.closeEditions()
  }
}
