/** Makes the calls that the leaders of rounds ask of this agent. */

import { TEXT_CHARS_MAX } from '../../../work/kinds/consistency/data.ts'
import { type Answer, type Ask, CONTENTS_CHARS_MAX, NAMES_MAX } from '../../../work/kinds/consistency/topic.ts'
import type { Clock } from '../../system/clock.ts'
import type { Access, Lock, Outcome } from './access/access.ts'

/** The longest wait for the moment of a race. */
export const LEAD_MS_MAX = 200
/** A thread on files does this last part of the wait. */
const THREAD_WAIT_MS = 8

type NumberedAsk = Ask & Pick<Answer, 'id'>
type Found = Pick<Answer, 'contents' | 'version' | 'names'>

export interface CallerOptions {
  readonly accesses: readonly Access[]
  readonly clock: Clock
  /** Starts all names, so that a cleanup of the run finds them. */
  readonly tag: string
  /** A lock whose leader doesn't ask for its release is released after this time. */
  readonly holdMs: number
  /** Counts a call in the figures of the stage. */
  measure<T extends Outcome<unknown>>(
    op: 'read' | 'write',
    name: string,
    endpoint: Access,
    call: () => Promise<T>,
  ): Promise<T>
}

/** Makes the storage calls that the leaders of consistency rounds ask of this agent, and keeps the locks that it takes for them. */
export class Caller {
  /** Whether the storage has taken any data from this agent. */
  hasWritten = false
  readonly #options: CallerOptions
  /** By endpoint and name. Each endpoint makes each folder itself, so that a late name can't stop the rounds. */
  readonly #folders = new Set<string>()
  /** By leader and the ID of its ask. */
  readonly #locks = new Map<string, { readonly lock: Lock; readonly until: number }>()

  constructor(options: CallerOptions) {
    this.#options = options
  }

  /**
   * Makes the call that a leader asks for, and returns its outcome and times. `leader`: the name of that leader's folder. Never rejects.
   */
  async answer(leader: string, ask: NumberedAsk): Promise<Answer> {
    const { accesses, clock, measure, tag } = this.#options
    const heard = clock.now()
    const endpoint = ask.endpointIndex % accesses.length
    const access = accesses[endpoint] as Access
    const folder = `${leader}/${ask.folder}${ask.folder === 'sharing' ? `-${ask.name}` : ''}`
    let outcome: Outcome<unknown> | undefined = (await this.#make(endpoint, '')) ?? (await this.#make(endpoint, folder))
    const at = Math.min(ask.at ?? 0, heard + LEAD_MS_MAX)
    const waitMs = at - clock.now() - (access.storage === 'files' ? THREAD_WAIT_MS : 0)
    if (waitMs > 0) await clock.sleep(waitMs)
    const began = clock.now()
    const op = ask.op === 'read' || ask.op === 'list' ? 'read' : 'write'
    const call = async (): Promise<Outcome<unknown>> => {
      const got = await this.#call(access, folder, leader, { ...ask, at })
      return got.isThrottled && ask.isCrowded ? { ...got, isConflict: true } : got
    }
    // Closing a handle may not reach the storage, and would hide a pause.
    const isMeasured = ask.op !== 'unlock' && ask.isExtra !== true
    outcome ??= await (isMeasured ? measure(op, `${folder}/${tag}${ask.name}`, access, call) : call())
    const answered = clock.now()
    this.hasWritten ||= outcome.is === 'done' && ask.contents !== undefined
    return {
      ...(outcome.is === 'done' && op === 'read' ? (outcome.value as Found) : {}),
      ...('reason' in outcome ? { reason: outcome.reason.slice(0, TEXT_CHARS_MAX) } : {}),
      ...(outcome.requestId ? { requestId: outcome.requestId.slice(0, 200) } : {}),
      ...(outcome.facts && { facts: outcome.facts }),
      ...(outcome.isConflict && { isConflict: true }),
      ...(outcome.isThrottled && { isThrottled: true }),
      ...{ id: ask.id, is: outcome.is, endpoint: access.endpoint, endpointCount: accesses.length },
      ...{ heard, answered, began: outcome.span?.[0] ?? began, ended: outcome.span?.[1] ?? answered },
    }
  }

  /** Releases the locks that have been held for longer than `holdMs`. */
  releaseOldLocks(): void {
    const time = this.#options.clock.now()
    for (const [key, { until }] of this.#locks) if (until < time) void this.#unlock(key)
  }

  /** Gives an outcome only if it fails. */
  async #make(endpoint: number, folder: string): Promise<Outcome | undefined> {
    const access = this.#options.accesses[endpoint] as Access
    if (this.#folders.has(`${endpoint} ${folder}`)) return undefined
    const make = () => access.makeFolder(folder)
    // Objects need at most their bucket, so there is no call to count.
    const made = await (access.storage === 'objects' ? make() : this.#options.measure('write', folder, access, make))
    if (made.is !== 'done') return { is: 'unknown', reason: 'reason' in made ? made.reason : 'no folder could be made' }
    this.#folders.add(`${endpoint} ${folder}`)
    return undefined
  }

  async #call(access: Access, folder: string, leader: string, ask: NumberedAsk): Promise<Outcome<unknown>> {
    const { op, contents = '', at } = ask
    const { tag } = this.#options
    const name = `${folder}/${tag}${ask.name}`
    if (ask.folder === 'upload_in_parts' && (op === 'create' || op === 'swap'))
      return (
        (await access.upload?.(name, ask.version ?? null, contents, at)) ?? { is: 'refused', reason: 'it has no parts' }
      )
    if (ask.label !== undefined && access.putVersion !== undefined)
      return await access.putVersion(name, contents, ask.label, ask.inParts === true)

    switch (op) {
      case 'write':
        return await access.write(name, contents)
      case 'create':
      case 'replace':
        return await access[op](name, contents, at)
      case 'mkdir':
        return await access.createFolder(name, at)
      case 'swap':
        return await access.swap(name, ask.version ?? '', contents)
      case 'append':
        return await access.append(name, contents.split(/(?<=\n)/), at)
      case 'delete':
        return await access.remove(name)
      case 'rmdir':
        return await access.removeFolder(name)
      case 'read':
        return foundIn(await access.read(name, at))
      case 'list':
        return await list(access, folder, tag, ask.name)
      case 'flock':
      case 'range_lock': {
        const got = await access.lock(name, op, at)
        const until = this.#options.clock.now() + this.#options.holdMs
        if (got.is === 'done') this.#locks.set(`${leader} ${ask.id}`, { lock: got.value, until })
        return got
      }
      case 'write under lock':
        return (await this.#locks.get(`${leader} ${ask.lock}`)?.lock.write()) ?? RELEASED
      case 'unlock':
        return await this.#unlock(`${leader} ${ask.lock}`)
    }
  }

  async #unlock(key: string): Promise<Outcome> {
    const held = this.#locks.get(key)
    this.#locks.delete(key)
    return (await held?.lock.release()) ?? RELEASED
  }
}

const RELEASED: Outcome = { is: 'unknown', reason: 'the round took too long, so the lock was released' }

function foundIn(got: Outcome<{ readonly contents: string; readonly version: string }>): Outcome<Found> {
  if (got.is !== 'done') return got
  const { contents, version } = got.value
  return { ...got, value: { contents: contents.slice(0, CONTENTS_CHARS_MAX), version: version.slice(0, 1000) } }
}

async function list(access: Access, folder: string, tag: string, wanted: string): Promise<Outcome<Found>> {
  const got = await access.list(folder, tag + wanted)
  if (got.is !== 'done') return got
  const all = got.value.flatMap((name) => (name.startsWith(tag) ? name.slice(tag.length) : []))
  const names = all.filter((name) => (wanted === '' ? /^\d{1,16}$/.test(name) : name === wanted))
  return { ...got, value: { names: names.slice(0, NAMES_MAX) } }
}
