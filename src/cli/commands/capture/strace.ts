/** Runs a program under strace, and measures what strace adds to each call. */

import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempDisposable } from 'node:fs/promises'
import { constants, tmpdir } from 'node:os'
import path from 'node:path'
import { text } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { inputError } from '../../../shared/errors.ts'
import { codeOf } from '../../../shared/io-errors.ts'
import { medianOf } from '../../../shared/numbers.ts'
import type { Delay } from './stopwatch.ts'
import { SYSCALLS } from './syscalls.ts'
import { OUTPUT_OPTIONS, type TracedCall } from './trace-lines.ts'
import { TracePipe } from './trace-pipe.ts'

/** Other calls don't stop the program. A question mark lets strace pass over a call that this kind of CPU lacks. */
const FILTER = ['--seccomp-bpf', '-e', `trace=execve,${Object.keys(SYSCALLS).map((name) => `?${name}`)}`]
/** A program whose calls take no time, and that needs none between them. */
const PROBE = ['dd', 'if=/dev/zero', 'of=/dev/null', 'bs=1', 'count=500']
/** A shell gives a program that a signal has ended this exit code, plus the signal's number. */
const SIGNAL_EXIT = 128

/** Returns the usual delay of a call. Throws NO_STRACE if strace is missing, or may not trace here. */
export async function measureDelay(): Promise<Delay> {
  const calls: TracedCall[] = []
  const { exit, complaints } = await trace(PROBE, (call) => calls.push(call), true).catch((error: unknown) => {
    if (codeOf(error) !== 'ENOENT') throw error
    const how = 'Install it, as with "apt install strace" or "dnf install strace"'
    throw inputError('NO_STRACE', `A capture needs the program strace, which only exists on Linux. ${how}`)
  })

  const moves = calls.filter(({ name, result }) => result === 1 && (name === 'read' || name === 'write'))
  if (exit !== 0 || moves.length < 2) {
    const advice = 'A capture needs strace 5.3 or later, and the right to use ptrace: in a container, add SYS_PTRACE'
    throw inputError('NO_STRACE', `strace can't follow a program here: ${complaints.trim().split('\n')[0]}. ${advice}`)
  }
  const gaps = moves.slice(1).map(({ startUs }, at) => startUs - (moves[at]?.startUs ?? 0) - (moves[at]?.tookUs ?? 0))
  return { beforeUs: medianOf(gaps), withinUs: medianOf(moves.map(({ tookUs }) => tookUs)) }
}

/**
 * Runs a program to the end of its last child, and gives `onCall` each call. Returns its exit code. Unless it `isQuiet`, it has the input
 * and output of this process; otherwise `complaints` is its error output. Rejects with ENOENT if there is no strace.
 */
export async function trace(
  program: readonly string[],
  onCall: (call: TracedCall) => void,
  isQuiet = false,
): Promise<{ exit: number; complaints: string }> {
  // A named pipe keeps the trace off the disk, and the program inherits no descriptor for it.
  await using folder = await mkdtempDisposable(path.join(tmpdir(), 'paceline-capture-'))
  const pipe = path.join(folder.path, 'trace')
  await promisify(execFile)('mkfifo', [pipe])

  const stdio = isQuiet ? (['ignore', 'ignore', 'pipe'] as const) : (['inherit', 'inherit', 'inherit'] as const)
  const child = spawn('strace', [...OUTPUT_OPTIONS, ...FILTER, '-o', pipe, '--', ...program], { stdio: [...stdio] })
  using _reading = new TracePipe(pipe, child.pid ?? 0, onCall)
  const [[code, signal], complaints] = await Promise.all([once(child, 'exit'), child.stderr ? text(child.stderr) : ''])
  return { exit: code ?? SIGNAL_EXIT + constants.signals[signal as NodeJS.Signals], complaints }
}
