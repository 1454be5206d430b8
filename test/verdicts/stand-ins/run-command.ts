/** Commands start no process. Their arguments are how many ms they take and their exit code, for each run in turn. */

import type * as real from '../../../src/io/engine/commands/run-command.ts'
import { resultSince } from '../../../src/io/system/begin.ts'
import { now } from '../../../src/io/system/clock.ts'
import { IoError } from '../../../src/shared/io-errors.ts'
import { failResult } from '../../../src/work/results/result.ts'
import { wait } from '../time.ts'

export * from '../../../src/io/engine/commands/run-command.ts'

/** The run of the stage that is going on, from 0. */
export const current = { run: 0 }

export const runCommand: typeof real.runCommand = async ({ command, args }) => {
  const [ms, exitCode] = JSON.parse(args[current.run] ?? '') as [number, number | null]
  const startedAt = now()
  await wait(ms)
  const result = { ...resultSince(startedAt), exitCode }
  const fault = exitCode === null ? 'could not be started' : `ended with exit code ${exitCode}`
  return exitCode === 0 ? result : failResult(result, new IoError('COMMAND_FAILED', `${command} ${fault}`))
}
