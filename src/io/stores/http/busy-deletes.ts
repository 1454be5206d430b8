/** Repeats the deletes of a batch that were told "busy", as another batch after a pause. */

import type { Endpoint } from './endpoint.ts'
import { Busy } from './persistence.ts'

/**
 * Deletes a batch with `remove`, retries the throttled objects with the backoff of `endpoint.persistence`, and returns the other errors by
 * object name. Throws IoError THROTTLED if the backoff gives up. Without `persistence`, it sends the batch once and returns all errors.
 */
export async function removePersistently<Item extends { readonly name: string }>(
  endpoint: Endpoint,
  batch: readonly Item[],
  remove: (items: readonly Item[]) => Promise<Map<string, unknown>>,
): Promise<Map<string, unknown>> {
  const { persistence } = endpoint
  if (persistence === undefined) return await remove(batch)

  const failures = new Map<string, unknown>()
  let left = batch
  for (let refusals = 1; ; refusals++) {
    const failed = await remove(left)
    for (const [name, error] of failed) if (!(error instanceof Busy)) failures.set(name, error)

    const refused = left.filter(({ name }) => failed.get(name) instanceof Busy)
    if (refused.length < left.length) {
      persistence.noteSuccess()
      refusals = 1
    }

    const busy = failed.get(refused[0]?.name ?? '')
    if (!(busy instanceof Busy)) return failures
    await persistence.backOff(busy, refusals, endpoint)
    left = refused
  }
}
