/** node counting-bucket.ts ADDRESS: a bucket that only keeps names, and prints a line for each put: its access key and its path. */

import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'

const keys = new Set<string>()

const server = createServer({ keepAliveTimeout: 600_000 }, (request, response) => {
  const { method, url = '', headers } = request.resume()
  const accessKey = /Credential=([^/]+)/.exec(headers.authorization ?? '')?.[1]
  if (method === 'PUT') process.stdout.write(`${accessKey} ${url}\n`)

  const { pathname, searchParams } = new URL(url, 'http://bucket')
  if (method === 'PUT' && pathname.includes('/obj_')) keys.add(pathname.replace('/bucket/', ''))
  const listed = url.includes('list-type')
    ? [...keys].filter((key) => key.startsWith(searchParams.get('prefix') ?? ''))
    : null
  const rows = listed?.map((key) => `<Contents><Key>${key}</Key></Contents>`).join('')
  if (listed !== null) response.end(`<ListBucketResult><IsTruncated>false</IsTruncated>${rows}</ListBucketResult>`)
  else response.writeHead(method === 'PUT' ? 200 : 404, { etag: '"1"', 'content-length': 0 }).end()
})

server.listen(0, process.argv[2], () =>
  process.stderr.write(`port ${(server.address() as AddressInfo).port} is open\n`),
)
