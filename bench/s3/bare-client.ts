/**
 * The least that an S3 request costs in Node: a signature, writes to a socket, and reads into one buffer that all sockets share.
 * It sends the same as Paceline: unique contents with their CRC32, under the same cipher.
 * It only understands answers with a Content-Length whose head arrives in one piece, and measures no latency: a yardstick, not a client.
 *
 * Arguments: URL METHOD BYTES LANES WARMUP_SECONDS SECONDS. Credentials come from the environment. Prints its figures as JSON.
 */

import crypto from 'node:crypto'
import net from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import tls from 'node:tls'
import { ContentPool } from '../../src/io/contents/content.ts'
import { BodyBuffers } from '../../src/io/stores/http/buffers.ts'
import { secureContext } from '../../src/io/stores/http/ciphers.ts'
import { SendOrder } from '../../src/io/stores/http/send-order.ts'
import { nativeFill } from '../../src/io/system/native.ts'
import type { Figures } from './clients.ts'

const [address = '', method = '', ...numbers] = process.argv.slice(2)
const [bytes = 0, lanes = 0, warmupSeconds = 0, seconds = 0] = numbers.map(Number)
const { host, hostname, port, protocol, pathname } = new URL(address)

const time = new Date().toISOString().replace(/[-:]|\.\d+/g, '')
const scope = `${time.slice(0, 8)}/us-east-1/s3/aws4_request`
const hmac = (key: Buffer, text: string): Buffer => crypto.createHmac('sha256', key).update(text).digest()
const key = scope.split('/').reduce(hmac, Buffer.from(`AWS4${process.env.AWS_SECRET_ACCESS_KEY}`))
const isPut = method === 'PUT'
const isTls = protocol === 'https:'
const names = `host;${isPut ? 'x-amz-checksum-crc32;' : ''}x-amz-content-sha256;x-amz-date`
const credential = `Credential=${process.env.AWS_ACCESS_KEY_ID}/${scope}, SignedHeaders=${names}`
const length = isPut ? `content-length:${bytes}\r\n` : ''

/** The cheapest sizes that were found. BYTES must be a multiple of the chunk, and that a multiple of 4 KiB. */
const CHUNK_BYTES = Math.min(bytes, (isTls ? 256 : 512) * 1024)
const BURST_BYTES = 2 * 1024 * 1024

const contents = new ContentPool({ fill: 'random', dedupFactor: 1, compressFactor: 1 }, nativeFill())
const chunks = new BodyBuffers()
const order = new SendOrder()
const buffer = Buffer.allocUnsafeSlow(1 << 20)
let done = 0

/** `checksum`: its header with a line feed, or ''. */
function headOf(path: string, checksum: string): string {
  const signed = `host:${host}\n${checksum}x-amz-content-sha256:UNSIGNED-PAYLOAD\nx-amz-date:${time}\n`
  const digest = crypto.hash('sha256', `${method}\n${path}\n\n${signed}\n${names}\nUNSIGNED-PAYLOAD`)
  const signature = crypto
    .createHmac('sha256', key)
    .update(`AWS4-HMAC-SHA256\n${time}\n${scope}\n${digest}`)
    .digest('hex')
  const authorization = `authorization:AWS4-HMAC-SHA256 ${credential}, Signature=${signature}`
  return `${method} ${path} HTTP/1.1\r\n${signed.replaceAll('\n', '\r\n')}${length}${authorization}\r\n\r\n`
}

function put(socket: net.Socket, lane: number): void {
  const content = contents.open({ name: done, place: lane })
  const crc = Buffer.allocUnsafe(4)
  crc.writeUInt32BE(content.crcOfPages(0, bytes, 0))
  // A real server makes puts to one name wait for each other.
  const head = headOf(`${pathname}-${lane}`, `x-amz-checksum-crc32:${crc.toString('base64')}\n`)

  const writeFrom = (offset: number): void => {
    const chunk = chunks.take(CHUNK_BYTES)
    const end = offset + CHUNK_BYTES
    // TLS would copy a large body to join it with its head.
    if (offset === 0 && (!isTls || bytes <= 64 * 1024)) socket.cork()
    if (offset === 0) socket.write(head, 'latin1')
    socket.write(content.slice(offset, CHUNK_BYTES, chunk), () => {
      chunks.giveBack(chunk)
      if (end < bytes && end % BURST_BYTES !== 0) return writeFrom(end)
      if (end < bytes) order.add(() => writeFrom(end))
      order.startNext()
    })
    socket.uncork()
  }
  if (bytes === CHUNK_BYTES) writeFrom(0)
  else order.add(() => writeFrom(0))
}

function startLane(lane: number): void {
  /** Bytes of the answer that are still to come; -1 before its head. */
  let left = -1
  const send = (): void => {
    if (isPut) put(socket, lane)
    else socket.write(headOf(pathname, ''), 'latin1')
  }
  const callback = (received: number): boolean => {
    if (left < 0) {
      const end = buffer.indexOf('\r\n\r\n')
      const head = buffer.toString('latin1', 0, end)
      if (!head.startsWith('HTTP/1.1 200')) throw new Error(`The server answered ${head}`)
      left = Number(/content-length: (\d+)/i.exec(head)?.[1]) + end + 4
    }
    left -= received
    if (left > 0) return true
    left = -1
    done++
    send()
    return true
  }
  const options = { host: hostname, port: Number(port), onread: { buffer, callback } }
  const socket: net.Socket = isTls
    ? tls.connect({ ...options, secureContext: secureContext() }, send)
    : net.connect(options, send)
  socket.setNoDelay(true)
  socket.on('end', () => socket.destroy(new Error('The server closed a connection')))
}

for (let lane = 0; lane < lanes; lane++) startLane(lane)
await sleep(1000 * warmupSeconds)
const before = { done, cpu: process.cpuUsage(), at: performance.now() }
await sleep(1000 * seconds)
const { user, system } = process.cpuUsage(before.cpu)
const figures: Figures = {
  perSecond: (1000 * (done - before.done)) / (performance.now() - before.at),
  perCpuSecond: (1e6 * (done - before.done)) / (user + system),
  peakMiB: process.resourceUsage().maxRSS / 1024,
}
console.log(JSON.stringify(figures))
process.exit(0)
