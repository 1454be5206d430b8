/** An S3 bucket that keeps the sizes of its objects, and logs the bytes of each get and put. */

import { startScript } from './s3-servers.ts'

export interface LoggedBucket {
  readonly base: string
  /** By their keys below the base. */
  readonly sizes: Map<string, number>
  readonly log: { readonly op: 'get' | 'put' | 'part' | 'stat'; readonly key: string; readonly bytes: number }[]
}

/** `msOf`: how long the get of a key takes. */
export async function startLoggedBucket(msOf: (key: string) => number = () => 0): Promise<LoggedBucket> {
  const sizes: LoggedBucket['sizes'] = new Map()
  const log: LoggedBucket['log'] = []

  const { base } = await startScript(({ method, url = '', headers }, response) => {
    const { pathname, searchParams: query } = new URL(url, 'http://localhost')
    const key = pathname.replace(/.*?\/dir\//, '')
    const size = sizes.get(key)

    if (query.has('list-type')) {
      const found = [...sizes].filter(([name]) => `dir/${name}`.startsWith(query.get('prefix') ?? '')).sort()
      const items = found.map(([name, bytes]) => `<Contents><Key>dir/${name}</Key><Size>${bytes}</Size></Contents>`)
      response.end(`<ListBucketResult>${items.join('')}</ListBucketResult>`)
    } else if (query.has('uploads')) {
      response.end('<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>')
    } else if (method === 'POST') {
      response.end('<CompleteMultipartUploadResult><ETag>"1"</ETag></CompleteMultipartUploadResult>')
    } else if (method === 'PUT') {
      const bytes = Number(headers['x-amz-decoded-content-length'] ?? headers['content-length'])
      const isPart = query.has('partNumber')
      sizes.set(key, isPart ? (size ?? 0) + bytes : bytes)
      log.push({ op: isPart ? 'part' : 'put', key, bytes })
      response.end()
    } else if (size === undefined) {
      response.writeHead(404).end()
    } else if (method === 'HEAD') {
      log.push({ op: 'stat', key, bytes: 0 })
      response.writeHead(200, { 'content-length': size, etag: '"1"' }).end()
    } else {
      log.push({ op: 'get', key, bytes: size })
      setTimeout(() => response.end(Buffer.alloc(size)), msOf(key))
    }
  })
  return { base, sizes, log }
}
