/** Finds out what a workload adds to its file systems, for `SpaceWatch`. */

import { stat } from 'node:fs/promises'
import { sum } from '../../../shared/numbers.ts'
import { localPath } from '../../../shared/schemes.ts'
import type { Source } from '../../../work/inventory/sources.ts'
import { growthOf } from '../../../work/lanes/growth.ts'
import { isOnRawDevice } from '../../../work/objects/raw-devices.ts'
import { OPERATIONS } from '../../../work/operations.ts'
import type { ExecuteWork } from '../../../work/types.ts'
import type { Writes } from '../../engine/arming/space-watch.ts'
import { growthOfLog } from '../../engine/tasks/log-growth.ts'
import { inOwnThread } from '../../engine/tasks/run-task.ts'
import type { LoadFiles } from '../../lanes/jobs.ts'
import { within } from '../../system/clock.ts'
import { type Sample, samplesIn } from './load-path.ts'

/** This many files stand for all of a set or a listing. */
const SAMPLES = 16
/** If a look at them takes longer, their holes count as unlimited, ms. */
const LOOK_MS = 10_000
const SECTOR_BYTES = 512

/** Returns what a workload's puts, mkdirs and writes into sparse files add, or those of its log. */
export async function writesOf(work: ExecuteWork, load: LoadFiles): Promise<Writes> {
  const { logPart, context, sources } = load
  if (logPart?.copies !== undefined) return { growths: logPart.copies.growths }
  if (logPart !== null) {
    const growths = growthOfLog(logPart, context, work.concurrency, false)
    const watched = { what: 'The check of free space', uris: growths.map(({ uri }) => uri), ms: work.silenceMs }
    return {
      growths,
      exactly: (signal) => inOwnThread({ ...watched, signal }, 'growthOfLog', logPart, context, work.concurrency, true),
    }
  }

  const holes: number[] = []
  for (const [position, op] of work.ops.entries()) {
    const mayFillHoles = OPERATIONS[op.op].does === 'rewrite' && !isOnRawDevice(op)
    holes.push(mayFillHoles ? await holesIn(sources[position], work, load) : 0)
  }
  return { growths: growthOf(work, context, holes) }
}

/** Estimates the bytes of an entry's files that have no space yet. Files that a prepare has written have none. */
async function holesIn(source: Source | undefined, work: ExecuteWork, load: LoadFiles): Promise<number> {
  if (source?.kind !== 'objects') return 0

  const prepared = source.prepared.filter(({ set }) => set.isSparse === true)
  const looks = samplesIn({ ...source, prepared }, work, load, SAMPLES).map(holesOf)
  return await within(LOOK_MS, Promise.all(looks)).then(sum, () => Number.POSITIVE_INFINITY)
}

/** The holes of the files that a sample stands for. */
async function holesOf({ uri, bytes, standsFor }: Sample): Promise<number> {
  const file = localPath(uri)
  if (file === null) return 0

  // Another agent may still be preparing it.
  const { size, blocks } = await stat(file).catch(() => ({ size: 0, blocks: 0 }))
  return standsFor * Math.max(0, Math.max(size, bytes) - blocks * SECTOR_BYTES)
}
