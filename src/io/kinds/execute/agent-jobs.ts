/** Counts the jobs of one agent, and the files that they open. Pure. */

import type { Job } from '../../lanes/jobs.ts'
import type { AgentJobs } from '../../lanes/lane-limit.ts'
import { laneGroups } from '../../lanes/lane-plan.ts'
import { countJobs } from '../../lanes/load/workload-load.ts'
import { total } from '../../shared/total.ts'
import type { ExecuteWork } from '../../shared/types.ts'
import { objectsIn } from './supply.ts'

/** Undefined for a workload without jobs. */
export function jobsOfAgent(
  load: Pick<Job, 'context' | 'sources' | 'listings'>,
  work: ExecuteWork,
): AgentJobs | undefined {
  const perGroup = countJobs({ ...load, lanes: 1 }, work)
  if (perGroup === undefined) return undefined

  const handlesOf = (position: number, jobs: number): number => {
    const files = objectsIn(load.sources[position], load.listings)
    const { skew, order, blocks } = work.ops[position] ?? {}
    const usesAllFiles = skew !== undefined || order === 'interleaved' || blocks !== undefined
    // Otherwise jobs only share the files at the ends of their stretches.
    return usesAllFiles ? jobs * files : jobs + files
  }

  const groups = laneGroups(work, load.context).map(({ ops, lanes }) => ({ ops, jobs: Math.min(perGroup, lanes) }))
  return {
    perGroup,
    all: total(groups, ({ jobs }) => jobs),
    handles: total(groups, ({ ops, jobs }) => total(ops, (position) => handlesOf(position, jobs))),
  }
}
