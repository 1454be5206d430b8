/** Puts that replace objects need no more space, unless the bucket keeps versions. Then `versionedOpsMax` bounds them. */

import { OPERATIONS } from '../../../work/operations.ts'
import { type AgentCause, causeOf } from '../../../work/results/causes.ts'
import type { ExecuteWork } from '../../../work/types.ts'
import type { Retention } from '../../engine/targets/retention.ts'

/**
 * Returns the work with its operations limited to `versionedOpsMax` if a bucket that it writes to may keep old versions. That limit leaves
 * no room for a warm-up, whose time is then measured too.
 */
export function withVersionsBounded(work: ExecuteWork, retention: Retention): ExecuteWork {
  const { ops, opsMax, versionedOpsMax, durationMs, warmupMs } = work
  if (versionedOpsMax === undefined || (opsMax !== null && opsMax < versionedOpsMax)) return work

  const uris = ops.flatMap(({ op, uris }) => (OPERATIONS[op].does === 'create' ? uris : []))
  if (!uris.some((uri) => retention.mayKeepVersions(uri))) return work

  return {
    ...work,
    opsMax: versionedOpsMax,
    durationMs: durationMs === null ? null : warmupMs + durationMs,
    warmupMs: 0,
  }
}

/**
 * Returns a warning if the limit for buckets with versions has ended the load, else null. `taken`: the operations that the lanes have
 * begun.
 */
export function noteOnVersions({ opsMax, versionedOpsMax }: ExecuteWork, taken: number): AgentCause | null {
  return opsMax === versionedOpsMax && taken >= opsMax ? causeOf('VERSIONS_END_LOAD', { count: opsMax }) : null
}
