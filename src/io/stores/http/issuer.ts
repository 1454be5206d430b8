/** Requests to services that issue credentials. They use the proxy and the certificates of the storage, but ignore `--insecure`. */

import { codeOf, IoError } from '../../../shared/io-errors.ts'
import { headersIn } from './answer-parser.ts'
import { tlsOptionsAdding, whyRefused } from './certificates.ts'
import { Connections } from './connections.ts'
import { HungUp, transportError } from './faults.ts'
import { PassingError } from './passing-errors.ts'
import { type ProxySettings, routeTo } from './proxy.ts'
import { HeadWriter } from './request-head.ts'

const ANSWER_MS = 30_000
const ANSWER_BYTES_MAX = 2 ** 20
/** The connection writes the first two itself, and can't unpack an answer. */
const LEFT_OUT = /^(host|content-length|accept-encoding)$/i

/** Errors of the network. Those of certificates and proxies don't pass. */
const PASSING_CODES = /^(TIMED_OUT|ETIMEDOUT|ECONNRESET|ECONNREFUSED|EPIPE|EHOSTUNREACH|ENETUNREACH|EAI_AGAIN)$/

export interface IssuerAccess {
  readonly proxy?: ProxySettings | undefined
  /** Is trusted beside the usual certificates: the storage may have a private CA, and the issuer a public one. */
  readonly caFile?: string | null
}

export interface IssuerRequest {
  readonly url: string
  readonly method: string
  readonly headers: Readonly<Record<string, string>>
  readonly body?: string | Uint8Array | undefined
  /** How long the answer may take. Default: 30 s. */
  readonly answerMs?: number
}

/**
 * Sends one HTTP request to a service that issues credentials, and returns the status, headers and body. It doesn't retry, and follows no
 * redirect. Throws if no complete answer arrives: a PassingError if a retry may help.
 */
export async function askIssuer(request: IssuerRequest, { proxy, caFile = null }: IssuerAccess) {
  const { origin, protocol, host, pathname, search } = new URL(request.url)
  const route = routeTo(origin, proxy)
  const body = Buffer.from(request.body ?? '')
  const headers = Object.entries(request.headers).filter(([name]) => !LEFT_OUT.test(name))
  const head = new HeadWriter(host).write(request.method, pathname + search, headers.flat(), body.length)
  const trust = protocol === 'https:' ? tlsOptionsAdding(caFile) : null
  const connections = new Connections(origin, trust, route.proxy)
  const connection = connections.take()
  const answer = { status: 0, headers: {} as Record<string, string>, body: Buffer.alloc(0) }
  const { promise, resolve, reject } = Promise.withResolvers<void>()
  connection.send(head, body.length > 0 ? body : undefined, false, {
    onHead(status, text) {
      answer.status = status
      for (const [name, value] of Object.entries(headersIn(text))) answer.headers[name] = String(value)
    },
    onBody(bytes, from, to) {
      if (answer.body.length > ANSWER_BYTES_MAX) reject(new Error('the answer is too long'))
      else answer.body = Buffer.concat([answer.body, bytes.subarray(from, to)])
    },
    onEnd: resolve,
    onError: reject,
  })
  const timer = setTimeout(() => reject(new IoError('TIMED_OUT', 'no answer in time')), request.answerMs ?? ANSWER_MS)
  try {
    await promise
    return answer
  } catch (error) {
    const message = `${origin}: ${whyRefused(error) ?? transportError(error).message}${route.note}`
    // The makers' libraries repeat a request by this code.
    const code = error instanceof HungUp ? 'ECONNRESET' : codeOf(error)
    throw Object.assign(PASSING_CODES.test(code) ? new PassingError(message, 0) : new Error(message), { code })
  } finally {
    clearTimeout(timer)
    connections.giveBack(connection, false)
    connections.close()
  }
}
