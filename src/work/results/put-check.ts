/** What one agent has found when it looked for the objects that it had written. Pure. */

import { z } from 'zod'
import { count, type Data, text } from './result-values.ts'

/** Objects that a result names, of each kind. */
export const EXAMPLES_MAX = 3
export const EXAMPLE_CHARS_MAX = 1000

/**
 * What may have removed or changed an object, besides a fault of the storage. `agent`: one that was lost or late. `age`: a lifecycle rule
 * that the service doesn't announce. `lock`: another run, which no lock has kept out.
 */
const suspect = z.enum(['command', 'replay', 'agent', 'resume', 'age', 'lock'])

export type Suspect = z.infer<typeof suspect>

/**
 * Why some puts weren't checked. `agent`: their agent was lost or late. `deletes`: one has failed, so nobody knows how many must be left.
 * `expiry`: they are gone, and their date has passed. `listing`: the cleanup's listing didn't end. `uncounted`: only a cleanup can count them, and none follows. `unseen`: a workload has deleted them before any request had read them.
 */
export type PutDoubt = 'agent' | 'deletes' | 'expiry' | 'listing' | 'uncounted' | 'unreadable' | 'unseen'

/** `count`: how many the agent has confirmed, each by several requests. */
const confirmed = z.object({ count, examples: z.array(text(EXAMPLE_CHARS_MAX)).max(EXAMPLES_MAX) })

export const putCheckSchema = z.object({
  /** The objects that the cleanup had to find, and those that it has read back and found right. Missing in a workload. */
  expected: count.exactOptional(),
  verified: count.exactOptional(),
  /** The objects that had to exist, and that neither a listing nor a request for their names has found. */
  unlisted: count.exactOptional(),
  /** The objects that the cleanup's listing lacked, and that it has found by their names. */
  foundByName: count.exactOptional(),
  /** The agent's `balanceOf`, minus its objects that the cleanup has found. If the sum of all agents is above 0, objects are missing. */
  balance: z.number().exactOptional(),
  lost: confirmed.exactOptional(),
  /** Their examples say what is wrong. */
  damaged: confirmed.exactOptional(),
  /** With it, `lost` and `damaged` prove no fault of the storage. */
  suspect: suspect.exactOptional(),
  /** A `PutDoubt`. The journals of earlier releases have other words too. */
  doubt: text(20).exactOptional(),
  /** The error behind the doubt `unreadable`. */
  error: text(EXAMPLE_CHARS_MAX).exactOptional(),
})

export interface PutCheck extends Data<typeof putCheckSchema> {}

/** What became of reading one object back. `deleted`: it is missing, and may be. */
export interface ReadBack {
  readonly uri: string
  readonly outcome: 'right' | 'deleted' | 'lost' | 'damaged' | 'unreadable'
  /** What is wrong with a damaged or unreadable object. */
  readonly reason: string
  /** Its contents were compared, and not only its size. */
  readonly hasContents?: boolean
}

/** Returns the lost and the damaged objects among those that were read back. An object counts once, however often it was read. */
export function faultsAmong(reads: readonly ReadBack[]): Pick<PutCheck, 'lost' | 'damaged'> {
  const faultsOf = (outcome: 'lost' | 'damaged'): Pick<PutCheck, 'lost' | 'damaged'> => {
    const own = [...new Map(reads.filter((one) => one.outcome === outcome).map((one) => [one.uri, one])).values()]
    const examples = own
      .slice(0, EXAMPLES_MAX)
      .map(({ uri, reason }) => (reason === '' ? uri : `${uri} (${reason})`).slice(0, EXAMPLE_CHARS_MAX))
    return own.length === 0 ? {} : { [outcome]: { count: own.length, examples } }
  }
  return { ...faultsOf('lost'), ...faultsOf('damaged') }
}

/** Returns the doubt `unreadable` with its first error, or null if the storage has answered for all objects that were read back. */
export function doubtAmong(reads: readonly ReadBack[]): Pick<PutCheck, 'doubt' | 'error'> | null {
  const unreadable = reads.find(({ outcome }) => outcome === 'unreadable')
  return unreadable === undefined ? null : { doubt: 'unreadable', error: unreadable.reason.slice(0, EXAMPLE_CHARS_MAX) }
}
