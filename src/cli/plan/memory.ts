/** Estimates the memory that an agent needs for a stage. Measured and rounded up. Pure. */

import { isRemote, type StageWork } from '../../io/mod.ts'

const MIB = 1024 * 1024

/** A node without a stage. */
const idleBytes = 110 * MIB
/** The thread that plans, and the buffer and rows of each lane on files. */
const plannerBytes = 40 * MIB
const threadBytes = 2.25 * MIB
/** S3 lanes share about two busy threads, whose responses wait for garbage collection. */
const sharedThreadsBytes = 128 * MIB
/** Buffer and statistics of an S3 lane. */
const sharedLaneBytes = 3 * MIB
/** The engine starts at most this many lanes for files. */
const fileLanesMax = 2048

export function memoryOf(work: StageWork): number {
  if (!('concurrency' in work)) return idleBytes
  const lanes = work.concurrency
  const isShared = urisOf(work).some(isRemote)
  const perLane = isShared
    ? sharedThreadsBytes + lanes * sharedLaneBytes
    : plannerBytes + Math.min(lanes, fileLanesMax) * threadBytes
  return idleBytes + perLane
}

function urisOf(work: StageWork): readonly string[] {
  if ('ops' in work) return work.ops.flatMap(({ uris }) => uris)
  return 'trees' in work ? [...work.objects, ...work.trees].flatMap(({ baseUris }) => baseUris) : []
}
