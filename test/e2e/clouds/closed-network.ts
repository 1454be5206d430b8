/** A network namespace with only loopback. A program in it reaches the servers of its test, and no real cloud or metadata service. */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import path from 'node:path'
import { onCleanup, tempFolder } from '../../io/helpers.ts'
import { Program } from '../cluster.ts'

export interface Outcome {
  readonly code: number | null
  /** Both streams. */
  readonly printed: string
}

export interface ClosedNetwork {
  /** The home and working folder of its programs. */
  readonly home: string
  /** Returns the server's URL. Start one server at a time. */
  serve(answer: RequestListener): Promise<string>
  /** The program gets none of the user's variables but PATH. */
  run(words: readonly string[], env: NodeJS.ProcessEnv): Promise<Outcome>
}

export async function closedNetwork(): Promise<ClosedNetwork> {
  const script = path.join(import.meta.dirname ?? 'test/e2e/clouds', 'network-holder.ts')
  const holder = spawn(
    'unshare',
    ['-rn', 'sh', '-c', 'ip link set lo up && exec "$@"', '-', process.execPath, script],
    {
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
    },
  )
  onCleanup(() => holder.kill())

  // Until this message, the process may still be in our own namespace.
  const [first] = await Promise.race([once(holder, 'message'), once(holder, 'exit')])
  if (first !== 'ready') throw new Error('Cannot make a network namespace with unshare -rn')

  const home = tempFolder()
  const usual = { PATH: process.env.PATH, HOME: home, TMPDIR: home, NO_COLOR: '1' }
  const enter = ['nsenter', '--target', `${holder.pid}`, '--user', '--net', '--preserve-credentials']

  return {
    home,
    async serve(answer) {
      holder.send('listen')
      const [, socket] = await once(holder, 'message')
      const server = createServer(answer)
      await once(server.listen(socket), 'listening')
      onCleanup(() => server.close().closeAllConnections())

      return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    },
    async run(words, env) {
      const program = new Program([...enter, ...words], { cwd: home, env: { ...usual, ...env } })
      onCleanup(() => program.kill('SIGKILL'))

      const { code } = await program.ended
      return { code, printed: program.stdout + program.stderr }
    },
  }
}
