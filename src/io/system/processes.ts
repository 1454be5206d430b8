/**
 * Ends everything that a command started. Some programs, fio among them, move their children out of the command's process group; those
 * are found by a mark in their environment, which children inherit.
 */

import { type ChildProcess, spawn } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import process from 'node:process'
import { codeOf, orElse } from '../../shared/io-errors.ts'

/** The environment variable that holds a command's mark, which is a random ID. */
export const MARK_VARIABLE = 'PACELINE_COMMAND_ID'

/** Sends a signal to the process group `id`, and to all processes with the mark that left it. */
export function endProcesses(id: number, mark: string, signal: NodeJS.Signals): void {
  for (const target of [-id, ...markedProcesses(mark)]) signalTo(target, signal)
}

/** Sends a signal to a process, or to a process group if `id` is negative. Does nothing if it has ended. */
export function signalTo(id: number, signal: NodeJS.Signals): void {
  try {
    process.kill(id, signal)
  } catch (error) {
    if (codeOf(error) !== 'ESRCH') throw error
  }
}

/** Empty where there is no /proc, or it may not be read. */
function markedProcesses(mark: string): number[] {
  const entry = `${MARK_VARIABLE}=${mark}\0`
  const names = orElse(() => readdirSync('/proc'), [])
  return names.filter((name) => /^\d+$/.test(name) && environmentOf(name).includes(entry)).map(Number)
}

/** Empty if the process has ended, or belongs to another user. */
function environmentOf(pid: string): string {
  return orElse(() => readFileSync(`/proc/${pid}/environ`, 'latin1'), '')
}

/** The system closes the pipe of a process that died. The first line is the process group; after a second one, the guard leaves the command alone. */
const GUARD = `read -r group; read -r told || {
  end() {
    [ -z "$2" ] || kill -s "$1" -- "-$2"
    for file in $(grep -ls "$3" /proc/[0-9]*/environ); do pid=\${file#/proc/}; kill -s "$1" "\${pid%/environ}"; done
  }
  end TERM "$group" "$1"; sleep 1; end KILL "$group" "$1"
}`

declare const Deno:
  | { permissions: { querySync(what: { name: 'run'; command: string }): { readonly state: string } } }
  | undefined

/** Asked first: Deno prompts its user for a program that isn't granted. */
function mayRunShell(): boolean {
  return typeof Deno === 'undefined' || Deno.permissions.querySync({ name: 'run', command: 'sh' }).state === 'granted'
}

/**
 * Starts a command with `start`, and a guard process that ends the command and all that it started if this process dies first, even by
 * SIGKILL. Call `endGuard` when the command has ended, with true if processes that it left behind may continue. If this process can't run a
 * shell, there is no guard.
 */
export function startGuarded<Child extends ChildProcess>(
  mark: string,
  start: () => Child,
): { readonly child: Child; readonly endGuard: (mayContinue: boolean) => void } {
  // The guard comes first, because this process may be killed right after the command has started.
  const guard = startGuard(mark)
  try {
    const child = start()
    guard?.write(`${child.pid ?? ''}\n`)
    return { child, endGuard: (mayContinue) => void guard?.end(mayContinue ? 'done\n' : '') }
  } catch (error) {
    guard?.end()
    throw error
  }
}

function startGuard(mark: string): ChildProcess['stdin'] {
  if (!mayRunShell()) return null
  try {
    const guard = spawn('sh', ['-c', GUARD, 'sh', `${MARK_VARIABLE}=${mark}`], {
      stdio: ['pipe', 'ignore', 'ignore'],
      env: { PATH: process.env.PATH },
      // Ctrl-C at the terminal is for this process, which ends the command itself.
      detached: true,
    })
    guard.on('error', () => {})
    guard.stdin.on('error', () => {})
    guard.unref()
    return guard.stdin
  } catch {
    return null
  }
}
