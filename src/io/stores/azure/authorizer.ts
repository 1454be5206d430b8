/** Authorizes requests to Azure: with the account's key (Shared Key), a SAS token, or a token of Entra ID. */

import type { Header } from '../http/checksum.ts'
import type { Authorizer } from '../http/endpoint.ts'
import { KeyedHash } from '../http/keyed-hash.ts'
import type { HttpRequest } from '../http/operation.ts'
import type { AzureSettings } from './settings.ts'

const VERSION = '2021-12-02'

/** Azure sorts names without their hyphens, and with underscores before digits. */
const sortKey = (name: string): string => name.replaceAll('-', '').replaceAll('_', ' ')

/** What a list of headers adds to the text to sign: before the length, between checksum and range, and after the range. */
type Lines = readonly [string, string, string]

/** Authorizes requests to Azure Blob Storage with the account's key, a SAS token or a bearer token. */
export class AzureAuthorizer implements Authorizer {
  readonly secrets: readonly string[]
  readonly query?: string
  readonly #account: string
  readonly #key: KeyedHash | null
  readonly #bearer: string | null
  #second = -1
  #date = ''
  /** For this second. Most requests use one of a few lists. */
  #known = new WeakMap<readonly Header[], Lines>()

  constructor(account: string, { kind, secret }: Pick<AzureSettings, 'kind' | 'secret'>) {
    const signature = new URLSearchParams(secret).get('sig') ?? ''
    this.secrets = [secret, signature, encodeURIComponent(signature)]
    this.#account = account
    this.#key = kind === 'key' ? new KeyedHash(Buffer.from(secret, 'base64')) : null
    this.#bearer = kind === 'token' ? `Bearer ${secret}` : null
    if (kind === 'sas') this.query = secret
  }

  headersFor(request: HttpRequest, more: readonly Header[]): string[] {
    const second = Math.floor(Date.now() / 1000)
    if (second !== this.#second) {
      this.#second = second
      this.#date = new Date(second * 1000).toUTCString()
      this.#known = new WeakMap()
    }
    const { method, path, query, body, extra, range = '', isInBatch = false } = request
    const headers = isInBatch ? ['x-ms-date', this.#date] : ['x-ms-date', this.#date, 'x-ms-version', VERSION]
    for (const [name, value] of more) headers.push(name, value)
    if (this.#key !== null) {
      let lines = this.#known.get(more)
      if (lines === undefined) {
        lines = linesOf(headers)
        this.#known.set(more, lines)
      }
      const values =
        query === ''
          ? ''
          : query
              .split('&')
              .map((pair) => `\n${decodeURIComponent(pair.replace('=', ':'))}`)
              .join('')
      const text = `${method}\n${lines[0]}${body?.length || ''}\n${extra?.[1] ?? ''}\n${lines[1]}${range}\n${lines[2]}/${this.#account}${path}${values}`
      headers.push('authorization', `SharedKey ${this.#account}:${this.#key.of(text, 'base64')}`)
    } else if (this.#bearer !== null) headers.push('authorization', this.#bearer)
    if (extra != null) headers.push(extra[0], extra[1])
    return headers
  }
}

/** `headers`: names and values in turn. */
function linesOf(headers: readonly string[]): Lines {
  const values = new Map(headers.flatMap((name, at) => (at % 2 === 0 ? [[name, headers[at + 1]] as const] : [])))
  const lines = (...names: string[]): string => names.map((name) => `${values.get(name) ?? ''}\n`).join('')
  const own = [...values.keys()]
    .filter((name) => name.startsWith('x-ms-'))
    .sort((a, b) => (sortKey(a) < sortKey(b) ? -1 : 1))
  return [
    lines('content-encoding', 'content-language'),
    lines('content-type', 'date', 'if-modified-since', 'if-match', 'if-none-match', 'if-unmodified-since'),
    own.map((name) => `${name}:${values.get(name)}\n`).join(''),
  ]
}
