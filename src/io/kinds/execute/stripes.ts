/** A load on a shared file may measure only one target of a parallel file system. */

import { fileSystemKind } from '../../../shared/file-systems.ts'
import { localPath } from '../../../shared/schemes.ts'
import { resolvePath } from '../../../shared/system/paths.ts'
import { blockOf } from '../../../work/objects/amounts.ts'
import { placesOf } from '../../../work/objects/glob.ts'
import { type AgentCause, causeOf } from '../../../work/results/causes.ts'
import type { ExecuteWork } from '../../../work/types.ts'
import type { Job } from '../../lanes/jobs.ts'
import { mountOf } from '../../stores/mounts.ts'
import { objectsIn } from './supply.ts'

/**
 * Returns a warning if a shared load uses too few files on a parallel file system that puts each file on one target by default: if the
 * lanes of one agent share a single file, or if there are fewer files than agents.
 */
export function stripeNotes(
  { context, sources, listings }: Pick<Job, 'context' | 'sources' | 'listings'>,
  work: ExecuteWork,
): AgentCause[] {
  const hasOwnFiles = work.sharing === 'isolated' || listings.some(({ isDealt }) => isDealt)
  const isShared = context.agents.length > 1 ? !hasOwnFiles : work.concurrency > 1
  if (!isShared) return []

  const filesMin = Math.max(2, context.agents.length)
  const onFewFiles = work.ops.filter((op, at) => blockOf(op) > 0 && objectsIn(sources[at], listings) < filesMin)
  const folder = onFewFiles
    .flatMap(placesOf)
    .flatMap((uri) => localPath(uri) ?? [])
    .find((path) => fileSystemKind(mountOf(resolvePath(path))?.fileSystem ?? '').hasOneStripe)

  return folder === undefined ? [] : [causeOf('ONE_STRIPE', { folder })]
}
