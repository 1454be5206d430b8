/** A lane that chooses blocks of more files than it keeps open measures the opens too. Pure. */

import type { Job } from '../../lanes/jobs.ts'
import { isOwnOp } from '../../lanes/lane-plan.ts'
import { blockOf } from '../../shared/objects/amounts.ts'
import { type AgentCause, causeOf } from '../../shared/results/causes.ts'
import { kindOf } from '../../shared/schemes.ts'
import type { ExecuteWork, WorkloadOp } from '../../shared/types.ts'
import { objectsIn } from './supply.ts'

/** In other orders, a lane finishes one file before it opens the next. */
function jumpsBetweenFiles(op: WorkloadOp): boolean {
  return blockOf(op) > 0 && (op.order ?? 'random') === 'random' && op.uris.some((uri) => kindOf(uri) === 'files')
}

export function reopenNotes(
  { context, sources, listings, kept, lanes }: Pick<Job, 'lanes' | 'context' | 'sources' | 'listings' | 'kept'>,
  { ops, shift, jobs, sharing }: ExecuteWork,
): AgentCause[] {
  // With a shift, each lane stays within its own stretch of the files. A job always does.
  const ofLanes = shift === undefined ? kept.files : kept.files * lanes
  const ofJobs = kept.filesOfJobs * (sharing === 'isolated' ? 1 : context.agents.length)
  const filesMax = jobs === undefined ? ofLanes : ofJobs
  const hasTooMany = ops.some(
    (op, at) => isOwnOp(op, context) && jumpsBetweenFiles(op) && objectsIn(sources[at], listings) > filesMax,
  )
  if (!hasTooMany) return []

  const why =
    jobs === undefined
      ? `each lane keeps only ${kept.files} open. Use fewer, larger files`
      : `an agent's jobs keep only ${kept.filesOfJobs} open. Raise ulimit -n, or use fewer, larger files`
  return [causeOf('OTHER_LIMIT', { text: `The times of blocks may include opening their files, because ${why}` })]
}
