/** The two stages of a fio job: all hosts create their files and stop at the gate, then start together. */

import { existsSync, rmdirSync, rmSync } from 'node:fs'
import path from 'node:path'
import { withDiagnostics } from '../shared/diagnostics.ts'
import { codeOf, IoError, messageOf } from '../shared/errors.ts'
import { PROGRESS_INTERVAL_MS } from '../shared/limits.ts'
import { failResult, plainResult } from '../shared/result.ts'
import { StallMeter } from '../shared/stalls.ts'
import type { Containment, FioWork, RunOptions, StageContext, StageResult } from '../shared/types.ts'
import { asFolder } from '../shared/uri.ts'
import { beginAt } from '../system/begin.ts'
import { now } from '../system/clock.ts'
import { measureCpu } from '../system/cpu.ts'
import { type PlacedJob, placeJob } from './check.ts'
import { etaOf, FioSamples, latenciesOf, percentileNote, secondsOf, statsOf, totalsOf } from './figures.ts'
import { optionOf } from './job-file.ts'
import type { FioDocument } from './output.ts'
import { namesDevice } from './paths.ts'
import { FioPauses } from './pauses.ts'
import { type FioEnd, FioRun } from './run.ts'

/** fio's files and processes of one plan. */
export class FioStages {
  readonly #containment: Containment
  /** Files that didn't exist before fio created them. */
  readonly #made = new Set<string>()
  readonly #madeFolders = new Set<string>()
  #atGate: FioRun | null = null
  #job: PlacedJob | null = null

  constructor(containment: Containment) {
    this.#containment = containment
  }

  /** Files that fio has created in this plan. */
  get made(): ReadonlySet<string> {
    return this.#made
  }

  /** Of the last job. */
  get files(): readonly string[] {
    return this.#job?.sections.flatMap(({ files }) => files) ?? []
  }

  /** Devices and folders that the job uses. Null if only fio knows its files, or leaves a part of the time out of its results. */
  get places(): readonly string[] | null {
    const isKnown = this.#job?.sections.every((one) => one.files.length > 0 && optionOf(one, 'ramp_time') === null)
    // These engines report bytes that they never transfer.
    const isMetadata = this.#job?.sections.some((one) =>
      /^(file|dir)(create|stat|delete)$/.test(optionOf(one, 'ioengine') ?? ''),
    )
    if (isKnown !== true || isMetadata === true) return null
    return [...new Set(this.files.map((file) => (namesDevice(file) ? file : path.dirname(file))))]
  }

  /** The folders that the last job names, or else its devices and the folders of its files. */
  get targets(): readonly string[] {
    const placeOf = (file: string): string => (namesDevice(file) ? file : asFolder(path.dirname(file)))
    const all = this.#job?.sections.flatMap(({ folders, files }) =>
      folders.length > 0 ? folders.map(asFolder) : files.map(placeOf),
    )
    return [...new Set(all)].map((place) => `file://${place}`)
  }

  /** Process of the job at the gate. */
  get pid(): number | undefined {
    return this.#atGate?.pid
  }

  /** Ends when every thread of the job waits at the gate. */
  async layOut(work: FioWork, context: StageContext, options: RunOptions): Promise<StageResult> {
    let startedAt = Math.max(options.startAt, now())
    const result = (created = 0): StageResult => {
      const plain = plainResult({ startedAt, endedAt: Math.max(now(), startedAt) })
      return { ...plain, objects: { ...plain.objects, created } }
    }
    let run: FioRun | null = null
    try {
      startedAt = await beginAt(options.startAt, options.signal)
      options.onStarted?.(startedAt)
      await this.close()
      const job = placeJob(work, context, this.#containment)
      const files = new Set(job.sections.flatMap((section) => section.files))
      const missing = [...files].filter((file) => !namesDevice(file) && !existsSync(file))
      for (const file of missing) this.#made.add(file)
      // fio creates them for names with a slash.
      for (const folder of new Set(missing.map((file) => path.dirname(file)))) {
        for (let one = folder; !existsSync(one); one = path.dirname(one)) this.#madeFolders.add(one)
      }
      this.#job = job
      run = new FioRun(job)
      if (!(await run.atGate(options.signal))) throw startFailureOf(await run.stop())
      this.#atGate = run
      return result(missing.filter(existsSync).length)
    } catch (error) {
      await run?.stop()
      return failResult(result(), options.signal.aborted ? new IoError('CANCELLED', 'The stage was cancelled') : error)
    }
  }

  /** Opens the gate at the common start, and waits for fio to end. */
  async run(options: RunOptions): Promise<StageResult> {
    const run = this.#atGate
    this.#atGate = null
    let startedAt = Math.max(options.startAt, now())
    const plain = (): StageResult => plainResult({ startedAt, endedAt: Math.max(now(), startedAt) })
    if (run === null) {
      return failResult(plain(), new IoError('COMMAND_FAILED', 'fio was not started: its files could not be created'))
    }
    const samples = new FioSamples()
    const pauses = new FioPauses()
    const stalls = new StallMeter(startedAt)
    const ticker = setInterval(() => stalls.tick(now()), PROGRESS_INTERVAL_MS)
    const perf: StageResult['perf'][number][] = []
    const cpu = measureCpu()
    run.onDocument = (document) => {
      const seconds = (now() - startedAt) / 1000
      stalls.tick(now())
      pauses.read(document, seconds * 1000, stalls.totalMs)
      const sample = samples.next(document, seconds)
      if (sample === null) return
      const length = seconds - (perf.at(-1)?.second ?? 0)
      perf.push(sample)
      const left = etaOf(document)
      options.onProgress?.({
        seconds,
        ...totalsOf(document),
        opsPerSecond: sample.ops / length,
        bytesPerSecond: sample.bytes / length,
        p99Ns: sample.p99Ns,
        done: left === null ? null : seconds / (seconds + left),
        latencies: latenciesOf(document),
      })
    }
    const onAbort = (): void => void run.stop()
    try {
      startedAt = await beginAt(options.startAt, options.signal)
      run.open()
      options.onStarted?.(startedAt)
      options.signal.addEventListener('abort', onAbort, { once: true })
      const end = await run.ended
      const result = {
        ...measured(plain(), end),
        perf,
        pauses: pauses.pauses(),
        cpu: { host: cpu().host, process: null },
      }
      if (options.signal.aborted) return failResult(result, new IoError('CANCELLED', 'The stage was cancelled'))
      if (end.exitCode !== 0) return failResult(result, failureOf(end))
      return end.document === null ? failResult(result, new IoError('COMMAND_FAILED', UNREADABLE)) : result
    } catch (error) {
      await run.stop()
      return failResult(plain(), options.signal.aborted ? new IoError('CANCELLED', 'The stage was cancelled') : error)
    } finally {
      clearInterval(ticker)
      options.signal.removeEventListener('abort', onAbort)
    }
  }

  /** Deletes the files that fio created in this plan. */
  removeFiles(): { readonly deleted: number; readonly failures: readonly string[] } {
    const failures: string[] = []
    let deleted = 0
    for (const file of this.#made) {
      if (!existsSync(file)) continue
      try {
        rmSync(file)
        deleted += 1
      } catch (error) {
        failures.push(messageOf(error))
      }
    }
    // Inner folders first.
    for (const folder of [...this.#madeFolders].sort().reverse()) {
      try {
        rmdirSync(folder)
      } catch (error) {
        // Other agents may have files there, or have removed it just now.
        if (!['ENOTEMPTY', 'EEXIST', 'ENOENT'].includes(codeOf(error))) failures.push(messageOf(error))
      }
    }
    this.#made.clear()
    this.#madeFolders.clear()
    return { deleted, failures }
  }

  /** Ends a job that created its files but was never started. */
  async close(): Promise<void> {
    const run = this.#atGate
    this.#atGate = null
    await run?.stop()
  }
}

function measured(result: StageResult, { document, json, messages, exitCode }: FioEnd): StageResult {
  const stats = document === null ? [] : statsOf(document)
  const failures = stats.flatMap(({ op, job, errors }) =>
    errors === 0 ? [] : [{ op, reason: `fio job ${job}: ${reasonIn(messages)}`.slice(0, 500), count: errors }],
  )
  const seconds = document === null ? result.seconds : secondsOf(document)
  const all = { ...result, stats, seconds, failures, exitCode, fioJson: compact(json), output: messages.join('\n') }
  return withDiagnostics(all, [document && percentileNote(document)])
}

const UNREADABLE = 'fio ended without results that Paceline can read: check "fio --version" on this host'

function startFailureOf({ messages }: FioEnd): IoError {
  return new IoError('COMMAND_FAILED', `fio could not start the job: ${reasonIn(messages)}`)
}

function failureOf({ messages, exitCode }: FioEnd): IoError {
  return new IoError('COMMAND_FAILED', `fio ended with exit code ${exitCode}: ${reasonIn(messages)}`)
}

/** fio prints the cause first, then its consequences. */
function reasonIn(messages: readonly string[]): string {
  return (
    messages.find((line) => /error|fail|bad |cannot|not |need to/i.test(line)) ?? messages[0] ?? 'it gave no reason'
  )
}

function compact(json: string): string {
  return json === '' ? '' : JSON.stringify(JSON.parse(json))
}

export type { FioDocument }
