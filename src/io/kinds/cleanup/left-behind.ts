/** Deletes the data of an earlier run whose names only its result folder knows. */

import type { PlanRuntime } from '../../engine/runtime.ts'
import { patienceOf } from '../../shared/progress.ts'
import type { Removed } from '../../shared/results/result.ts'
import type { CleanupWork } from '../../shared/types.ts'
import { removeFolders } from '../consistency/stage-folder.ts'
import { filesIn } from '../fio/new-files.ts'
import { FileRemoval, foldersBetween } from '../fio/removal.ts'
import type { LeftBehind } from './data.ts'

export async function removeLeftBehind(
  work: CleanupWork,
  agent: string,
  runtime: PlanRuntime,
  signal: AbortSignal,
): Promise<Removed[]> {
  if (work.leftBehind === undefined) return []

  const { folders, files, ...storage } = work.leftBehind
  const patience = patienceOf(work)
  const own =
    storage.bases.length === 0 ? [] : folders.map((folder) => ({ ...storage, folder, opTimeoutMs: patience.silenceMs }))
  const removal = new FileRemoval(runtime.containment, runtime.lease, { ...patience, signal })
  const parents = files.map(({ folder }) => folder)

  return [
    await removeFolders(own, runtime, signal),
    await removal.watched(parents, async () => ({ failure: await removeFiles(files, agent, removal) })),
  ]
}

/** Each agent deletes all that it reaches, because the hosts may have other agents now. Returns why something is left. */
async function removeFiles(
  groups: LeftBehind['files'],
  agent: string,
  removal: FileRemoval,
): Promise<string | undefined> {
  let failure: string | undefined
  for (const group of groups) {
    const files = await removal.reached(group)
    const why = await removal.remove(files, foldersBetween(group.folder, files), group.madeBefore)
    failure ??= why
  }
  if (failure !== undefined) return failure

  for (const file of groups.filter((group) => group.agent === agent).flatMap(filesIn)) {
    if ((await removal.look(file)) === null) continue
    return `${file} stays: its folder isn't the one that the run used, or isn't allowed. Use the hosts, mounts and --allow of that run`
  }
  return undefined
}
