/**
 * Serves the mock bucket on loopback. It reads HTTP itself, because Node's server is slower than the client, and a client that waits
 * needs more CPU time for each request.
 */

import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { type Answer, type Asked, Bucket, parseHead } from './answers.ts'
import { HTTP_DATE } from './listings.ts'
import { keepsContents } from './objects.ts'

export interface MockBucket {
  readonly endpoint: string
  /** Forgets all that was put. */
  clear(): void
  close(): void
}

const HEAD_BYTES_MAX = 4096

export async function startMockBucket(): Promise<MockBucket> {
  let bucket = new Bucket()
  const server = createServer({ noDelay: true }, (socket) => serve(socket, bucket))
  await once(server.listen(0, '127.0.0.1'), 'listening')

  return {
    endpoint: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    clear: () => {
      bucket = new Bucket()
    },
    close: () => void server.close(),
  }
}

/** A client sends its next request after the answer, and each body has a Content-Length. */
function serve(socket: Socket, bucket: Bucket): void {
  let head = ''
  /** Null until a head is complete. */
  let asked: Asked | null = null
  let pieces: Buffer[] | null = null
  let bytesLeft = 0

  // A client that ends may reset its connections.
  socket.on('error', () => {})
  socket.on('data', (received: Buffer) => {
    let data = received
    if (asked === null) {
      const before = head.length
      head += data.toString('latin1', 0, HEAD_BYTES_MAX)
      const end = head.indexOf('\r\n\r\n')
      if (end < 0) return

      asked = parseHead(head.slice(0, end + 2))
      if (asked === null) return void socket.end('HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n')
      head = ''
      data = data.subarray(end + 4 - before)
      bytesLeft = asked.bytes
      pieces = asked.key === '' || keepsContents(asked.key) ? [] : null
    }

    pieces?.push(data)
    bytesLeft -= data.length
    if (bytesLeft > 0) return
    send(socket, asked, bucket.answer(asked, pieces === null ? undefined : Buffer.concat(pieces)))
    asked = null
  })
}

function send(socket: Socket, { method }: Asked, { status = 200, headers = '', body = '' }: Answer): void {
  const usual = `Last-Modified: ${HTTP_DATE}\r\nx-ms-request-id: 1\r\nContent-Length: ${body.length}\r\n`
  socket.cork()
  socket.write(`HTTP/1.1 ${status} Status\r\n${headers}${usual}\r\n`)
  if (method !== 'HEAD' && body.length > 0) socket.write(body)
  socket.uncork()
}
