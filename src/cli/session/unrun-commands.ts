/** Refuses a plan with commands in `before` or `during` that nobody would run. Pure. */

import { someOf } from '../../barrier/mod.ts'
import type { Plan, PlannedCommand } from '../../plan/mod.ts'
import { usageError } from '../../shared/errors.ts'

/** Throws a usage error if the plan has commands that the submitter runs, because `--detach` ends that process. */
export function checkDetachable(plan: Plan): void {
  const own = commandsLeftIn(plan).find(({ on }) => on === null)
  if (own === undefined) return

  const advice = 'leave out --detach, or name an agent for each with "on"'
  throw usageError(`--detach: nobody would run the commands in "${own.key}": ${advice}`)
}

/** Throws a usage error if a command names an agent that isn't among those that the launcher starts. */
export function checkCommandsHaveAgents(plan: Plan, started: readonly string[]): void {
  const names = plan.wanted.kind === 'names' ? plan.wanted.names : started
  const orphan = commandsLeftIn(plan).find(({ on }) => on !== null && !names.includes(on))
  if (orphan === undefined) return

  const fault = `Nobody would run a command in "${orphan.key}" of stage ${orphan.stage}, because the run has no agent ${orphan.on}`
  throw usageError(`${fault}. Write "on" with one of ${someOf(names)}`)
}

/** The commands of the iterations that are still to run. */
function commandsLeftIn({ stages, resumesAt = 1 }: Plan): (PlannedCommand & { key: string; stage: string })[] {
  return stages
    .slice(resumesAt - 1)
    .flatMap((stage) =>
      (['before', 'during'] as const).flatMap((key) =>
        (stage[key] ?? []).map((command) => ({ ...command, key, stage: stage.name })),
      ),
    )
}
