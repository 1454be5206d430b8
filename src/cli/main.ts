/** The program, started directly or by bin/paceline.js. Only this file decides when the process ends. */

import './catch-signals.ts'
import { randomBytes } from 'node:crypto'
import { printFailure, runCommand } from './commands/dispatch.ts'
import { exit, exitAtOnce } from './exit.ts'
import { quitFromNow } from './session/stop.ts'
import { followStarter } from './starter.ts'
import { watchStandardStreams } from './terminal/standard-streams.ts'

const NUDGE_MS = 5000

process.on('uncaughtException', (error) => exitAtOnce(printFailure(error)))
const printed = watchStandardStreams()
// Keeps the process alive while a command waits only for timers and sockets that wouldn't.
setInterval(nudgeThreadPool, NUDGE_MS)
void run(process.argv.slice(2))
  .then((code) => printed(code, quitFromNow()))
  .then(exit)

async function run(argv: readonly string[]): Promise<number> {
  try {
    followStarter()
  } catch (error) {
    return printFailure(error)
  }
  return await runCommand(argv)
}

/**
 * On a busy host, Node's thread pool can miss a wake-up, probably through glibc's bug 25847. A call on a file then waits until the pool
 * gets another request, which at the end of a command never comes. This request needs no file system, so it can't hang itself.
 */
function nudgeThreadPool(): void {
  randomBytes(1, () => {})
}
