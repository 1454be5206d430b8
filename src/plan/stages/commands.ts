/** `before` and `during`: commands that run before each step of a stage, or at given times in it. */

import { z } from 'zod'
import { durationText } from '../../shared/quantities.ts'
import { shellWord } from '../../shared/width.ts'
import { programOf } from '../../work/private-texts.ts'
import { ACTIONS_MAX } from '../../work/timed-command.ts'
import { commandKeys } from '../kinds/mod.ts'
import { duration, peerName, text } from '../language/schema-values.ts'
import type { Path } from '../language/schema-walk.ts'
import type { PlanSource } from '../language/source.ts'
import type { PlannedCommand, PlanStage } from '../types.ts'

const NAME_CHARS_MAX = 200

const name = text('a name', NAME_CHARS_MAX).optional()
const on = peerName()
  .optional()
  .describe(
    'The agent that runs the command. An agent started with paceline node needs --allow-exec. Default: the machine that submitted the plan.',
  )

export const before = z
  .array(
    z.strictObject({
      name: name.describe('Name in messages and results. Default: the program.'),
      on,
      ...commandKeys,
      timeout: commandKeys.timeout
        .unwrap()
        .prefault('10m')
        .describe('Stop the command after this time. The step then fails.'),
    }),
  )
  .max(ACTIONS_MAX)
  .optional()
  .describe(
    "Commands to run in order [before each step](../guide/load.md#a-command-before-each-step) and each repeat, such as one that drops caches. If one fails, the step doesn't run.",
  )

export const during = z
  .array(
    z.strictObject({
      at: duration().describe('When to run the command, counted from the start of the load, including the warm-up.'),
      name: name.describe('Name in results and in the chart. Default: the program.'),
      on,
      ...commandKeys,
    }),
  )
  .max(ACTIONS_MAX)
  .optional()
  .describe(
    'Commands to run at given times during the stage; see failover.md. If one fails or never runs, the stage fails.',
  )

interface WrittenCommands {
  readonly before?: z.output<typeof before>
  readonly during?: z.output<typeof during>
}

export interface StageCommands {
  readonly before: readonly PlannedCommand[]
  readonly during: readonly PlannedCommand[]
}

type WrittenCommand = NonNullable<z.output<typeof during>>[number]

/**
 * Reads the commands of the stage at `path`, and reports any that would start after its end. `lengthMs`: of the stage; null if no duration
 * ends it. Agents and results find commands by name, so equal names get a number.
 */
export function readCommands(
  source: PlanSource,
  { before = [], during = [] }: WrittenCommands,
  path: Path,
  lengthMs: number | null,
): StageCommands {
  for (const [index, { at }] of during.entries()) {
    if (lengthMs === null || at < lengthMs) continue
    const limit = `must be before the end of the stage, which takes ${durationText(lengthMs)}`
    source.problem([...path, 'during', index, 'at'], limit)
  }

  const names = new Set<string>()
  const read = (written: WrittenCommand): PlannedCommand => {
    const { at, name: given, command, args, env, timeout } = written
    const wanted = given ?? programOf(command).slice(0, NAME_CHARS_MAX)
    let name = wanted
    for (let number = 2; names.has(name); number++) name = `${wanted} (${number})`
    names.add(name)
    return { name, atMs: at, on: written.on ?? null, command, args, env, timeoutMs: timeout ?? null }
  }
  return { during: during.map(read), before: before.map((one) => read({ ...one, at: 0 })) }
}

function commandLine({ command, args }: Pick<PlannedCommand, 'command' | 'args'>): string {
  return [command, ...args].map(shellWord).join(' ')
}

/** Returns the sentences that announce the commands of a stage's iterations: when each runs, where, and its command line. */
export function describeCommands(stage: string, iterations: readonly PlanStage[]): string[] {
  const runs = (command: PlannedCommand): string => {
    const where = command.on === null ? 'where the plan is submitted' : `on ${command.on}`
    return `this runs ${where}: ${commandLine(command)}`
  }

  const [first, ...later] = iterations.filter(({ before }) => before !== undefined)
  const when = later.length === 0 ? stage : `each step and repeat of ${stage}`
  return [
    ...(first?.before ?? []).map((command) => `Before ${when}, ${runs(command)}`),
    ...iterations.flatMap(({ name, during = [] }) =>
      during.map((command) => `At ${command.atMs / 1000} s of ${name}, ${runs(command)}`),
    ),
  ]
}
