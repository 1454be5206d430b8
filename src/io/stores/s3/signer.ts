/**
 * Signs requests (AWS signature version 4), and keeps whatever doesn't change between requests. Bodies aren't signed: hashing
 * them would take longer than sending them.
 */

import { createHmac, hash } from 'node:crypto'
import type { Header } from '../http/checksum.ts'
import { KeyedHash } from '../http/keyed-hash.ts'
import type { S3Credentials } from './credentials.ts'

const UNSIGNED = 'UNSIGNED-PAYLOAD'
const ALGORITHM = 'AWS4-HMAC-SHA256'

const nameIn = (line: string): string => line.slice(0, line.indexOf(':'))

/** Signs requests to one host. */
export class Signer {
  readonly #credentials: Omit<S3Credentials, 'expiresAt'>
  readonly #region: string
  readonly #host: string
  readonly #token: string
  #second = -1
  #date = ''
  #day = ''
  #scope = ''
  #authorizationHead = ''
  #key: KeyedHash | null = null

  /** `host`: as in the request's header. */
  constructor(credentials: Omit<S3Credentials, 'expiresAt'>, region: string, host: string) {
    this.#credentials = credentials
    this.#region = region
    this.#host = host
    const { sessionToken } = credentials
    this.#token = sessionToken === null ? '' : `x-amz-security-token:${sessionToken}\n`
  }

  /**
   * Returns the headers of a request, names and values in turn. `path` and `query` are encoded, with the query's keys sorted.
   * `extra`: one more header, before `x-amz-content-sha256` in alphabetical order; it must be signed if it starts with `x-amz-`.
   * `more`: any others, with names in small letters.
   */
  sign(
    method: string,
    path: string,
    query: string,
    extra: Header | null = null,
    at = Date.now(),
    more: readonly Header[] = [],
  ): string[] {
    const second = Math.floor(at / 1000)
    if (second !== this.#second) this.#moveTo(second)
    this.#key ??= this.#keyFor(this.#day)
    const isSigned = extra?.[0].startsWith('x-amz-') === true
    const extraLine = isSigned ? `${extra[0]}:${extra[1]}\n` : ''
    let names =
      `host;${isSigned ? `${extra[0]};` : ''}x-amz-content-sha256;x-amz-date` +
      (this.#token === '' ? '' : ';x-amz-security-token')
    let headerLines = `host:${this.#host}\n${extraLine}x-amz-content-sha256:${UNSIGNED}\nx-amz-date:${this.#date}\n${this.#token}`
    if (more.length > 0) {
      const lines = [
        ...headerLines.split('\n').slice(0, -1),
        ...more.map(([name, value]) => `${name}:${value.replace(/ +/g, ' ')}`),
      ]
      lines.sort((a, b) => (nameIn(a) < nameIn(b) ? -1 : 1))
      names = lines.map(nameIn).join(';')
      headerLines = `${lines.join('\n')}\n`
    }
    const request = `${method}\n${path}\n${query}\n${headerLines}\n${names}\n${UNSIGNED}`
    const canonical = hash('sha256', request, 'hex')
    const signature = this.#key.of(`${ALGORITHM}\n${this.#date}\n${this.#scope}\n${canonical}`, 'hex')
    const headers = [
      'x-amz-content-sha256',
      UNSIGNED,
      'x-amz-date',
      this.#date,
      'authorization',
      `${this.#authorizationHead}SignedHeaders=${names}, Signature=${signature}`,
    ]
    if (extra !== null) headers.push(extra[0], extra[1])
    for (const [name, value] of more) headers.push(name, value)
    const { sessionToken } = this.#credentials
    if (sessionToken !== null) headers.push('x-amz-security-token', sessionToken)
    return headers
  }

  #moveTo(second: number): void {
    this.#second = second
    this.#date = new Date(second * 1000).toISOString().replace(/[-:]|\.\d{3}/g, '')
    const day = this.#date.slice(0, 8)
    if (day !== this.#day) this.#key = null
    this.#day = day
    this.#scope = `${day}/${this.#region}/s3/aws4_request`
    this.#authorizationHead = `${ALGORITHM} Credential=${this.#credentials.accessKeyId}/${this.#scope}, `
  }

  #keyFor(day: string): KeyedHash {
    const hmac = (key: string | Buffer, text: string): Buffer => createHmac('sha256', key).update(text).digest()
    const date = hmac(`AWS4${this.#credentials.secretAccessKey}`, day)
    return new KeyedHash(hmac(hmac(hmac(date, this.#region), 's3'), 'aws4_request'))
  }
}
