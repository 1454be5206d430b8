/** Deletes the objects that no listing has shown, by their names. A listing may lag behind the puts by minutes. */

import { describeReason } from '../../../shared/io-errors.ts'
import { isRemote } from '../../../shared/uri.ts'
import { has, NO_NUMBERS } from '../../../work/objects/selection.ts'
import { causeOf } from '../../../work/results/causes.ts'
import { EXAMPLES_MAX } from '../../../work/results/put-check.ts'
import type { CleanupWork } from '../../../work/types.ts'
import { batchesOf } from '../../engine/listings/inquiry.ts'
import { forEachConcurrently } from '../../lanes/bulk-work.ts'
import { beat, isMissing, isStopped, type LaneContext, storesOf } from '../../lanes/lane.ts'
import { FileStore } from '../../stores/file.ts'
import type { HttpStore } from '../../stores/http/store.ts'
import { ObjectRef } from '../../stores/types.ts'
import { preparedShareOf } from './prepared-share.ts'

export interface Address {
  readonly folder: string
  readonly path: string
}

/** Deletes objects that may not exist, and warns of those that stay. No row counts these deletes. */
export async function deleteByName(lane: LaneContext, addresses: Iterable<Address>): Promise<void> {
  await forEachConcurrently(lane, batchesOf(addresses), lane.job.lanes, async (batch) => {
    for (const [folder, own] of Map.groupBy(batch, (address) => address.folder)) {
      const paths = own.map(({ path }) => path)
      const failures = [...(await remove(lane, folder, paths))].filter(([, error]) => !isMissing(error))
      beat(lane)
      const left = failures.map(([path]) => path)
      if (left.length > 0 && !isStopped(lane)) warnOfLeft(lane, folder, left, failures[0]?.[1])
    }
  })
}

/** Says that objects stay in a folder. `error`: why the first delete has failed, if it has. */
export function warnOfLeft(lane: LaneContext, folder: string, paths: readonly string[], error?: unknown): void {
  const values = { folder, count: paths.length, examples: paths.slice(0, EXAMPLES_MAX).join(', ') }
  lane.warn(causeOf('OBJECTS_LEFT', { ...values, ...(error !== undefined && { reason: describeReason(error) }) }))
}

/** Returns the errors, by path. */
async function remove(lane: LaneContext, folder: string, paths: readonly string[]): Promise<Map<string, unknown>> {
  const store = lane.openStore(folder)
  if (!(store instanceof FileStore))
    return await (store as HttpStore).removeMany(paths).catch((error) => new Map(paths.map((path) => [path, error])))

  const failures = new Map<string, unknown>()
  const ref = new ObjectRef()
  for (const path of paths) {
    const cut = path.lastIndexOf('/') + 1
    ref.name(path.slice(0, cut), path.slice(cut))
    try {
      store.remove(ref)
    } catch (error) {
      failures.set(path, error)
    }
    beat(lane)
  }
  return failures
}

/**
 * Yields this agent's share of the objects in buckets that the run has prepared, and that may be missing. The lanes have only deleted the
 * listed ones, so that their count is right.
 */
export function* unsurePrepared(lane: LaneContext, work: CleanupWork): Generator<Address> {
  const { sections } = preparedShareOf(work, lane.job)

  for (const { collection, index } of storesOf(lane)) {
    const tried = lane.job.leftovers[index]?.tried ?? NO_NUMBERS
    if (tried.count === 0 || !collection.bases.every(isRemote)) continue

    for (const { first, step, count } of sections[index]?.flatMap(({ shares }) => shares) ?? []) {
      for (let number = first; number < first + count * step; number += step) {
        if (has(tried, number))
          yield { folder: collection.bases[collection.baseOf(number)] ?? '', path: collection.pathOf(number) }
      }
    }
  }
}
