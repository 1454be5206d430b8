/**
 * The other half of `become` in scripts/runtime.cjs: if the machine's own Node is too old, the launcher starts this process
 * in its place. The launcher can't pass on SIGKILL and SIGSTOP, so this process watches the launcher's state.
 */

import { readFileSync } from 'node:fs'

const STARTER_VARIABLE = 'PACELINE_STARTER_PID'
const POLL_MS = 250

/**
 * Makes this process follow its parent, which can't pass on SIGSTOP and SIGKILL: it is suspended or killed when the parent is. Does nothing
 * unless that parent is Paceline's start script or `deno task`.
 */
export function followStarter(): void {
  const pid = Number(process.env[STARTER_VARIABLE])
  // Our own child processes must not follow the launcher.
  delete process.env[STARTER_VARIABLE]
  if (Number.isSafeInteger(pid) && pid > 1 && process.channel !== undefined && process.channel !== null) {
    process.on('disconnect', () => process.kill(process.pid, 'SIGKILL'))
    // The listener would keep the process alive after its work is done.
    process.channel.unref()
    follow(pid)
  } else if (isDenoTask(process.ppid)) follow(process.ppid)
}

/** `deno task` passes on SIGINT and SIGTERM, and ends after its command. */
function isDenoTask(pid: number): boolean {
  try {
    const [program = '', ...args] = readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0')
    return program.endsWith('deno') && args[0] === 'task'
  } catch {
    return false
  }
}

function follow(pid: number): void {
  // Without /proc, as on macOS, only the channel tells of the launcher's end.
  if (processState(process.pid) === null) return

  setInterval(() => {
    const state = processState(pid)
    if (state === 'T') process.kill(process.pid, 'SIGSTOP')
    else if (state === null || state === 'Z') process.kill(process.pid, 'SIGKILL')
  }, POLL_MS).unref()
}

/** State letter as in proc(5); null if /proc has no such process, and empty after other errors, such as too many open files. */
function processState(pid: number): string | null {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8')
    // The name before the state is in parentheses and can contain anything.
    return stat.slice(stat.lastIndexOf(')') + 2, stat.lastIndexOf(')') + 3)
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ENOENT' ? null : ''
  }
}
