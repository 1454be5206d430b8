/** Lists and deletes a kind's own objects. Each page and each batch needs the lease, and so does the caller's next request. */

import type { HttpStore } from '../../stores/http/store.ts'
import { type Permit, untilPermitted } from './permit.ts'

/** Returns the names of all objects in a store. Before the first page and after each one, it waits until the agent has a lease. */
export async function listObjects(store: HttpStore, permit: Permit | undefined): Promise<string[]> {
  const names: string[] = []
  await untilPermitted(permit)
  for await (const page of store.walk('')) {
    for (const name of page) names.push(name)
    await untilPermitted(permit)
  }
  return names
}

/**
 * Deletes these objects in batches, each only while the agent has a lease. It goes on after an object that can't be deleted, and throws the
 * first such error at the end.
 */
export async function removeObjects(
  store: HttpStore,
  names: readonly string[],
  permit: Permit | undefined,
): Promise<void> {
  const { batchMax } = store.layout
  let failure: unknown
  await untilPermitted(permit)
  for (let at = 0; at < names.length; at += batchMax) {
    const [first] = (await store.removeMany(names.slice(at, at + batchMax))).values()
    failure ??= first
    await untilPermitted(permit)
  }
  if (failure !== undefined) throw failure
}
