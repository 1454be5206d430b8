/** Its signal fires when the block ends that holds it with `using`. That ends whatever the block has started with the signal. */
export class Scope extends AbortController implements Disposable {
  #timer: NodeJS.Timeout | undefined

  /** Fires the signal after `ms` at the latest. Another call replaces that limit. */
  limit(ms: number): this {
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => this.abort(), ms)
    return this
  }

  [Symbol.dispose](): void {
    clearTimeout(this.#timer)
    this.abort()
  }
}
