/** The files that a workload opens: how many descriptors its jobs need, and a note if it has to open files again and again. Pure. */

import { sum } from '../../../shared/numbers.ts'
import { kindOf } from '../../../shared/schemes.ts'
import { isOwnOp, laneGroups } from '../../../work/lanes/lane-plan.ts'
import { jobsOfGroup } from '../../../work/lanes/neighbour.ts'
import { blockOf } from '../../../work/objects/amounts.ts'
import { type AgentCause, causeOf } from '../../../work/results/causes.ts'
import type { ExecuteWork, WorkloadOp } from '../../../work/types.ts'
import type { Job, LoadObjects } from '../../lanes/jobs.ts'
import type { AgentJobs } from '../../lanes/lane-limit.ts'
import { countJobs } from '../../lanes/load/workload-load.ts'
import { objectsIn } from './supply.ts'

/**
 * Counts this agent's jobs (sets of lanes that share their own files and one position), and the file descriptors that they need to keep all
 * their files open. Undefined for a workload without `jobs`.
 */
export function jobsOfAgent(load: LoadObjects, work: ExecuteWork): AgentJobs | undefined {
  const perGroup = countJobs({ ...load, lanes: 1 }, work)
  if (perGroup === undefined) return undefined

  const handlesOf = (position: number, jobs: number): number => {
    const files = objectsIn(load.sources[position], load.listings)
    const { skew, order, blocks } = work.ops[position] ?? {}
    const usesAllFiles = skew !== undefined || order === 'interleaved' || blocks !== undefined
    // Otherwise jobs only share the files at the ends of their stretches.
    return usesAllFiles ? jobs * files : jobs + files
  }

  const groups = laneGroups(work, load.context).map((group) => ({
    ops: group.ops,
    jobs: jobsOfGroup(work, group, perGroup),
  }))
  return {
    perGroup,
    most: Math.max(1, ...groups.map(({ jobs }) => jobs)),
    all: sum(groups, ({ jobs }) => jobs),
    handles: sum(groups, ({ ops, jobs }) => sum(ops, (position) => handlesOf(position, jobs))),
  }
}

/** In other orders, a lane finishes one file before it opens the next. */
function jumpsBetweenFiles(op: WorkloadOp): boolean {
  return blockOf(op) > 0 && (op.order ?? 'random') === 'random' && op.uris.some((uri) => kindOf(uri) === 'files')
}

/** Returns a warning if lanes choose random blocks of more files than they keep open, because their latencies then include the opens. */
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
