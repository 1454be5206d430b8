/** What one agent has found when it looked for the objects that it had written. Pure. */

import { z } from 'zod'
import { count, type Data, text } from './result-values.ts'

/** Objects that a result names, of each kind. */
export const EXAMPLES_MAX = 3
export const EXAMPLE_CHARS_MAX = 1000

/**
 * Why the check proves nothing. `deletes`: one has failed, or its stage has. `agent`: one was lost or late. `shards`: the agents of the
 * cleanup delete each other's objects. `listing`: the cleanup's listing failed, or lacked objects that exist. `unseen`: a workload has
 * deleted some puts before any request had read them.
 */
const doubt = z.enum([
  'command',
  'replay',
  'deletes',
  'agent',
  'resume',
  'expiry',
  'shards',
  'unreadable',
  'listing',
  'unseen',
])

export type PutDoubt = z.infer<typeof doubt>

/** `count`: how many the agent has confirmed, each by several requests. */
const confirmed = z.object({ count, examples: z.array(text(EXAMPLE_CHARS_MAX)).max(EXAMPLES_MAX) })

export const putCheckSchema = z.object({
  /** The objects that the cleanup had to find, and those that it has read back and found right. Missing in a workload. */
  expected: count.exactOptional(),
  verified: count.exactOptional(),
  /** The objects that had to exist, and that a listing lacked. */
  unlisted: count.exactOptional(),
  lost: confirmed.exactOptional(),
  /** Their examples say what is wrong. */
  damaged: confirmed.exactOptional(),
  doubt: doubt.exactOptional(),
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
