/** Opens and removes a folder that a stage has for itself, on files or object storage. */

import { describeReason, IoError } from '../../../shared/io-errors.ts'
import { unlessAborted } from '../../../shared/system/at-most.ts'
import type { ConsistencyWork } from '../../../work/kinds/consistency/data.ts'
import { patienceOf } from '../../../work/progress.ts'
import type { Removed } from '../../../work/results/result.ts'
import type { PlanRuntime, RemoveLeft } from '../../engine/plan/runtime.ts'
import { type Permit, permitOf } from '../../engine/targets/permit.ts'
import { now } from '../../system/clock.ts'
import { closing } from '../../system/disposables.ts'
import type { Access, Outcome } from './access/access.ts'
import { openAccess } from './access/open.ts'

interface StageFolder extends Pick<ConsistencyWork, 'bases' | 'opTimeoutMs' | 'store'> {
  /** Below each base. Ends with a slash. */
  readonly folder: string
}

type Runtime = Pick<PlanRuntime, 'containment' | 'endpoint' | 'openUploads' | 'lease'>

/** Opens an access to the stage's folder through each base. They are closed with `held`. */
export async function openEndpoints(
  { bases, folder, opTimeoutMs: timeoutMs, store = {} }: StageFolder,
  { containment, endpoint, openUploads }: Runtime,
  held: DisposableStack,
): Promise<Access[]> {
  const accesses: Access[] = []
  for (const base of bases) {
    const access = await openAccess({ base, folder, timeoutMs, store, containment, endpoint, openUploads })
    accesses.push(held.use(closing(access)))
  }
  return accesses
}

/** Deletes the stage folders that an earlier run left behind, whichever kind of stage has made them. */
export const removeLeftFolders: RemoveLeft = (left, { work, runtime, signal }) => {
  const opTimeoutMs = patienceOf(work).silenceMs
  const folders = left.bases.length === 0 ? [] : left.folders.map((folder) => ({ ...left, folder, opTimeoutMs }))
  return removeFolders(folders, runtime, signal)
}

/** Deletes stage folders with all that is in them. Returns the number of deleted files or objects, and the first failure. */
export async function removeFolders(
  folders: readonly StageFolder[],
  runtime: Runtime,
  signal: AbortSignal,
): Promise<Removed> {
  const permit = permitOf(runtime.lease, signal)
  const leasedNow = (): number => now() - runtime.lease.lapsedMs
  const silent = new Set<string>()
  let deleted = 0
  let failure: string | undefined

  for (const one of folders) {
    // Each folder would wait for the same storage again.
    if (silent.has(one.bases.join())) continue

    const from = leasedNow()
    try {
      using held = new DisposableStack()
      signal.throwIfAborted()
      const accesses = await openEndpoints(one, runtime, held)
      deleted += await unlessAborted(signal, removeThrough(accesses, new Set(), permit))
    } catch (error) {
      if (leasedNow() - from >= one.opTimeoutMs) silent.add(one.bases.join())
      failure ??= `Could not clean up ${one.bases[0]}${one.folder}: ${describeReason(error)}`
    }
  }
  return { deleted, failure }
}

/**
 * Deletes a stage's folder, apart from the names in `except`, and returns the number of deleted files or objects. It does so through every
 * endpoint, because they may have diverged. Only throws if it fails for all of them.
 */
export async function removeThrough(
  accesses: readonly Access[],
  except: ReadonlySet<string>,
  permit?: Permit,
): Promise<number> {
  const outcomes: Outcome<number>[] = []
  for (const access of accesses) outcomes.push(await access.removeAll(except, permit))
  const reasons = outcomes.flatMap((one) => ('reason' in one ? one.reason : []))
  if (reasons.length === accesses.length) throw new IoError('CLEANUP_INCOMPLETE', reasons[0] ?? '')
  return outcomes.reduce((sum, one) => sum + (one.is === 'done' ? one.value : 0), 0)
}
