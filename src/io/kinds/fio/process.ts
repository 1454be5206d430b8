/** Runs one fio process that waits at the gate. */

import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { closeSync, constants, mkdtempSync, openSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { codeOf, IoError, messageOf } from '../../shared/errors.ts'
import { now, sleep } from '../../system/clock.ts'
import { endProcesses, MARK_VARIABLE, newMark, startGuarded } from '../../system/processes.ts'
import type { PlacedJob } from './check-job.ts'
import { gatedJob, gateVariables, isFirst, isSlow, WAIT_SCRIPT } from './gate.ts'
import { type FioDocument, FioOutput } from './output.ts'
import { jobsOf } from './paths.ts'

/** How often arrivals at the gate are counted, ms. */
const GATE_POLL_MS = 20
/** fio begins to count delays this long before the first thread arrives at the gate. */
const START_MS = 100
const REPORT_MS = 1000
/** After a stop, fio writes its results within 35 ms, unless its storage hangs. */
const STOP_MS = 700
/** fio starts all other threads before the first one reaches the gate. */
const OWN_THREADS = 2
const THREAD_FAILED = /^fio: pid=\d+, err=/

export interface FioEnd {
  readonly exitCode: number | null
  /** Null if fio ended before it had any results. */
  readonly document: FioDocument | null
  /** The last document as text. */
  readonly json: string
  readonly messages: readonly string[]
}

export class FioRun {
  /** Resolves when fio has ended for any reason. */
  readonly ended: Promise<FioEnd>
  onDocument: (document: FioDocument) => void = () => {}
  readonly #folder: string
  readonly #endGuard: (mayContinue: boolean) => void
  readonly #child: ChildProcess
  readonly #mark = newMark()
  readonly #threads: number
  readonly #output = new FioOutput()
  readonly #errors = new FioOutput()
  #gate: number | null = null
  #isOver = false
  /** When the first thread arrived at the gate. */
  #firstAt: number | null = null
  readonly #isSlow: boolean
  #report: NodeJS.Timeout | undefined

  /** Throws IoError COMMAND_FAILED if fio can't be started. */
  constructor({ text, sections, env, folder }: PlacedJob) {
    this.#folder = mkdtempSync(path.join(tmpdir(), 'paceline-fio-'))
    this.#isSlow = sections.some(isSlow)
    this.#threads = sections.filter(isFirst).reduce((sum, section) => sum + jobsOf(section), 0)
    try {
      execFileSync('mkfifo', [this.#path('go')])
      writeFileSync(this.#path('wait'), WAIT_SCRIPT)
      writeFileSync(this.#path('job.fio'), gatedJob(text, sections))
      // json+ has the bins of latencies.
      const { child, endGuard } = startGuarded(this.#mark, () =>
        spawn('fio', ['--output-format=json+', '--eta=never', this.#path('job.fio')], {
          cwd: folder,
          env: { ...env, ...gateVariables(this.#folder), [MARK_VARIABLE]: this.#mark },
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

  get pid(): number | undefined {
    return this.#child.pid
  }

  async #follow(): Promise<FioEnd> {
    let document: FioDocument | null = null
    this.#output.onDocument = (next) => {
      document = next
      this.onDocument(next)
    }
    this.#child.stdout?.setEncoding('utf8').on('data', (text: string) => this.#output.add(text))
    this.#child.stderr?.setEncoding('utf8').on('data', (text: string) => this.#errors.add(text))
    this.#child.once('exit', () => clearTimeout(this.#report))
    const failure = await new Promise<unknown>((resolve) => {
      this.#child.once('error', resolve)
      this.#child.once('close', () => resolve(null))
    })
    this.#isOver = true
    this.#endGuard(true)
    if (this.#gate !== null) closeSync(this.#gate)
    rmSync(this.#folder, { recursive: true, force: true })
    const missing = codeOf(failure) === 'ENOENT' ? ['fio is not installed on this host; install it'] : []
    const others = failure === null || missing.length > 0 ? [] : [messageOf(failure)]
    const messages = [...missing, ...others, ...this.#messages()]
    return { exitCode: this.#child.exitCode, document, json: this.#output.last, messages }
  }

  #messages(): string[] {
    return [...this.#errors.messages, ...this.#output.messages]
  }

  /** Resolves to true when every thread waits at the gate, or to false if fio or one of its threads ended before. */
  async atGate(signal: AbortSignal): Promise<boolean> {
    while (!this.#isOver) {
      signal.throwIfAborted()
      const arrived = this.#count('first')
      if (arrived > 0) this.#firstAt ??= now()
      if (arrived >= this.#threads) return true
      if (arrived > 0 && this.#running() <= arrived) return false
      if (this.#messages().some((line) => THREAD_FAILED.test(line))) return false
      await sleep(GATE_POLL_MS, signal)
    }
    return false
  }

  /** Threads that haven't ended, so far as the system says: some end without a message. */
  #running(): number {
    try {
      return readdirSync(`/proc/${this.#child.pid}/task`).length - OWN_THREADS
    } catch {
      return Number.POSITIVE_INFINITY
    }
  }

  /** Threads that have written to this file of the gate. */
  #count(name: string): number {
    return (statSync(this.#path(name), { throwIfNoEntry: false })?.size ?? 0) / 2
  }

  /** Starts all threads. The FIFO stays open for later ones. */
  open(): void {
    if (this.#isOver || this.#gate !== null) return
    const lead = this.#firstAt === null ? 0 : now() - this.#firstAt + START_MS
    writeFileSync(this.#path('lead'), `${lead / 1000}\n`)
    this.#gate = openSync(this.#path('go'), constants.O_RDWR | constants.O_NONBLOCK)
    if (!this.#isSlow) this.#report = setTimeout(() => this.#askForReport(), REPORT_MS / 2)
  }

  /** Makes fio write its figures so far. It would wait for threads that are still at the gate, and end others meanwhile. */
  #askForReport(): void {
    const { pid } = this.#child
    const areGone = this.#count('first') + this.#count('later') <= this.#count('gone')
    // After any signal of `ChildProcess.kill`, Deno takes the process for ended.
    if (pid !== undefined && areGone) signalTo(pid, 'SIGUSR1')
    this.#report = setTimeout(() => this.#askForReport(), REPORT_MS)
  }

  /** Makes fio write its results so far and end. Kills it if it doesn't. */
  async stop(): Promise<FioEnd> {
    const { pid } = this.#child
    if (!this.#isOver && pid !== undefined) {
      // While a thread waits at the gate, fio ignores SIGINT, and its scripts have to be ended too.
      if (this.#gate === null) signalTo(-pid, 'SIGTERM')
      else signalTo(pid, 'SIGINT')
      const timer = setTimeout(() => endProcesses(pid, this.#mark, 'SIGKILL'), STOP_MS)
      await this.ended
      clearTimeout(timer)
    }
    return await this.ended
  }
}

function signalTo(id: number, name: NodeJS.Signals): void {
  try {
    process.kill(id, name)
  } catch (error) {
    if (codeOf(error) !== 'ESRCH') throw error
  }
}
