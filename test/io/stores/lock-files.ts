/** Keeps a plan's lock files for a server whose other answers a test writes itself. It speaks S3, Azure and Google's JSON API. */

import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http'
import { buffer } from 'node:stream/consumers'
import { LOCK } from '../../../src/io/engine/targets/signed-files.ts'

export class LockFiles {
  /** By their names, with their folders. */
  readonly #contents = new Map<string, Buffer>()

  /** Answers the request and returns true if it is about lock files. */
  answer(request: IncomingMessage, response: ServerResponse): boolean {
    if (request.url?.includes(LOCK) !== true) return false

    buffer(request).then(
      (body) => this.#answer(request, body, response),
      () => response.destroy(),
    )
    return true
  }

  #answer({ method, url = '', headers }: IncomingMessage, body: Buffer, response: ServerResponse): void {
    const { pathname, searchParams: query } = new URL(url, 'http://localhost')
    const isGoogle = pathname.includes('/storage/v1/')
    const name = query.get('name') ?? decodeURIComponent(isGoogle ? pathname.replace(/.*\/o\//, '') : pathname)
    const content = this.#contents.get(name)
    response.setHeader('etag', '"lock"')

    if (query.has('prefix')) {
      // A plan only lists them to find other runs, and there are none.
      const empty = 'x-ms-version' in headers ? 'EnumerationResults' : 'ListBucketResult'
      response.end(isGoogle ? '{}' : `<${empty}></${empty}>`)
    } else if (method === 'PUT' || method === 'POST') {
      this.#contents.set(name, body)
      response.end(isGoogle ? JSON.stringify({ name, size: `${body.length}` }) : '')
    } else if (method === 'DELETE') {
      this.#contents.delete(name)
      response.writeHead(204).end()
    } else if (content === undefined) {
      response.writeHead(404).end()
    } else if (isGoogle && !query.has('alt')) {
      response.end(JSON.stringify({ name, size: `${content.length}` }))
    } else {
      response.writeHead(200, { 'content-length': content.length }).end(content)
    }
  }
}

/** Returns a listener that keeps the lock files itself, and passes all other requests to `serve`. */
export function besideLocks(serve: RequestListener): RequestListener {
  const locks = new LockFiles()
  return (request, response) => {
    // The first renewal of a lock asks whether that leaves versions.
    if (request.url?.endsWith('?versioning=') === true) response.end('<VersioningConfiguration/>')
    else if (!locks.answer(request, response)) serve(request, response)
  }
}
