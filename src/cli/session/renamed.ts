/** Says that the renames of a lost agent may have left temporary names. Pure. */

import { localPath } from '../../shared/schemes.ts'
import { effectsOf } from '../../work/kinds/effects.ts'
import { putNames } from '../../work/objects/collections.ts'
import { placesOf } from '../../work/objects/glob.ts'
import { commandLine } from './command-lines.ts'
import type { Outcome } from './outcome.ts'
import { lacksReports } from './unreached.ts'

/** Returns a sentence, and the command that finds those names. None if each agent has finished its renames, or the run's folder is gone. */
export function describeRenamed({ is, source: plan, summary, aftermath }: Outcome): string[] {
  if (plan === undefined || summary === null || is === 'goes_on' || aftermath?.isRemoved) return []

  const cutShort = summary.stages.filter(lacksReports).flatMap(({ sequence }) => plan.stages[sequence - 1] ?? [])
  const works = cutShort.flatMap((stage) => summary.agents.map((agent) => stage.workFor(agent, summary.agents)))
  const renames = works.flatMap((work) => effectsOf(work).loads?.ops.filter(({ op }) => op === 'rename') ?? [])
  const folders = [...new Set(renames.flatMap(placesOf).flatMap((uri) => localPath(uri) ?? []))]
  if (folders.length === 0) return []

  return [
    'An agent was lost while it renamed files or folders. Some may keep a temporary name, and only that agent knew the former one. To find them:',
    commandLine(['find', ...folders, '-name', `${putNames(summary, '').runTag}*_renamed_*`]),
  ]
}
