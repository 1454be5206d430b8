/** A bucket that lies in the ways of broken storage. */

import { setTimeout as sleep } from 'node:timers/promises'
import { type Answer, failure, objectAnswer, success } from './answers.ts'
import { Bucket, type Fault, type FaultOf, type Serve } from './bucket.ts'
import type { BucketRequest } from './request.ts'

export interface Lies {
  /** Acknowledges this many overwrites, each of another object, without storing them. */
  drops?: number
  /** Stores this many overwrites with one byte changed. */
  damages?: number
  /** Serves the previous version for this long after an overwrite, ms. */
  staleMs?: number
  /** Stores every nth put, and closes the connection without an answer. */
  mutesEvery?: number
  /** Answers puts of these keys with 503. */
  refusesPuts?: RegExp
  /**
   * How it treats If-None-Match and If-Match. `unlocked`: it checks, waits 2 ms and writes. `locked by gateway`: the same, but each
   * endpoint takes one such put at a time.
   */
  conditions?: 'ignored' | 'refused' | 'unlocked' | 'locked by gateway'
  /** It only takes an If-Match without quotes, as some releases of Ceph do. */
  refusesQuotes?: boolean
  /** Lists an object this long after its last put, ms. */
  listsAfterMs?: number
  /** An object that a single delete has removed is back after this time, ms, unless a newer one has its key. */
  returnsAfterMs?: number
  /** Acknowledges every delete, and keeps the objects whose keys match. */
  keeps?: RegExp
  /** Answers requests to delete many objects with this status. */
  refusesBatches?: number
  /** A proxy answers requests whose "METHOD URL" matches with 200 and this body, and doesn't pass them on. */
  intercepts?: readonly [request: RegExp, body: string]
}

const PRECONDITION_FAILED = failure(412, 'PreconditionFailed')

export class LyingS3 extends Bucket {
  /** By key: when its last put was stored, and what that has replaced. */
  readonly writes = new Map<string, { readonly old: Buffer | undefined; readonly at: number }>()
  /** Keys that it dropped or damaged a write of. */
  readonly wronged = new Set<string>()
  /** Puts of one version that have arrived more than once. */
  readonly repeatedPuts: string[] = []
  /** Answers everything with a bare 404, like a proxy without a backend. */
  isAway = false
  /** The gateway with this endpoint closes connections without an answer. */
  deadGateway: string | null = null
  #lies: Lies = {}
  readonly #puts = new Set<string>()
  /** By port: the end of the last conditional put. */
  readonly #locks = new Map<number | undefined, Promise<Fault>>()
  readonly #returning = new Set<NodeJS.Timeout>()
  #requests = 0

  override isListed = (key: string): boolean => this.#ageOf(key) >= (this.#lies.listsAfterMs ?? 0)

  override intercept: Bucket['intercept'] = (_, response) =>
    void response.setHeader('x-amz-request-id', `R${++this.#requests}`)

  override faultOf: FaultOf = (request, serve) => {
    const { op, key, method, url, headers, deletes } = request
    const { intercepts, refusesBatches, keeps, staleMs = 0 } = this.#lies
    if (this.deadGateway === `http://${headers.host}`) return 'hang up'
    if (this.isAway) return { status: 404 }
    if (intercepts?.[0].test(`${method} ${url}`)) return success(intercepts[1])

    if (op === 'batch' && refusesBatches !== undefined) return { status: refusesBatches }
    if (op === 'batch') return serve({ deletes: deletes.filter((one) => !keeps?.test(one.key)) })
    if (op === 'delete') return keeps?.test(key) ? { status: 204 } : this.#delete(key, serve)
    if (op === 'put' || op === 'complete') return this.#putIf(request, serve)

    const old = this.objects.has(key) && this.#ageOf(key) < staleMs ? this.writes.get(key)?.old : undefined
    return old !== undefined && (op === 'get' || op === 'stat') ? objectAnswer(request, old) : null
  }

  /** Forgets everything. */
  reset(lies: Lies): void {
    this.#lies = lies
    this.isAway = false
    this.deadGateway = null
    for (const known of [this.objects, this.uploads, this.writes, this.wronged, this.#puts]) known.clear()
    this.repeatedPuts.length = 0
    for (const timer of this.#returning) clearTimeout(timer)
  }

  #ageOf(key: string): number {
    return performance.now() - (this.writes.get(key)?.at ?? Number.NEGATIVE_INFINITY)
  }

  /** Unlike AWS, it answers 404 for a missing object. */
  #delete(key: string, serve: Serve): Answer | Promise<Answer> {
    const contents = this.objects.get(key)
    if (contents === undefined) return { status: 404 }

    const { returnsAfterMs } = this.#lies
    const bringBack = () => this.objects.set(key, this.objects.get(key) ?? contents)
    if (returnsAfterMs !== undefined) this.#returning.add(setTimeout(bringBack, returnsAfterMs))
    return serve()
  }

  #putIf(request: BucketRequest, serve: Serve): Fault | Promise<Fault> {
    const { conditions, refusesQuotes } = this.#lies
    const { 'if-match': version, 'if-none-match': none, ...headers } = request.headers
    const put = () => this.#put(request, () => serve({ headers }))
    if (conditions === 'ignored' || (version ?? none) === undefined) return put()
    if (conditions === 'refused') return failure(501, 'NotImplemented')

    const quoted =
      refusesQuotes && version !== undefined ? { ...request, headers: { 'if-match': `"${version}"` } } : request
    const attempt = async (): Promise<Fault> => {
      if (!this.meetsCondition(quoted)) return PRECONDITION_FAILED
      if (conditions !== undefined) await sleep(2)
      return await put()
    }
    if (conditions !== 'locked by gateway') return attempt()

    const port = request.socket.localPort
    const next = Promise.resolve(this.#locks.get(port)).then(attempt)
    this.#locks.set(port, next)
    return next
  }

  async #put({ key, body }: BucketRequest, serve: Serve): Promise<Fault> {
    const { drops = 0, damages = 0, mutesEvery = Number.NaN, refusesPuts } = this.#lies
    const isOurs = /integrity-|consistency/.test(key)
    const old = isOurs ? this.objects.get(key) : undefined
    const refusal = refusesPuts?.test(key) ? failure(503, 'ServiceUnavailable') : null
    const answer = refusal ?? (await serve())

    const data = refusal === null ? (this.objects.get(key) ?? body) : body
    const put = `${key} ${data.toString('latin1', 0, 40)}`
    if (isOurs && this.#puts.has(put)) this.repeatedPuts.push(put)
    this.#puts.add(put)
    if (answer.status !== 200) return answer

    const lies = old !== undefined && this.wronged.size < drops + damages
    if (lies) {
      this.wronged.add(key)
      this.objects.set(key, damages > 0 ? Buffer.from(data).fill(data.readUInt8(1000) ^ 0xff, 1000, 1001) : old)
    }
    if (!lies || damages > 0) this.writes.set(key, { old, at: performance.now() })
    return isOurs && this.#puts.size % mutesEvery === 0 ? 'hang up' : answer
  }
}
