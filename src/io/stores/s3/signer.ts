/**
 * Signs requests (AWS signature version 4), and keeps whatever doesn't change between requests. By default, bodies aren't
 * signed: hashing them takes longer than sending them.
 */

import { createHmac, hash } from 'node:crypto'
import { type Header, withValues } from '../http/checksum.ts'
import { KeyedHash } from '../http/keyed-hash.ts'
import type { S3Credentials } from './credentials.ts'

const UNSIGNED = 'UNSIGNED-PAYLOAD'

/** Google has the same signature under other names. */
export interface SignatureNames {
  readonly version: string
  readonly service: string
  /** The start of the service's own headers. */
  readonly prefix: string
}

const AWS: SignatureNames = { version: 'AWS4', service: 's3', prefix: 'x-amz-' }

/** Stands for the value of a request's `extra` header. No other value contains it. */
const GAP = '\0'
/** The same for the hash of a signed body. */
const HASH_GAP = '\x01'

/** What doesn't change between requests with the same headers, for one second. */
interface Template {
  readonly extraName: string
  /** UNSIGNED or HASH_GAP. */
  readonly payload: string
  /** The end of the canonical request, before and after the value of `extra`. */
  readonly before: string
  readonly after: string
  /** Up to the signature. */
  readonly authorization: string
}

const NO_HEADERS: readonly Header[] = []

/** Signs requests to one host with AWS Signature Version 4, or with Google's variant of it. */
export class Signer {
  readonly #credentials: Omit<S3Credentials, 'expiresAt'>
  readonly #region: string
  readonly #host: string
  readonly #names: SignatureNames
  readonly #dateHeader: string
  readonly #payloadHeader: string
  #second = -1
  #date = ''
  #day = ''
  #scope = ''
  /** The start of the text to sign. */
  #preamble = ''
  /** For this second, by `more`. Most requests use one of a few lists. */
  #templates = new WeakMap<readonly Header[], Template[]>()
  #key: KeyedHash | null = null

  /** `host`: as in the request's header. */
  constructor(credentials: Omit<S3Credentials, 'expiresAt'>, region: string, host: string, names = AWS) {
    this.#credentials = credentials
    this.#region = region
    this.#host = host
    this.#names = names
    this.#dateHeader = `${names.prefix}date`
    this.#payloadHeader = `${names.prefix}content-sha256`
  }

  /**
   * Returns the headers of a request, names and values in turn. `path` and `query` are encoded, with the query's keys sorted.
   * `extra`: one more header, whose value may differ in each request.
   * `more`: any others, with names in small letters. The same list is faster than a new one, and must not change.
   * `payloadHash`: SHA-256 of the body in hex, to sign that too.
   */
  sign(
    method: string,
    path: string,
    query: string,
    extra: Header | null = null,
    at = Date.now(),
    more: readonly Header[] = NO_HEADERS,
    payloadHash?: string,
  ): string[] {
    const second = Math.floor(at / 1000)
    if (second !== this.#second) this.#moveTo(second)
    this.#key ??= this.#keyFor(this.#day)
    const payload = payloadHash === undefined ? UNSIGNED : HASH_GAP
    const { before, after, authorization } = this.#templateFor(extra?.[0] ?? '', payload, more)
    const text = `${method}\n${path}\n${query}${before}${extra?.[1] ?? ''}${after}`
    const canonical = hash('sha256', payloadHash === undefined ? text : text.replaceAll(HASH_GAP, payloadHash), 'hex')
    const signature = this.#key.of(this.#preamble + canonical, 'hex')
    const headers = [
      this.#payloadHeader,
      payloadHash ?? UNSIGNED,
      this.#dateHeader,
      this.#date,
      'authorization',
      authorization + signature,
    ]
    if (extra !== null) headers.push(extra[0], extra[1])
    for (const [name, value] of more) headers.push(name, value)
    const { sessionToken } = this.#credentials
    if (sessionToken !== null) headers.push('x-amz-security-token', sessionToken)
    return headers
  }

  #templateFor(extraName: string, payload: string, more: readonly Header[]): Template {
    const known = this.#templates.get(more) ?? []
    for (const template of known) if (template.extraName === extraName && template.payload === payload) return template
    const { accessKeyId, sessionToken } = this.#credentials
    const own = {
      host: this.#host,
      [this.#payloadHeader]: payload,
      [this.#dateHeader]: this.#date,
      'x-amz-security-token': sessionToken ?? '',
    }
    const all = [...withValues(own), ...more.map(([name, value]): Header => [name, value.replace(/ +/g, ' ')])]
    if (extraName !== '') all.push([extraName, GAP])
    all.sort(([a], [b]) => (a < b ? -1 : 1))
    const names = all.map(([name]) => name).join(';')
    // What follows the query in a canonical request: a line for each header, an empty one, the names, and the hash of the body.
    const lines = ['', ...all.map((header) => header.join(':')), '', names, payload]
    const [before = '', after = ''] = lines.join('\n').split(GAP)
    // `join` makes one flat string, which is faster to copy than the pieces of a template literal.
    const authorization = [
      `${this.#names.version}-HMAC-SHA256 Credential=${accessKeyId}/${this.#scope}`,
      `SignedHeaders=${names}`,
      'Signature=',
    ].join(', ')
    const template = { extraName, payload, before, after, authorization }
    this.#templates.set(more, [...known, template])
    return template
  }

  /** Renews all that depends on the time: the date and the templates each second, and the key each day. */
  #moveTo(second: number): void {
    this.#second = second
    this.#date = new Date(second * 1000).toISOString().replace(/[-:]|\.\d{3}/g, '')
    const day = this.#date.slice(0, 8)
    if (day !== this.#day) this.#key = null
    this.#day = day

    const { version, service } = this.#names
    this.#scope = `${day}/${this.#region}/${service}/${version.toLowerCase()}_request`
    this.#preamble = [`${version}-HMAC-SHA256`, this.#date, this.#scope, ''].join('\n')
    this.#templates = new WeakMap()
  }

  #keyFor(day: string): KeyedHash {
    const hmac = (key: string | Buffer, text: string): Buffer => createHmac('sha256', key).update(text).digest()
    const { version, service } = this.#names
    const date = hmac(version + this.#credentials.secretAccessKey, day)
    return new KeyedHash(hmac(hmac(hmac(date, this.#region), service), `${version.toLowerCase()}_request`))
  }
}
