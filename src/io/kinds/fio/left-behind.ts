/** Deletes the files that fio has created in an earlier run. */

import type { LeftBehind } from '../../../work/kinds/table.ts'
import { patienceOf } from '../../../work/progress.ts'
import type { RemoveLeft } from '../../engine/plan/runtime.ts'
import { filesIn } from './new-files.ts'
import { FileRemoval, foldersBetween } from './removal.ts'

/** Deletes the files that fio has created in an earlier run. Returns their number, and why any are left. */
export const removeLeftFiles: RemoveLeft = ({ files, fileEnds = [] }, { work, agent, runtime, signal }) => {
  const ends = new Map(fileEnds.map(({ folder, end }) => [folder, end]))
  const removal = new FileRemoval(runtime, { ...patienceOf(work), signal }, ends)
  const parents = files.map(({ folder }) => folder)
  return removal.watched(parents, async () => ({ failure: await removeFiles(files, agent, removal) }))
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
    const why = await removal.remove(files, foldersBetween(group.folder, files), group)
    failure ??= why
  }
  if (failure !== undefined) return failure

  for (const file of groups.filter((group) => group.agent === agent).flatMap(filesIn)) {
    if ((await removal.look(file)) === null) continue
    return `${file} stays: its folder isn't the one that the run used, or isn't allowed. Use the hosts, mounts and --allow of that run`
  }
  return undefined
}
