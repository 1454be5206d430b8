/**
 * node slow-agent-bucket.ts ADDRESS OP [apart]: a bucket on port 9000 that prints "AGENT OP KEY" for each put, get and delete, and `miss` if
 * the object isn't there. An agent is its access key. With the OP `put`, h3 is slow, and with `delete` its deletes are only `held`.
 * With `apart`, each agent has a bucket of its own.
 */

import { createServer } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'

const [address, slowOp, mode] = process.argv.slice(2)
const buckets = new Map<string, Map<string, Buffer>>()

function listing(stored: ReadonlyMap<string, Buffer>, query: URLSearchParams): string {
  const rows = [...stored.keys()]
    .filter((key) => key.startsWith(query.get('prefix') ?? '') && key > (query.get('start-after') ?? ''))
    .sort()
    .map((key) => `<Contents><Key>${key}</Key><Size>${stored.get(key)?.length}</Size></Contents>`)
  return `<ListBucketResult><IsTruncated>false</IsTruncated>${rows.join('')}</ListBucketResult>`
}

createServer({ keepAliveTimeout: 300_000 }, async (request, response) => {
  const body = Buffer.concat(await request.toArray().catch(() => []))
  const { pathname, searchParams: query } = new URL(request.url ?? '', 'http://localhost')
  const key = pathname.slice('/bucket/'.length)
  const agent = /Credential=(\w+)/.exec(request.headers.authorization ?? '')?.[1] ?? ''

  const owner = mode === 'apart' ? agent : ''
  const stored = buckets.get(owner) ?? new Map<string, Buffer>()
  buckets.set(owner, stored)

  const log = (op: string, name: string): void => void process.stdout.write(`${agent} ${op} ${name}\n`)
  const end = (status: number, data: string | Buffer = ''): void => {
    response.writeHead(status, { 'content-length': data.length, etag: '"1"' }).end(data)
  }

  if (query.has('delete') || request.method === 'DELETE') {
    if (agent === 'h3' && slowOp === 'delete' && !key.includes('.paceline')) return log('held', key)

    const names = key === '' ? [...String(body).matchAll(/<Key>(.*?)</g)].map(([, name = '']) => name) : [key]
    for (const name of names) log(stored.delete(name) ? 'delete' : 'miss', name)
    return end(200, '<DeleteResult/>')
  }
  if (query.has('versioning')) return end(200, '<VersioningConfiguration/>')
  if (query.has('uploads')) return end(200, '<ListMultipartUploadsResult></ListMultipartUploadsResult>')
  if (key === '') return end(200, listing(stored, query))

  if (request.method === 'PUT') {
    if (request.socket.destroyed) return

    // Only the answer is slow. A lease limits when a put begins, so the others would repeat a put that is stored after it has expired.
    stored.set(key, body)
    log('put', key)
    if (slowOp === 'put') await sleep(agent === 'h3' ? 800 : 80)
    return end(200)
  }

  if (request.method === 'GET') log(stored.has(key) ? 'get' : 'miss', key)
  end(stored.has(key) ? 200 : 404, stored.get(key) ?? '<Error><Code>NoSuchKey</Code></Error>')
}).listen(9000, address, () => process.stderr.write('listening\n'))
