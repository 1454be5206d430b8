/**
 * A replay on a path uses direct I/O, unless its log has reads that can't. Only an agent can know that, because a log doesn't say whether a
 * get has read its whole file.
 */

import { stat } from 'node:fs/promises'
import { localPath } from '../../../shared/schemes.ts'
import { OPS } from '../../../work/operations.ts'
import { type NotDirect, whyNotDirect } from '../../../work/paths.ts'
import { limitsOfUnmeasuredWork, patienceOf } from '../../../work/progress.ts'
import type { ExecuteWork } from '../../../work/types.ts'
import { forEachInSlices } from '../../engine/listings/listing.ts'
import type { LogPart, ReplayLog } from '../../lanes/jobs.ts'
import { ListedNames } from '../../lanes/load/parts.ts'
import { whileAnswering } from '../../system/answering.ts'
import { fsPath } from '../../system/names.ts'

/** Files whose sizes are looked up at once. */
const LOOKS_AT_ONCE = 64

/**
 * Returns why an agent's part of a replay must go through the page cache. Null if it needn't, or if its target isn't written as a path.
 * Throws IoError LANE_LOST if the mount hangs.
 */
export async function whyLogIsBuffered(
  part: LogPart,
  work: ExecuteWork,
  signal: AbortSignal,
): Promise<NotDirect | null> {
  const { target = null, directUnit: unit } = work.loggedOps ?? {}
  if (target === null || unit === undefined) return null

  const path = localPath(target) ?? target
  if (unit === 0) return whyNotDirect(path, unit, [])

  const { partial, smallest } = await oddReadsIn(part, unit)
  const odd = partial ?? (await firstPartialRead(part.log, smallest, work, signal))
  return whyNotDirect(path, unit, odd === undefined ? [] : [odd])
}

/**
 * Finds the gets whose sizes aren't multiples of `unit`. `partial`: the size of one that reads a part of what the log has put. `smallest`:
 * for each name, the size of the smallest one that reads a file from before the replay; 0 if there is none.
 */
async function oddReadsIn({ log, own }: LogPart, unit: number) {
  const [ops, nameOf, sizes] = [new Uint8Array(log.ops), new Uint32Array(log.nameOf), new Float64Array(log.bytes)]
  const putBytes = new Float64Array(log.names.count).fill(-1)
  const smallest = new Float64Array(log.names.count)
  let partial: number | undefined

  await forEachInSlices(new Uint32Array(own), (at) => {
    const [op, name, bytes] = [OPS[ops[at] ?? 0], nameOf[at] ?? 0, sizes[at] ?? 0]
    if (op === 'put') putBytes[name] = bytes
    if (op !== 'get' || bytes % unit === 0) return

    const size = putBytes[name] ?? -1
    if (size < 0) smallest[name] = Math.min(bytes, smallest[name] || bytes)
    else if (bytes < size) partial ??= bytes
  })
  return { partial, smallest }
}

/** Returns the first of these sizes whose file is larger. Undefined if they all read whole files, which direct I/O can do at any size. */
function firstPartialRead(
  log: ReplayLog,
  smallest: Float64Array,
  work: ExecuteWork,
  signal: AbortSignal,
): Promise<number | undefined> {
  const pathOf = pathsIn(log)
  let next = 0
  let partial: number | undefined

  const look = async (stop: AbortSignal): Promise<void> => {
    while (next < smallest.length && partial === undefined && !stop.aborted) {
      const name = next++
      const bytes = smallest[name] ?? 0
      // A get of a missing file fails in either mode, and the replay reports that.
      const file = bytes === 0 ? null : await stat(fsPath(pathOf(name))).catch(() => null)
      if (file !== null && file.size > bytes) partial ??= bytes
    }
  }

  const { silenceMs: ms, longCallMs: stillMs } = patienceOf(limitsOfUnmeasuredWork(work))
  const watched = {
    what: "Looking up the log's files",
    uris: log.names.bases,
    ms,
    stillMs,
    progress: () => next,
    signal,
  }
  return whileAnswering(watched, async (stop) => {
    await Promise.all(Array.from({ length: LOOKS_AT_ONCE }, () => look(stop)))
    return partial
  })
}

/** Returns the log with file:// in the URIs of its folders. */
export function asBuffered(log: ReplayLog): ReplayLog {
  return { ...log, names: { ...log.names, bases: log.names.bases.map((base) => `file://${localPath(base)}`) } }
}

/** Returns the path of each file that an agent gets in its part of a replay, once. */
export function* filesRead({ log, own }: LogPart): Iterable<string> {
  const [ops, nameOf, pathOf] = [new Uint8Array(log.ops), new Uint32Array(log.nameOf), pathsIn(log)]
  const isSeen = new Uint8Array(log.names.count)

  for (const at of new Uint32Array(own)) {
    const name = nameOf[at] ?? 0
    if (OPS[ops[at] ?? 0] !== 'get' || isSeen[name] === 1) continue
    isSeen[name] = 1
    yield pathOf(name)
  }
}

function pathsIn(log: ReplayLog): (name: number) => string {
  const names = new ListedNames(log.names)
  const folders = log.names.bases.map(localPath)
  return (name) => `${folders[names.baseOf(name)]}${names.pathOf(name)}`
}
