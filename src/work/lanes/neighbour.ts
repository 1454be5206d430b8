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
