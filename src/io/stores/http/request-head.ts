/** Writes the head of a request. Pure. */

import { IoError } from '../../../shared/io-errors.ts'

const TARGET = /^\/[!-~\x80-\xff]*$/
const NAME = /^[\w!#$%&'*+.^`|~-]+$/
const VALUE = /^[\t -~\x80-\xff]*$/
/** The client decides where a request goes and where it ends. */
const RESERVED = /^(?:host|content-length|transfer-encoding|keep-alive|upgrade|expect)$/i

/**
 * Builds the request line and the headers of requests to one host. It checks them, so nothing that a key, a token or a plan contains can
 * add a header or a request.
 */
export class HeadWriter {
  readonly #start: string
  /** The headers of the latest request, each as name, value and line. Most of them recur, and needn't be checked again. */
  readonly #known: string[] = []

  constructor(host: string) {
    this.#start = [' HTTP/1.1', `host: ${host}`, ''].join('\r\n')
  }

  /**
   * Returns the head of a request, to be sent as Latin-1. `headers`: names and values in turn. `length`: of the body. Throws IoError
   * BAD_WORK.
   */
  write(method: string, target: string, headers: readonly string[], length: number): string {
    if (!TARGET.test(target)) throw refusal('its path or query has a space or a control character; check the SAS token')
    const known = this.#known
    let head = `${method} ${target}${this.#start}`
    for (let at = 0, slot = 0; at < headers.length; at += 2, slot += 3) {
      const name = headers[at] as string
      const value = headers[at + 1] as string
      const isNew = name !== known[slot]
      if (isNew && (!NAME.test(name) || RESERVED.test(name)))
        throw refusal(`the header ${JSON.stringify(name)} is not allowed; remove it from the plan`)
      if (isNew || value !== known[slot + 1]) {
        // The value may be a secret.
        if (!VALUE.test(value))
          throw refusal(`the header ${name} has a line break or another forbidden character; check where it comes from`)
        known[slot] = name
        known[slot + 1] = value
        known[slot + 2] = ''
        head += `${name}: ${value}\r\n`
        continue
      }
      // `join` makes one flat string, which is faster to copy than the pieces of a template literal.
      known[slot + 2] ||= [name, ': ', value, '\r\n'].join('')
      head += known[slot + 2]
    }
    return length > 0 || method === 'PUT' || method === 'POST'
      ? `${head}content-length: ${length}\r\n\r\n`
      : `${head}\r\n`
  }
}

function refusal(why: string): IoError {
  return new IoError('BAD_WORK', `the request was not sent: ${why}`)
}
