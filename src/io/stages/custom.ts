/** Runs the commands of custom stages: without a shell, in a fixed environment, and in a process group that ends with the stage. */

import { type ChildProcess, spawn } from 'node:child_process'
import { checkExecAllowed } from '../shared/containment.ts'
import { commandEnvironment } from '../shared/environment.ts'
import { codeOf, IoError, messageOf } from '../shared/errors.ts'
import { COMMAND_KILL_MS, OUTPUT_BYTES_MAX } from '../shared/limits.ts'
import { failResult, plainResult } from '../shared/result.ts'
import type { Containment, CustomWork, RunOptions, StageContext, StageResult } from '../shared/types.ts'
import { beginAt } from '../system/begin.ts'
import { now, sleep } from '../system/clock.ts'
import { endProcesses, MARK_VARIABLE, newMark, startGuarded } from '../system/processes.ts'
import { ReportedFigures } from './reported.ts'

/** How long to wait for the rest of a command's output, ms: child processes that it left behind may keep the pipe open. */
const OUTPUT_GRACE_MS = 200

export async function runCustom(
  work: CustomWork,
  context: StageContext,
  containment: Containment,
  options: RunOptions,
): Promise<StageResult> {
  let startedAt = Math.max(options.startAt, now())
  const output = new Tail(OUTPUT_BYTES_MAX)
  let exitCode: number | null = null
  let failure: unknown = null
  let figures: ReportedFigures | null = null
  try {
    checkExecAllowed(work.command, containment)
    startedAt = await beginAt(options.startAt, options.signal)
    options.onStarted?.(startedAt)
    figures = ReportedFigures.prepare()
    const env = commandEnvironment(work.env, context)
    const withFile = figures === null ? env : { ...env, PACELINE_RESULTS: figures.file }
    exitCode = await runCommand(work, withFile, options.signal, output)
  } catch (error) {
    failure = options.signal.aborted ? new IoError('CANCELLED', 'The stage was cancelled') : error
    if (error instanceof CommandFailed) exitCode = error.exitCode
  }
  let stats: StageResult['stats'] = []
  try {
    stats = figures?.read() ?? []
  } catch (error) {
    failure ??= error
  } finally {
    figures?.close()
  }
  const plain = plainResult({ startedAt, endedAt: Math.max(now(), startedAt) })
  const result = { ...plain, stats, output: output.text(), exitCode }
  return failure === null ? result : failResult(result, failure)
}

class CommandFailed extends IoError {
  readonly exitCode: number | null

  constructor(message: string, exitCode: number | null) {
    super('COMMAND_FAILED', message)
    this.exitCode = exitCode
  }
}

/** Resolves to 0; throws CommandFailed, or IoError TIMED_OUT. */
async function runCommand(
  work: CustomWork,
  env: Readonly<Record<string, string>>,
  signal: AbortSignal,
  output: Tail,
): Promise<number> {
  const mark = newMark()
  const { child, endGuard } = startGuarded(mark, () =>
    spawn(work.command, [...work.args], {
      env: { ...env, [MARK_VARIABLE]: mark },
      stdio: ['ignore', 'pipe', 'pipe'],
      // Its own process group, so that everything it starts can be ended with it.
      detached: true,
      shell: false,
    }),
  )
  child.stdout.on('data', (chunk: Buffer) => output.add(chunk))
  child.stderr.on('data', (chunk: Buffer) => output.add(chunk))
  let timedOut = false
  const onAbort = (): void => endCommand(child, mark)
  const onTimeout = (): void => {
    timedOut = true
    endCommand(child, mark)
  }
  const ended = new AbortController()
  if (work.timeoutMs !== null) void sleep(work.timeoutMs, ended.signal).then(onTimeout, () => {})
  signal.addEventListener('abort', onAbort, { once: true })
  try {
    const { code, how } = await exitOf(child, work.command)
    if (timedOut) throw new IoError('TIMED_OUT', `${work.command} was stopped after ${work.timeoutMs} ms (its timeout)`)
    if (code !== 0) throw new CommandFailed(`${work.command} ended with ${how}`, code)
    return 0
  } finally {
    // This process may end before it has ended the whole group.
    endGuard(!timedOut && !signal.aborted)
    ended.abort()
    signal.removeEventListener('abort', onAbort)
  }
}

async function exitOf(child: ChildProcess, command: string): Promise<{ code: number | null; how: string }> {
  return await new Promise((resolve, reject) => {
    child.once('error', (error) => {
      const hint =
        codeOf(error) === 'ENOENT' ? 'program not found; give its full path, or check PATH' : messageOf(error)
      reject(new CommandFailed(`${command} could not be started: ${hint}`, null))
    })
    child.once('exit', (code, killedBy) => {
      const how = killedBy === null ? `exit code ${code}` : `signal ${killedBy}`
      const finish = (): void => resolve({ code, how })
      const timer = setTimeout(finish, OUTPUT_GRACE_MS)
      child.once('close', () => {
        clearTimeout(timer)
        finish()
      })
    })
  })
}

/** Asks the command and all that it started to end, then makes them. */
function endCommand({ pid }: ChildProcess, mark: string): void {
  if (pid === undefined) return
  endProcesses(pid, mark, 'SIGTERM')
  setTimeout(() => endProcesses(pid, mark, 'SIGKILL'), COMMAND_KILL_MS).unref()
}

/** The last bytes of an output. */
class Tail {
  readonly #max: number
  #chunks: Buffer[] = []
  #length = 0

  constructor(max: number) {
    this.#max = max
  }

  add(chunk: Buffer): void {
    this.#chunks.push(chunk)
    this.#length += chunk.length
    if (this.#length > 2 * this.#max) this.#chunks = [this.#tail()]
  }

  #tail(): Buffer {
    const all = Buffer.concat(this.#chunks)
    const tail = Buffer.from(all.subarray(Math.max(0, all.length - this.#max)))
    this.#length = tail.length
    return tail
  }

  /** Drops an incomplete character at the start. */
  text(): string {
    const text = this.#tail()
      .toString('utf8')
      .replace(/^\uFFFD+/, '')
    return text.length > this.#max ? text.slice(-this.#max) : text
  }
}
