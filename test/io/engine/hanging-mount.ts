/** Mounts slow-mount.ts for a test. Needs root. */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import path from 'node:path'
import { tempFolder } from '../helpers.ts'

/** `flags`: for slow-mount.ts. */
export async function hangingMount(...flags: string[]) {
  const folder = tempFolder()
  const script = path.join(import.meta.dirname ?? 'test/io/engine', 'slow-mount.ts')
  const server = spawn(process.execPath, [script, folder, ...flags], { stdio: ['pipe', 'pipe', 'inherit'] })
  const ended = once(server, 'exit')
  await once(server.stdout, 'data')
  // Another process wakes the server, also if this one is killed.
  const rescue = spawn('sh', ['-c', `read _; kill -CONT ${server.pid}`], { stdio: ['pipe', 'ignore', 'ignore'] })
  return {
    folder,
    hasHeld: once(server.stdout, 'data'),
    hang: () => server.kill('SIGSTOP'),
    async [Symbol.asyncDispose]() {
      rescue.stdin.end()
      await once(rescue, 'exit')
      server.stdin.end()
      await ended
    },
  }
}
