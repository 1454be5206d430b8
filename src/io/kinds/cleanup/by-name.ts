/** Deletes the objects that no listing has shown, by their names. A listing may lag behind the puts by minutes. */

import { describeReason } from '../../../shared/io-errors.ts'
import type { Address } from '../../../work/inventory/acknowledged.ts'
import type { Leftovers } from '../../../work/inventory/sources.ts'
import { type Collection, collectionsIn, setsIn } from '../../../work/objects/collections.ts'
import { has } from '../../../work/objects/selection.ts'
import type { Share } from '../../../work/objects/shares.ts'
import { causeOf } from '../../../work/results/causes.ts'
import { EXAMPLES_MAX } from '../../../work/results/put-check.ts'
import type { CleanupWork } from '../../../work/types.ts'
import { batchesOf } from '../../engine/listings/inquiry.ts'
import { forEachConcurrently } from '../../lanes/bulk-work.ts'
import { beat, isMissing, isStopped, type LaneContext } from '../../lanes/lane.ts'
import { FileStore } from '../../stores/file.ts'
import type { HttpStore } from '../../stores/http/store.ts'
import { ObjectRef } from '../../stores/types.ts'
import { type PreparedShare, preparedShareOf } from './prepared-share.ts'

/** Deletes objects that may not exist, and warns of those that stay. No row counts these deletes. `most`: requests at a time. */
export async function deleteByName(
  lane: LaneContext,
  addresses: Iterable<Address>,
  most = lane.job.lanes,
): Promise<void> {
  await forEachConcurrently(lane, batchesOf(addresses), most, async (batch) => {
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
    ref.path(path)
    try {
      store.remove(ref)
    } catch (error) {
      failures.set(path, error)
    }
    beat(lane)
  }
  return failures
}

/** Yields the prepared objects of this agent's share that its lanes have only deleted through one of several endpoints. */
export function* namesakesLeft(lane: LaneContext, work: CleanupWork): Generator<Address> {
  const { leftovers, context } = lane.job
  const collections = collectionsIn(work, context)
  const share = preparedShareOf(work, lane.job)
  const setCount = setsIn(work).length

  for (const [index, collection] of collections.entries()) {
    const { namesakes } = leftovers[index] as Leftovers
    if (namesakes.every(({ numbers }) => numbers.count === 0)) continue

    for (const number of numbersOfAgent(share, index)) {
      const own = addressIn(collection, number)
      for (const { set, numbers } of namesakes) {
        // An agent that cleans up for lost ones has all sets again for each of them.
        const other = collections[index - (index % setCount) + set] as Collection
        if (has(numbers, number) && addressIn(other, number).folder !== own.folder) yield addressIn(other, number)
      }
    }
  }
}

/** Yields the numbers of the objects in these shares. */
export function* numbersIn(shares: readonly Share[]): Generator<number> {
  for (const { first, step, count } of shares) {
    for (let at = 0; at < count; at++) yield first + at * step
  }
}

function* numbersOfAgent({ sections, trees }: PreparedShare, collection: number): Generator<number> {
  yield* numbersIn(sections[collection]?.flatMap(({ shares }) => shares) ?? [])
  for (const { first, step, count, subtrees } of trees.filter((tree) => tree.collection === collection)) {
    for (let at = 0; at < count; at++) {
      for (let item = 0; item < subtrees.objects; item++) yield subtrees.numberOf(first + at * step, item)
    }
  }
}

/** Returns the folder and the path of a collection's object. */
export function addressIn(collection: Collection, number: number): Address {
  return { folder: collection.bases[collection.baseOf(number)] ?? '', path: collection.pathOf(number) }
}
