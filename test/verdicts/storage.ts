/** An S3 server with the faults of a history. It takes the place of the connections, and notes each request that meets a fault. */

import { Connections } from '../../src/io/stores/http/connections.ts'
import { Endpoint } from '../../src/io/stores/http/endpoint.ts'
import type { HttpRequest, Operation } from '../../src/io/stores/http/operation.ts'
import { Prng } from '../sim/prng.ts'
import type { Fault, History } from './history.ts'
import { after, now } from './time.ts'

/** A request that met a fault. It lasted until its answer, or until the agent gave up. */
export interface Hit {
  readonly fault: Fault
  /** The host in its URL, and its method. With one endpoint, each agent has a host of its own. */
  readonly sender: string
  readonly fromMs: number
  untilMs: number
}

/** A get or a put of an object that was answered with a success. */
export interface Served {
  readonly agent: string
  readonly ms: number
  readonly isRight: boolean
}

interface Answer {
  readonly status: number
  readonly body?: Buffer
  readonly version?: number
}

/** With a fixed rate. It leaves the lanes time to catch up after a pause. */
const QUICK_MS = 2
/** Its multiples spread evenly, so that any share of a few objects has about the right size. */
const GOLDEN = 0.618034
const CODES: Readonly<Record<number, string>> = {
  403: 'AccessDenied',
  404: 'NoSuchKey',
  412: 'PreconditionFailed',
  500: 'InternalError',
  503: 'SlowDown',
}

const refusal = (status: number): Answer => ({
  status,
  body: Buffer.from(`<Error><Code>${CODES[status]}</Code></Error>`),
})

/** One request. The head that it gets is only the URL of its endpoint. */
class Line {
  isOpen = true
  hit: Hit | null = null
  readonly #storage: Storage

  constructor(storage: Storage) {
    this.#storage = storage
  }

  send(url: string, _body: unknown, _isHead: boolean, operation: Operation): void {
    this.#storage.receive(new URL(url), operation, this)
  }
}

export const endpointOf = (agent: string): string => `http://${agent}.invalid`

export class Storage {
  /** With times of the virtual clock. */
  readonly served: Served[] = []
  readonly #history: History
  readonly #random: Prng
  readonly #objects = new Map<string, { readonly body: Buffer; readonly version: number }>()
  /** For each name, a number in 0..1 that says to which shares it belongs. */
  readonly #places = new Map<string, number>()
  #versions = 0
  #load: { readonly startAt: number; readonly faults: readonly Fault[]; readonly hits: Hit[] } | null = null

  /** From now on, all requests of this process go to this storage, and none to a socket. */
  constructor(history: History) {
    this.#history = history
    this.#random = new Prng(history.seed).fork()
    Object.assign(Connections.prototype, {
      lookUpAhead: async () => null,
      take: () => new Line(this),
      giveBack: (line: Line) => {
        line.isOpen = false
        if (line.hit !== null && this.#load !== null) line.hit.untilMs = now() - this.#load.startAt
      },
    })
    Endpoint.prototype.headFor = function (this: Endpoint): string {
      return this.url
    }
  }

  /** `startAt`: when the load began. `hits` gets the requests that meet the faults. */
  begin(startAt: number, faults: readonly Fault[], hits: Hit[]): void {
    this.#load = { startAt, faults, hits }
  }

  /** Faults that never heal end with their run, so that the verdict can't rely on a later one, or on the audit. */
  end(): void {
    this.#load = null
  }

  receive(url: URL, operation: Operation, line: Line): void {
    const agent = url.hostname.slice(0, -'.invalid'.length)
    const endpoint = Number(url.port) - 1
    const isOnPath = (one: Fault): boolean => (one.agent ?? agent) === agent && (one.endpoint ?? endpoint) === endpoint
    const { isFixed, lanes, rate, error } = this.#history
    const { request } = operation
    const ms = now() - (this.#load?.startAt ?? 0)
    const faults = this.#load?.faults.filter((one) => ms >= one.fromMs && ms < one.untilMs && isOnPath(one)) ?? []
    if (`${request.path}${request.query}`.includes('.paceline-')) {
      this.#answerLock(operation, line, faults)
      return
    }

    const latencyMs =
      (isFixed || this.#load === null ? QUICK_MS : (1000 * lanes) / rate) * this.#random.between(0.9, 1.1)
    const fault = faults.find((one) => this.#isIn(one, request))
    const sender = `${agent} ${request.method}`
    // Before an agent renews its lock, it asks whether the bucket has versions. That meets the faults too, but is no part of the load.
    const isOfLoad = request.query !== 'versioning='
    const note = (): void => {
      if (fault === undefined || !isOfLoad) return
      line.hit = { fault, sender, fromMs: ms, untilMs: Number.POSITIVE_INFINITY }
      this.#load?.hits.push(line.hit)
    }
    if (fault?.effect !== 'wrong data') note()
    after(latencyMs + (fault?.effect === 'hangs' ? fault.untilMs - ms : 0), () => {
      if (!line.isOpen) return
      if (fault?.effect === 'errors') {
        if (typeof error === 'number') reply(operation, refusal(error))
        else operation.onError(Object.assign(new Error(error), { code: error }))
        return
      }
      const answer = this.#perform(request)
      if (answer.status === 200 && request.method !== 'HEAD' && /\/(old|new)\//.test(request.path))
        this.served.push({ agent, ms: now(), isRight: fault?.effect !== 'wrong data' })
      if (fault?.effect !== 'wrong data' || answer.version === undefined || !answer.body?.length)
        return reply(operation, answer)
      note()
      const body = Buffer.from(answer.body)
      const at = this.#random.int(0, body.length - 1)
      body[at] = (body[at] ?? 0) ^ this.#random.int(1, 255)
      reply(operation, { ...answer, body })
    })
  }

  /** A request about a lock file fails in an outage too. But it is no part of the load, so it isn't noted, and takes no random number. */
  #answerLock(operation: Operation, line: Line, faults: readonly Fault[]): void {
    const isDown = faults.some(({ share, effect }) => share === 1 && effect !== 'wrong data')
    after(QUICK_MS, () => {
      if (line.isOpen) reply(operation, isDown ? refusal(503) : this.#perform(operation.request))
    })
  }

  #isIn({ share, isRandom }: Fault, { path, query }: HttpRequest): boolean {
    if (share === 1) return true
    if (isRandom) return this.#random.chance(share)
    const place = this.#places.get(path + query) ?? (this.#places.size * GOLDEN) % 1
    this.#places.set(path + query, place)
    return place < share
  }

  #perform({ method, path, query, body, headers = [] }: HttpRequest): Answer {
    const key = decodeURIComponent(path).slice('/bucket/'.length)
    if (key === '') return method === 'GET' ? this.#list(new URLSearchParams(query)) : this.#removeMany(String(body))
    const stored = this.#objects.get(key)
    if (method === 'DELETE') {
      this.#objects.delete(key)
      return { status: 204 }
    }
    if (method !== 'PUT') return stored === undefined ? refusal(404) : { status: 200, ...stored }
    for (const [name, value] of headers) {
      if (name === 'if-none-match' && stored !== undefined) return refusal(412)
      if (name === 'if-match' && value !== `"${stored?.version}"`) return refusal(stored === undefined ? 404 : 412)
    }
    this.#objects.set(key, { body: Buffer.from(body as Buffer), version: ++this.#versions })
    return { status: 200 }
  }

  #list(query: URLSearchParams): Answer {
    const prefix = query.get('prefix') ?? ''
    const keys = query.has('list-type') ? [...this.#objects.keys()].filter((key) => key.startsWith(prefix)) : []
    const entries = keys.sort().map((key) => `<Contents><Key>${key}</Key></Contents>`)
    return { status: 200, body: Buffer.from(`<ListBucketResult>${entries.join('')}</ListBucketResult>`) }
  }

  #removeMany(text: string): Answer {
    for (const [, key = ''] of text.matchAll(/<Key>([^<]*)</g)) this.#objects.delete(key)
    return { status: 200, body: Buffer.from('<DeleteResult></DeleteResult>') }
  }
}

function reply(operation: Operation, { status, body, version = 0 }: Answer): void {
  operation.onHead(status, `HTTP/1.1 ${status}\r\ncontent-length: ${body?.length ?? 0}\r\netag: "${version}"\r\n`)
  if (body !== undefined && operation.request.method !== 'HEAD') operation.onBody(body, 0, body.length)
  operation.onEnd()
}
