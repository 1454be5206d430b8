/** Translates a line without any storage. */

import { parseCommandLine } from '../../src/cli/arguments/parse-arguments.ts'
import { checkedPlan } from '../../src/cli/commands/load/checked-plan.ts'
import type { LoadLine } from '../../src/cli/commands/load/line.ts'
import { checkLine, type Room } from '../../src/cli/commands/load/refusals.ts'
import { chooseTargets, siteOf } from '../../src/cli/commands/load/site.ts'
import { stagesOfLine } from '../../src/cli/commands/load/translate.ts'
import { localPeerNames, type Plan, withAgents } from '../../src/plan/mod.ts'
import { pacelineArguments } from '../docs/pages.ts'

/** `text`: all after "paceline load". */
export async function planOf(text: string, room?: Room): Promise<Plan> {
  const { options: line } = parseCommandLine(pacelineArguments(`paceline load ${text}`) ?? [], {}) as {
    options: LoadLine
  }
  const { targets, neighbour, agents } = await chooseTargets(line)
  const site = siteOf(line, targets, agents, neighbour)
  checkLine(line, site, room)

  const plan = await checkedPlan(line, site, stagesOfLine(line, site))
  return withAgents(plan, localPeerNames(plan, site.agents))
}

/** The line itself, or the one that its refusal offers. */
export async function workingLine(text: string, room?: Room): Promise<string> {
  try {
    await planOf(text, room)
    return text
  } catch (error) {
    const offered = /^ {2}paceline load (.*)$/m.exec(String(error))?.[1]
    if (offered === undefined) throw new Error(`${text}: ${error}`)
    return offered
  }
}
