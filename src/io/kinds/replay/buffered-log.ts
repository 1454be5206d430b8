/** A replay on a path uses direct I/O, unless its log has reads that can't. Only the agent that has read the log knows that. */

import { localPath } from '../../../shared/schemes.ts'
import { OPS } from '../../../work/operations.ts'
import { type NotDirect, whyNotDirect } from '../../../work/paths.ts'
import type { ReplaySpec } from '../../../work/types.ts'
import type { ReplayLog } from '../../lanes/jobs.ts'

/** Returns why a replay must go through the page cache. Null if it needn't, or if its target isn't written as a path. */
export function whyLogIsBuffered(log: ReplayLog, { target, directUnit }: ReplaySpec): NotDirect | null {
  if (target === null || directUnit === undefined) return null

  const ops = new Uint8Array(log.ops)
  const odd = new Float64Array(log.bytes).find((bytes, at) => OPS[ops[at] ?? 0] === 'get' && bytes % directUnit !== 0)
  return whyNotDirect(localPath(target) ?? target, directUnit, odd === undefined ? [] : [odd])
}

/** Returns the log with file:// in the URIs of its folders. */
export function asBuffered(log: ReplayLog): ReplayLog {
  return { ...log, names: { ...log.names, bases: log.names.bases.map((base) => `file://${localPath(base)}`) } }
}
