/** `paceline load`: runs the plan that one line stands for, or refuses the line before anything is written. */

import { launch } from '../../launch/launch.ts'
import { adviceOnDenial, launchInOwnFolder } from '../../launch/own-folder.ts'
import type { Plan } from '../../plan/mod.ts'
import { tellEnd } from '../../session/ending.ts'
import { plural } from '../../shared/format.ts'
import { printJson } from '../../terminal/json.ts'
import { say } from '../../terminal/say.ts'
import { chooseTarget, type Target } from '../own-target.ts'
import { checkedPlan } from './checked-plan.ts'
import { isOnBlocks, type Line, opsIn, type Site } from './line.ts'
import { checkLine } from './refusals.ts'
import { adviceOnLoad, adviceOnMount, announcementOf, linesOnKept } from './sentences.ts'
import { changesWrites, notesOnSecrets } from './settings.ts'
import { roomOf, siteOf, withAgentsCounted } from './site.ts'
import type { Stage } from './stages.ts'
import { stagesOfLine } from './translate.ts'

/** Returns the exit code. */
export async function runLoad(line: Line): Promise<number> {
  // The text of the plan will have what --set and --no-cleanup say.
  const flags = { ...line, endpoint: line.endpoint?.[0] ?? null, set: [], noCleanup: false }
  const mayBeDevice = opsIn(...line.phases).every(isOnBlocks) && !line.target.endsWith('/')
  const chosen = await chooseTarget('load', line.target, flags, mayBeDevice)
  const { command, agents } = await withAgentsCounted(chosen.command)
  const target = { ...chosen, command }

  const site = siteOf(line, target, agents)
  checkLine(line, site)

  const stages = stagesOfLine(line, site)
  const plan = await checkedPlan(line, site, stages)
  if (line.printPlan) return printPlan(plan, line, site)

  checkLine(line, site, await roomOf(line, target))
  for (const note of notesOnSecrets(line)) say(`note: ${note}`)

  const announcement = changesWrites(line) ? undefined : announcementOf(line, target, site, stages)
  return await start(line, target, site, stages, plan.yaml, announcement)
}

function printPlan({ yaml }: Plan, { json, endpoint }: Line, { agents }: Site): number {
  const server = endpoint === null ? '' : ', and needs --endpoint'
  const text = `${yaml}# This plan is for ${plural(agents, 'agent')} (--agents ${agents}, or --hosts)${server}.\n`

  if (json) printJson({ plan: text, agents })
  else process.stdout.write(text)
  return 0
}

async function start(
  line: Line,
  target: Target,
  site: Site,
  stages: readonly Stage[],
  text: string,
  announcement?: string,
): Promise<number> {
  const { kind, place, command } = target
  const rows = new Map(stages.map(({ keys, row }) => [keys.name, row ?? keys.name]))
  const show: typeof tellEnd = (end, runId, started, _, advice = []) =>
    tellEnd(end, runId, started, rows, [
      ...advice,
      ...adviceOnLoad(line, target, end),
      ...adviceOnMount(line, site, end),
    ])

  if (kind === 'device' || line.existing) return await launch(command, { text, announcement, tell: show })
  if (!line.noCleanup) return await launchInOwnFolder(command, text, [place], announcement, { show })

  const tell: typeof tellEnd = (end, runId, started) => {
    const denial = adviceOnDenial(end, [place])
    const hasBegun = (end.summary?.stages.length ?? 0) > 1
    if (end.results === null || end.mayGoOn || !hasBegun) return show(end, runId, started, rows, denial)

    // Without its plan, an end offers no second line that deletes the data.
    const { source: _, ...kept } = end
    show(kept, runId, started, rows, [...denial, ...linesOnKept(line, target, end, end.results.dir, started)])
  }
  return await launch(command, { text, announcement, tell })
}
