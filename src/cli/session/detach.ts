/** `--detach` ends the process that would run some of a plan's commands. */

import type { Plan } from '../../plan/mod.ts'
import { usageError } from '../../shared/errors.ts'

/** Throws a usage error if the plan has commands under one of `keys` that name no agent, so that the submitter runs them. */
export function refuseOwnCommands({ stages }: Plan, keys: readonly ('before' | 'during')[]): void {
  const key = keys.find((one) => stages.some((stage) => stage[one]?.some(({ on }) => on === null)))
  if (key === undefined) return

  const advice = 'leave out --detach, or name an agent for each with "on"'
  throw usageError(`--detach: nobody would run the commands in "${key}": ${advice}`)
}
