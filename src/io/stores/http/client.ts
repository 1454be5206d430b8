/** One service with one set of credentials, for one stage on one thread. Its stores share connections. */

import type { IoError } from '../../../shared/io-errors.ts'
import { SILENCE_MS } from '../../../work/progress.ts'
import { within } from '../../system/clock.ts'
import { BodyBuffers } from './buffers.ts'
import { type Access, Endpoint, type Watch } from './endpoint.ts'
import type { Choice, Service } from './service.ts'
import type { HttpStore } from './store.ts'

/** Credentials are renewed this long before they expire, ms. */
const RENEW_AHEAD_MS = 5 * 60_000
/** Time between two attempts: services may return the same credentials until shortly before their end. It shrinks towards that end. */
const RENEW_AGAIN_MS = 10_000
const RENEW_AGAIN_MS_MIN = 500
/** A file doesn't say when its credentials expire, so it is read this often. */
const READ_AGAIN_MS = 2000
/** Shortest time between two looks that refused requests cause. */
const REFUSED_MS = { file: 100, issuer: 10_000 } as const
/** Longer timers fire at once. */
const TIMER_MS_MAX = 24 * 3600_000

/** Returns the time until the next renewal, ms. Null if the credentials never change. */
function untilRenewal({ expiresAt, isFromFile }: Access): number | null {
  if (expiresAt === null) return isFromFile === true ? READ_AGAIN_MS : null

  const leftMs = expiresAt - Date.now()
  // After the end the pauses grow again, which spares an issuer that is down.
  const againMs = Math.min(RENEW_AGAIN_MS, Math.max(RENEW_AGAIN_MS_MIN, Math.abs(leftMs) / 2))
  return Math.min(TIMER_MS_MAX, Math.max(againMs, leftMs - RENEW_AHEAD_MS))
}

/** Opens the stores of the service, and renews their credentials. */
export class ServiceClient {
  readonly #service: Service
  readonly #choice: Choice
  readonly #watch: Watch
  readonly #readAgain: () => Promise<Access>
  /** By URL, each with the first URI that led there. */
  readonly #endpoints = new Map<string, { readonly endpoint: Endpoint; readonly uri: string }>()
  readonly #buffers = new BodyBuffers()
  #access: Access
  #renewalTimer: ReturnType<typeof setTimeout> | null = null
  #renewing: Promise<void> | null = null
  #refusedAt = Number.NEGATIVE_INFINITY
  readonly #cancelled = new AbortController()

  constructor(service: Service, choice: Choice, access: Access, watch: Watch, readAgain: () => Promise<Access>) {
    this.#service = service
    this.#choice = choice
    this.#access = access
    this.#watch = watch
    this.#readAgain = readAgain
    this.#planRenewal()
  }

  /** Whether the credentials are being renewed. Meanwhile, the thread must not block. */
  get isRenewing(): boolean {
    return this.#renewing !== null
  }

  get endpoints(): Endpoint[] {
    return [...this.#endpoints.values()].map(({ endpoint }) => endpoint)
  }

  /** Renews the credentials if they come from a file or are about to expire, because the settings may have been read long ago. */
  async freshen(): Promise<void> {
    const { expiresAt, isFromFile } = this.#access
    const isExpiring = expiresAt !== null && expiresAt - Date.now() < 2 * RENEW_AGAIN_MS_MIN
    if (isFromFile === true || isExpiring) await this.#renew()
  }

  #planRenewal(): void {
    const waitMs = untilRenewal(this.#access)
    if (this.#renewalTimer !== null) clearTimeout(this.#renewalTimer)
    if (waitMs === null || this.#cancelled.signal.aborted) return

    this.#renewalTimer = setTimeout(() => void this.#renew(), waitMs)
    this.#renewalTimer.unref()
  }

  async #renewAfterRefusal(): Promise<void> {
    const restMs = this.#access.isFromFile === true ? REFUSED_MS.file : REFUSED_MS.issuer
    if (performance.now() - this.#refusedAt < restMs) return

    await this.#renew()
    this.#refusedAt = performance.now()
  }

  /** If it fails, the old credentials stay in use, and the next attempt follows soon. */
  #renew(): Promise<void> {
    this.#renewing ??= within(SILENCE_MS, this.#readAgain(), this.#cancelled.signal)
      .then((fresh) => this.#use(fresh))
      .catch(() => {})
      .finally(() => {
        this.#renewing = null
        this.#planRenewal()
      })
    return this.#renewing
  }

  #use(fresh: Access): void {
    // A file that is being rewritten may be empty. The next source would be another identity.
    if (this.#access.isFromFile === true && fresh.isFromFile !== true) return

    this.#access = { ...this.#access, ...fresh, attempts: this.#access.attempts }
    for (const [url, { endpoint, uri }] of this.#endpoints) {
      // Credentials that were written for another server must not go to this one.
      if (this.#service.urlOf(uri, fresh) === url) endpoint.offer(this.#service.authorizer(uri, fresh))
    }
  }

  /** Returns the store for the URI `base`, and sends nothing yet. Throws IoError BAD_URI or NO_CREDENTIALS. */
  open(base: string): HttpStore {
    const { options, profile } = this.#choice
    return this.#service.open(
      { base, endpoint: this.#endpointOf(base), buffers: this.#buffers, options, profile },
      this.#access,
    )
  }

  /** Looks up the servers of its stores, and returns an error for each name without an address. A cancellation ends it without any. */
  async lookUp(): Promise<IoError[]> {
    const { signal } = this.#cancelled
    const errors = await Promise.all(this.endpoints.map(({ connections }) => connections.lookUpAhead(signal)))
    return signal.aborted ? [] : errors.filter((error) => error !== null)
  }

  /** Ends all current operations, and later ones too. */
  cancel(): void {
    this.#cancelled.abort()
    if (this.#renewalTimer !== null) clearTimeout(this.#renewalTimer)
    for (const { endpoint } of this.#endpoints.values()) endpoint.cancel()
  }

  close(): void {
    this.cancel()
    for (const { endpoint } of this.#endpoints.values()) endpoint.close()
    this.#endpoints.clear()
  }

  #endpointOf(uri: string): Endpoint {
    const access = this.#access
    const url = this.#service.urlOf(uri, access)
    const known = this.#endpoints.get(url)
    if (known !== undefined) return known.endpoint
    const headers = Object.entries(this.#choice.options.headers ?? {})
    const renew = (): Promise<void> => this.#renewAfterRefusal()
    const endpoint = new Endpoint(
      { ...this.#watch, url, access, headers, renew },
      this.#service.authorizer(uri, access),
    )
    if (this.#cancelled.signal.aborted) endpoint.cancel()
    this.#endpoints.set(url, { endpoint, uri })
    return endpoint
  }
}
