/** Custom stages run a command on every agent. */

import { z } from 'zod'
import { shellWord } from '../../../shared/width.ts'
import { programOf } from '../../../work/private-texts.ts'
import type { CustomWork } from '../../../work/types.ts'
import { commandTextSchema } from '../../language/schema-values.ts'
import { environment, expectOf, length, programOps, repeat, steppedProgram, workloadOps } from '../keys.ts'
import { type Scene, stageKind } from '../kind.ts'
import { environmentOf } from '../work.ts'

/** Also those of a command in `during`. */
export const commandKeys = {
  command: commandTextSchema()
    .refine((value) => value !== '', 'must be a command, not an empty text')
    .describe('The program to run.'),
  args: z
    .array(commandTextSchema())
    .max(1000)
    .prefault([])
    .describe("The program's arguments. There is no shell, so nothing in them is expanded."),
  env: environment.describe(
    'Environment variables, in addition to PATH, HOME, TMPDIR and PACELINE_... A command on the submitting machine also inherits your whole environment.',
  ),
  timeout: length.optional().describe('Stop the command after this time and fail the stage.'),
}

export const custom = stageKind({
  about: 'Runs a command on every agent. Agents that you start with paceline node need --allow-exec.',
  keys: {
    ...commandKeys,
    ...steppedProgram,
    ...repeat,
    ...expectOf([...workloadOps, ...programOps]),
  },
  completion: 'script_exit',
  isExternal: true,
  ends: 'with its command; to limit the time, use timeout',
  isCommand: true,
  varies: ['env', 'agents'],
  read({ command, args, env, timeout: timeoutMs = null }) {
    const work = (on: Scene): CustomWork => ({ type: 'custom', command, args, env: environmentOf(on, env), timeoutMs })
    return { metrics: ['ops', 'throughput', 'p99'], parts: [{ work }] }
  },
  describe: ({ command }) => shellWord(programOf(command)),
  describeWhole({ command, args, env }) {
    const settings = Object.entries(env).map(([name, value]) => `${name}=${value === '' ? '' : shellWord(value)}`)
    return [...settings, ...[command, ...args].map(shellWord)].join(' ')
  },
  needs: ({ command }) => ({ commands: [programOf(command)] }),
  estimate: ({ timeoutMs }) => (timeoutMs === null ? null : timeoutMs / 1000),
  effects: () => ({ sentences: ['This plan runs commands on each agent.'] }),
})
