/** The most lanes that an agent can have on files, on any host. */

import { formatCount } from '../../shared/format.ts'
import { supports } from '../../shared/schemes.ts'
import { DEPTH_MAX, LANES_MAX } from '../limits.ts'
import { OPERATIONS } from '../operations.ts'
import type { ExecuteWork } from '../types.ts'
import type { LaneWork } from './lane-plan.ts'
import { isWorkload, urisOf } from './lane-plan.ts'

export interface LaneLimit {
  readonly most: number
  /** A clause that names the limit. */
  readonly reason: string
}

/**
 * Returns the most lanes that an agent can have on files on any host, in all lane groups together. It is higher if they only read and write
 * blocks with direct I/O.
 */
export function fileLanesLimit(isDirectBlocks: boolean): LaneLimit {
  if (isDirectBlocks) {
    return { most: DEPTH_MAX, reason: `an agent keeps at most ${formatCount(DEPTH_MAX)} direct blocks in flight` }
  }
  const ofBlocks = `${formatCount(DEPTH_MAX)} if it only reads and writes direct blocks`
  return { most: LANES_MAX, reason: `an agent has at most ${formatCount(LANES_MAX)} lanes on files, or ${ofBlocks}` }
}

/**
 * Returns why a workload can't have the `wanted` lanes within a limit; null if it can. A search and a setup take the lanes that they get:
 * the search names the limit in its answer, and the setup measures nothing.
 */
export function lanesFault({ mayOverload }: ExecuteWork, wanted: number, { most, reason }: LaneLimit): string | null {
  if (wanted <= most || mayOverload === true) return null

  const advice = `Lower concurrency or depth to ${formatCount(most)} lanes in all, and add agents for more`
  return `the workload needs ${formatCount(wanted)} lanes, but ${reason}. ${advice}`
}

/** Tells whether a workload only reads and writes blocks with direct I/O. False for a replay, or at the pace of accelerators. */
export function hasOnlyDirectBlocks(work: LaneWork): boolean {
  if (!isWorkload(work) || work.loggedOps != null || work.pace !== undefined) return false
  return work.ops.every(({ op }) => OPERATIONS[op].isOnBlocks) && urisOf(work).every((uri) => supports(uri, 'direct'))
}
