/** Reads from a result folder the names that a run's stages have chosen themselves, such as fio's files, so that a cleanup can delete them. */

import type { Topic } from '../../work/channel/topic.ts'
import { isLayout } from '../../work/kinds/fio/effects.ts'
import { endsByFolder } from '../../work/kinds/fio/ends.ts'
import { fileEndsTopic, hasGap, isTold, newFilesTopic } from '../../work/kinds/fio/topic.ts'
import type { LeftBehind } from '../../work/kinds/table.ts'
import { say } from '../terminal/say.ts'
import type { EarlierRun } from './earlier-runs.ts'
import { foldersOf, leavesOf } from './own-data.ts'

const NO_NAMES: LeftBehind = { folders: [], files: [] }

/** Returns the folders and files that the run's stages have named themselves, such as those of fio. */
export function createdNamesOf(run: EarlierRun): LeftBehind {
  const { plan, summary, start, past } = run
  const { stages } = plan
  if (start.id === undefined || stages.every((stage) => leavesOf(stage, null) === undefined)) return NO_NAMES

  // Without an agreed end, the agents may have come further than the folder knows.
  const begun = summary.status === 'aborted' && !summary.unilateral ? stages.slice(0, summary.stages.length) : stages
  const folders = begun.flatMap((stage) => foldersOf(stage, { summary, planId: start.id }))
  const untold = untoldPlacesOf(run)
  return { folders, ...filesOfFio(past), ...(untold.length > 0 && { untold }) }
}

/** Returns the places of the fio jobs that may have created files which no note names, in any attempt of the run. */
function untoldPlacesOf({ plan, summary, past }: EarlierRun): string[] {
  const { agents, stages } = summary
  const notes = statesIn(past, newFilesTopic)

  // The run may have ended in a layout, before an agent had left a report or a note.
  const last = (past.releases.at(-1)?.line.sequence ?? 0) + 1
  const reporters = stages[last - 1]?.agents.filter(({ partial }) => !partial).map(({ name }) => name) ?? []
  const silent = agents.filter((agent) => !reporters.includes(agent) && !isTold(notes, agent, last))

  const places = plan.stages.flatMap((stage) => {
    const { position } = stage
    const untold = agents.filter(
      (agent) => (position === last && silent.includes(agent)) || hasGap(notes, agent, position),
    )
    const layouts = untold.map((agent) => stage.workFor(agent, agents)).filter(isLayout)
    return layouts.flatMap((work) => leavesOf(stage, summary)?.places(work) ?? [])
  })
  return [...new Set(places)]
}

function statesIn<Message>({ states }: EarlierRun['past'], { name, schema }: Topic<Message>): Message[] {
  return states.flatMap(({ topic, message }) => (topic === name ? [schema.parse(message)] : []))
}

/** Returns the files that fio jobs have created, from the notes that the agents have left. */
function filesOfFio(past: EarlierRun['past']): Pick<LeftBehind, 'files' | 'fileEnds'> {
  const notes = statesIn(past, newFilesTopic).filter(({ groups }) => groups.length > 0)
  const cut = notes.find(({ isCut }) => isCut)
  if (cut !== undefined)
    say(
      `warning: fio created more files than the results can name, so some will stay. Look into ${cut.groups[0]?.folder}`,
    )

  // Agents may share a file, and each may have created it again.
  const all = notes.flatMap(({ agent, groups, lives = [] }) =>
    groups.map((group) => ({ ...group, agent, lives: [...lives] })),
  )
  const files = [...Map.groupBy(all, ({ identity }) => identity).values()].flatMap((groups) => {
    const newestAt = Math.max(...groups.map((group) => group.newestAt ?? Number.POSITIVE_INFINITY))
    return groups.map(({ newestAt: _, ...group }) => (Number.isFinite(newestAt) ? { ...group, newestAt } : group))
  })
  const fileEnds = [...endsByFolder(statesIn(past, fileEndsTopic))].map(([folder, end]) => ({ folder, end }))
  return files.length === 0 ? { files } : { files, fileEnds }
}
