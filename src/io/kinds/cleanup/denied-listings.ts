/**
 * The usual rights on a bucket don't include the listings of uploads and versions. Such a denial only matters if the run may have left
 * something that they would show.
 */

import type { CleanupWork, StageContext } from '../../../work/types.ts'
import { probeName } from '../../engine/targets/retention.ts'
import { DeniedListing } from '../../stores/http/listing.ts'
import type { Store } from '../../stores/types.ts'

/**
 * Tells whether unfinished uploads may be left after `error`, which is why they couldn't be listed or aborted. False only if the listing
 * was denied and the run can't have left an upload open.
 */
export function mayHideUploads(error: unknown, store: Store, work: CleanupWork, context: StageContext): boolean {
  if (!(error instanceof DeniedListing) || store.hasOpenUploads === true) return true
  if (work.uploadsBy === undefined) return false

  return work.uploadsBy === 'an earlier run' || hasLostProcess(context)
}

/**
 * Tells whether old versions may be left after `error`, which is why they couldn't be listed or deleted. False only if the listing was
 * denied and a probe shows that the bucket keeps no versions.
 */
export async function mayHideVersions(error: unknown, store: Store, context: StageContext): Promise<boolean> {
  if (!(error instanceof DeniedListing)) return true

  const isUnversioned = await store.isUnversioned?.(probeName(context)).catch(() => false)
  return isUnversioned !== true
}

/** Tells whether the plan has lost a process. Only that process knew its open uploads, and the names of all its puts. */
export function hasLostProcess(context: StageContext): boolean {
  const { gone = [], incarnation = 0, incarnations = {}, attempts, makeUp } = context
  const hasSuccessor = [incarnation, ...Object.values(incarnations)].some((number) => number > 0)
  return gone.length > 0 || hasSuccessor || attempts !== undefined || makeUp !== undefined
}
