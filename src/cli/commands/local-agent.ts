/** `paceline node --await-start`: the process of an agent that a command has started on its own machine. */

import { openSync } from 'node:fs'
import { EXIT_INTERRUPTED } from '../../shared/exit-codes.ts'
import { parseCommandLine } from '../arguments/parse-arguments.ts'
import { receiveStart } from '../launch/local/agent-process.ts'

/** Loads an agent's code, waits for its remaining flags, and runs it. `argv`: its first flags. Returns the exit code. */
export async function runLocalAgent(argv: readonly string[]): Promise<number> {
  // The bundle would load these when they are first used, which is while the command waits.
  const [{ runNode }] = await Promise.all([
    import('./node.ts'),
    import('../arguments/command-table.ts'),
    import('../../io/mod.ts'),
    import('../../mesh/mod.ts'),
    import('../../plan/mod.ts'),
  ])

  const start = receiveStart()
  if (start === null) return EXIT_INTERRUPTED

  const line = parseCommandLine([...argv, ...start.flags], process.env)
  if (line.name !== 'node') throw new Error(`The flags of a local agent ask for ${line.name}`)
  return await runNode(line.options, { logFd: openSync(start.log, 'a'), parentOut: start.parentOut })
}
