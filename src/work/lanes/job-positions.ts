/** Divides lanes among jobs. A job is a group of lanes with its own files and one position, as in fio. Pure. */

import { isRemote } from '../../shared/uri.ts'
import { allBelow } from '../objects/selection.ts'
import { stretchOf } from '../objects/shares.ts'
import { OPERATIONS } from '../operations.ts'
import type { WorkloadOp } from '../types.ts'

/** A lane's job. In a stage without jobs, each lane counts as one. */
export interface JobPosition {
  /** Among the jobs that perform the same entries. */
  readonly index: number
  readonly count: number
  /** The job's lanes. They follow each other. */
  readonly depth: number
  /** This lane among them. */
  readonly lane: number
}

/** Divides lanes evenly among jobs, and returns each lane's position in its job. 8 lanes give 3 jobs the depths 3, 3 and 2. */
export function jobPositions(lanes: number, jobs = lanes): JobPosition[] {
  const count = Math.min(jobs, lanes)

  return Array.from({ length: count }, (_, index) => {
    const depth = stretchOf(allBelow(lanes), index, count, false).count
    return Array.from({ length: depth }, (_, lane) => ({ index, count, depth, lane }))
  }).flat()
}

/** Why a stage with this entry can't have jobs; null if it can. */
export function jobsFault(entry: Pick<WorkloadOp, 'op' | 'uris' | 'concurrency' | 'rate'>): string | null {
  const { op, uris, concurrency, rate } = entry
  if (!OPERATIONS[op].isOnBlocks) return `jobs only read and write blocks, but the workload has ${op}`
  if (uris.some(isRemote)) return 'jobs need files or a raw device, but the workload uses object storage'
  if (concurrency !== null && rate === undefined) return `jobs can't keep the concurrency of the ${op} entry`
  return null
}
