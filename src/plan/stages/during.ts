/** `during`: commands that run at given times of a stage. */

import { z } from 'zod'
import { durationText } from '../../shared/quantities.ts'
import { shellWord } from '../../shared/width.ts'
import { ACTIONS_MAX } from '../../work/timed-command.ts'
import { commandKeys } from '../kinds/mod.ts'
import { duration, peerName, text } from '../language/schema-values.ts'
import type { Path } from '../language/schema-walk.ts'
import type { PlanSource } from '../language/source.ts'
import type { PlannedCommand } from '../types.ts'

const NAME_CHARS_MAX = 200

export const during = z
  .array(
    z.strictObject({
      at: duration().describe('When to run the command, counted from the start of the load, including the warm-up.'),
      name: text('a name', NAME_CHARS_MAX)
        .optional()
        .describe('Name in results and in the chart. Default: the command.'),
      on: peerName()
        .optional()
        .describe(
          'The agent that runs the command. An agent started with paceline node needs --allow-exec. Default: the machine that submitted the plan.',
        ),
      ...commandKeys,
    }),
  )
  .max(ACTIONS_MAX)
  .optional()
  .describe(
    'Commands to run at given times during the stage; see pauses.md. If one fails or never runs, the stage fails.',
  )

/**
 * Reads the commands in a stage's `during`, and reports any that would start after its end. `lengthMs`: of the stage; null if no duration
 * ends it. Results find commands by name, so equal names get a number.
 */
export function readDuring(
  source: PlanSource,
  written: z.output<typeof during>,
  path: Path,
  lengthMs: number | null,
): PlannedCommand[] {
  const names = new Set<string>()
  return (written ?? []).map(({ at, name: given, on = null, command, args, env, timeout = null }, index) => {
    if (lengthMs !== null && at >= lengthMs) {
      source.problem(
        [...path, index, 'at'],
        `must be before the end of the stage, which takes ${durationText(lengthMs)}`,
      )
    }
    const wanted = given ?? commandLine({ command, args }).slice(0, NAME_CHARS_MAX)
    let name = wanted
    for (let number = 2; names.has(name); number++) name = `${wanted} (${number})`
    names.add(name)
    return { name, atMs: at, on, command, args, env, timeoutMs: timeout }
  })
}

function commandLine({ command, args }: Pick<PlannedCommand, 'command' | 'args'>): string {
  return [command, ...args].map(shellWord).join(' ')
}

/** Returns the sentence that announces a command of `during`: when it runs, where, and its command line. */
export function describeCommand(stage: string, command: PlannedCommand): string {
  const where = command.on === null ? 'where the plan is submitted' : `on ${command.on}`
  return `At ${command.atMs / 1000} s of ${stage}, this runs ${where}: ${commandLine(command)}`
}
