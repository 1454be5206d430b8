/**
 * A signal for work that must not outlast a block: hold it with `using`. The signal fires when the block ends. It fires earlier at `end`,
 * after the time of `limit`, or with the `outer` signal.
 */
export class Scope implements Disposable {
  readonly signal: AbortSignal
  readonly #own = new AbortController()
  #timer: NodeJS.Timeout | undefined

  constructor(outer?: AbortSignal) {
    this.signal = outer === undefined ? this.#own.signal : AbortSignal.any([this.#own.signal, outer])
  }

  /** Fires the signal after `ms` at the latest. Another call replaces that limit. */
  limit(ms: number): this {
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => this.end(), ms)
    return this
  }

  end(): void {
    this.#own.abort()
  }

  [Symbol.dispose](): void {
    clearTimeout(this.#timer)
    this.end()
  }
}
