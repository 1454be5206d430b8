/** `paceline validate`: checks a plan and shows what it would do. Touches nothing. */

import { ownAbout } from '../../agent/own-about.ts'
import { native } from '../../io/mod.ts'
import {
  describePlan,
  localPeerNames,
  readPlanFile,
  renderPlanDescription,
  skippedTypes,
  withAgents,
} from '../../plan/mod.ts'
import type { Options } from '../arguments/command-table.ts'
import { checkAgentsAgree } from '../session/agent-flags.ts'
import { checkAnswering } from '../session/mounts.ts'
import { printJson } from '../terminal/json.ts'
import { wrapToStream } from '../terminal/say.ts'

/**
 * Runs `paceline validate`: parses a plan and prints what it would do, without touching the storage. Returns the exit code 0, and throws if
 * the plan is invalid.
 */
export async function validatePlan(command: Options<'validate'>): Promise<number> {
  await checkAnswering(command.plan)
  const read = await readPlanFile(command.plan, skippedTypes(command), null, command.set)
  checkAgentsAgree(command, read)
  const names = localPeerNames(read, command.agents)
  const plan = withAgents(read, names)
  const description = describePlan(plan, command.agents ?? names.length, ownAbout().memoryBytes, native() !== null)
  // Results and events call the position of a stage its sequence.
  const stages = description.stages.map((stage) => ({ sequence: stage.position, ...stage }))
  if (command.json) printJson({ ...description, stages, problems: [], exit: 0 })
  else process.stdout.write(wrapToStream(renderPlanDescription(description), process.stdout))
  return 0
}
