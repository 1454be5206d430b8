/**
 * The least that an S3 request costs in Node: a signature, one write of prepared memory, and reads into one buffer that all sockets share.
 * It only understands answers with a Content-Length whose head arrives in one piece, and measures no latency: a yardstick, not a client.
 *
 * Arguments: URL METHOD BYTES LANES WARMUP_SECONDS SECONDS. Credentials come from the environment. Prints its figures as JSON.
 */

import crypto from 'node:crypto'
import net from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import tls from 'node:tls'
import type { Figures } from './clients.ts'

const [address = '', method = '', ...numbers] = process.argv.slice(2)
const [bytes = 0, lanes = 0, warmupSeconds = 0, seconds = 0] = numbers.map(Number)
const { host, hostname, port, protocol, pathname } = new URL(address)

const time = new Date().toISOString().replace(/[-:]|\.\d+/g, '')
const scope = `${time.slice(0, 8)}/us-east-1/s3/aws4_request`
const hmac = (key: Buffer, text: string): Buffer => crypto.createHmac('sha256', key).update(text).digest()
const key = scope.split('/').reduce(hmac, Buffer.from(`AWS4${process.env.AWS_SECRET_ACCESS_KEY}`))
const names = 'host;x-amz-content-sha256;x-amz-date'
const signed = `host:${host}\nx-amz-content-sha256:UNSIGNED-PAYLOAD\nx-amz-date:${time}\n`
const credential = `Credential=${process.env.AWS_ACCESS_KEY_ID}/${scope}, SignedHeaders=${names}`
const body = method === 'PUT' ? Buffer.alloc(bytes, 0x5a) : null
const length = body === null ? '' : `content-length:${bytes}\r\n`
const headers = `${signed.replaceAll('\n', '\r\n')}${length}authorization:AWS4-HMAC-SHA256 ${credential}`

/** TLS would copy a large body to join it with its head. */
const isOneWrite = protocol !== 'https:' || bytes <= 64 * 1024

const buffer = Buffer.allocUnsafeSlow(1 << 20)
let done = 0

function headOf(path: string): string {
  const digest = crypto.hash('sha256', `${method}\n${path}\n\n${signed}\n${names}\nUNSIGNED-PAYLOAD`)
  const signature = crypto
    .createHmac('sha256', key)
    .update(`AWS4-HMAC-SHA256\n${time}\n${scope}\n${digest}`)
    .digest('hex')
  return `${method} ${path} HTTP/1.1\r\n${headers}, Signature=${signature}\r\n\r\n`
}

function startLane(lane: number): void {
  // A real server makes puts to one name wait for each other.
  const path = body === null ? pathname : `${pathname}-${lane}`
  /** Bytes of the answer that are still to come; -1 before its head. */
  let left = -1
  const send = (): void => {
    if (body === null) return void socket.write(headOf(path), 'latin1')
    if (isOneWrite) socket.cork()
    socket.write(headOf(path), 'latin1')
    socket.write(body)
    if (isOneWrite) socket.uncork()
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
  const socket: net.Socket = protocol === 'https:' ? tls.connect(options, send) : net.connect(options, send)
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
