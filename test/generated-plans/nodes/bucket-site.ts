/** A bucket for each place. Each agent has a port of its own, so the log knows who has asked, except through a gateway. */

import { EventEmitter, once } from 'node:events'
import type { Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Answer, DENIED, failure } from '../../bucket/answers.ts'
import { Bucket, type Serve } from '../../bucket/bucket.ts'
import { addressIn, type BucketRequest } from '../../bucket/request.ts'
import type { Served } from '../../bucket/service.ts'
import { agentsOf, type Case, GATEWAYS, placesOf } from '../case.ts'
import { isBookkeeping } from '../names.ts'
import type { Span } from '../oracle/evidence.ts'
import { keyOf, MemoryStorage, objectsBefore, type Request } from '../storage.ts'
import { damaged, type Site, type Trouble } from './site.ts'

const FOLDER = 'bench/'
const REQUESTS_UNDER_WAY = 10
/** Each answer waits this long. Otherwise the server would never have two requests at once. */
const ANSWER_MS = 1
/** Paceline has its own time limits for lock files and probes, so only those wait long. Otherwise a plan would take an hour. */
const SLOW_MS = { bookkeeping: 1200, other: 20 }
const FAILING_EVERY = 7
const UNLISTED_EVERY = 4
const DAY_MS = 86_400_000

/** What the port of a request says about it. */
type Origin = Pick<Request, 'place' | 'agent'>

export async function startBucketSite(given: Case): Promise<Site> {
  const storage = new MemoryStorage(objectsBefore(given))
  const troubles = new Troubles()
  const events = new EventEmitter()
  const spans: Span[] = []
  const underWay = new WeakMap<Socket, Omit<Span, 'until'>>()
  const origins = new Map<number | undefined, Origin>()
  const buckets = new Map<string, Bucket>()

  function newBucket(place: string): Bucket {
    const bucket = new Bucket()
    bucket.folder = FOLDER
    for (const { name, size } of storage.list(place, '')) bucket.add(name, size)

    bucket.isListed = (key) => !troubles.unlisted.has(keyOf({ place, name: key }))
    bucket.intercept = ({ url = '', socket }) => {
      const span = {
        iteration: storage.iteration,
        agent: origins.get(socket.localPort)?.agent,
        from: performance.now(),
      }
      events.emit('request')
      if (isForObject(url)) underWay.set(socket, span)
      return false
    }
    bucket.faultOf = async (request, serve) => {
      const { op, key, socket } = request
      if ((op === 'put' || op === 'copy') && !bucket.objects.has(key)) troubles.noteNew(keyOf({ place, name: key }))
      const answer = await troubles.answer(request, serve)

      const span = underWay.get(socket)
      underWay.delete(socket)
      if (span !== undefined) spans.push({ ...span, until: performance.now() })
      return answer
    }
    bucket.onServed = (served, request) => {
      const logged = loggedAs(served, request)
      const agent = origins.get(request.socket.localPort)?.agent
      if (logged !== null) storage.perform({ ...logged, place, agent, tenant: served.accessKey || undefined })
    }
    return bucket
  }

  const bucketAt = (place: string): Bucket => buckets.getOrInsertComputed(place, newBucket)
  const hosts = new Map<string, string>()
  for (const [name, origin] of originsOf(given)) {
    const { host, port } = new URL(await bucketAt(origin.place).listen())
    hosts.set(name, host)
    origins.set(Number(port), origin)
  }

  return {
    localize: (yaml) => GATEWAYS.reduce((text, gateway) => text.replaceAll(gateway, `${hosts.get(gateway)}`), yaml),
    endpointOf: (agent) => `http://${hosts.get(agent)}`,
    begin(sequence) {
      storage.iteration = sequence
    },
    snapshot: () => storage.snapshot(),
    async underWay() {
      for (let seen = 0; seen < REQUESTS_UNDER_WAY; seen++) await once(events, 'request')
    },
    readLog: () => storage.log,
    readSpans: () => spans,
    damage(object, fault) {
      const bucket = bucketAt(object.place)
      if (fault === 'lose') {
        bucket.lose(object.name)
        return void storage.objects.delete(keyOf(object))
      }

      const key = FOLDER + object.name
      const contents = damaged(bucket.objects.get(key) ?? Buffer.alloc(object.size), fault)
      bucket.store(key, contents)
      storage.objects.set(keyOf(object), { ...object, size: contents.length })
    },
    makeTrouble(trouble) {
      troubles.now = trouble
    },
    async close() {
      for (const bucket of buckets.values()) bucket.close()
    },
  }
}

/** Null for what the oracle's log leaves out. */
function loggedAs({ op, name, size }: Served, { headers, query }: BucketRequest): Omit<Request, 'place'> | null {
  switch (op) {
    case 'get':
    case 'stat':
      // A get in ranges is one operation, so the log only has its first range.
      return 'if-match' in headers ? null : { op, name }
    case 'put':
      return { op, name, size }
    case 'tag':
    case 'delete':
      return { op, name }
    case 'copy':
      return { op, name: addressIn(`${headers['x-amz-copy-source']}`, 's3').key.slice(FOLDER.length), copyName: name }
    case 'list':
    case 'versions':
      return { op, name: `${query.get('prefix')?.slice(FOLDER.length) ?? ''}*` }
    default:
      return null
  }
}

/** What all buckets of a site do wrong, without losing anything. */
class Troubles {
  now: Trouble | null = null
  /** The objects that no listing shows yet. Swift takes minutes for that, which is longer than a run. */
  readonly unlisted = new Set<string>()
  #created = 0
  #requests = 0

  noteNew(object: string): void {
    if (this.now !== 'lagging listings') return

    if (++this.#created % UNLISTED_EVERY === 0) this.unlisted.add(object)
    else this.unlisted.delete(object)
  }

  async answer(request: BucketRequest, serve: Serve): Promise<Answer> {
    const trouble = this.now
    const answer = await this.#serveOrFail(request, serve)
    const slowMs = isBookkeeping(request.url) ? SLOW_MS.bookkeeping : SLOW_MS.other
    await sleep(trouble === 'slow answers' ? slowMs : ANSWER_MS)
    if (trouble === '500 for missing keys' && answer.status === 404) return failure(500, 'InternalError')

    const headers = { ...answer.headers }
    // A plan may overwrite an object between two ranges of a get, which is no error here.
    if ('range' in request.headers) headers.etag = '"1"'
    if (trouble === 'lifecycle rule') {
      headers['x-amz-expiration'] = `expiry-date="${new Date(Date.now() + DAY_MS).toUTCString()}", rule-id="all"`
    }
    return { ...answer, headers }
  }

  async #serveOrFail({ op, url }: BucketRequest, serve: Serve): Promise<Answer> {
    const isForData = /\/(obj_|prepared-)[^?]*$/.test(url) || op === 'batch'
    if (!isForData) return await serve()
    if (this.now === 'write only' && (op === 'get' || op === 'stat')) return DENIED
    if (this.now !== 'errors' || ++this.#requests % FAILING_EVERY !== 0) return await serve()

    // Every second failure comes after the work was done. Clients don't repeat such a request.
    if (this.#requests % (2 * FAILING_EVERY) === 0) await serve()
    return url.includes('prepared-') ? failure(500, 'InternalError') : failure(400, 'InvalidRequest')
  }
}

/** Listings are left out, because an agent makes those for its next stage while the others still work. */
function isForObject(url: string): boolean {
  const { pathname, searchParams } = new URL(url, 'http://127.0.0.1')
  return searchParams.has('delete') || (pathname.includes('/bench/') && !isBookkeeping(pathname))
}

function originsOf(given: Case): Map<string, Origin> {
  const origins = new Map<string, Origin>()
  for (const agent of agentsOf(given)) origins.set(agent, { agent, place: placesOf(given.site, agent)[0] ?? '' })

  const places = placesOf(given.site, 'agent-1')
  for (const [at, gateway] of GATEWAYS.entries()) origins.set(gateway, { place: places[at % places.length] ?? '' })
  return origins
}
