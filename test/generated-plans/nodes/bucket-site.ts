/** S3 servers on loopback. Each agent has a port of its own, so the log knows who has asked, except through a gateway. */

import { EventEmitter, once } from 'node:events'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { agentsOf, type Case, GATEWAYS, placesOf } from '../case.ts'
import { isBookkeeping } from '../names.ts'
import type { Span } from '../oracle/evidence.ts'
import { keyOf, MemoryStorage, objectsBefore } from '../storage.ts'
import { type Origin, S3 } from './s3.ts'
import { damaged, type Site } from './site.ts'

const REQUESTS_UNDER_WAY = 10
/** Each answer waits this long. Otherwise the server would never have two requests at once. */
const ANSWER_MS = 1

export async function startBucketSite(given: Case): Promise<Site> {
  const storage = new MemoryStorage(objectsBefore(given))
  const s3 = new S3(storage)
  const events = new EventEmitter()

  const spans: Span[] = []
  const servers = new Map<string, Server>()
  for (const [name, origin] of originsOf(given)) {
    const server = await serve(s3, origin)
    server.on('request', ({ url = '' }, response) => {
      events.emit('request')
      if (!isForObject(url)) return

      const span = { iteration: storage.iteration, agent: origin.agent, from: performance.now() }
      response.on('answered', () => spans.push({ ...span, until: performance.now() }))
    })
    servers.set(name, server)
  }
  const hosts = new Map(
    [...servers].map(([name, server]) => [name, `127.0.0.1:${(server.address() as AddressInfo).port}`]),
  )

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
      if (fault === 'lose') return void storage.objects.delete(keyOf(object))

      const contents = damaged(s3.contentsOf(object), fault)
      s3.setContents(object, contents)
      storage.objects.set(keyOf(object), { ...object, size: contents.length })
    },
    makeTrouble(trouble) {
      s3.trouble = trouble
    },
    async close() {
      for (const server of servers.values()) {
        server.close().closeAllConnections()
        await once(server, 'close')
      }
    },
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

async function serve(s3: S3, origin: Origin): Promise<Server> {
  const server = createServer({ keepAliveTimeout: 600_000 }, (request, response) => {
    const chunks: Buffer[] = []
    request.on('data', (chunk) => chunks.push(chunk))
    request.on('end', () => {
      const { status, body = '', headers, delayMs = ANSWER_MS } = s3.answer(request, Buffer.concat(chunks), origin)
      setTimeout(() => {
        response.emit('answered')
        response.writeHead(status, { etag: '"1"', 'content-length': body.length, ...headers }).end(body)
      }, delayMs)
    })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return server
}
