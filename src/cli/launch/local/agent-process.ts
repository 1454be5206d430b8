/**
 * The process of a local agent starts with only its name. It loads its code, and then waits for a `Start` on standard input. So a command
 * can start it before the plan is checked, which takes about as long. While it waits, it has no file and no socket.
 */

import { type ChildProcessByStdio, spawn } from 'node:child_process'
import { readSync } from 'node:fs'
import type { Readable, Writable } from 'node:stream'
import { fileURLToPath } from 'node:url'
import { isDeepStrictEqual } from 'node:util'
import { orElse } from '../../../shared/io-errors.ts'
import { atMost } from '../../../shared/system/at-most.ts'
import { NODE_WORDS } from '../../arguments/parse-arguments.ts'

/** The flag that makes a process wait for its `Start`. It must be the last argument. */
export const AWAIT_START = '--await-start'

/** The name of the first agent, unless the plan names its agents. */
const FIRST_NAME = 'agent-1'
/** How long to wait for a killed process. One that takes longer hangs on a dead mount. */
export const KILLED_MS = 2000
/** How much of the end of its standard error is kept. */
const STDERR_CHARS_MAX = 4000
/** After the exit, the rest of standard error gets this long to arrive. */
const STDERR_MS = 1000
const NEWLINE = 0x0a

/** What an agent gets once the plan is checked. */
export interface Start {
  /** Its remaining flags. */
  readonly flags: readonly string[]
  /** The file to which it appends its events. */
  readonly log: string
  /** Where the command writes its own results. */
  readonly parentOut: string
}

/** How a process has ended. Without a code and a signal, it couldn't be started. */
export interface Exit {
  readonly code: number | null
  readonly signal: NodeJS.Signals | null
  /** The end of its standard error, or why it couldn't be started. */
  readonly errorText: string
}

/** A program and its arguments. */
type CommandLine = readonly [string, ...string[]]

interface Call {
  readonly commandLine: CommandLine
  readonly env: NodeJS.ProcessEnv | undefined
}

/** One process of one agent. It leaves when its standard input closes, which also happens if this process dies. */
export class AgentProcess {
  /** The one that `startAhead` has started, until `get` takes it. */
  static #waiting: AgentProcess | null = null

  readonly child: ChildProcessByStdio<Writable, null, Readable>
  readonly exited: Promise<Exit>
  readonly #call: Call

  private constructor(call: Call) {
    const [program, ...args] = call.commandLine
    const child = spawn(program, args, { env: call.env, stdio: ['pipe', 'ignore', 'pipe'] })
    this.#call = call
    this.child = child
    this.exited = exitOf(child)
    // Writing to a process that has ended fails. One that couldn't be started may have no streams.
    child.stdin?.on('error', () => {})
  }

  /** Returns a process of `program` that waits for its start: that of `startAhead` if it is alive and has the same call, or else a new one. */
  static get(name: string, program: CommandLine): AgentProcess {
    const call = callOf(name, program)
    const waiting = AgentProcess.#waiting
    AgentProcess.#waiting = null
    if (waiting?.isAliveAs(call)) return waiting

    waiting?.child.kill('SIGKILL')
    return new AgentProcess(call)
  }

  /** Starts the process of the first agent. On Deno it does nothing, because the permissions of an agent depend on the plan. */
  static startAhead(): void {
    if (process.versions.deno !== undefined) return
    // After a failure, `get` tries again, and its caller reports that.
    AgentProcess.#waiting = orElse(() => new AgentProcess(callOf(FIRST_NAME, programOnNode())), null)
  }

  /** Kills the process of `startAhead`, unless `get` has taken it. */
  static async dismiss(): Promise<void> {
    const waiting = AgentProcess.#waiting
    AgentProcess.#waiting = null
    if (waiting?.child.kill('SIGKILL') === true) await atMost(KILLED_MS, waiting.exited)
  }

  start(start: Start): void {
    this.child.stdin?.write(`${JSON.stringify(start)}\n`)
  }

  private isAliveAs(call: Call): boolean {
    const { pid, exitCode, signalCode } = this.child
    return pid !== undefined && exitCode === null && signalCode === null && isDeepStrictEqual(this.#call, call)
  }
}

function exitOf(child: AgentProcess['child']): Promise<Exit> {
  let stderr = ''
  child.stderr?.setEncoding('utf8').on('data', (text: string) => {
    stderr = (stderr + text).slice(-STDERR_CHARS_MAX)
  })
  const closed = new Promise((resolve) => child.once('close', resolve))

  return new Promise((resolve) => {
    child.on('error', ({ message }) => resolve({ code: null, signal: null, errorText: message }))
    child.once('exit', (code, signal) => {
      void atMost(STDERR_MS, closed).then(() => resolve({ code, signal, errorText: stderr.trim() }))
    })
  })
}

/**
 * In the agent's process: blocks until its `Start` has come. Null if the command has ended first. It doesn't use `process.stdin`, which
 * would also consume the end of the input: that is the agent's later signal to leave.
 */
export function receiveStart(): Start | null {
  const chunks: Buffer[] = []
  while (chunks.at(-1)?.at(-1) !== NEWLINE) {
    const chunk = Buffer.alloc(4096)
    const bytes = readSync(0, chunk)
    if (bytes === 0) return null
    chunks.push(chunk.subarray(0, bytes))
  }
  return JSON.parse(Buffer.concat(chunks).toString())
}

function callOf(name: string, program: CommandLine): Call {
  // Deno may forbid a copy of the environment.
  const env = orElse(() => ({ ...process.env }), undefined)
  return { commandLine: [...program, ...NODE_WORDS, '--name', name, AWAIT_START], env }
}

/** This program as a command line, if it runs on Node. */
export function programOnNode(): CommandLine {
  const executable = process.env.PACELINE_EXECUTABLE
  // Only the one-file executable defines `pacelineHome`.
  if (executable !== undefined && 'pacelineHome' in globalThis) return [executable]

  // Under `ulimit -v`, a peer without these flags would start a second process that has them.
  const flags = process.execArgv.filter((flag) => /^--(disable-)?wasm-/.test(flag))
  return [process.execPath, ...flags, fileURLToPath(new URL('../../../../bin/paceline.js', import.meta.url))]
}
