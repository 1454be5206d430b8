/** Creates the folders of `folder: per_lane` before the start. Their parent lets only one be made at a time, so lanes would start late. */

import { kindOf } from '../../../shared/schemes.ts'
import type { Source } from '../../../work/inventory/sources.ts'
import { laneTag } from '../../../work/objects/collections.ts'
import { namesFolders } from '../../../work/objects/folder-paths.ts'
import { patternsOf } from '../../../work/objects/glob.ts'
import type { ExecuteWork, StageContext } from '../../../work/types.ts'
import { lanesOf } from '../../lanes/assignments.ts'
import { laneLimit } from '../../lanes/lane-limit.ts'
import type { FileStore } from '../../stores/file.ts'
import { openFilesMax } from '../../system/open-files.ts'
import { type ListAccess, openReader } from './listing.ts'

export interface LaneFolder {
  readonly base: string
  readonly dir: string
}

/**
 * Returns the folders on file systems that this agent's lanes will put into with `folder: per_lane`, named as in lanes/load/picker.ts, so
 * that they can be created beforehand. Empty if an op of the stage works on listed folders, or if the agent comes back during the load,
 * when the storage may be down.
 */
export function laneFoldersOf(work: ExecuteWork, context: StageContext, sources: readonly Source[]): LaneFolder[] {
  if (context.lateByMs !== undefined || !work.ops.some(({ hasLaneFolders }) => hasLaneFolders)) return []
  // Another agent may still be listing, and must not take them for folders that existed before the stage.
  if (work.ops.some(namesFolders)) return []

  const lanes = lanesOf(work, context, laneLimit(work, undefined, openFilesMax(), context.agents.length).most)
  return work.ops.flatMap((op, position) => {
    if (op.hasLaneFolders !== true || sources[position]?.kind !== 'fresh') return []

    const places = patternsOf(op).filter(({ folder }) => kindOf(folder) === 'files')
    const numbers = lanes.flatMap(({ ops }, lane) => (ops.includes(position) ? lane * work.ops.length + position : []))
    return places.flatMap(({ folder, prefix }) =>
      numbers.map((number) => ({ base: folder, dir: `${prefix}${laneTag(context, number)}d/` })),
    )
  })
}

/** Creates the lanes' folders, and blocks the thread meanwhile. It stops at the first error, without throwing. */
export async function makeLaneFolders(folders: readonly LaneFolder[], access: ListAccess): Promise<void> {
  using reader = await openReader(access)
  try {
    for (const { base, dir } of folders) {
      const store = reader.open(base) as FileStore
      reader.blockUntilLeased()
      store.makeFolder(dir)
      reader.beat()
    }
  } catch {
    // A lane that misses its folder creates it. If that fails too, it is an error of the load, to which the plan's limits apply.
  }
}
