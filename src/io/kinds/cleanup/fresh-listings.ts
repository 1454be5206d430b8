/**
 * A cleanup deletes by name what its agent knows, and finds the rest in listings. A listing may lag, so the cleanup first waits until it has
 * caught up, or else says that objects may be left.
 */

import { codeOf, describeReason } from '../../../shared/io-errors.ts'
import { asFolder, isRemote } from '../../../shared/uri.ts'
import { storedPutsIn } from '../../../work/inventory/checkable.ts'
import { urisOf } from '../../../work/lanes/lane-plan.ts'
import { putPatternsOf } from '../../../work/objects/ownership.ts'
import { type AgentCause, causeOf } from '../../../work/results/causes.ts'
import type { CleanupWork } from '../../../work/types.ts'
import { PutChecker } from '../../engine/plan/put-checker.ts'
import type { ListedFolders, Stage } from '../../engine/plan/runtime.ts'
import { permitOf, untilPermitted } from '../../engine/targets/permit.ts'
import { probeName } from '../../engine/targets/retention.ts'
import { RemoteProbe } from '../../stores/remote-probe.ts'
import { isAllowed } from '../../system/containment.ts'
import { hasLostProcess } from './denied-listings.ts'

/** How long a listing may take to catch up, unless `op_timeout` is longer, ms. */
const LAG_MAX_MS = 10_000
/** The bucket of a URI, or else the server or the account that has it. */
const BUCKET = /^\w+:\/\/[^/]*/

interface Cleaning extends Omit<Stage, 'gate'> {
  readonly work: CleanupWork
  readonly signal: AbortSignal
}

/**
 * Waits until the listings show the objects whose names this agent doesn't know. Returns a cause for each bucket of which that isn't sure.
 * It sends no request if the agent knows all names. Call it after the last put of the run, and before the cleanup lists.
 */
export async function untilListingsAreFresh(cleaning: Cleaning): Promise<AgentCause[]> {
  const { runtime, work } = cleaning
  const all = [
    { bases: foldersWithUnknownNames(cleaning), store: work.store },
    ...[...runtime.states.values()].flatMap((state) => state.onlyListed?.() ?? []),
    ...(work.leftBehind === undefined ? [] : [work.leftBehind]),
  ]
  const places = all
    .flatMap(({ bases, store }) => bases.filter(isRemote).map((base) => ({ folder: asFolder(base), store })))
    .filter(({ folder }) => isAllowed(folder, runtime.containment))

  const byBucket = new Map(places.map((place) => [BUCKET.exec(place.folder)?.[0], place]))
  const causes = await Promise.all(byBucket.values().map(({ folder, store }) => waitFor(folder, store, cleaning)))
  return causes.flat()
}

/** Returns the folders of the plan's prepared objects, puts and data sets in which only a listing can name some objects. */
function foldersWithUnknownNames({ work, context, runtime, inventory }: Cleaning): readonly string[] {
  if (work.leftBehind !== undefined) return urisOf(work)

  const lacksNames =
    hasLostProcess(context) ||
    storedPutsIn(inventory).some(({ op }) => op.op === 'copy') ||
    runtime.stateOf(PutChecker).hasUnnamed(inventory)
  return [...(lacksNames ? putPatternsOf(work).map(({ folder }) => folder) : []), ...(work.dataSets ?? [])]
}

async function waitFor(folder: string, store: ListedFolders['store'], cleaning: Cleaning): Promise<AgentCause[]> {
  const { work, context, runtime, signal } = cleaning
  const limitMs = Math.max(LAG_MAX_MS, work.opTimeoutMs ?? 0)
  const causes: AgentCause[] = []
  const onLeft = (name: string, error: unknown): void => {
    causes.push(causeOf('OBJECTS_LEFT', { folder, count: 1, examples: name, reason: describeReason(error) }))
  }

  try {
    await untilPermitted(permitOf(runtime.lease, signal))
    const probe = new RemoteProbe(runtime, store ?? {}, signal, work.opTimeoutMs)
    const isFresh = await probe.catchesUp(folder, { start: `${probeName(context, folder)}-`, limitMs, onLeft })
    if (!isFresh) causes.push(causeOf('LISTING_LAGS', { folder, seconds: Math.round(limitMs / 1000) }))
  } catch (error) {
    // A missing bucket has no objects.
    if (!signal.aborted && codeOf(error) !== 'NOT_FOUND')
      causes.push(causeOf('LISTING_UNTESTED', { folder, reason: describeReason(error) }))
  }
  return causes
}
