/** Decides whether each lane on files gets a filler: a thread that makes its next contents meanwhile (native/filler.h). Pure. */

import { kindOf } from '../../shared/schemes.ts'
import { meanBytes } from '../objects/amounts.ts'
import { transferOf } from '../operations.ts'
import type { StageContext } from '../types.ts'
import type { LaneWork } from './lane-plan.ts'
import { isWorkload, mostLanes, urisOf } from './lane-plan.ts'

/** More lanes keep the storage busy while some of them make contents. */
const LANES_MAX = 8
/** As `PAGES_MIN` in native/filler.c. */
const BYTES_MIN = 256 * 1024

/**
 * Tells whether each lane on files gets a filler: a thread that makes the contents of its next write meanwhile. Each lane and each filler
 * needs a CPU: on a host with 16, one agent gets fillers for up to 8 lanes, and each of two for up to 4.
 */
export function getsFillers(
  work: LaneWork,
  { agentsOnHost = 1 }: Pick<StageContext, 'agentsOnHost'>,
  cpus: number,
): boolean {
  return mayGetFillers(work) && 2 * mostLanes(work) * agentsOnHost <= cpus
}

/** Tells whether `getsFillers` is true on a host with enough CPUs: a few lanes write large blocks or objects to files. */
export function mayGetFillers(work: LaneWork): boolean {
  const isOnFiles = urisOf(work).some((uri) => kindOf(uri) === 'files')
  return isOnFiles && mostLanes(work) <= LANES_MAX && sizesOfWrites(work).some((bytes) => bytes >= BYTES_MIN)
}

/** A put without a size, as in a replay, may have any. */
function sizesOfWrites(work: LaneWork): number[] {
  const isCleanup = 'putUris' in work
  if (isCleanup) return []
  if (!isWorkload(work)) return [...work.objects, ...work.trees].map(meanBytes)

  return work.ops
    .filter(({ op }) => transferOf(op) === 'put')
    .map(
      ({ blockBytes, callBytes, size }) =>
        blockBytes ?? callBytes ?? (size === null ? Number.POSITIVE_INFINITY : meanBytes({ size })),
    )
}
