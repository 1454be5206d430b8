/** The checks of object storage before a plan uses it. */

import { addAbortListener } from 'node:events'
import { IoError, messageOf } from '../../shared/io-errors.ts'
import { unlessAborted } from '../../shared/system/at-most.ts'
import type { AgentCause } from '../../work/results/causes.ts'
import { remoteSchemeOf } from '../../work/services.ts'
import { credentialsIn } from '../../work/store-options.ts'
import type { StoreOptions } from '../../work/types.ts'
import { closing } from '../system/disposables.ts'
import type { LagTest } from './http/listing-lag.ts'
import type { ProbedWrites } from './http/probe.ts'
import type { HttpStore } from './http/store.ts'
import { openForFewRequests, type RemoteSettings, SMALL_REQUEST_MS, type StorageAccess, settingsFor } from './remote.ts'
import { ObjectRef } from './types.ts'

/** Less than the time for which an abort waits for an agent's report. */
const CANCELLED_PROBE_MS = 3000

/** Checks one folder after another, with each set of credentials, until the signal is aborted. It creates buckets if the plan asks. */
export class RemoteProbe {
  readonly #access: StorageAccess
  readonly #options: StoreOptions
  readonly #signal: AbortSignal
  readonly #timeoutMs: number
  /** By service and profiles. */
  readonly #settings = new Map<string, RemoteSettings>()
  /** What users should know about the buckets that were created. */
  readonly notes: AgentCause[] = []

  /** `opTimeoutMs` can only give requests more time. */
  constructor(access: StorageAccess, options: StoreOptions, signal: AbortSignal, opTimeoutMs = 0) {
    this.#timeoutMs = Math.max(SMALL_REQUEST_MS, opTimeoutMs)
    this.#access = access
    this.#options = options
    this.#signal = signal
  }

  /** A probe whose requests also have these headers. */
  withHeaders(headers: StoreOptions['headers']): RemoteProbe {
    const options = { ...this.#options, headers: { ...this.#options.headers, ...headers } }
    return new RemoteProbe(this.#access, options, this.#signal, this.#timeoutMs)
  }

  /** Checks that a folder can be read: see `probeReads`. Throws IoError if there are no credentials, no bucket, no access or no server. */
  async checkReads(folder: string, sample: string | null): Promise<void> {
    const { probeReads } = await import('./http/probe.ts')
    await this.createBucket(folder)
    await this.#visit(folder, (store) => probeReads(store, sample))
  }

  /** Like `checkReads`, for writes: see `probeWrites`. After a probe that couldn't be deleted, it writes no further one. */
  async checkWrites(folder: string, name: string): Promise<ProbedWrites> {
    const { probeWrites } = await import('./http/probe.ts')
    await this.createBucket(folder)
    let probed: ProbedWrites = { kept: null, isVersioned: false }
    const probe = async (store: HttpStore): Promise<void> => {
      this.#signal.throwIfAborted()
      if (probed.kept === null) probed = await probeWrites(store, name)
    }
    await this.#visitToWrite(folder, probe)
    return probed
  }

  /** Waits until the folder's listing has caught up with its puts, and tells whether it has: see `catchesUp`. */
  async catchesUp(folder: string, test: Omit<LagTest, 'signal'>): Promise<boolean> {
    const { catchesUp } = await import('./http/listing-lag.ts')
    let isFresh = true
    await this.#visitToWrite(folder, async (store) => {
      this.#signal.throwIfAborted()
      isFresh &&= await catchesUp(store, { ...test, signal: this.#signal })
    })
    return isFresh
  }

  /** Returns the bytes of the object at `path` below the folder. Throws IoError, such as NOT_FOUND. */
  async sizeOf(folder: string, path: string): Promise<number> {
    let bytes = 0
    await this.#visit(folder, async (store) => {
      bytes = await store.findSize(ObjectRef.named(path))
    })
    return bytes
  }

  /** Creates the folder's bucket if it is missing and the plan asks for that. */
  async createBucket(folder: string): Promise<void> {
    if (this.#options.createBucket === undefined) return
    const { provideBucket } = await import('./http/probe.ts')
    await this.#visit(folder, (store) => provideBucket(store, (note) => this.notes.push(note)))
  }

  /** Like `#visit`, but a cancelled action gets time to delete its objects, because no cleanup knows them. */
  async #visitToWrite(folder: string, action: (store: HttpStore) => Promise<void>): Promise<void> {
    const overdue = new AbortController()
    using _listener = addAbortListener(this.#signal, () => {
      setTimeout(() => overdue.abort(this.#signal.reason), CANCELLED_PROBE_MS).unref()
    })
    await this.#visit(folder, action, overdue.signal)
  }

  /** Runs `action` on the folder's store, once for each of its profiles. */
  async #visit(folder: string, action: (store: HttpStore) => Promise<void>, signal = this.#signal): Promise<void> {
    const key = JSON.stringify([remoteSchemeOf(folder), credentialsIn(this.#options, folder)])
    const reading = (): Promise<RemoteSettings> => settingsFor([folder], this.#access, this.#options)
    const settings = this.#settings.get(key) ?? (await unlessAborted(this.#signal, reading()))
    this.#settings.set(key, settings)
    for (const one of settings) {
      using remote = closing(await openForFewRequests([one], { timeoutMs: this.#timeoutMs, signal }))
      try {
        await action(remote.open(folder))
      } catch (error) {
        if (one.choice.profile === null || !(error instanceof IoError)) throw error
        throw new IoError(error.code, `With profile "${one.choice.profile}": ${messageOf(error)}`, { cause: error })
      }
    }
  }
}
