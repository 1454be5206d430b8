/** Reads the plan of a line, with its `--set`. */

import { isBelow } from '../../../plan/language/storage.ts'
import { localPeerNames, NO_FILE, type Plan, PlanError, planOfText, withAgents } from '../../../plan/mod.ts'
import { usageError } from '../../../shared/errors.ts'
import { localPath } from '../../../shared/schemes.ts'
import { changesNothing, type LoadLine, opsIn, type Site } from './line.ts'
import { checkNoOverrides } from './overrides.ts'
import { settingsOf } from './settings.ts'
import type { TranslatedStage } from './stages.ts'
import { planOfLine } from './translate.ts'

/**
 * Builds and parses the plan of a `paceline load` line, with its `--set` applied, and checks that it stays in its own folders. Throws
 * PacelineError USAGE instead of a PlanError, because line numbers in a plan that nobody has seen would be no help.
 */
export async function checkedPlan(line: LoadLine, site: Site, stages: readonly TranslatedStage[]): Promise<Plan> {
  const text = planOfLine(line, site, stages)
  try {
    const plan = await planOfText(text, NO_FILE, line.noCleanup ? ['cleanup'] : [], null, settingsOf(line, stages))
    const names = localPeerNames(plan, site.agents)
    checkPlaces(withAgents(plan, names), names, line, site)
    checkNoOverrides(line, stages, text)
    const notes = new Set(plan.notices.map(({ message }) => asTyped(message)))
    return { ...plan, notices: [...notes].map((message) => ({ message })) }
  } catch (error) {
    if (!(error instanceof PlanError)) throw error
    throw usageError(asTyped(error.problems[0]?.message ?? error.message))
  }
}

/** Without the start that `settingsOf` has given a key. */
function asTyped(sentence: string): string {
  return sentence.replaceAll(/stages\."[^"]*"\.((workload|ensure_objects)\.\d+\.)?/g, '')
}

/** Whatever `--set` changes, the line stays in its folder, and one that only reads existing data writes nothing. */
function checkPlaces(plan: Plan, agents: readonly string[], line: LoadLine, site: Site): void {
  const { kind } = site
  const uris = [...site.uris, ...(site.neighbour?.uris ?? [])]
  const isReadOnly = (line.existing || kind === 'device') && opsIn(...line.phases).every(changesNothing)
  const plain = (uri: string): string => localPath(uri) ?? uri
  const advice = 'For that, give the output of --print-plan to "paceline run"'

  for (const { uri, writes } of plan.alike(agents).flatMap(([agent = '']) => plan.placesFor(agent))) {
    if (writes && isReadOnly) throw usageError(`--set would let this line write to ${uri}. ${advice}`)

    const isInside = uris.some((own) => isBelow(plain(uri), plain(own))) && !uri.includes('/../')
    if (!isInside) throw usageError(`--set would let this line use ${uri}, outside its own folder. ${advice}`)
  }

  const works = line.existing ? plan.stages.map((stage) => stage.workFor(agents[0] ?? '', agents)) : []
  for (const work of works.filter((one) => 'ops' in one)) {
    const mayWrite = kind === 'device' || work.onlyOwnFiles === true
    const other = work.ops.find(({ op }) => !changesNothing(op) && !(op === 'write' && mayWrite))
    if (other !== undefined) throw usageError(`--set would let this line ${other.op} any existing file. ${advice}`)
  }
}
