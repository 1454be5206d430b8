/**
 * Runs the two stages of a fio job. In the layout stage, fio starts on all hosts, creates its files, and stops at its gate (gate.ts). In
 * the run stage, the gate opens at the common start. The same fio process lives through both.
 */

import { addAbortListener } from 'node:events'
import { existsSync, type Stats, statSync } from 'node:fs'
import path from 'node:path'
import { IoError, orElse } from '../../../shared/io-errors.ts'
import { widenModes } from '../../../shared/system/user-umask.ts'
import { asFolder } from '../../../shared/uri.ts'
import { datalessEngine } from '../../../work/kinds/fio/engines.ts'
import { isReported, optionOf, writes } from '../../../work/kinds/fio/job-file.ts'
import { patienceOf } from '../../../work/progress.ts'
import { causeOf } from '../../../work/results/causes.ts'
import { failResult, type Removed } from '../../../work/results/result.ts'
import type { FioWork, RunOptions, StageContext, StageResult } from '../../../work/types.ts'
import type { HostMeter } from '../../engine/meters/host.ts'
import type { PlanRuntime } from '../../engine/plan/runtime.ts'
import { PATIENCE_MS, waitBriefly } from '../../engine/targets/signed-files.ts'
import { failedNow, resultSince, runStage } from '../../system/begin.ts'
import { now, sleep } from '../../system/clock.ts'
import { creationTimeOf } from '../../system/creation-time.ts'
import { placeJob } from './check-job.ts'
import { holdDevicesOf } from './devices.ts'
import { FileEnds } from './file-ends.ts'
import { FileNotes } from './file-notes.ts'
import { checkWritable, describeFolder, workingFolder } from './folder.ts'
import { JobClock, withDelayLeft } from './job-clock.ts'
import { isKeptFile, keepFiles } from './kept-files.ts'
import { deliverLogs, withOwnLogs } from './logs.ts'
import { isNamedByFio } from './losses.ts'
import { DelayedMeters, FioMeter, type MeteredJob, reasonIn, type StartMeters } from './meter.ts'
import { missingFilesOf } from './new-files.ts'
import { namesDevice, type PlacedJob } from './paths.ts'
import { FioRun } from './process.ts'
import { FileRemoval } from './removal.ts'
import { type FioWatch, whileLayingOut, whileRunning } from './silence.ts'
import { checkSpaceOfJob } from './space.ts'
import { firstMeasuredMs, plannedMs } from './timing.ts'

const UNREADABLE = 'fio ended without results that Paceline can read: check "fio --version" on this host'

/** Runs the fio jobs of one plan: it lays out their files, starts them at the common start, and deletes the files in a cleanup. */
export class FioStages {
  /** Tells the other agents which files fio creates, so that they can delete them if this agent is lost. */
  readonly notes: FileNotes
  readonly #runtime: PlanRuntime
  readonly #createdFiles = new Set<string>()
  readonly #createdFolders = new Set<string>()
  /** Files that the user has named, and that fio has created in this run or an earlier one. */
  readonly #userNamedFiles = new Set<string>()
  /** The layouts that a former process or attempt may have begun, and hasn't reported. */
  readonly #unreported: { readonly work: FioWork; readonly context: StageContext }[] = []
  /** Records how each job has left its files. */
  readonly #fileEnds: FileEnds
  readonly #clock = new JobClock()
  #atGate: FioRun | null = null
  /** The last job that has passed the gate. */
  #started: FioRun | null = null
  #job: PlacedJob | null = null
  #patience = patienceOf({})

  constructor(runtime: PlanRuntime) {
    this.#runtime = runtime
    this.notes = new FileNotes(runtime.channel, runtime.containment)
    this.#fileEnds = new FileEnds(runtime.channel)
  }

  /** Files that fio has created in this plan, also for the former processes of this agent. */
  madeBy(agent: string): string[] {
    return [...this.#createdFiles, ...this.notes.leftBy(agent)]
  }

  /** Tells whether an earlier run has left this file, or another agent of this one has created it. */
  isRecorded(file: string, stats: Stats): boolean {
    // The other agent's note may still be on its way. A file system that doesn't know the time says 0.
    const createdAt = creationTimeOf(stats)
    return (
      (createdAt > this.notes.since && createdAt <= Date.now()) ||
      isKeptFile(file, stats) ||
      this.notes.has(file, stats)
    )
  }

  /** Notes which files a job may change before it starts, and which of those with a user's names are fio's. */
  #beginRecord({ sections }: PlacedJob, { agent }: StageContext): void {
    const isOwn = (file: string): boolean =>
      this.#createdFiles.has(file) || orElse(() => this.isRecorded(file, statSync(file)), false)
    const named = sections.filter((section) => !isNamedByFio(section)).flatMap(({ files }) => files)
    for (const file of new Set(named)) if (isOwn(file)) this.#userNamedFiles.add(file)

    const changed = sections.flatMap((section) =>
      section.files.filter((file) => this.#createdFiles.has(file) || this.#userNamedFiles.has(file) || writes(section)),
    )
    const files = [...new Set(changed)].filter((file) => !namesDevice(file))
    this.#fileEnds.begin(files, agent)
  }

  /** Records how fio has left its files. After a failure or an abort, the storage gets little time for that. */
  recordEnd(isHealthy: boolean): Promise<void> {
    return this.#fileEnds.end(isHealthy ? this.#patience.silenceMs : PATIENCE_MS)
  }

  /** The job that was laid out last. */
  get job(): PlacedJob | null {
    return this.#job
  }

  /** The files of the job that was laid out last. */
  get files(): readonly string[] {
    return this.#job?.sections.flatMap(({ files }) => files) ?? []
  }

  /** Devices and folders that the job transfers data to or from. Null if there are none, or its figures can't be compared with them. */
  get places(): readonly string[] | null {
    const moving = this.#job?.sections.filter((one) => datalessEngine(optionOf(one, 'ioengine')) === undefined) ?? []
    const places = moving.map((section) => {
      const { files, folders } = section
      if (!isReported(section) || optionOf(section, 'read_iolog') !== null) return []
      return files.length === 0 ? folders : files.map((file) => (namesDevice(file) ? file : path.dirname(file)))
    })
    return places.length === 0 || places.some((own) => own.length === 0) ? null : [...new Set(places.flat())]
  }

  /** The folders that the last job names, or else its devices and the folders of its files. */
  get targets(): readonly string[] {
    const placeOf = (file: string): string => (namesDevice(file) ? file : asFolder(path.dirname(file)))
    const all = this.#job?.sections.flatMap(({ folders, files }) =>
      folders.length > 0 ? folders.map(asFolder) : files.map(placeOf),
    )
    return [...new Set(all)].map((place) => `file://${place}`)
  }

  /** Returns the places and time limits by which a hang of the last job is noticed. */
  watchOf(signal: AbortSignal): FioWatch {
    return { ...this.#patience, uris: this.targets, signal }
  }

  /** Process of the job at the gate. */
  get pid(): number | undefined {
    return this.#atGate?.pid
  }

  /**
   * Takes over the files of a job that a former process has laid out, so that a cleanup deletes them. That process's result only counts the
   * files that it `created`, so they must be all.
   */
  adopt({ sections }: PlacedJob, created: number, { agent }: StageContext): void {
    const files = new Set(sections.flatMap((section) => section.files).filter((file) => !namesDevice(file)))
    const unknown = [...files].filter((file) => !this.#createdFiles.has(file))
    this.#fileEnds.adopt([...files], agent)
    if (created !== unknown.length) return

    const overwritten = this.notes.overwritten()
    for (const file of unknown) if (!overwritten.has(file)) this.#createdFiles.add(file)
  }

  /** Notes that a former process or attempt may have begun this layout, and hasn't reported its end. */
  noteUnreported(work: FioWork, context: StageContext): void {
    this.#unreported.push({ work, context })
  }

  /** Tells the user fio's working folder, which only the agent knows. */
  tellFolder({ agent }: StageContext): void {
    const folder = workingFolder(this.#runtime.containment)
    this.#runtime.devices.tellPlace(agent, folder, describeFolder(folder))
  }

  /** Starts fio, which creates the job's files. Ends when every thread of the job waits at the gate. */
  layOut(work: FioWork, context: StageContext, options: RunOptions): Promise<StageResult> {
    return runStage(options, async (startedAt) => {
      const { containment, devices } = this.#runtime
      await this.#stop()
      const placed = placeJob(work, context, containment)
      const spentMs = this.#clock.layOut(work.group, options.startAt)
      const sections = placed.sections.map((section) => withDelayLeft(section, spentMs))
      const job = await withOwnLogs({ ...placed, sections }, work, context, this.#runtime.options.logFile)
      this.tellFolder(context)
      if (job.isCurrentFolder) checkWritable(job.sections, job.folder)
      // The plan may have no validation, and its stages may have taken space since. Other agents have begun, so only this one's files count.
      checkSpaceOfJob(job, { ...context, agents: [context.agent] }, containment)

      await holdDevicesOf(job, context, devices)
      devices.tell(context.agent)
      const missing = this.#noteNewFiles(job, context)
      this.#job = job
      this.#patience = patienceOf(work)
      const run = new FioRun(job)
      const arrival = whileLayingOut(run.pid, this.watchOf(options.signal), (signal) => run.atGate(signal))
      const isAtGate = await arrival.catch(async (error) => {
        if (options.signal.aborted) return false

        await run.stop()
        throw error
      })
      if (!isAtGate) {
        throw new IoError('COMMAND_FAILED', `fio could not start the job: ${reasonIn((await run.stop()).messages)}`)
      }
      this.#atGate = run
      widenModes([...this.#createdFolders, ...missing])
      this.notes.tellTimes(job, context.agent)
      const result = resultSince(startedAt)
      return { ...result, objects: { ...result.objects, created: missing.filter(existsSync).length } }
    })
  }

  /** Notes the files and folders that fio is about to create, so that a cleanup deletes them. Returns the files. */
  #noteNewFiles(job: PlacedJob, context: StageContext): string[] {
    const missing = missingFilesOf(job)
    this.notes.tellNew(missing, context, this.#mayHaveUnnotedFiles(job, context))
    for (const file of missing) this.#createdFiles.add(file)
    this.#beginRecord(job, context)
    // fio creates them for names with a slash.
    for (const folder of new Set(missing.map((file) => path.dirname(file)))) {
      for (let one = folder; !existsSync(one); one = path.dirname(one)) this.#createdFolders.add(one)
    }
    return missing
  }

  /** Takes fio to the gate in a process that has replaced a lost one. Throws IoError. */
  async startAgain(work: FioWork, context: StageContext, signal: AbortSignal): Promise<void> {
    const { status, reason } = await this.layOut(work, context, { startAt: now(), signal })
    if (status !== 'ok') throw new IoError('COMMAND_FAILED', reason)
  }

  /** Keeps the devices of the job at the gate for the stage that runs it. If the guard refuses now, the job ends. Throws IoError. */
  async holdOn(context: StageContext): Promise<AbortSignal> {
    try {
      if (this.#job === null || this.#atGate === null) return AbortSignal.any([])
      return await holdDevicesOf(this.#job, context, this.#runtime.devices)
    } catch (error) {
      await this.#stop()
      throw error
    }
  }

  /** Opens the gate at the common start, and waits for fio to end. The meters start with the measured time. */
  async run(
    options: RunOptions,
    startMeters: StartMeters,
    host: HostMeter,
    { agents, lateByMs = 0 }: StageContext,
  ): Promise<StageResult> {
    const run = this.#atGate
    this.#atGate = null
    if (run === null) {
      const error = new IoError('COMMAND_FAILED', 'fio was not started: its files could not be created')
      return failedNow(error, options.startAt)
    }
    this.#started = run
    const sections = this.#job?.sections ?? []
    const meters = new DelayedMeters()
    this.#clock.run(options.startAt - lateByMs)
    const onStarted = (at: number): void => {
      // Before the gate opens, because a short job could end while the meters start.
      meters.start(startMeters, at, firstMeasuredMs(sections))
      run.open()
      options.onStarted?.(at)
    }
    try {
      return await runStage({ ...options, onStarted }, (at) =>
        this.#follow(run, at, options, { meters, host, agents: agents.length }),
      )
    } finally {
      meters.cancel()
      await run.stop()
    }
  }

  async #follow(
    run: FioRun,
    startedAt: number,
    options: RunOptions,
    job: Pick<MeteredJob, 'meters' | 'host' | 'agents'>,
  ): Promise<StageResult> {
    const meter = new FioMeter({ run, sections: this.#job?.sections ?? [], startedAt, ...job }, options)
    using _stopping = addAbortListener(options.signal, () => void run.stop())
    const hang = await this.#untilEnd(run, options, () => meter.ops)
    const end = await run.ended

    const result = meter.finish(end)
    if (hang !== null) return failResult(result, hang)
    if (end.exitCode === 0 && end.document !== null) return await this.#withLogs(result, options.signal)
    const how = end.signal === null ? `exit code ${end.exitCode}` : `the signal ${end.signal}`
    const reason = end.exitCode === 0 ? UNREADABLE : `fio ended with ${how}: ${reasonIn(end.messages)}`
    return failResult(result, new IoError('COMMAND_FAILED', reason))
  }

  async #withLogs(result: StageResult, signal: AbortSignal): Promise<StageResult> {
    try {
      if (this.#job !== null && !signal.aborted) await deliverLogs(this.#job, this.watchOf(signal))
      return result
    } catch (error) {
      return failResult(result, error)
    }
  }

  /** Returns the error if fio had to be stopped because it hangs, else null. Within its `runtime` the storage may pause for any time. */
  async #untilEnd(run: FioRun, { hasFaults }: RunOptions, progress: () => number): Promise<unknown> {
    const ended = new AbortController()
    void run.ended.then(() => ended.abort())

    const ms = plannedMs(this.#job?.sections ?? [])
    let watch = this.watchOf(ended.signal)
    // A test of a failover wants to see the storage come back.
    if (ms === 0 && hasFaults?.() === true) watch = { ...watch, silenceMs: watch.longCallMs }

    try {
      await sleep(ms, ended.signal)
      await whileRunning(run, watch, progress)
      return null
    } catch (error) {
      if (ended.signal.aborted) return null

      await run.stop()
      return error
    }
  }

  /** Deletes the files that fio created in this plan. */
  remove(signal: AbortSignal, context: StageContext): Promise<Removed> {
    const removal = new FileRemoval(this.#runtime, this.watchOf(signal), this.#fileEnds.known)
    const folders = [...this.#createdFiles].map((file) => path.dirname(file))
    const unnoted = this.#takeUnnotedFiles()
    return removal.watched([...folders, ...unnoted.map((file) => path.dirname(file))], async () => {
      const failure = await removal.remove([...this.#createdFiles], [...this.#createdFolders])
      this.#createdFiles.clear()
      this.#createdFolders.clear()
      const inherited = await this.notes.removeInherited(removal, context, failure)

      for (const file of unnoted) {
        if ((await removal.look(file)) === null) continue
        const left = causeOf('FIO_FILES_LEFT', { owner: context.agent })
        return { ...inherited, notes: [...(inherited.notes ?? []), left] }
      }
      return inherited
    })
  }

  /** Tells whether a former try of this layout may have created some of the job's files, and has left no note. */
  #mayHaveUnnotedFiles({ sections }: PlacedJob, context: StageContext): boolean {
    const wasBegun = this.#unreported.some((one) => one.context.sequence === context.sequence)
    if (!wasBegun || this.notes.wasTold(context)) return false
    return sections.some(({ files }) => files.some((file) => !namesDevice(file) && existsSync(file)))
  }

  /** Returns the files of the layouts whose notes may have been lost with their processes. Nobody knows whether fio has created them. */
  #takeUnnotedFiles(): string[] {
    const unnoted = this.#unreported.splice(0).filter(({ context }) => !this.notes.wasTold(context))
    const sections = unnoted.flatMap(({ work, context }) =>
      orElse(() => placeJob(work, context, this.#runtime.containment).sections, []),
    )
    return sections.flatMap(({ files }) => files).filter((file) => !namesDevice(file))
  }

  /** Ends a job that created its files but was never started, and waits for one that still writes its logs. */
  async #stop(): Promise<void> {
    const run = this.#atGate
    this.#atGate = null
    await run?.stop()
    await this.#started?.stop()
    await this.recordEnd(false)
  }

  /** Ends fio, and remembers the files that stay for the next run. */
  async close(): Promise<void> {
    await this.#stop()
    if (this.#userNamedFiles.size > 0) await waitBriefly(keepFiles(this.#userNamedFiles, this.#fileEnds.known))
  }
}
