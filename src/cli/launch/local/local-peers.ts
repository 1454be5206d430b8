/** The peers of `paceline run`: processes on this machine that end with the run. */

import type { ChildProcess } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { existsSync, statSync } from 'node:fs'
import { copyFile, mkdir, readdir, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { LogLine } from '../../../agent/events.ts'
import { hasRejoin, type Plan } from '../../../plan/mod.ts'
import { makeFolder } from '../../../results/mod.ts'
import { inputError } from '../../../shared/errors.ts'
import { EXIT_TERMINATED } from '../../../shared/exit-codes.ts'
import { atMost } from '../../../shared/system/at-most.ts'
import { describeFailure } from '../../../shared/system/failure.ts'
import { checkAddressSpace } from '../../../shared/system/process-limits.ts'
import type { Options } from '../../arguments/command-table.ts'
import { flagWords } from '../../arguments/parse-arguments.ts'
import { agentFlags } from '../../session/agent-flags.ts'
import { say } from '../../terminal/say.ts'
import { eventsIn } from '../peer-log.ts'
import { AgentProcess, type Exit, KILLED_MS, programOnNode } from './agent-process.ts'
import { programOnDeno } from './deno-permissions.ts'
import { followLog } from './follow-log.ts'

export interface LocalPeersOptions {
  readonly runId: string
  readonly names: readonly string[]
  /** What the peers are started for. */
  readonly plan: Plan
  readonly command: Options<'run'>
  readonly task?: SlurmTask | undefined
  /** Gets each event that a peer logs. It must not throw. */
  readonly onEvent?: ((event: LogLine) => void) | undefined
}

/** The one peer that a task of `srun` starts, and how it finds those on the other nodes. */
export interface SlurmTask {
  readonly name: string
  /** The agents of all tasks. */
  readonly all: readonly string[]
  readonly listen: readonly string[]
  readonly join: readonly string[]
}

/** Longer than a node needs: a leader waits up to 7 s for a silent agent, and then 2 s for a collector of traces. */
const LEAVE_MS = 10_000
/** The same after the user has asked to quit at once. */
const QUIT_MS = 4000
/** Pause before a peer that somebody else has killed is started again. */
const RESTART_MS = 500
/** The exit code of a node that has refused its flags or its input. */
const EXIT_BAD_INPUT = 2

export interface PeerFailure {
  readonly message: string
  readonly exitCode: number
}

interface Started {
  /** Resolves when the process has ended and its log is read: to the signal that ended it, or null. */
  readonly exited: Promise<NodeJS.Signals | null>
}

/** Starts the name of the peers' folder in the temp folder. */
export const SCRATCH_PREFIX = 'paceline-run-'

/** Starts and stops the agents' processes, and restarts a killed one if the plan lets it come back. */
export class LocalPeers {
  /** Private folder for the peers' logs and result folders, which contain the plan. */
  readonly scratch: string
  readonly #options: LocalPeersOptions
  /** The latest process of each peer. */
  readonly #processes = new Map<string, ChildProcess>()
  readonly #formerLogs = new Map<string, string[]>()
  readonly #stopping = new AbortController()
  readonly #allEnded = Promise.withResolvers<void>()
  readonly #firstFailure = Promise.withResolvers<PeerFailure>()
  #haveEnded = false

  constructor(options: LocalPeersOptions) {
    this.#options = options
    const task = options.task === undefined ? '' : `-${options.task.name}`
    // Nobody can guess the name, and take it first.
    this.scratch = path.join(tmpdir(), `${SCRATCH_PREFIX}${options.runId}${task}-${randomBytes(6).toString('hex')}`)
  }

  async start(): Promise<void> {
    const { task } = this.#options
    const note = checkAddressSpace()
    const isOnlyOrFirstTask = task === undefined || task.name === task.all[0]
    if (note !== null && isOnlyOrFirstTask) say(`note: ${note}`)

    await makeScratch(this.scratch)

    const lives: Promise<void>[] = []
    for (const name of this.#options.names) lives.push(this.#keepRunning(name, await this.#spawn(name)))
    void Promise.all(lives).then(() => {
      this.#haveEnded = true
      this.#allEnded.resolve()
    })
  }

  /** Resolves when a peer couldn't start or crashed. The exit codes of a plan don't count. */
  get firstFailure(): Promise<PeerFailure> {
    return this.#firstFailure.promise
  }

  get ended(): Promise<void> {
    return this.#allEnded.promise
  }

  /** Whether all processes have ended, and none will be started again. */
  get haveEnded(): boolean {
    return this.#haveEnded
  }

  /** Whether a process lives, but none has logged its start yet. On an overloaded host, that can take any time. */
  get areStarting(): boolean {
    const hasLogged = (name: string) => (statSync(this.logOf(name), { throwIfNoEntry: false })?.size ?? 0) > 0
    return !this.#haveEnded && !this.#options.names.some(hasLogged)
  }

  /** Resolves after `ms` if no plan has started on the first peer by then. Otherwise it only resolves when all peers have ended. */
  async untilUnused(ms: number): Promise<void> {
    await sleep(ms)
    if ((await this.resultsOf(this.#options.names[0] ?? '')).length > 0) await this.ended
  }

  logOf(name: string): string {
    return path.join(this.scratch, `${name}.jsonl`)
  }

  /** Returns the log files of the peer's processes before the latest, in order. */
  formerLogsOf(name: string): readonly string[] {
    return this.#formerLogs.get(name) ?? []
  }

  /** Returns the result folders that the peer has written. */
  async resultsOf(name: string): Promise<string[]> {
    const out = this.#outOf(name)
    const names = existsSync(out) ? await readdir(out) : []
    return names.map((folder) => path.join(out, folder))
  }

  /** Returns the peers that have exited with 0. If these had a plan, they have completed it and written their own results. */
  completed(): string[] {
    return [...this.#processes].filter(([, child]) => child.exitCode === 0).map(([name]) => name)
  }

  /** The peers whose latest process was ended by a signal. */
  get killed(): string[] {
    return [...this.#processes].filter(([, child]) => child.signalCode !== null).map(([name]) => name)
  }

  /** The message of a warning that any peer has logged; null if none has. */
  async warningOf(code: string): Promise<string | null> {
    for (const name of this.#processes.keys()) {
      const warning = (await eventsIn(this.logOf(name), ['node.warning'])).find((one) => one.code === code)
      if (warning !== undefined) return warning.message
    }
    return null
  }

  /** Asks the peers to leave, and kills those that don't. `quit` shortens the wait. */
  async stop(quit?: AbortSignal): Promise<void> {
    // They leave when their standard input closes, which also happens if this process dies.
    this.#stopping.abort()
    for (const child of this.#processes.values()) child.stdin?.end()
    const { ended } = this
    const giveUpAt = performance.now() + LEAVE_MS
    await atMost(LEAVE_MS, ended, quit)
    if (quit?.aborted) await atMost(Math.min(QUIT_MS, Math.max(0, giveUpAt - performance.now())), ended)
    this.kill()
    await atMost(KILLED_MS, ended)
  }

  kill(): void {
    this.#stopping.abort()
    for (const child of this.#processes.values()) if (child.exitCode === null) child.kill('SIGKILL')
  }

  async removeScratch(): Promise<void> {
    await rm(this.scratch, { recursive: true, force: true })
  }

  #outOf(name: string): string {
    return path.join(this.scratch, 'results', name)
  }

  /** Starts the peer again whenever it is killed and may come back. */
  async #keepRunning(name: string, first: Started): Promise<void> {
    const { signal } = this.#stopping
    try {
      for (let started = first; ; started = await this.#spawn(name)) {
        const ms = await this.#restartDelayMs(name, await started.exited)
        if (ms === null) return
        await sleep(ms, undefined, { signal })
        const former = path.join(this.scratch, `${name}@${this.formerLogsOf(name).length + 1}.jsonl`)
        await copyFile(this.logOf(name), former)
        this.#formerLogs.set(name, [...this.formerLogsOf(name), former])
      }
    } catch (error) {
      if (!signal.aborted) say(`paceline: cannot start ${name} again: ${describeFailure(error).message}`)
    }
  }

  /**
   * Returns after what time a peer that has ended is started again, or null if it isn't. After a planned `--kill`, that is `--back-after`.
   * A peer that somebody else has killed only comes back if the plan has `rejoin`. None does after a crash, or under srun.
   */
  async #restartDelayMs(name: string, signal: NodeJS.Signals | null): Promise<number | null> {
    const { command, plan, task } = this.#options
    if (task !== undefined || (command.backAfter === null && !hasRejoin(plan))) return null
    const events = await eventsIn(this.logOf(name), ['node.warning', 'node.leaving'])
    const wasKilledByPlan = events.some((one) => one.event === 'node.warning' && one.code === 'KILLED')
    if (wasKilledByPlan) return command.backAfter

    const wasTerminated = events.some((one) => one.event === 'node.leaving' && one.reason === 'SIGTERM')
    const isKilled = signal === 'SIGKILL' || signal === 'SIGTERM' || wasTerminated
    return isKilled && hasRejoin(plan) ? RESTART_MS : null
  }

  /** Starts one process of a peer, with an empty log. */
  async #spawn(name: string): Promise<Started> {
    const { runId, plan, command, task, onEvent } = this.#options
    const log = this.logOf(name)
    await writeFile(log, '')
    const where = task === undefined ? { workHere: true } : { listen: task.listen, join: task.join }
    const flags = flagWords({
      runId,
      out: this.#outOf(name),
      secretFile: command.secretFile,
      ...agentFlags(command, plan),
      ...where,
    })

    const program = process.versions.deno === undefined ? programOnNode() : programOnDeno(this.#options, this.scratch)
    const agent = AgentProcess.get(name, program)
    this.#processes.set(name, agent.child)
    // The run may have ended while the file was written.
    if (this.#stopping.signal.aborted) agent.child.kill('SIGKILL')
    else agent.start({ flags, log, parentOut: path.resolve(command.out) })

    const noted = agent.exited.then((exit) => this.#noteExit(name, exit))
    const followed = onEvent && followLog(log, agent.exited, onEvent)
    return { exited: Promise.all([noted, followed]).then(([signal]) => signal) }
  }

  /** Saves the last errors of a process, reports it if it has failed, and returns the signal that has ended it. */
  async #noteExit(name: string, { code, signal, errorText }: Exit): Promise<NodeJS.Signals | null> {
    // The disk may be full.
    if (errorText !== '') await writeFile(path.join(this.scratch, `${name}.err`), `${errorText}\n`).catch(() => {})

    const isPlannedKill = this.#options.command.kill.length > 0 && signal === 'SIGKILL'
    const hasFailed = code === EXIT_BAD_INPUT || code === EXIT_TERMINATED || (code === null && !isPlannedKill)
    if (hasFailed) {
      const end = code ?? signal
      const what = end === null ? `${name} could not be started` : `${name} ended with ${end}`
      const message = errorText === '' ? what : `${what}: ${errorText}`
      this.#firstFailure.resolve({ message, exitCode: code === EXIT_BAD_INPUT ? code : 1 })
    }
    return signal
  }
}

async function makeScratch(folder: string): Promise<void> {
  try {
    await makeFolder(path.dirname(folder))
    await mkdir(folder, { mode: 0o700 })
  } catch (error) {
    const why = describeFailure(error).message
    throw inputError(
      'SCRATCH_UNWRITABLE',
      `Cannot create a folder for the logs of the local peers (${why}): set TMPDIR to a folder you can write to`,
      error,
    )
  }
}
