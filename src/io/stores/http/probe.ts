/** Is a target there, and may this agent do there what the plan wants to do? */

import {
  causeCodeOf,
  codeOf,
  describeOpError,
  IoError,
  type IoErrorCode,
  isRefusal,
  messageOf,
} from '../../../shared/io-errors.ts'
import { serviceOf } from '../../../shared/schemes.ts'
import type { AgentCause } from '../../../work/results/causes.ts'
import { ObjectRef } from '../types.ts'
import { BAD_CERTIFICATE } from './certificates.ts'
import { HungUp, NOT_A_BUCKET, OTHER_CHANGE_UNDER_WAY } from './faults.ts'
import { Busy, Persistence } from './persistence.ts'
import type { HttpStore } from './store.ts'

const PROBE = Buffer.from('paceline')
/** For how long an agent tries to create a bucket that others are changing, ms. */
const BUCKET_RACE_MS = 60_000

/** A probe that the storage refuses to delete. */
export interface KeptProbe {
  readonly error: unknown
  /** The object is gone from listings, but a version of it stays. */
  readonly isVersion: boolean
  readonly bytes: number
  /** Rejects if the probe couldn't be read either. */
  readonly read: Promise<void>
}

/**
 * Checks that a bucket's folder can be read, by listing one entry. Throws IoError NOT_REACHABLE or FORBIDDEN. `sample`: a prepared object,
 * which gets a stat if the listing is denied; a plan that knows the names of its objects needs no right to list.
 */
export async function probeReads(store: HttpStore, sample: string | null): Promise<void> {
  await attempt('list', store.base, 'NOT_REACHABLE', () => store.glance(), store).catch((error) => {
    if (sample === null || codeOf(error) !== 'FORBIDDEN') throw error
    return store.stat(ObjectRef.named(sample)).catch(() => Promise.reject(error))
  })
}

export interface ProbedWrites {
  /** Null if it is gone for good. */
  readonly kept: KeptProbe | null
  /** The put got a version ID. Google's answers don't tell. */
  readonly isVersioned: boolean
}

/**
 * Puts, reads and deletes a small test object. Returns whether the storage refused to delete it, and whether it got a version. Throws
 * IoError NOT_REACHABLE, FORBIDDEN or NOT_WRITABLE.
 */
export async function probeWrites(store: HttpStore, name: string): Promise<ProbedWrites> {
  // Each agent has a probe of its own. Without its name, their errors are equal and are said once.
  const where = store.base
  if (store.endpoint.url.includes(store.bucket)) await refuseDoubleBucket(store)
  const id = await attempt('write', where, 'NOT_WRITABLE', () => store.write(name, PROBE), store)
  const read = attempt('read', where, 'NOT_REACHABLE', async () => compare(await store.read(name)))
  await read.catch(() => {})
  const kept = await attempt('delete', where, 'NOT_WRITABLE', () =>
    store.erase(name, id).then(
      (error) => error && keptBy(error, true, read),
      (error) => keptBy(error, false, read),
    ),
  )
  if (kept === null) await read
  return { kept, isVersioned: id !== undefined }
}

/** If the endpoint names the bucket too, puts succeed under other keys, where no cleanup finds them. Only a listing shows that. */
async function refuseDoubleBucket(store: HttpStore): Promise<void> {
  const onlyThat = (error: unknown) => (causeCodeOf(error) === NOT_A_BUCKET ? Promise.reject(error) : null)
  await attempt('list', store.base, 'NOT_REACHABLE', () => store.glance().catch(onlyThat))
}

/** Throws errors that say nothing about deleting, such as a lost connection. */
function keptBy(error: unknown, isVersion: boolean, read: Promise<void>): KeptProbe {
  if (!isRefusal(error)) throw error
  return { error, isVersion, bytes: PROBE.length, read }
}

/**
 * Creates the bucket if it is missing. One that exists stays as it is, and other problems show when it is used. All agents may do this at
 * once, so an agent that meets the change of another one starts again after a pause.
 */
export async function provideBucket(store: HttpStore, note: (found: AgentCause) => void): Promise<void> {
  const isMissing = (error: unknown): boolean => codeOf(error) === 'NOT_FOUND' || causeCodeOf(error) === NOT_A_BUCKET
  if ((await store.glance().catch(isMissing)) !== true) return

  const create = (): Promise<void> => store.createBucket(note).catch(failAsBusyInRace)
  const persistence = new Persistence({ limitMs: BUCKET_RACE_MS, isLimitFixed: true })
  await attempt('create the bucket of', store.base, 'NOT_WRITABLE', () =>
    persistence.persist(create, store.endpoint, false),
  )
}

/** A setting can also find no bucket, if the one that was just created hasn't reached all servers yet. */
function failAsBusyInRace(error: unknown): never {
  const isRace = [OTHER_CHANGE_UNDER_WAY, 'NoSuchBucket'].includes(causeCodeOf(error))
  throw isRace ? new Busy('THROTTLED', messageOf(error)) : error
}

function compare(data: Buffer | null): void {
  if (data === null) throw new IoError('NOT_FOUND', 'does not exist, although it was just written (404)')
  if (!data.equals(PROBE)) throw new IoError('CORRUPT', 'what comes back is not what was written')
}

/** `untried`: the store, if this is the first request to it. */
async function attempt<T>(
  what: string,
  where: string,
  otherwise: IoErrorCode,
  action: () => Promise<T>,
  untried?: HttpStore,
): Promise<T> {
  try {
    return await action()
  } catch (error) {
    const code = codeOf(error)
    const isAway = (code === 'CONNECTION_LOST' || code === 'TIMED_OUT') && causeCodeOf(error) !== BAD_CERTIFICATE
    const hint = isAway ? `: check the endpoint (--endpoint, or ${serviceOf(where)?.endpointVariable})` : ''
    // A port for TLS hangs up on plain HTTP.
    const mayBeTls = untried?.endpoint.url.startsWith('http:') && error instanceof HungUp
    const tls = isAway && mayBeTls ? '; if its port is for TLS, start it with https://' : ''
    throw new IoError(toldAs(code, otherwise), describeOpError(what, where, error) + hint + tls, { cause: error })
  }
}

function toldAs(code: string, otherwise: IoErrorCode): IoErrorCode {
  if (code === 'CANCELLED' || code === 'FORBIDDEN') return code
  // What is missing is the bucket.
  return ['CONNECTION_LOST', 'TIMED_OUT', 'NOT_FOUND'].includes(code) ? 'NOT_REACHABLE' : otherwise
}
