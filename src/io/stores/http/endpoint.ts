/** The requests to one endpoint: their credentials, deadlines and repetitions. */

import { randomUUID } from 'node:crypto'
import { IoError } from '../../../shared/io-errors.ts'
import { masked, masksOf } from '../../../work/private-texts.ts'
import { patienceOf, type TimeLimits } from '../../../work/progress.ts'
import type { Resolver } from '../look-up.ts'
import { type Trust, tlsOptionsFor } from './certificates.ts'
import type { Header } from './checksum.ts'
import { type AddressWatch, Connections } from './connections.ts'
import { noteExpiry } from './expiry.ts'
import { bucketError } from './faults.ts'
import { type HttpRequest, type HttpResponse, Operation, type OperationHost, type RepeatRules } from './operation.ts'
import type { Persistence } from './persistence.ts'
import { type ProxySettings, type Route, routeTo } from './proxy.ts'
import { HeadWriter } from './request-head.ts'
import { type Sign, SilenceWatch } from './silence-watch.ts'
import type { Sources } from './sources.ts'
import type { RequestKind } from './success.ts'

/** How often deadlines are checked, at least and at most. */
const SWEEP_MS_MAX = 100
const SWEEP_MS_MIN = 5
/** For requests that clean up after a cancellation. */
const LAST_WORDS_MS = 500

const NO_HEADERS: readonly Header[] = []
/** Headers that describe a new object. Services refuse them in other requests. */
const OF_OBJECTS =
  /^(?:content-|cache-control|expires|x-\w+-(?:meta-|acl|grant-|blob-|object-lock-|immutability-policy-|legal-hold|storage-class|tagging|server-side-))/

/** What the settings of all services have. Plain data. */
export interface Access extends RepeatRules, Trust {
  /** When the credentials must be renewed, ms since the epoch; null: never. */
  readonly expiresAt: number | null
  /** They come from a file, which may be rewritten at any time. */
  readonly isFromFile?: boolean | undefined
  readonly proxy?: ProxySettings
  /** Default: the system chooses the source address of each connection. */
  readonly sources?: Sources | undefined
  /** See `StorageAccess`. */
  readonly openUploads?: Int32Array | undefined
  readonly expiry?: Float64Array | undefined
}

export interface Authorizer {
  /** They are removed from the server's messages. */
  readonly secrets: readonly string[]
  /** Is added to each query. */
  readonly query?: string
  /** Names and values in turn: its own headers, the request's `extra`, and `more`. */
  headersFor(request: HttpRequest, more: readonly Header[]): string[]
}

export interface Watch {
  /** For one operation with all its attempts. Null: only `limits` apply. */
  readonly timeoutMs: number | null
  /** How long requests without a deadline may make no progress: see `patienceOf`. */
  readonly limits?: TimeLimits | undefined
  /** See `deadServerMs`. */
  readonly deadMs?: number | null
  /** Is called at least ten times a second while there are requests. */
  readonly onSign?: ((sign: Sign) => void) | undefined
  readonly onRepeat: (isThrottle: boolean) => void
  /** Is called for each complete answer, except those to probes. */
  readonly onAnswer?: ((isThrottle: boolean) => void) | undefined
  readonly addresses?: AddressWatch | undefined
  /** Default: look-ups on this thread. */
  readonly resolver?: Resolver | undefined
  /** For work that has to get done: requests that are told "busy" go on as long as any other one succeeds. */
  readonly persistence?: Persistence | undefined
}

export interface EndpointOptions extends Watch {
  readonly url: string
  readonly access: Access
  /** Looks for newer credentials, after the storage has refused a request. */
  readonly renew?: () => Promise<void>
  /** Of the plan. */
  readonly headers: readonly Header[]
}

/** The headers of the plan, of an op and of a request together. */
interface Merged {
  readonly ofOp: object | undefined
  readonly creates: boolean
  readonly all: readonly Header[]
}

/** Signs and sends the requests to one URL. It enforces their deadlines, limits their retries, and notices a silent server. */
export class Endpoint implements OperationHost {
  readonly rules: Access
  readonly connections: Connections
  readonly route: Route
  readonly silenceMs: number
  authorizer: Authorizer
  /** The path of a folder in which probes may ask for an object. */
  probeFolder: string | null = null
  /** The answer to a request from before a renewal may contain them. */
  #formerSecrets: readonly string[] = []
  readonly #silence: SilenceWatch
  readonly #options: EndpointOptions
  /** The path in front of the bucket. */
  readonly #base: string
  readonly #heads: HeadWriter
  /** Not a Set: its outdated tables keep finished operations alive until the next full garbage collection. */
  readonly #underWay: Operation[] = []
  /** By a request's own headers. Authorizers are faster with a list that they know. */
  readonly #merged = new WeakMap<readonly Header[], readonly Merged[]>()
  readonly #budget = new RepeatBudget()
  #sweep: ReturnType<typeof setInterval> | null = null
  #isCancelled = false

  /** Throws IoError BAD_URI if the certificates to trust can't be read, or if the proxy can't be used. */
  constructor(options: EndpointOptions, authorizer: Authorizer) {
    const { origin, host, pathname } = new URL(options.url)
    this.#options = options
    this.#base = pathname.replace(/\/$/, '')
    this.#heads = new HeadWriter(host)
    this.authorizer = authorizer
    this.rules = options.access
    this.route = routeTo(origin, options.access.proxy)
    this.connections = new Connections(
      origin,
      origin.startsWith('https:') ? tlsOptionsFor(options.access) : null,
      this.route.proxy,
      options.addresses,
      options.resolver,
      options.access.sources,
    )

    const limits = { ...patienceOf(options.limits ?? {}), deadMs: options.deadMs ?? null }
    this.silenceMs = limits.silenceMs
    this.#silence = new SilenceWatch(limits, this.#underWay, () => this.#probe(), options.onSign)
  }

  get url(): string {
    return this.#options.url
  }

  get persistence(): Persistence | undefined {
    return this.#options.persistence
  }

  get isCancelled(): boolean {
    return this.#isCancelled
  }

  /** When an operation that starts now must be finished. */
  deadline(): number {
    const { timeoutMs } = this.#options
    return timeoutMs === null ? Number.POSITIVE_INFINITY : performance.now() + timeoutMs
  }

  /** The same for a long call that consists of many requests, such as a copy whose state is polled. */
  longDeadline(): number {
    const { timeoutMs, limits = {} } = this.#options
    return performance.now() + (timeoutMs ?? patienceOf(limits).longCallMs)
  }

  /** Sends a request, with its retries. Resolves with a successful answer; rejects with an IoError. */
  request(request: HttpRequest): Promise<HttpResponse> {
    return this.perform(request, asItIs)
  }

  /** Like `request(request).then(conclude)`, without a second promise. */
  perform<T>(request: HttpRequest, conclude: (answer: HttpResponse) => T): Promise<T> {
    const { persistence } = this.#options
    if (persistence === undefined || request.isLast === true) return this.#perform(request, conclude)

    const isBatch = request.kind === 'batch' || request.kind === 'deleteMany'
    return persistence.persist(() => this.#perform(request, conclude), this, !isBatch)
  }

  #perform<T>(request: HttpRequest, conclude: (answer: HttpResponse) => T): Promise<T> {
    return new Promise((resolve, reject) => {
      if (this.#isCancelled && request.isLast !== true) {
        reject(cancelled())
        return
      }
      const deadline =
        request.isLast === true ? performance.now() + LAST_WORDS_MS : (request.deadline ?? this.deadline())
      const end = (answer: HttpResponse): void => {
        const { expiry } = this.#options.access
        if (request.method !== 'GET' && expiry !== undefined) noteExpiry(answer.head, expiry)
        resolve(conclude(answer))
      }
      const operation = new Operation(request, deadline, this, end, reject)
      operation.position = this.#underWay.push(operation) - 1
      this.#silence.hasAsked = true
      this.#sweep ??= this.#startSweep()
      operation.start()
    })
  }

  /** A GET whose answer is kept as text. */
  getText(kind: RequestKind, path: string, query: string, more?: Partial<HttpRequest>): Promise<HttpResponse> {
    return this.request({ ...more, kind, method: 'GET', path, query })
  }

  /**
   * Rethrows the error of a request to a bucket itself, and explains a 404 as `bucketError` does. Some servers answer 404 for an empty
   * folder, so it only does that if the endpoint has a path.
   */
  readonly failAtBucket = (error: unknown): never => {
    throw this.#base === '' ? error : bucketError(error)
  }

  /** Asks for a name that no cache knows. Refusals are answers too, even 500, but a proxy without a backend says 502 to 504. */
  async #probe(): Promise<boolean> {
    if (this.probeFolder === null) return false

    const request: HttpRequest = {
      kind: 'set',
      method: 'HEAD',
      path: `${this.probeFolder}.paceline-probe-${randomUUID()}`,
      query: '',
      isProbe: true,
      tolerates: () => true,
      deadline: performance.now() + this.silenceMs,
    }
    return await this.#perform(request, ({ status }) => status <= 501).catch(() => false)
  }

  #startSweep(): ReturnType<typeof setInterval> {
    const share = (this.#options.timeoutMs ?? this.silenceMs) / 10
    const ms = Math.min(SWEEP_MS_MAX, Math.max(SWEEP_MS_MIN, share))
    const timer = setInterval(() => {
      this.#silence.look(ms)
      this.#cutLate()
    }, ms)
    timer.unref()
    return timer
  }

  #cutLate(): void {
    const now = performance.now()
    const { timeoutMs } = this.#options
    for (const operation of [...this.#underWay]) {
      if (operation.deadline > now) continue
      operation.cut(new IoError('TIMED_OUT', `no complete answer within ${timeoutMs ?? LAST_WORDS_MS} ms`))
    }
  }

  /** Ends all operations. Afterwards, only requests that clean up are sent. */
  cancel(): void {
    this.#isCancelled = true
    for (const operation of [...this.#underWay]) if (operation.request.isLast !== true) operation.cut(cancelled())
  }

  close(): void {
    this.cancel()
    for (const operation of [...this.#underWay]) operation.cut(cancelled())
    if (this.#sweep !== null) clearInterval(this.#sweep)
    this.connections.close()
  }

  /** The path to send for a path that starts with a bucket. */
  pathOf(path: string): string {
    return this.#base + path
  }

  targetOf({ path, query }: Pick<HttpRequest, 'path' | 'query'>): string {
    const own = this.authorizer.query
    if (own === undefined) return query === '' ? path : `${path}?${query}`
    return query === '' ? `${path}?${own}` : `${path}?${query}&${own}`
  }

  headFor(request: HttpRequest): string {
    const headers = this.#headersFor(request)
    if (request.range !== undefined) headers.push('range', request.range)
    return this.#heads.write(request.method, this.targetOf(request), headers, request.body?.length ?? 0)
  }

  /** Signs the headers of the plan, of the op and of the request. Later ones win, and only a request that `creates` gets OF_OBJECTS. */
  #headersFor(request: HttpRequest): string[] {
    const { headers = NO_HEADERS, call, creates = false } = request
    const ofOp = call?.options?.headers
    if (ofOp === undefined && this.#options.headers.length === 0) return this.authorizer.headersFor(request, headers)
    const known = this.#merged.get(headers) ?? []
    let merged = known.find((one) => one.ofOp === ofOp && one.creates === creates)?.all
    if (merged === undefined) {
      const wanted = [...this.#options.headers, ...Object.entries(ofOp ?? {})].filter(
        ([name]) => creates || !OF_OBJECTS.test(name),
      )
      merged = [...new Map([...wanted, ...headers])]
      this.#merged.set(headers, [...known, { ofOp, creates, all: merged }])
    }
    return this.authorizer.headersFor(request, merged)
  }

  /** Signs further requests with it, if its credentials are new. */
  offer(authorizer: Authorizer): void {
    const { secrets } = this.authorizer
    if (authorizer.secrets.every((secret, at) => secret === secrets[at])) return

    this.#formerSecrets = secrets
    this.authorizer = authorizer
  }

  async renew(): Promise<void> {
    await this.#options.renew?.()
  }

  onProgress(): void {
    this.#silence.hasAnswered = true
  }

  redact(text: string, request?: HttpRequest): string {
    const headers = [...this.#options.headers, ...Object.entries(request?.call?.options?.headers ?? {})]
    const secrets = [...this.authorizer.secrets, ...this.#formerSecrets]
    const shown = secrets.reduce((rest, secret) => (secret === '' ? rest : rest.replaceAll(secret, '***')), text)
    const values = headers.map(([, value]) => value)
    return masked(shown, masksOf({}, values))
  }

  payRepeat(isTimeout: boolean): number {
    return this.#isCancelled ? 0 : this.#budget.take(isTimeout)
  }

  onAnswer(isThrottle: boolean): void {
    this.onProgress()
    this.#options.onAnswer?.(isThrottle)
  }

  onRepeat(isThrottle: boolean): void {
    this.#options.onRepeat(isThrottle)
  }

  /** Takes an operation off `#underWay`, by moving the last one to its position. */
  onEnd(operation: Operation, isSuccess: boolean): void {
    const last = this.#underWay.pop()
    if (last !== undefined && last !== operation) {
      last.position = operation.position
      this.#underWay[last.position] = last
    }
    if (!isSuccess) return

    this.#budget.give(operation.repeatCost)
    this.#silence.noteSuccess(operation)
  }
}

const asItIs = (answer: HttpResponse): HttpResponse => answer

function cancelled(): IoError {
  return new IoError('CANCELLED', 'the stage was cancelled')
}

/** The budget of repetitions, in tokens. */
const REPEAT_TOKENS_MAX = 500
const REPEAT_COST = 5
const REPEAT_TIMEOUT_COST = 10
const REPEAT_REFUND = 1

/** Limits repetitions like AWS's clients, so that overloaded storage doesn't get a multiple of the load. */
class RepeatBudget {
  #tokens = REPEAT_TOKENS_MAX

  /** Returns what the repetition costs; 0 if nothing may be repeated now. */
  take(isTimeout: boolean): number {
    const cost = isTimeout ? REPEAT_TIMEOUT_COST : REPEAT_COST
    if (this.#tokens < cost) return 0
    this.#tokens -= cost
    return cost
  }

  /** Call it after each success. `cost`: of the repetition that succeeded; 0 for a first attempt. */
  give(cost: number): void {
    this.#tokens = Math.min(REPEAT_TOKENS_MAX, this.#tokens + (cost === 0 ? REPEAT_REFUND : cost))
  }
}
