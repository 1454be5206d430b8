/** node counting-bucket.ts ADDRESS: an empty bucket that prints a line for each put: its access key and its path. */

import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'

const server = createServer({ keepAliveTimeout: 600_000 }, (request, response) => {
  const { method, url = '', headers } = request.resume()
  const accessKey = /Credential=([^/]+)/.exec(headers.authorization ?? '')?.[1]
  if (method === 'PUT') process.stdout.write(`${accessKey} ${url}\n`)
  if (url.includes('list-type')) response.end('<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>')
  else response.writeHead(method === 'PUT' ? 200 : 404, { etag: '"1"', 'content-length': 0 }).end()
})

server.listen(0, process.argv[2], () =>
  process.stderr.write(`port ${(server.address() as AddressInfo).port} is open\n`),
)
