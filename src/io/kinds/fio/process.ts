/**
 * Runs one fio process whose threads wait at the gate (gate.ts). They talk to this process through a temporary folder:
 * 1. A thread that reaches the gate appends a line with the position of its section to the file `came`, and blocks on a FIFO.
 * 2. At the common start, `open` writes the file `opened`, and opens each FIFO when its sections are due.
 * 3. A thread that leaves the gate creates `gone/SECTION.PID`. The times of these files say when each section began.
 */

import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import {
  closeSync,
  constants,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { codeOf, IoError, messageOf, orElse } from '../../../shared/io-errors.ts'
import { isOn, type JobSection, logsOf } from '../../../work/kinds/fio/job-file.ts'
import { type Masks, masked } from '../../../work/private-texts.ts'
import { now, sleep } from '../../system/clock.ts'
import { endProcesses, MARK_VARIABLE, signalTo, startGuarded } from '../../system/processes.ts'
import {
  fifoOf,
  gatedJob,
  gateVariables,
  isSlow,
  type Passage,
  passagesOf,
  REPORT_REQUEST,
  WAIT_SCRIPT,
} from './gate.ts'
import { type FioDocument, FioOutput, withOptions } from './output.ts'
import type { PlacedJob } from './paths.ts'
import { masksOfJob, quotableLines } from './private-output.ts'
import { OWN_THREADS } from './silence.ts'

/** How often arrivals at the gate are counted, ms. */
const GATE_POLL_MS = 20
/** A later thread is on its way to the gate within this time of when it is due. */
const ARRIVING_MS = 700
const REPORT_MS = 1000
/** After a stop, fio writes its results within 35 ms, unless its storage hangs. */
const STOP_MS = 700
/** fio keeps its logs in memory until it ends, so a job with logs gets this much more. */
const LOGS_MS = 5000
/** A process that waits for a dead mount survives SIGKILL. It is left behind this long after the stop. */
const ABANDON_MS = 3000
const THREAD_FAILED = /^fio: pid=\d+, err=/

export interface FioEnd {
  readonly exitCode: number | null
  /** The signal that has ended it. */
  readonly signal: string | null
  /** Null if fio ended before it had any results. */
  readonly document: FioDocument | null
  /** The last document as text. */
  readonly json: string
  /** All that was printed besides the documents, which is private, and those of its lines that results may quote. */
  readonly output: string
  readonly messages: readonly string[]
  /** By position of the section: when its threads left the gate, in ms after the common start. */
  readonly departures: ReadonlyMap<number, readonly number[]>
}

/** fio creates its files, its threads wait at the gate until `open`, and its reports go to `onDocument`. */
export class FioRun {
  /** Resolves when fio has ended for any reason. */
  readonly ended: Promise<FioEnd>
  onDocument: (document: FioDocument) => void = () => {}
  readonly #folder: string
  readonly #endGuard: (mayContinue: boolean) => void
  readonly #child: ChildProcess
  readonly #mark = randomUUID()
  readonly #sections: readonly JobSection[]
  readonly #passages: readonly Passage[]
  readonly #masks: Masks
  readonly #output = new FioOutput()
  readonly #errors = new FioOutput()
  readonly #fifos: number[] = []
  readonly #timers: NodeJS.Timeout[] = []
  /** Resolves when the process has ended or is abandoned: to null, or to the error if it couldn't be started. */
  readonly #exited = Promise.withResolvers<unknown>()
  #isOver = false
  #knownDepartures: FioEnd['departures'] = new Map()
  #firstArrivalAt: number | null = null
  #document: FioDocument | null = null
  /** Whether a thread may do nothing for seconds. A report would wait for it. */
  readonly isSlow: boolean
  #reportTimer: NodeJS.Timeout | undefined

  /** Starts fio. Throws IoError COMMAND_FAILED if it can't be started. */
  constructor(job: PlacedJob) {
    const { text, sections, folder } = job
    this.#folder = mkdtempSync(path.join(tmpdir(), 'paceline-fio-'))
    this.isSlow = sections.some(isSlow)
    this.#sections = sections
    this.#masks = masksOfJob(job)
    this.#passages = passagesOf(sections)
    try {
      const fifos = this.#openings().map((ms) => this.#path(fifoOf(ms)))
      execFileSync('mkfifo', fifos)
      mkdirSync(this.#path('gone'))
      writeFileSync(this.#path('came'), '')
      writeFileSync(this.#path('wait'), WAIT_SCRIPT)
      writeFileSync(this.#path('job.fio'), gatedJob(text, sections))
      // json+ has the bins of latencies.
      const { child, endGuard } = startGuarded(this.#mark, () =>
        spawn('fio', ['--output-format=json+', '--eta=never', this.#path('job.fio')], {
          cwd: folder,
          env: { ...gateVariables(this.#folder, job), [MARK_VARIABLE]: this.#mark },
          stdio: ['ignore', 'pipe', 'pipe'],
          detached: true,
        }),
      )
      this.#child = child
      this.#endGuard = endGuard
    } catch (error) {
      rmSync(this.#folder, { recursive: true, force: true })
      throw new IoError('COMMAND_FAILED', `fio could not be started: ${messageOf(error)}`, { cause: error })
    }
    this.ended = this.#follow()
  }

  #path(name: string): string {
    return path.join(this.#folder, name)
  }

  /** When FIFOs are opened, in ms after the common start. */
  #openings(): number[] {
    return [...new Set(this.#passages.map(({ opensMs }) => opensMs))]
  }

  get pid(): number | undefined {
    return this.#child.pid
  }

  async #follow(): Promise<FioEnd> {
    this.#output.onDocument = (next) => {
      this.#document = withOptions(next, this.#sections)
      this.onDocument(this.#document)
    }
    this.#child.stdout?.setEncoding('utf8').on('data', (text: string) => this.#output.add(text))
    this.#child.stderr?.setEncoding('utf8').on('data', (text: string) => this.#errors.add(text))
    this.#child.once('exit', () => clearTimeout(this.#reportTimer))
    this.#child.once('error', this.#exited.resolve)
    this.#child.once('close', () => this.#exited.resolve(null))
    const failure = await this.#exited.promise
    this.#isOver = true
    this.#endGuard(true)
    for (const timer of this.#timers) clearTimeout(timer)
    for (const fifo of this.#fifos) closeSync(fifo)
    const last = this.soFar()
    rmSync(this.#folder, { recursive: true, force: true })
    const missing = codeOf(failure) === 'ENOENT' ? ['fio is not installed on this host; install it'] : []
    const others = failure === null || missing.length > 0 ? [] : [messageOf(failure)]
    return { ...last, messages: [...missing, ...others, ...last.messages] }
  }

  /** Returns the state of the process at this moment, with fio's last report. */
  soFar(): FioEnd {
    // The gate's folder goes when fio ends.
    this.#knownDepartures = orElse(() => this.#departures(), this.#knownDepartures)
    const { exitCode, signalCode } = this.#child
    const lines = this.#messages().map((line) => masked(line, this.#masks))
    return {
      exitCode,
      signal: signalCode,
      document: this.#document,
      json: this.#output.last,
      output: lines.join('\n'),
      messages: quotableLines(this.#sections, lines),
      departures: this.#knownDepartures,
    }
  }

  #messages(): string[] {
    return [...this.#errors.messages, ...this.#output.messages]
  }

  /** Resolves to true when every thread waits at the gate, or to false if fio or one of its threads ended before. */
  async atGate(signal: AbortSignal): Promise<boolean> {
    const threads = this.#passages.reduce((sum, one) => sum + (one.isFirst ? one.threads : 0), 0)
    while (!this.#isOver) {
      signal.throwIfAborted()
      const arrived = this.#arrivals().filter((at) => this.#passages[at]?.isFirst).length
      if (arrived > 0) this.#firstArrivalAt ??= now()
      if (arrived >= threads) return true
      const hasLostThreads = arrived > 0 && this.#liveThreads() <= arrived
      if (hasLostThreads) return false
      if (this.#messages().some((line) => THREAD_FAILED.test(line))) return false
      await sleep(GATE_POLL_MS, signal)
    }
    return false
  }

  /** Threads that haven't ended, so far as the system says: some end without a message. */
  #liveThreads(): number {
    const threads = orElse(() => readdirSync(`/proc/${this.#child.pid}/task`).length, 0)
    // A script that starts fio has fewer threads than fio itself.
    return threads < OWN_THREADS ? Number.POSITIVE_INFINITY : threads - OWN_THREADS
  }

  /** For each thread that has reached the gate, the position of its section. */
  #arrivals(): number[] {
    const lines = orElse(() => readFileSync(this.#path('came'), 'utf8'), '')
      .split('\n')
      .slice(0, -1)
    return lines.map((line) => Number.parseInt(line, 10))
  }

  #departures(): Map<number, number[]> {
    const timeOf = (name: string): number => statSync(this.#path(name)).mtimeMs
    const opened = timeOf('opened')
    const bySection = Map.groupBy(readdirSync(this.#path('gone')), (name) => Number.parseInt(name, 10))
    return new Map(
      [...bySection].map(([at, names]) => [at, names.map((name) => Math.max(0, timeOf(`gone/${name}`) - opened))]),
    )
  }

  /** Starts all threads, each after its delay. The FIFOs stay open for later ones. */
  open(): void {
    if (this.#isOver) return
    writeFileSync(this.#path('opened'), '')
    const openFifo = (ms: number): void => {
      this.#fifos.push(openSync(this.#path(fifoOf(ms)), constants.O_RDWR | constants.O_NONBLOCK))
    }
    for (const ms of this.#openings()) {
      if (ms === 0) openFifo(ms)
      else this.#timers.push(setTimeout(openFifo, ms, ms))
    }

    // While a report waits for a slow thread, another one that ends fails after 5 s. A single thread is in no such danger.
    const isSingle = this.#passages.reduce((sum, { threads }) => sum + threads, 0) === 1
    const readsAhead = this.#sections.some((section) => isOn(section, 'pre_read'))
    if (!this.isSlow || (isSingle && !readsAhead))
      this.#reportTimer = setTimeout(() => this.#askForReport(), REPORT_MS / 2)
  }

  /** Asks fio for its figures every second, unless a thread is at the gate or about to arrive. fio would wait for it, and end others. */
  #askForReport(): void {
    const arrivals = this.#arrivals()
    const isGateEmpty = arrivals.length <= orElse(() => readdirSync(this.#path('gone')).length, 0)
    const sinceFirst = now() - (this.#firstArrivalAt ?? 0)
    const isArriving = this.#passages.some(
      ({ arrivesMs }, at) => arrivesMs && Math.abs(sinceFirst - arrivesMs) < ARRIVING_MS && !arrivals.includes(at),
    )
    // If the temp folder is full, the job still reports at its end.
    if (isGateEmpty && !isArriving) orElse(() => writeFileSync(this.#path(REPORT_REQUEST), ''), undefined)
    this.#reportTimer = setTimeout(() => this.#askForReport(), REPORT_MS)
  }

  #abandon(): void {
    clearTimeout(this.#reportTimer)
    this.#child.stdout?.destroy()
    this.#child.stderr?.destroy()
    this.#child.unref()
    this.#exited.resolve(null)
  }

  /** Makes fio write its results so far and end. Kills it if it doesn't. */
  async stop(): Promise<FioEnd> {
    const { pid } = this.#child
    if (!this.#isOver && pid !== undefined) {
      // After any signal of `ChildProcess.kill`, Deno takes the process for ended.
      // While a thread waits at the gate, fio ignores SIGINT, and its scripts have to be ended too.
      const hasStarted = this.#fifos.length > 0
      if (hasStarted) signalTo(pid, 'SIGINT')
      else signalTo(-pid, 'SIGTERM')

      const hasLogs = hasStarted && this.#sections.some((section) => logsOf(section).size > 0)
      const moreMs = hasLogs ? LOGS_MS : 0
      using _killing = setTimeout(() => endProcesses(pid, this.#mark, 'SIGKILL'), STOP_MS + moreMs)
      using _abandoning = setTimeout(() => this.#abandon(), ABANDON_MS + moreMs)
      await this.ended
    }
    return await this.ended
  }
}
