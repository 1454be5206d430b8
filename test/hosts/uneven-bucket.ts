/**
 * node uneven-bucket.ts ADDRESS PORT [hangs]: an empty bucket that prints the key of each put. A put takes 1 s, or 3 s with the access
 * key h3. With `hangs`, h3 gets no answer after its first put.
 */

import { createServer } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'

const [address, port, mode] = process.argv.slice(2)
let isHanging = false

createServer(async (request, response) => {
  const { method, url = '', headers } = request.resume()
  const isSlow = headers.authorization?.includes('Credential=h3/') === true
  if (isSlow && isHanging) return

  if (method === 'PUT' && url.includes('prepared-')) {
    await sleep(isSlow ? 3000 : 1000)
    isHanging ||= isSlow && mode === 'hangs'
    process.stdout.write(`${url}\n`)
  }
  if (url.includes('list-type')) response.end('<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>')
  else response.writeHead(method === 'PUT' ? 200 : 404, { etag: '"1"', 'content-length': 0 }).end()
}).listen(Number(port), address, () => process.stderr.write('listening\n'))
