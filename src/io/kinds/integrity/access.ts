/** How a lane reaches the folder of an integrity stage, on files or on object storage. No write is ever sent twice. */

import { Worker } from 'node:worker_threads'
import { checkAllowed } from '../../shared/containment.ts'
import { codeOf, IoError } from '../../shared/errors.ts'
import type { Containment, StoreOptions } from '../../shared/types.ts'
import { isRemote, parseUri } from '../../shared/uri.ts'
import type { HttpStore } from '../../stores/http/store.ts'
import { openRemote, readSettings } from '../../stores/remote.ts'
import type { FileAnswer, FileCalls, FileSettings } from './file-worker.ts'

/** One call at a time. */
export interface Access {
  /** Makes the folder. */
  create(): Promise<void>
  /** Resolves when the storage has acknowledged the write. */
  write(name: string, data: Buffer, isNew: boolean): Promise<void>
  /** Null only if the storage is there and says that the object isn't. */
  read(name: string): Promise<Buffer | null>
  list(): Promise<string[]>
  remove(names: readonly string[]): Promise<void>
}

/** A folder, with one Access for each lane. */
export interface Place {
  readonly uri: string
  readonly isAtomic: boolean
  readonly lanes: readonly Access[]
  /** Whether reads may have come from the page cache. */
  isCached(): boolean
  /** Calls that hang are abandoned. */
  close(): void
}

export interface PlaceOptions {
  readonly uri: string
  readonly lanes: number
  readonly size: number
  readonly syncs: boolean
  /** For requests. Calls on files can't be interrupted. */
  readonly timeoutMs: number
  readonly containment: Containment
  readonly endpoint: string | null
  readonly store: StoreOptions | undefined
}

/** Doesn't touch the storage. Throws IoError. */
export async function openPlace(options: PlaceOptions): Promise<Place> {
  return isRemote(options.uri) ? await openObjects(options) : await openFiles(options)
}

async function openObjects({ uri, lanes, timeoutMs, containment, endpoint, store }: PlaceOptions): Promise<Place> {
  checkAllowed(uri, containment)
  // The first of two attempts could land after the next version, and make an honest store look like a liar.
  const remote = await openRemote(await readSettings([uri], endpoint, store), { timeoutMs, retries: false })
  return {
    uri,
    isAtomic: true,
    lanes: Array.from({ length: lanes }, () => objectAccess(remote.open(uri), store?.createBucket !== undefined)),
    isCached: () => false,
    close: () => remote.close(),
  }
}

function objectAccess(store: HttpStore, createsBucket: boolean): Access {
  return {
    create: async () => {
      if (createsBucket) await (await import('../../stores/http/probe.ts')).provideBucket(store, () => {})
    },
    write: (name, data) => store.write(name, data),
    read: async (name) => {
      const data = await store.read(name)
      if (data !== null) return data
      // A proxy without a backend also answers 404. Then the listing fails too.
      await store.glance().catch((error) => (codeOf(error) === 'FORBIDDEN' ? null : Promise.reject(error)))
      return await store.read(name)
    },
    list: async () => {
      const names: string[] = []
      for await (const page of store.walk('')) names.push(...page)
      return names
    },
    remove: async (names) => {
      const [failure] = (await store.removeMany(names)).values()
      if (failure !== undefined) throw failure
      const removed = new Set(names)
      // Old versions stay if the bucket or the credentials don't allow listing them.
      await store.removeHidden({ start: '', hasObject: (name) => removed.has(name) }).catch(() => {})
    },
  }
}

/** In a package it is JavaScript, see scripts/dist.js. */
const ENTRY = new URL(import.meta.url.endsWith('.ts') ? './file-worker.ts' : './file-worker.js', import.meta.url)

async function openFiles({ uri, lanes, size, syncs, containment }: PlaceOptions): Promise<Place> {
  const { scheme, path: folder } = parseUri(uri)
  if (scheme === 'null') throw new IoError('BAD_URI', `${uri} stores nothing, so nothing can be checked there`)
  const settings = { folder, containment, size, syncs, isDirect: scheme === 'direct' }
  const threads = Array.from({ length: lanes }, () => new FileAccess(settings))
  const close = (): void => {
    for (const thread of threads) thread.close()
  }
  try {
    await Promise.all(threads.map((thread) => thread.call('ping')))
  } catch (error) {
    close()
    throw error
  }
  return { uri, isAtomic: false, lanes: threads, isCached: () => threads.some(({ isCached }) => isCached), close }
}

class FileAccess implements Access {
  isCached = false
  readonly #worker: Worker
  #answer: PromiseWithResolvers<FileAnswer> | null = null
  #lost: IoError | null = null

  constructor(workerData: FileSettings) {
    this.#worker = new Worker(ENTRY, { workerData, name: 'integrity' })
    this.#worker.on('message', (answer: FileAnswer) => this.#answer?.resolve(answer))
    this.#worker.on('error', (error) => this.#lose(new IoError('LANE_LOST', `A lane failed: ${error}`)))
  }

  async call<Name extends keyof FileCalls>(
    name: Name,
    ...args: Parameters<FileCalls[Name]>
  ): Promise<ReturnType<FileCalls[Name]>> {
    if (this.#lost !== null) throw this.#lost
    this.#answer = Promise.withResolvers()
    this.#worker.postMessage([name, args])
    const answer = await this.#answer.promise
    if (answer.error !== undefined) throw Object.assign(new Error(answer.error.message), { code: answer.error.code })
    this.isCached ||= answer.isCached === true
    return answer.value as ReturnType<FileCalls[Name]>
  }

  readonly create: Access['create'] = () => this.call('create')
  readonly write: Access['write'] = (...args) => this.call('write', ...args)
  readonly list: Access['list'] = () => this.call('list')
  readonly remove: Access['remove'] = (names) => this.call('remove', names)

  async read(name: string): Promise<Buffer | null> {
    const data = await this.call('read', name)
    return data && Buffer.from(data.buffer, data.byteOffset, data.length)
  }

  #lose(error: IoError): void {
    this.#lost ??= error
    this.#answer?.reject(error)
  }

  close(): void {
    this.#lose(new IoError('TIMED_OUT', 'the storage did not answer before the stage ended'))
    this.#worker.unref()
    void this.#worker.terminate().catch(() => {})
  }
}
