/** `paceline load`: runs the plan that one line stands for, or refuses the line before anything is written. */

import type { Plan } from '../../../plan/mod.ts'
import { plural } from '../../../shared/format.ts'
import { adviceOnDenial } from '../../launch/denial-advice.ts'
import { launch, type MadePlan } from '../../launch/launch.ts'
import { launchInOwnFolder } from '../../launch/own-folder.ts'
import { tellEnd } from '../../session/ending.ts'
import { printJson } from '../../terminal/json.ts'
import { say } from '../../terminal/say.ts'
import { adviceOnLoad, adviceOnMount, linesOnDataSet, linesOnKept } from './advice.ts'
import { checkedPlan } from './checked-plan.ts'
import type { LoadLine, Site } from './line.ts'
import { canRun, checkLine } from './refusals.ts'
import { reclaimSpaceOf, roomOf } from './room.ts'
import { announcementOf } from './sentences.ts'
import { changesWrites } from './settings.ts'
import { chooseTargets, siteOf, type Targets } from './site.ts'
import type { TranslatedStage } from './stages.ts'
import { hasTemporaryData, stagesOfLine } from './translate.ts'
import { typedLine } from './typed-line.ts'

/**
 * Runs `paceline load`: checks the line, translates it into a plan, and runs or prints that plan. Returns the exit code. `words`: all
 * arguments after "paceline", which the results keep.
 */
export async function runLoad(line: LoadLine, words: readonly string[]): Promise<number> {
  const { targets, neighbour, agents } = await chooseTargets(line)
  const site = siteOf(line, targets, agents, neighbour)
  checkLine(line, site)

  const stages = stagesOfLine(line, site)
  const plan = await checkedPlan(line, site, stages)
  if (!line.printPlan) {
    const room = await roomOf(line, targets, neighbour)
    const mayHaveMore = !canRun(line, site, room) && (await reclaimSpaceOf([...targets, neighbour]))
    checkLine(line, site, mayHaveMore ? await roomOf(line, targets, neighbour) : room)
  }

  for (const { message } of plan.notices) say(`note: ${message}`)
  if (line.printPlan) return printPlan(plan, line, site)

  const announcement = changesWrites(line) ? undefined : announcementOf(line, targets, site, stages, plan, neighbour)
  const places = [...new Set([...targets, neighbour].map(({ place }) => place))]
  const made = { text: plan.yaml, plan, announcement, line: typedLine(words) }
  return await start(line, targets, places, site, stages, made)
}

function printPlan({ yaml }: Plan, { json, endpoint }: LoadLine, { agents }: Site): number {
  const server = endpoint === null ? '' : ', and needs --endpoint'
  const text = `${yaml}# This plan is for ${plural(agents, 'agent')} (--agents ${agents}, or --hosts)${server}.\n`

  if (json) printJson({ plan: text, agents })
  else process.stdout.write(text)
  return 0
}

/** `places`: where the line has a folder of its own. */
async function start(
  line: LoadLine,
  targets: Targets,
  places: readonly string[],
  site: Site,
  stages: readonly TranslatedStage[],
  made: MadePlan,
): Promise<number> {
  const [{ command: typed }] = targets
  // A plan needs --allow to delete a data set. This flag says the same.
  const command = line.deleteData && typed.allow.length === 0 ? { ...typed, allow: site.uris } : typed
  const show: typeof tellEnd = (end, runId, started, advice = []) =>
    tellEnd(end, runId, started, [
      ...advice,
      ...adviceOnLoad(line, targets, end),
      ...adviceOnMount(line, site, end),
      ...linesOnDataSet(line, targets, stages, end),
    ])

  if (!hasTemporaryData(line, site, stages)) {
    const tell: typeof tellEnd = (end, runId, started) =>
      show({ ...end, commandHandlesData: true }, runId, started, line.data === null ? [] : adviceOnDenial(end, places))
    return await launch(command, { ...made, tell })
  }
  if (!line.noCleanup) return await launchInOwnFolder(command, made, places, { show })

  const tell: typeof tellEnd = (end, runId, started) => {
    const denial = adviceOnDenial(end, places)
    const hasBegun = (end.summary?.stages.length ?? 0) > 1
    if (end.results === null || end.is === 'goes_on' || !hasBegun) return show(end, runId, started, denial)

    // `linesOnKept` has the command that deletes the data.
    const kept = { ...end, commandHandlesData: true }
    show(kept, runId, started, [...denial, ...linesOnKept(line, targets, stages, end, end.results.dir, started)])
  }
  return await launch(command, { ...made, tell })
}
