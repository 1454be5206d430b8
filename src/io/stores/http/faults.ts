/** Explains failed requests, with stable codes. Pure. */

import {
  BUCKET_QUOTA,
  causeCodeOf,
  classOf,
  codeOf,
  type ErrorClass,
  IoError,
  messageOf,
} from '../../../shared/io-errors.ts'
import type { AnswerHeaders } from './answer-parser.ts'
import { certificateError, type Trust } from './certificates.ts'
import { Busy } from './persistence.ts'
import { NO_TUNNEL } from './proxy.ts'
import { type Fault, parseFault } from './xml.ts'

const MESSAGE_CHARS_MAX = 200
const CODE_CHARS_MAX = 64

/** The storage is too busy, whatever the HTTP status is. AWS may send its codes with 400, and Azure sends `OperationTimedOut` with 500. */
const BUSY_CODES = new Set([
  'SlowDown',
  'SlowDownRead',
  'SlowDownWrite',
  'Throttling',
  'ThrottlingException',
  'KMS.ThrottlingException',
  'ThrottledException',
  'RequestThrottled',
  'RequestThrottledException',
  'RequestLimitExceeded',
  'BandwidthLimitExceeded',
  'TooManyRequests',
  'TooManyRequestsException',
  'ServerBusy',
  'OperationTimedOut',
])

/** Google may send this with status 403. */
const BUSY_REASON = /"reason":\s*"(?:user)?rateLimitExceeded"/i

/** Other codes after which the same request may succeed. `RequestTimeout` comes with status 400. */
const PASSING = new Set(['InternalError', 'ServiceUnavailable', 'RequestTimeout'])

/** S3 refuses these credentials with status 400. */
const BAD_TOKENS = new Set(['ExpiredToken', 'InvalidToken'])

/** S3 makes one change to a bucket at a time, and answers another one with this code. */
export const OTHER_CHANGE_UNDER_WAY = 'OperationAborted'
/** Azure lacks some of the blocks that an upload has sent. */
export const BLOCKS_ARE_GONE = 'InvalidBlockList'

/** An HTTP status. S3 itself is never full, but other storage with this interface may be. */
const INSUFFICIENT_STORAGE = 507

/** What to do about the most common errors. */
const HINTS: Readonly<Record<string, string>> = {
  NoSuchBucket: 'create the bucket, or correct its name; --set create_bucket=true creates it',
  ContainerNotFound: 'create the container, or correct its name; --set create_bucket=true creates it',
  AuthenticationFailed: "check the account's key or the SAS token, and this machine's clock",
  InvalidAccessKeyId: 'check the access key',
  SignatureDoesNotMatch: 'check the secret key',
  RequestTimeTooSkewed: "set this machine's clock",
  ExpiredToken: 'get new credentials: the session token has expired',
}

/** These codes travel with the error, so that a caller can try again, and the last screen adds no advice for another cause. */
const KEPT_CODES = new Set([OTHER_CHANGE_UNDER_WAY, BLOCKS_ARE_GONE, ...Object.keys(HINTS)])

const MISSING_BUCKETS = new Map([
  ['NoSuchBucket', 'the bucket does not exist'],
  ['ContainerNotFound', 'the container does not exist'],
])

export const NO_ANSWER = { errorClass: 'no_answer' } as const

/** The error for a connection that the server has closed or reset without an answer. */
export class HungUp extends IoError {
  constructor(message: string) {
    super('CONNECTION_LOST', message, NO_ANSWER)
  }
}

/** A 404 that doesn't say that the bucket is missing. */
class MissingObject extends IoError {
  /** The status, with the server's code if it gave one. */
  readonly answer: string

  constructor(answer: string) {
    super('NOT_FOUND', `does not exist (${answer})`)
    this.answer = answer
  }
}

/**
 * A status of 500 for an object that may not exist. StorageGRID answers that for a missing key while a node is down, because that node can't
 * confirm it. Only a listing tells it from a real fault.
 */
export class MayBeMissing extends IoError {
  constructor() {
    super('NOT_FOUND', 'may not exist (500)')
  }
}

/** Tells whether a response rejects the credentials. `code`: the server's error code; the answer to a HEAD has none. */
export function refusesCredentials(status: number, code: string): boolean {
  return status === 401 || status === 403 || (status === 400 && (code === '' || BAD_TOKENS.has(code)))
}

/** Tells whether a response is a 404 for the object, and not for its bucket. */
export function isMissingObject(status: number, code: string): boolean {
  return status === 404 && !MISSING_BUCKETS.has(code)
}

/** Whether single deletes may work after this error of a batch. Servers without batches answer 400, 403, 404, 405 or 501. */
export function refusesBatch(error: unknown): boolean {
  if (error instanceof MissingObject) return true
  // Without a bucket, single deletes would seem to succeed.
  return ['STORE_REFUSED', 'FORBIDDEN'].includes(codeOf(error)) && causeCodeOf(error) !== NOT_A_BUCKET
}

/** In `cause.code` of the error for a 404 that doesn't say that the bucket is missing. */
export const NOT_A_BUCKET = 'NOT_A_BUCKET'

/**
 * Turns a "no such object" error of a listing or a batch into an IoError that advises leaving the bucket out of the endpoint's URL. If the
 * URL has it too, the server takes the second mention for a key. Other errors are returned as they are.
 */
export function bucketError(error: unknown): unknown {
  if (!(error instanceof MissingObject)) return error
  const message = `the storage has no bucket at this address (${error.answer}): leave the bucket out of the endpoint, and check the bucket's name`
  return new IoError('STORE_REFUSED', message, { cause: { code: NOT_A_BUCKET }, errorClass: 'missing' })
}

export interface FailedAnswer {
  readonly status: number
  readonly headers: AnswerHeaders
  readonly text: string
  /** The server gave this error no status of its own, so messages name none. */
  readonly isPartOfBatch?: boolean
}

/** Turns an error response into an IoError, with advice for common cases. `redact` removes credentials from the server's message. */
export function answerError(answer: FailedAnswer, redact: (text: string) => string): IoError {
  const { status, text } = answer
  const fault = parseFault(text, answer.headers)
  const { code } = fault
  const what = answer.isPartOfBatch ? code || 'no code' : `${status} ${code}`.trimEnd()
  if (isMissingObject(status, code)) return new MissingObject(what)

  const advice = adviceOn(answer, fault)
  const reply = !answer.isPartOfBatch && { reply: { status, code: code.slice(0, CODE_CHARS_MAX) } }
  if (status === 404) {
    const message = messageFrom(`${MISSING_BUCKETS.get(code)}`, what, advice)
    // With this cause, it gets no advice about missing objects.
    return new IoError('NOT_FOUND', message, { cause: { code }, ...reply })
  }

  const kind = kindOf(answer, code)
  const message = messageFrom(SENTENCES[kind], what, advice ?? clean(redact(fault.message)))
  const cause = causeFor(kind, code)
  const errorClass = errorClassFor(status, code)
  const options = { ...reply, ...(cause && { cause }), ...(errorClass && { errorClass }) }
  if (kind !== 'THROTTLED') return new IoError(kind, message, options)

  const busy = new Busy(kind, message, options)
  busy.pauseMs = pauseAsked(answer)
  return busy
}

/** `what`: the status and the server's code. `detail`: our advice, or the server's own words. */
function messageFrom(sentence: string, what: string, detail = ''): string {
  return detail === '' ? `${sentence} (${what})` : `${sentence} (${what}): ${detail}`
}

function adviceOn(answer: FailedAnswer, fault: Fault): string | undefined {
  const isElsewhere = (answer.status >= 300 && answer.status < 400) || fault.code === 'AuthorizationHeaderMalformed'
  return isElsewhere ? whereToAsk(answer, fault) : HINTS[fault.code]
}

function causeFor(kind: keyof typeof SENTENCES, code: string): { code: string } | undefined {
  if (kind !== 'THROTTLED' && code.includes('Quota')) return { code: BUCKET_QUOTA }
  return KEPT_CODES.has(code) ? { code } : undefined
}

/** Undefined if the class follows from the error's code or cause. */
function errorClassFor(status: number, code: string): ErrorClass | undefined {
  if (BAD_TOKENS.has(code)) return 'denied'
  const isTimeout = status === 408 || status === 504 || code === 'RequestTimeout'
  return isTimeout ? NO_ANSWER.errorClass : undefined
}

/** Returns the wait that the header `Retry-After` asks for with seconds or a date, in ms; 0 without it. */
export function pauseAsked({ headers }: FailedAnswer): number {
  const header = headers['retry-after']
  if (typeof header !== 'string') return 0
  const ms = /^\d+$/.test(header) ? Number(header) * 1000 : Date.parse(header) - Date.now()
  return Number.isNaN(ms) ? 0 : Math.max(0, ms)
}

/** The region may also be part of the host that the answer names, such as `bucket.s3.eu-west-3.amazonaws.com`. */
function whereToAsk({ headers }: FailedAnswer, fault: Fault): string {
  const host = URL.parse(String(headers.location))?.host ?? fault.host
  const inHost = /(?:^|\.)s3[.-]([a-z]+-[a-z-]+-\d+)\./.exec(host)?.[1]
  const region = [headers['x-amz-bucket-region'], fault.region, inHost].find((name) =>
    /^[\w-]{1,40}$/.test(`${name ?? ''}`),
  )
  if (region !== undefined) return `use the region ${region} (AWS_REGION) and its endpoint`
  const detail = /^[\w.:[\]-]{1,200}$/.test(host) ? `: the storage refers to ${host}` : ''
  return `check the region (AWS_REGION) and the endpoint${detail}`
}

const SENTENCES = {
  FORBIDDEN: 'access was denied',
  NO_SPACE: 'the storage is full',
  THROTTLED: 'the storage was too busy',
  STORE_REFUSED: 'the storage answered with an error',
} as const

function kindOf(answer: FailedAnswer, code: string): keyof typeof SENTENCES {
  if (isBusy(answer, code)) return 'THROTTLED'

  const { status } = answer
  if (status === INSUFFICIENT_STORAGE) return 'NO_SPACE'
  return status === 401 || status === 403 ? 'FORBIDDEN' : 'STORE_REFUSED'
}

/** Tells whether the storage is throttling. Retries, the waits of a prepare and the overload of a search all use this one rule. */
export function isBusy({ status, text }: FailedAnswer, code: string): boolean {
  return status === 503 || status === 429 || BUSY_CODES.has(code) || BUSY_REASON.test(text)
}

/** Tells whether an error response is transient, so that the same request may succeed later. */
export function isPassing(answer: FailedAnswer, code: string): boolean {
  return [408, 500, 502, 504].includes(answer.status) || PASSING.has(code) || isBusy(answer, code)
}

const NO_TLS =
  'the server does not speak TLS on this port: use its port for HTTPS, or set an endpoint that starts with http://'

/** What the codes of failed connections mean. */
const TRANSPORT: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'nothing listens there',
  ECONNRESET: 'the connection was reset',
  EPIPE: 'the connection was closed',
  EHOSTUNREACH: 'the host cannot be reached',
  EHOSTDOWN: 'the host is down',
  ENETUNREACH: 'the network cannot be reached',
  ETIMEDOUT: 'the connection timed out',
  ENOTFOUND: 'the host name is unknown',
  EAI_AGAIN: 'the host name cannot be looked up now',
  ERR_SSL_WRONG_VERSION_NUMBER: NO_TLS,
  ERR_SSL_PACKET_LENGTH_TOO_LONG: NO_TLS,
}

/** Turns the socket or TLS error of a request without a complete answer into an IoError with a readable message. */
export function transportError(error: unknown, trust?: Trust): IoError {
  if (error instanceof IoError) return error
  const refused = certificateError(error, trust)
  if (refused !== null) return refused
  const code = transportCode(error)
  // OpenSSL's own text has the ID of a thread, so equal errors would look different. Its code has the reason.
  const detail = code.startsWith('ERR_SSL_')
    ? "TLS failed: check the server's TLS settings and its log"
    : clean(messageOf(error))
  const message = code === '' ? detail : `${TRANSPORT[code] ?? detail} (${code})`
  if (code === 'ECONNRESET' || code === 'EPIPE') return new HungUp(message)
  const errorClass = code.startsWith('ERR_SSL_') ? 'unreachable' : classOf({ code })
  return new IoError('CONNECTION_LOST', message, { errorClass })
}

/** Whether there never was a connection, so nothing was sent. */
export function isUnconnected(error: unknown): boolean {
  if (certificateError(error) !== null || causeCodeOf(error) === NO_TUNNEL) return true
  const code = transportCode(error)
  return (
    /^(ECONNREFUSED|EHOSTUNREACH|EHOSTDOWN|ENETUNREACH|ENOTFOUND|EAI_AGAIN)$/.test(code) || TRANSPORT[code] === NO_TLS
  )
}

/** The first cause may have the code, because attempts at several addresses fail together. */
function transportCode(error: unknown): string {
  const own = codeOf(error)
  if (own !== '') return own
  const inner = error instanceof AggregateError ? error.errors[0] : error instanceof Error ? error.cause : undefined
  return codeOf(inner)
}

/** Shortens a server's message to one line. */
function clean(text: string): string {
  return text.replace(/\s+/g, ' ').trim().slice(0, MESSAGE_CHARS_MAX)
}
