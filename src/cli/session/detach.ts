/** `--detach` ends the process that would run some of a plan's commands. */

import type { Plan } from '../../plan/mod.ts'
import { usageError } from '../../shared/errors.ts'
import { say } from '../terminal/say.ts'

type Key = 'before' | 'during'

/** Throws a usage error if the plan has commands under one of `keys` that name no agent, so that the submitter runs them. */
export function refuseOwnCommands(plan: Plan, keys: readonly Key[]): void {
  const key = keys.find((one) => hasOwnCommands(plan, one))
  if (key !== undefined) throw usageError(describeOwnCommands(key))
}

/** Warns of such commands in `during`. `run` can't refuse them, because released versions start that plan. */
export function warnOfOwnCommands(plan: Plan): void {
  if (hasOwnCommands(plan, 'during')) say(`warning: ${describeOwnCommands('during')}`)
}

function hasOwnCommands({ stages }: Plan, key: Key): boolean {
  return stages.some((stage) => stage[key]?.some(({ on }) => on === null))
}

function describeOwnCommands(key: Key): string {
  return `--detach: nobody would run the commands in "${key}": leave out --detach, or name an agent for each with "on"`
}
