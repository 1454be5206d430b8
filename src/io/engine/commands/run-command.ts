/** Runs a command of a plan: without a shell, in a fixed environment, and in a process group that ends with the stage. */

import { type ChildProcess, spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { addAbortListener } from 'node:events'
import { codeOf, IoError } from '../../../shared/io-errors.ts'
import { Scope } from '../../../shared/system/scope.ts'
import { commandWithUserUmask } from '../../../shared/system/user-umask.ts'
import { COMMAND_KILL_MS, OUTPUT_BYTES_MAX } from '../../../work/limits.ts'
import { masked, masksOf, masksOfShell, programOf } from '../../../work/private-texts.ts'
import { failResult } from '../../../work/results/result.ts'
import type { Containment, CustomWork, RunOptions, StageContext, StageResult } from '../../../work/types.ts'
import { resultSince, runStage } from '../../system/begin.ts'
import { sleep } from '../../system/clock.ts'
import { checkExecAllowed } from '../../system/containment.ts'
import { commandEnvironment } from '../../system/environment.ts'
import { endProcesses, MARK_VARIABLE, startGuarded } from '../../system/processes.ts'
import { withReported } from './reported.ts'

/** How long to wait for the rest of a command's output, ms: child processes that it left behind may keep the pipe open. */
const OUTPUT_GRACE_MS = 200
/** More than a result keeps: no mask matches a private text that this cut goes through, so the beginning must be dropped later. */
const TAIL_BYTES = 2 * OUTPUT_BYTES_MAX

type Command = Omit<CustomWork, 'type'>

/** What a command on the user's own host gets in addition. */
export interface UsersHost {
  /** The variables of the user's shell. The command's own override them. */
  readonly inherited: Readonly<Record<string, string>>
  /** Gets the output of a failed command with its arguments, if the result hides any. The user has seen them before the start. */
  readonly onHiddenOutput: (output: string) => void
}

/**
 * Runs a plan's command at the start time, if this node allows it. Returns a stage result with the exit code, the end of the output and the
 * figures that the command reports. The output has no values of variables, and no arguments. A command that fails or times out gives a
 * failed result.
 */
export function runCommand(
  work: Command,
  context: StageContext,
  containment: Containment,
  options: RunOptions,
  host?: UsersHost,
): Promise<StageResult> {
  return runStage(options, async (startedAt) => {
    checkExecAllowed(programOf(work.command), containment)
    const env = commandEnvironment({ ...host?.inherited, ...work.env }, context)
    const result = await withReported((more) =>
      runProcess({ ...work, env: { ...env, ...more } }, startedAt, options.signal),
    )

    const without = (args: readonly string[]): string =>
      masked(result.output, new Map([...masksOfShell(host?.inherited ?? {}), ...masksOf(work.env, args)]))
    const output = without(work.args)
    if (host !== undefined && result.status !== 'ok' && without([]) !== output) host.onHiddenOutput(without([]))

    // The end may begin within a character.
    const end = Buffer.from(output).subarray(-OUTPUT_BYTES_MAX).toString('utf8')
    return { ...result, output: end.replace(/^\uFFFD+/, '') }
  })
}

async function runProcess(
  { command, args, env, timeoutMs }: Command,
  startedAt: number,
  signal: AbortSignal,
): Promise<StageResult> {
  const mark = randomUUID()
  const { child, endGuard } = startGuarded(mark, () =>
    // Its own process group, so that everything it starts can be ended with it.
    spawn(...commandWithUserUmask(command, args), {
      env: { ...env, [MARK_VARIABLE]: mark },
      stdio: ['ignore', 'pipe', 'pipe'],
      detached: true,
    }),
  )
  let tail = Buffer.alloc(0)
  for (const pipe of [child.stdout, child.stderr]) {
    pipe.on('data', (chunk: Buffer) => {
      tail = Buffer.concat([tail, chunk]).subarray(-TAIL_BYTES)
    })
  }
  using running = new Scope()
  const late = new AbortController()
  if (timeoutMs !== null)
    sleep(timeoutMs, running.signal).then(
      () => late.abort(),
      () => {},
    )
  const stop = AbortSignal.any([signal, late.signal])
  using _ending = addAbortListener(stop, () => endCommand(child, mark))
  const { exitCode, fault } = await exitOf(child)
  // This process may end before it has ended the whole group.
  endGuard(!stop.aborted)

  const result = { ...resultSince(startedAt), output: tail.toString('utf8') }
  const program = programOf(command)
  if (late.signal.aborted)
    return failResult(result, new IoError('TIMED_OUT', `${program} was stopped after ${timeoutMs} ms (its timeout)`))
  if (exitCode === 0) return { ...result, exitCode }
  return failResult({ ...result, exitCode }, new IoError('COMMAND_FAILED', `${program} ${fault}`))
}

/** `fault` says what happened, in case the exit code isn't 0. */
function exitOf(child: ChildProcess): Promise<{ exitCode: number | null; fault: string }> {
  return new Promise((resolve) => {
    child.once('error', (error) => {
      const hint = codeOf(error) === 'ENOENT' ? 'program not found; give its full path, or check PATH' : codeOf(error)
      resolve({ exitCode: null, fault: `could not be started: ${hint}` })
    })
    child.once('exit', (exitCode, killedBy) => {
      const finish = (): void => {
        clearTimeout(timer)
        resolve({ exitCode, fault: `ended with ${killedBy === null ? `exit code ${exitCode}` : `signal ${killedBy}`}` })
      }
      const timer = setTimeout(finish, OUTPUT_GRACE_MS)
      child.once('close', finish)
    })
  })
}

/** Asks the command and all that it started to end, then kills them. */
function endCommand({ pid }: ChildProcess, mark: string): void {
  if (pid === undefined) return
  endProcesses(pid, mark, 'SIGTERM')
  setTimeout(() => endProcesses(pid, mark, 'SIGKILL'), COMMAND_KILL_MS).unref()
}
