/** The program, started directly or by bin/paceline.js. Only this file decides when the process ends. */

import { printFailure, runCommand } from './commands/dispatch.ts'
import { exit, exitAtOnce } from './shared/exit.ts'
import { followStarter } from './shared/starter.ts'
import { watchStandardStreams } from './terminal/standard-streams.ts'

process.on('uncaughtException', (error) => exitAtOnce(printFailure(error)))
const printed = watchStandardStreams()
// Keeps the process alive while a command waits only for timers and sockets that wouldn't.
setInterval(() => {}, 2 ** 30)
void run(process.argv.slice(2)).then(printed).then(exit)

async function run(argv: readonly string[]): Promise<number> {
  try {
    followStarter()
  } catch (error) {
    return printFailure(error)
  }
  return await runCommand(argv)
}
