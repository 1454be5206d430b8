/** Reads the answers of HTTP/1.1 (RFC 9112) from bytes that arrive in any pieces. It keeps no reference to them. Pure. */

import { IoError } from '../../../shared/io-errors.ts'

/** For the heads of one answer together, for its trailers, and for the line in front of a chunk. */
export const HEAD_BYTES_MAX = 64 * 1024

const STATUS_LINE = /^HTTP\/1\.[01] [1-9]\d\d[ \r]/
const TRAILER = /^[\w!#$%&'*+.^`|~-]+:[\t -~\x80-\xff]*\r\n$/
/** By byte: IN_NAME if it may be in the name of a header, 1 if only in its value, else FORBIDDEN. */
const KINDS = Uint8Array.from({ length: 256 }, (_, byte) => {
  const text = String.fromCharCode(byte)
  return Number(TRAILER.test(`${text}:\r\n`)) + Number(TRAILER.test(`a:${text}\r\n`))
})
const FORBIDDEN = 0
const IN_NAME = 2
/** The headers that say where the answer ends, and what becomes of the connection. */
const FRAMING = ['content-length', 'transfer-encoding', 'connection', 'keep-alive'] as const
const CHUNK_SIZE = /^0*([\da-f]{1,13})[ \t]*(?:;[\t -~\x80-\xff]*)?\r\n$/i
/** Values of `transfer-encoding`. Some proxies repeat the header of the server behind them, but make chunks only once. */
const CHUNKED = /^(?:,[ \t]*chunked[ \t]*)+$/i
const UNCODED = /^,[ \t]*identity[ \t]*$/i
const [LF, CR, SPACE, ZERO, COLON] = [10, 13, 32, 48, 58]
/** Setting this bit makes a capital letter small. */
const SMALL_BIT = 32
const NO_LENGTH = -1
/** The usual value of `connection`, which needn't be copied. */
const KEEP_ALIVE = ',keep-alive'

/** Names are in small letters. A header that occurs several times has a list. */
export type AnswerHeaders = Readonly<Record<string, string | string[] | undefined>>

export interface AnswerSink {
  /** Not for interim answers (1xx). `head` is for `headersIn`. */
  onHead(status: number, head: string): void
  /** The next read overwrites `bytes`: copy or compare them now. */
  onBody(bytes: Buffer, from: number, to: number): void
}

export class MalformedAnswer extends IoError {
  constructor(what: string) {
    super('CONNECTION_LOST', `the answer is not valid HTTP/1.1: ${what}`)
  }
}

/**
 * After the `head` comes a `body` of known length, or one that lasts `until close`, or chunks: `size`, `chunk` and `chunk end` for each,
 * and `trailers` after the size 0.
 */
type State = 'head' | 'body' | 'until close' | 'size' | 'chunk' | 'chunk end' | 'trailers' | 'done'

/** Parses HTTP/1.1 responses from bytes that arrive in any pieces, and passes head and body to a sink. */
export class AnswerParser {
  /** Whether the server takes another request on this connection. */
  keepsAlive = false
  /** How long the server says that it keeps an unused connection; infinite if it doesn't say. */
  idleSeconds = Number.POSITIVE_INFINITY
  #state: State = 'done'
  #isForHead = false
  /** The start of a head or a line whose end hasn't arrived. */
  #held = ''
  /** The last three characters of a held head: its end may begin there. */
  #tail = ''
  /** What is left of HEAD_BYTES_MAX. */
  #room = 0
  /** Bytes until the end of the body or chunk. */
  #left = 0
  /** The Content-Length of the latest head. NaN if it is wrong. */
  #length = NO_LENGTH
  /** The values of its other framing headers, each behind a comma. */
  #coding = ''
  #connection = ''
  #keepAlive = ''

  get isDone(): boolean {
    return this.#state === 'done'
  }

  /** Notes that the connection was closed in good order. Returns whether the answer is complete. */
  close(): boolean {
    if (this.#state === 'until close') this.#state = 'done'
    return this.isDone
  }

  /** Resets the parser for the next answer; call it before each. Answers to HEAD have no body, whatever their headers say. */
  expect(isForHead: boolean): void {
    this.#isForHead = isForHead
    this.#held = this.#tail = ''
    this.#enter('head')
  }

  /** Reads the first `length` bytes. Returns how many belong to the answer. Throws MalformedAnswer. */
  push(bytes: Buffer, length: number, sink: AnswerSink): number {
    let at = 0
    while (at < length && this.#state !== 'done') {
      const state = this.#state
      if (state === 'head') at = this.#readHead(bytes, at, length, sink)
      else if (state === 'body' || state === 'chunk' || state === 'until close') {
        const to = Math.min(length, at + this.#left)
        this.#left -= to - at
        if (this.#left === 0) this.#enter(state === 'body' ? 'done' : 'chunk end')
        sink.onBody(bytes, at, to)
        at = to
      } else at = this.#readLine(bytes, at, length)
    }
    return at
  }

  #enter(state: State): void {
    this.#state = state
    this.#room = HEAD_BYTES_MAX
  }

  #spend(bytes: number): void {
    this.#room -= bytes
    if (this.#room < 0) throw new MalformedAnswer(`its headers have more than ${HEAD_BYTES_MAX / 1024} KiB`)
  }

  /** Reads a head, or the next piece of one, and returns the position after it. Most heads arrive whole, and are scanned in place. */
  #readHead(bytes: Buffer, from: number, length: number, sink: AnswerSink): number {
    const to = Math.min(length, from + HEAD_BYTES_MAX + 1)
    if (this.#held === '') {
      // Some servers end a body with a line break that they don't count.
      if (bytes[from] === CR || bytes[from] === LF) {
        this.#spend(1)
        return from + 1
      }
      const end = this.#scan(bytes, from, to)
      if (end >= 0) {
        this.#spend(end - from)
        this.#begin(bytes.toString('latin1', from, end - 2), sink)
        return end
      }
    }
    return this.#collectHead(bytes, from, to, sink)
  }

  /** Holds the pieces of a head until its end has arrived. */
  #collectHead(bytes: Buffer, from: number, to: number, sink: AnswerSink): number {
    const text = bytes.toString('latin1', from, to)
    const withTail = this.#tail + text
    const end = withTail.indexOf('\r\n\r\n')
    const used = end < 0 ? text.length : end + 4 - this.#tail.length
    this.#spend(used)
    const isProtocolUnchecked = this.#held.length < 'HTTP/'.length
    this.#held += text.slice(0, used)
    this.#tail = withTail.slice(-3)
    if (end >= 0) {
      const head = this.#held
      this.#held = this.#tail = ''
      if (this.#scan(Buffer.from(head, 'latin1'), 0, head.length) < 0) throw badHead()
      this.#begin(head.slice(0, -2), sink)
    } else if ((isProtocolUnchecked && !'HTTP/'.startsWith(this.#held.slice(0, 5))) || /[^\r]\n/.test(withTail)) {
      // A server with another protocol may never send the end of a head.
      throw badHead()
    }
    return from + used
  }

  /** Returns the position behind a head, and notes its framing; -1 if it is incomplete or malformed. Regular expressions take twice as long. */
  #scan(bytes: Buffer, from: number, to: number): number {
    this.#length = NO_LENGTH
    this.#coding = this.#connection = this.#keepAlive = ''
    let name: (typeof FRAMING)[number] | null = null
    for (let at = from; ;) {
      // Each round reads a value up to the end of its line, and then the next name. The status line counts as the first value.
      const value = at
      while (at < to && KINDS[bytes[at] as number] !== FORBIDDEN) at++
      if (at + 4 > to || bytes[at] !== CR || bytes[at + 1] !== LF) return -1
      if (name === 'content-length') this.#length = this.#length === NO_LENGTH ? numberIn(bytes, value, at) : Number.NaN
      else if (name === 'connection' && this.#connection === '' && spells(bytes, value, at, ' keep-alive'))
        this.#connection = KEEP_ALIVE
      else if (name !== null) {
        const text = `,${bytes.toString('latin1', value, at)}`
        if (name === 'connection') this.#connection += text
        else if (name === 'keep-alive') this.#keepAlive += text
        else this.#coding += text
      }
      at += 2
      if (bytes[at] === CR && bytes[at + 1] === LF) return at + 2
      const line = at
      while (at < to && KINDS[bytes[at] as number] === IN_NAME) at++
      if (at === line || at === to || bytes[at] !== COLON) return -1
      name = null
      for (const known of FRAMING) if (spells(bytes, line, at, known)) name = known
      at++
    }
  }

  /** Chooses how to read the body by the framing that `#scan` has noted, and tells the sink. `head`: with the line break of its last line. */
  #begin(head: string, sink: AnswerSink): void {
    if (!STATUS_LINE.test(head)) throw badHead()
    // In "HTTP/1.1 200", the minor version is at position 7, and the status at 9.
    const status = digitAt(head, 9) * 100 + digitAt(head, 10) * 10 + digitAt(head, 11)
    if (status === 101) throw new MalformedAnswer('it switches to another protocol')
    if (status < 200) return
    const length = this.#length
    if (Number.isNaN(length)) throw new MalformedAnswer('its Content-Length is wrong')
    const seconds = this.#keepAlive === '' ? undefined : /timeout=(\d+)/i.exec(this.#keepAlive)?.[1]
    this.idleSeconds = seconds === undefined ? Number.POSITIVE_INFINITY : Number(seconds)
    this.keepsAlive = keepsAlive(head[7] === '1', this.#connection)
    this.#left = length
    if (this.#isForHead || status === 204 || status === 304) this.#enter('done')
    else if (this.#coding !== '' && !UNCODED.test(this.#coding)) {
      if (length >= 0) throw new MalformedAnswer('it has both Content-Length and Transfer-Encoding')
      // The bytes of any other coding aren't those of the object, and no request asks for one.
      if (!CHUNKED.test(this.#coding)) throw new MalformedAnswer('its Transfer-Encoding is not "chunked"')
      this.#enter('size')
    } else if (length >= 0) this.#enter(length === 0 ? 'done' : 'body')
    else {
      this.keepsAlive = false
      this.#left = Number.POSITIVE_INFINITY
      this.#enter('until close')
    }
    sink.onHead(status, head)
  }

  /** The lines around chunks, and trailers. */
  #readLine(bytes: Buffer, from: number, length: number): number {
    let to = from + 1
    while (to < length && bytes[to - 1] !== LF) to++
    if (this.#state === 'chunk end' && this.#held.length + to - from > 2) throw badChunk()
    this.#spend(to - from)
    this.#held += bytes.toString('latin1', from, to)
    if (bytes[to - 1] !== LF) return to
    const line = this.#held
    this.#held = ''
    if (this.#state === 'size') {
      const digits = CHUNK_SIZE.exec(line)?.[1]
      if (digits === undefined) throw badChunk()
      this.#left = Number.parseInt(digits, 16)
      this.#enter(this.#left === 0 ? 'trailers' : 'chunk')
    } else if (line === '\r\n') this.#enter(this.#state === 'trailers' ? 'done' : 'size')
    else if (this.#state === 'chunk end' || !TRAILER.test(line)) throw badChunk()
    return to
  }
}

const digitAt = (text: string, at: number): number => text.charCodeAt(at) - ZERO
const badHead = (): Error => new MalformedAnswer("its head can't be read; check the endpoint's port, and http or https")
const badChunk = (): Error => new MalformedAnswer("its chunks can't be read")

/** `word` has small letters; the bytes may have capitals. */
function spells(bytes: Buffer, from: number, to: number, word: string): boolean {
  if (to - from !== word.length) return false
  for (let i = 0; i < word.length; i++)
    if (((bytes[from + i] as number) | SMALL_BIT) !== word.charCodeAt(i)) return false
  return true
}

/** NaN unless there are digits for a number below 10 ** 15, with nothing but blanks around them. */
function numberIn(bytes: Buffer, from: number, to: number): number {
  let [at, end] = [from, to]
  while (at < end && (bytes[at] as number) <= SPACE) at++
  while (at < end && (bytes[end - 1] as number) <= SPACE) end--
  if (at === end) return Number.NaN
  let number = 0
  for (; at < end; at++) {
    const digit = (bytes[at] as number) - ZERO
    if (digit < 0 || digit > 9) return Number.NaN
    number = number * 10 + digit
  }
  return number < 1e15 ? number : Number.NaN
}

/** `isUsual`: as in HTTP/1.1, but not in 1.0. `connection`: the value of that header. */
function keepsAlive(isUsual: boolean, connection: string): boolean {
  if (connection === KEEP_ALIVE) return true
  if (connection === '') return isUsual
  const options = connection.split(',').map((option) => option.trim().toLowerCase())
  return !options.includes('close') && (isUsual || options.includes('keep-alive'))
}

/** Parses the `head` that `onHead` got. Most answers are never asked for a header, so the parser doesn't collect them. */
export function headersIn(head: string): AnswerHeaders {
  const headers: Record<string, string | string[] | undefined> = Object.create(null)
  for (const line of head.split('\r\n').slice(1, -1)) {
    const colon = line.indexOf(':')
    const name = line.slice(0, colon).toLowerCase()
    // Not `trim`: it also removes 0xa0, which may be a part of a character in UTF-8.
    const value = /[^ \t](?:.*[^ \t])?/.exec(line.slice(colon + 1))?.[0] ?? ''
    const known = headers[name]
    if (Array.isArray(known)) known.push(value)
    else headers[name] = known === undefined ? value : [known, value]
  }
  return headers
}
