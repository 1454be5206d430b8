/** Evidence of whether anything has the name that the user has given a cleanup: a data set, or a run ID. The results join that of all agents. */

import { parentFolderOf } from '../../../work/objects/collections.ts'
import { type AgentCause, causeOf } from '../../../work/results/causes.ts'
import type { CleanupWork, StageResult } from '../../../work/types.ts'
import { dataSetsIn, isDataSet } from '../../stores/data-sets.ts'
import type { StorageAccess } from '../../stores/remote.ts'
import { within } from '../../system/clock.ts'

/** If the storage doesn't answer in this time, the lanes find out why, ms. */
const LOOK_MS = 10_000
const NAMED_MAX = 20

/**
 * Checks whether the data sets that a cleanup names exist, and returns DATA_SET_FOUND or DATA_SET_MISSING for each. A set about which the
 * storage says nothing gets no cause. Call it before the deletes.
 */
export async function lookForDataSets(
  { dataSets = [], store }: CleanupWork,
  access: StorageAccess,
  signal: AbortSignal,
): Promise<AgentCause[]> {
  const causes: AgentCause[] = []
  const missing: string[] = []
  const othersOf = new Map<string, string[]>()
  const look = async (): Promise<void> => {
    // One after the other: a mount that hangs then holds only one of the runtime's threads for files.
    for (const folder of dataSets) {
      const isThere = await isDataSet(folder, access, store).catch(() => null)
      if (isThere === true) causes.push(causeOf('DATA_SET_FOUND', { folder }))
      if (isThere === false) missing.push(folder)
    }
    for (const parent of new Set(missing.map(parentFolderOf))) {
      othersOf.set(parent, await dataSetsIn(parent, access, store).catch(() => []))
    }
  }
  await within(LOOK_MS, look(), signal).catch(() => {})

  const notFound = (folder: string): AgentCause =>
    causeOf('DATA_SET_MISSING', {
      folder,
      others: (othersOf.get(parentFolderOf(folder)) ?? []).slice(0, NAMED_MAX).join(', '),
    })
  return [...causes, ...missing.map(notFound)]
}

/**
 * Returns the cause RUN_FOUND, which confirms the run ID that the user gave, if the cleanup has deleted any object; else null. It is also
 * null if no result folder has that ID and the plan has puts: only finding those confirms it, because the names of prepared objects lack
 * the run's ID.
 */
export function runFoundBy({ leftBehind, putUris }: CleanupWork, { objects }: StageResult): AgentCause | null {
  if (leftBehind?.run === undefined || objects.deleted === 0) return null

  const needsPuts = leftBehind.otherRuns !== undefined && putUris.length > 0
  return needsPuts ? null : causeOf('RUN_FOUND', {})
}
