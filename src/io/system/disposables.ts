/** What `using` needs to end a signal, a file or anything else with its block. */

import { closeSync } from 'node:fs'

/** A signal for work that must not outlast a block. It is aborted when the block ends, by `end`, or with one of the `outer` signals. */
export class Scope implements Disposable {
  readonly signal: AbortSignal
  readonly #own = new AbortController()

  constructor(...outer: (AbortSignal | undefined)[]) {
    const others = outer.filter((signal) => signal !== undefined)
    this.signal = others.length === 0 ? this.#own.signal : AbortSignal.any([this.#own.signal, ...others])
  }

  end(): void {
    this.#own.abort()
  }

  [Symbol.dispose](): void {
    this.end()
  }
}

/** Calls `release` at the end of the block. */
export function atEnd(release: () => void): Disposable {
  return { [Symbol.dispose]: release }
}

/** Returns `resource`, which is then closed at the end of the block. */
export function closing<Resource extends { close(): void }>(resource: Resource): Resource & Disposable {
  return Object.assign(resource, { [Symbol.dispose]: () => resource.close() })
}

/** Closes a file descriptor at the end of the block. */
export function closingFile(fd: number): { readonly fd: number } & Disposable {
  return { fd, [Symbol.dispose]: () => closeSync(fd) }
}
