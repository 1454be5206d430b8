/**
 * node timing-bucket.ts ADDRESS: a bucket that serves 50 objects a second, and takes 2 s to list the folder `listed`. It prints the
 * access key, method, name and time of each such request.
 */

import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'

const SERVICE_MS = 20
const LISTING_MS = 2000

const stored = new Map<string, Buffer>([['listed/one', Buffer.alloc(16)]])
let freeAt = 0

async function listing(query: URLSearchParams): Promise<string> {
  const [prefix, after] = [query.get('prefix') ?? '', query.get('start-after') ?? '']
  if (prefix.startsWith('listed')) await sleep(LISTING_MS)

  const names = [...stored.keys()].filter((name) => name.startsWith(prefix) && name > after).sort()
  const rows = names.map((name) => `<Contents><Key>${name}</Key><Size>${stored.get(name)?.length}</Size></Contents>`)
  return `<ListBucketResult><IsTruncated>false</IsTruncated>${rows.join('')}</ListBucketResult>`
}

const server = createServer({ keepAliveTimeout: 600_000 }, async (request, response) => {
  const { method, url = '', headers } = request
  const body = Buffer.concat(await request.toArray().catch(() => []))
  const { pathname, searchParams } = new URL(url, 'http://localhost')
  const name = pathname.slice('/bucket/'.length)
  if (name === '') return void response.end(await listing(searchParams))

  if (!name.includes('.paceline')) {
    freeAt = Math.max(freeAt, Date.now()) + SERVICE_MS
    await sleep(freeAt - Date.now())
    const accessKey = /Credential=([^/]+)/.exec(headers.authorization ?? '')?.[1]
    process.stdout.write(`${accessKey} ${method} ${name} ${Date.now()}\n`)
  }

  if (method === 'PUT') stored.set(name, body)
  if (method === 'DELETE') stored.delete(name)
  const data = method === 'PUT' || method === 'DELETE' ? '' : stored.get(name)
  response.writeHead(data === undefined ? 404 : 200, { etag: '"1"', 'content-length': data?.length ?? 0 }).end(data)
})

server.listen(0, process.argv[2], () =>
  process.stderr.write(`port ${(server.address() as AddressInfo).port} is open\n`),
)
