/** A neighbour is a second load of a stage, which only disturbs the main load. Its entries share lanes and a rate of their own. Pure. */

import type { ExecuteWork, WorkloadOp } from '../types.ts'

/** The name of a neighbour's entries, and so of its rows in results. */
export const NEIGHBOUR_NAME = 'neighbour'

/** The default of its `concurrency`. */
export const NEIGHBOUR_LANES = 16

export function isNeighbour({ isNeighbour }: Pick<WorkloadOp, 'isNeighbour'>): boolean {
  return isNeighbour === true
}

/** Returns a workload as if its neighbour weren't there. The positions of its entries may change. */
export function withoutNeighbour(work: ExecuteWork): ExecuteWork {
  return work.ops.some(isNeighbour) ? { ...work, ops: work.ops.filter((op) => !isNeighbour(op)) } : work
}

/** Returns the workload that the neighbour would be by itself, with its lanes and its rate as those of the stage. Null if there is none. */
export function neighbourAlone(work: ExecuteWork): ExecuteWork | null {
  const entries = work.ops.filter(isNeighbour)
  const [first] = entries
  if (first === undefined) return null

  const { jobs, filesPerJob, sharesAsJobs, ...common } = work
  return {
    ...common,
    ops: entries.map(({ rate, isNeighbour, ...entry }) => ({ ...entry, concurrency: null })),
    concurrency: first.concurrency ?? work.concurrency,
    rate: first.rate ?? work.rate,
  }
}

/**
 * Returns the jobs of a lane group in a stage whose main load has `jobs` in each group. Each lane of a neighbour is a job of its own, as in a
 * stage without jobs, so the neighbour stays the same load if the jobs change.
 */
export function jobsOfGroup(
  { ops }: Pick<ExecuteWork, 'ops'>,
  group: { readonly ops: readonly number[]; readonly lanes: number },
  jobs: number,
): number {
  return ops[group.ops[0] ?? -1]?.isNeighbour ? group.lanes : Math.min(jobs, group.lanes)
}

/** Returns the workload with the jobs by which this entry's files are divided: those of `jobsOfGroup`. */
export function withJobsOfEntry(work: ExecuteWork, entry: WorkloadOp): ExecuteWork {
  if (work.jobs === undefined || !isNeighbour(entry)) return work

  const { filesPerJob, ...common } = work
  return { ...common, jobs: entry.concurrency ?? work.concurrency }
}
