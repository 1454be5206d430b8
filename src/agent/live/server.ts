/**
 * A small read-only web server: GET and HEAD, no request bodies, few connections, and strict security headers on every
 * answer.
 */

import { once } from 'node:events'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import type { AddressInfo, Socket } from 'node:net'
import { inputError } from '../../shared/errors.ts'
import { describeFailure } from '../../shared/system/failure.ts'
import { decideAccess, type Gate, isLoopback } from './access.ts'
import { newToken, readToken } from './token.ts'

export interface HttpOptions {
  readonly host: string
  /** 0 for any free port. */
  readonly port: number
  /** Null to generate a token if one is needed. */
  readonly tokenFile: string | null
}

export interface Answer {
  readonly status: number
  readonly type: string
  readonly body: string | Uint8Array
  readonly headers?: Readonly<Record<string, string>>
}

/** Returns an answer, or null if it has taken over the response. */
export type Route = (request: IncomingMessage, response: ServerResponse) => Promise<Answer | null> | Answer | null

export interface HttpServer {
  /** "http://127.0.0.1:9100". */
  readonly url: string
  /** The generated token, for the operator; null if none is needed, or it came from a file. */
  readonly madeUpToken: string | null
  /** Until this is called, every request gets status 503. `onDefect` is called if a route throws. */
  open(routes: ReadonlyMap<string, Route>, onDefect: (error: unknown) => void): void
  close(): Promise<void>
}

const CONNECTIONS_MAX = 128
const HEADER_BYTES_MAX = 8192
const URL_CHARS_MAX = 2048
const HEADERS_TIMEOUT_MS = 5000
const REQUEST_TIMEOUT_MS = 10_000
const KEEP_ALIVE_MS = 5000
/** Time to finish running answers when the server closes. */
const LAST_ANSWERS_MS = 500

const HEADERS: Readonly<Record<string, string>> = {
  'cache-control': 'no-store',
  'content-security-policy': "default-src 'none'; frame-ancestors 'none'; base-uri 'none'; form-action 'none'",
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
  'x-frame-options': 'DENY',
}

/**
 * Starts the read-only web server of the live view. Unless it listens on loopback or has a token file, it generates a token. Throws a
 * PacelineError: HTTP_UNAVAILABLE if it can't listen, HTTP_TOKEN if the token file can't be used.
 */
export async function startHttp({ host, port, tokenFile }: HttpOptions): Promise<HttpServer> {
  const loopback = isLoopback(host)
  const made = loopback || tokenFile !== null ? null : newToken()
  const token = tokenFile === null ? made : await readToken(tokenFile)
  const limits = {
    maxHeaderSize: HEADER_BYTES_MAX,
    headersTimeout: HEADERS_TIMEOUT_MS,
    requestTimeout: REQUEST_TIMEOUT_MS,
    keepAliveTimeout: KEEP_ALIVE_MS,
  }
  const server = createServer(limits)
  limitConnections(server, CONNECTIONS_MAX)
  const address = await listen(server, host, port)
  const site: Site = { gate: { loopback, token, port: address.port }, routes: null, onDefect: () => {} }
  server.on('request', (request, response) => void serve(site, request, response))
  const shown = address.family === 'IPv6' ? `[${address.address}]` : address.address
  return {
    url: `http://${shown}:${address.port}`,
    madeUpToken: made,
    open: (routes, onDefect) => Object.assign(site, { routes, onDefect }),
    close: () => close(server),
  }
}

async function listen(server: Server, host: string, port: number): Promise<AddressInfo> {
  try {
    await once(server.listen(port, host), 'listening')
  } catch (error) {
    const why = describeFailure(error).message
    const hint = 'choose another address with --http HOST:PORT, or port 0 for any free port'
    throw inputError('HTTP_UNAVAILABLE', `Cannot serve the live view at ${host}:${port} (${why}): ${hint}`, error)
  }
  // Errors of single connections don't matter to the node.
  server.on('error', () => {})
  return server.address() as AddressInfo
}

async function close(server: Server): Promise<void> {
  const closed = new Promise<void>((resolve) => server.close(() => resolve()))
  server.closeIdleConnections()
  using _limit = setTimeout(() => server.closeAllConnections(), LAST_ANSWERS_MS)
  await closed
}

interface Site {
  readonly gate: Gate
  readonly routes: ReadonlyMap<string, Route> | null
  readonly onDefect: (error: unknown) => void
}

async function serve(site: Site, request: IncomingMessage, response: ServerResponse): Promise<void> {
  // The client may disconnect at any time.
  response.on('error', () => {})
  for (const [name, value] of Object.entries(HEADERS)) response.setHeader(name, value)
  let answer: Answer | null
  try {
    answer = await answerTo(site, request, response)
  } catch (error) {
    site.onDefect(error)
    answer = plainTextAnswer(500, `This is a bug in Paceline: ${describeFailure(error).message}`)
  }
  if (answer !== null) send(request, response, answer)
}

function answerTo({ gate, routes }: Site, request: IncomingMessage, response: ServerResponse): ReturnType<Route> {
  const { method, headers, url: target = '' } = request
  if (method !== 'GET' && method !== 'HEAD')
    return plainTextAnswer(405, 'Only GET and HEAD are supported', { allow: 'GET, HEAD', connection: 'close' })
  if (target.length > URL_CHARS_MAX) return plainTextAnswer(414, 'The URL is too long')
  if ((headers['content-length'] ?? '0') !== '0' || headers['transfer-encoding'] !== undefined) {
    return plainTextAnswer(413, 'Requests must not have a body', { connection: 'close' })
  }
  const url = URL.parse(target, 'http://localhost')
  if (url === null || !target.startsWith('/')) return plainTextAnswer(400, 'Invalid URL')
  const { host, authorization, cookie } = headers
  const verdict = decideAccess({ host, authorization, cookie, url }, gate)
  if (verdict.kind === 'refused') return refusal(verdict.status, verdict.message)
  if (verdict.kind === 'signed_in') {
    return plainTextAnswer(303, 'Signed in', { location: verdict.location, 'set-cookie': verdict.cookie })
  }
  if (routes === null) return plainTextAnswer(503, 'The run is starting', { 'retry-after': '1' })
  const route = routes.get(url.pathname)
  return route === undefined
    ? plainTextAnswer(404, 'Page not found. Available: /, /report.html, /metrics, /status, /healthz')
    : route(request, response)
}

function refusal(status: 401 | 403, message: string): Answer {
  return plainTextAnswer(status, message, status === 401 ? { 'www-authenticate': 'Bearer realm="paceline"' } : {})
}

/** Returns an HTTP answer whose body is one line of plain text. */
export function plainTextAnswer(
  status: number,
  message: string,
  headers: Readonly<Record<string, string>> = {},
): Answer {
  return { status, type: 'text/plain; charset=utf-8', body: `${message}\n`, headers }
}

function send(request: IncomingMessage, response: ServerResponse, { status, type, body, headers }: Answer): void {
  const bytes = typeof body === 'string' ? Buffer.from(body) : body
  response.writeHead(status, { ...headers, 'content-type': type, 'content-length': bytes.byteLength })
  response.end(request.method === 'HEAD' ? undefined : bytes)
}

/** Silent connections must not keep others out. At the limit, a new connection replaces the one that has been without a request for longest. */
function limitConnections(server: Server, connectionsMax: number): void {
  /** Connections without a running request, oldest first. */
  const idle = new Set<Socket>()
  let open = 0
  server.on('connection', (socket: Socket) => {
    open += 1
    idle.add(socket)
    socket.once('close', () => {
      open -= 1
      idle.delete(socket)
    })
    if (open <= connectionsMax) return
    // If all others are busy, this is the new one.
    const [oldest] = idle
    oldest?.destroy()
  })
  server.on('request', ({ socket }, response) => {
    idle.delete(socket)
    response.once('close', () => {
      if (!socket.destroyed) idle.add(socket)
    })
  })
}
