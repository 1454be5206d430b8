/**
 * Runs the two stages of a fio job. In the layout stage, fio starts on all hosts, creates its files, and stops at its gate (gate.ts). In
 * the run stage, the gate opens at the common start. The same fio process lives through both. own-files.ts knows which files are fio's.
 */

import { addAbortListener } from 'node:events'
import { existsSync } from 'node:fs'
import path from 'node:path'
import { IoError } from '../../../shared/io-errors.ts'
import { asFolder } from '../../../shared/uri.ts'
import { datalessEngine } from '../../../work/kinds/fio/engines.ts'
import { isReported, optionOf } from '../../../work/kinds/fio/job-file.ts'
import { patienceOf } from '../../../work/progress.ts'
import { failResult, type Removed } from '../../../work/results/result.ts'
import type { FioWork, RunOptions, StageContext, StageResult } from '../../../work/types.ts'
import type { HostMeter } from '../../engine/meters/host.ts'
import type { PlanRuntime } from '../../engine/plan/runtime.ts'
import { PATIENCE_MS } from '../../engine/targets/signed-files.ts'
import { failedNow, resultSince, runStage } from '../../system/begin.ts'
import { now, sleep } from '../../system/clock.ts'
import { placeJob } from './check-job.ts'
import { holdDevicesOf } from './devices.ts'
import { checkWritable, describeFolder, workingFolder } from './folder.ts'
import { JobClock, withDelayLeft } from './job-clock.ts'
import { deliverLogs, withOwnLogs } from './logs.ts'
import { DelayedMeters, FioMeter, type MeteredJob, reasonIn, type StartMeters } from './meter.ts'
import { OwnFiles } from './own-files.ts'
import { namesDevice, type PlacedJob } from './paths.ts'
import { FioRun } from './process.ts'
import { type FioWatch, whileLayingOut, whileRunning } from './silence.ts'
import { checkSpaceOfJob } from './space.ts'
import { firstMeasuredMs, plannedMs } from './timing.ts'

const UNREADABLE = 'fio ended without results that Paceline can read: check "fio --version" on this host'

/**
 * The latest fio process. `layOut` takes it to the gate, and `run` starts it. One that is stopped at the gate becomes `none`. One that has
 * started stays so after its end, because whoever stops it must wait until it has written its logs.
 */
type Process = { readonly state: 'none' } | { readonly state: 'at gate' | 'started'; readonly run: FioRun }

/** Runs the fio jobs of one plan: it lays out their files, starts them at the common start, and deletes the files in a cleanup. */
export class FioStages {
  readonly ownFiles: OwnFiles
  readonly #runtime: PlanRuntime
  readonly #clock = new JobClock()
  #process: Process = { state: 'none' }
  /** The job that was laid out last, also if that has failed or its process has ended. Null before the first. */
  #job: PlacedJob | null = null
  /** The time limits of that job. */
  #patience = patienceOf({})

  constructor(runtime: PlanRuntime) {
    this.#runtime = runtime
    this.ownFiles = new OwnFiles(runtime)
  }

  /** Records how fio has left its files. After a failure or an abort, the storage gets little time for that. */
  recordEnd(isHealthy: boolean): Promise<void> {
    return this.ownFiles.recordEnd(isHealthy ? this.#patience.silenceMs : PATIENCE_MS)
  }

  /** The job that was laid out last. */
  get job(): PlacedJob | null {
    return this.#job
  }

  get #sections(): PlacedJob['sections'] {
    return this.#job?.sections ?? []
  }

  /** The path of every file of the last job. */
  get filePaths(): readonly string[] {
    return this.#sections.flatMap(({ files }) => files)
  }

  /**
   * For the meters of the devices: the paths of the devices and folders that the last job transfers data to or from. Null if there are none,
   * or if its figures can't be compared with theirs.
   */
  get meteredPaths(): readonly string[] | null {
    const moving = this.#sections.filter((section) => datalessEngine(optionOf(section, 'ioengine')) === undefined)
    if (moving.length === 0 || !moving.every(isComparableWithDevices)) return null

    const paths = moving.flatMap(({ files, folders }) =>
      files.length === 0 ? folders : files.map((file) => (namesDevice(file) ? file : path.dirname(file))),
    )
    return [...new Set(paths)]
  }

  /** For the checks of mounts and hangs: the URIs of the folders that the last job names, or else of its devices and its files' folders. */
  get targetUris(): readonly string[] {
    const placeOf = (file: string): string => (namesDevice(file) ? file : asFolder(path.dirname(file)))
    const all = this.#sections.flatMap(({ folders, files }) =>
      folders.length > 0 ? folders.map(asFolder) : files.map(placeOf),
    )
    return [...new Set(all)].map((place) => `file://${place}`)
  }

  /** Returns the places and time limits by which a hang of the last job is noticed. */
  watchOf(signal: AbortSignal): FioWatch {
    return { ...this.#patience, uris: this.targetUris, signal }
  }

  /** Process of the job at the gate. */
  get pid(): number | undefined {
    return this.#process.state === 'at gate' ? this.#process.run.pid : undefined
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
      const missing = this.ownFiles.noteNew(job, context)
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
      this.#process = { state: 'at gate', run }
      this.ownFiles.noteLaidOut(job, missing, context)
      const result = resultSince(startedAt)
      return { ...result, objects: { ...result.objects, created: missing.filter(existsSync).length } }
    })
  }

  /** Takes fio to the gate in a process that has replaced a lost one. Throws IoError. */
  async startAgain(work: FioWork, context: StageContext, signal: AbortSignal): Promise<void> {
    const { status, reason } = await this.layOut(work, context, { startAt: now(), signal })
    if (status !== 'ok') throw new IoError('COMMAND_FAILED', reason)
  }

  /** Keeps the devices of the job at the gate for the stage that runs it. If the guard refuses now, the job ends. Throws IoError. */
  async holdOn(context: StageContext): Promise<AbortSignal> {
    try {
      if (this.#job === null || this.#process.state !== 'at gate') return AbortSignal.any([])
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
    if (this.#process.state !== 'at gate') {
      const error = new IoError('COMMAND_FAILED', 'fio was not started: its files could not be created')
      return failedNow(error, options.startAt)
    }
    const { run } = this.#process
    this.#process = { state: 'started', run }
    const sections = this.#sections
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
    const meter = new FioMeter({ run, sections: this.#sections, startedAt, ...job }, options)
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

    const ms = plannedMs(this.#sections)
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
    return this.ownFiles.remove(this.watchOf(signal), context)
  }

  /** Ends a job that created its files but was never started, and waits for one that still writes its logs. */
  async #stop(): Promise<void> {
    const latest = this.#process
    if (latest.state === 'at gate') this.#process = { state: 'none' }
    if (latest.state !== 'none') await latest.run.stop()
    await this.recordEnd(false)
  }

  /** Ends fio, and remembers the files that stay for the next run. */
  async close(): Promise<void> {
    await this.#stop()
    await this.ownFiles.keepForNextRun()
  }
}

/** Tells whether fio reports a section's transfers, and it is known where they go. A replayed log names its own files. */
function isComparableWithDevices(section: PlacedJob['sections'][number]): boolean {
  const hasPaths = section.files.length + section.folders.length > 0
  return isReported(section) && optionOf(section, 'read_iolog') === null && hasPaths
}
