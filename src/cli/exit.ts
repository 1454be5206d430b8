/**
 * Ends the process without waiting for its threads. Node's `process.exit` waits for them, and two kinds never end: one in a call to a
 * dead mount, and a compiler thread of V8 that needs a garbage collection (https://github.com/nodejs/node/issues/54918).
 */

import { accessSync, constants } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'

/** Time for the last calls to file systems, ms. */
const GRACE_MS = 500
const POLL_MS = 10
const SHELL = '/bin/sh'

/** What Node keeps behind a standard stream. A file has none. */
interface WithHandle {
  readonly _handle?: { setBlocking?(isBlocking: boolean): void } | null
}

/** Ends the process with this exit code, after up to half a second for calls to file systems that are still under way. */
export async function exit(code: number): Promise<never> {
  for (let waited = 0; waited < GRACE_MS && isCalling(); waited += POLL_MS) await sleep(POLL_MS)
  return exitAtOnce(code)
}

/**
 * Ends the process with this exit code, without waiting for its threads. Deno does that by itself. On Node, the process becomes a shell
 * that only exits; if that fails while a call to a file system is under way, it kills itself with SIGKILL.
 */
export function exitAtOnce(code: number): never {
  if (process.versions.deno !== undefined) process.exit(code)

  try {
    becomeShell(code)
  } catch {
    // There is no shell, or Node's permissions forbid it.
  }
  if (isCalling()) process.kill(process.pid, 'SIGKILL')
  process.exit(code)
}

function isCalling(): boolean {
  if (process.versions.deno !== undefined) return false
  return process.getActiveResourcesInfo().some((name) => name.startsWith('FSReq'))
}

/** First does what `process.exit` does for others. Returns if this system can't replace a process. */
function becomeShell(code: number): void {
  if (process.execve === undefined) return
  // A failed execve aborts the process.
  accessSync(SHELL, constants.X_OK)

  process.emit('exit', code)
  process.removeAllListeners('exit')
  // The next program on the same pipe would otherwise fail with EAGAIN.
  for (const stream of [process.stdin, process.stdout, process.stderr]) {
    const { _handle: handle } = stream as WithHandle
    handle?.setBlocking?.(true)
  }
  process.execve(SHELL, ['sh', '-c', `exit ${code}`], {})
}
