/** Limits how many lanes perform an op at the same time. */

/** `inUse[at]`, in memory that all lanes share, counts the lanes that have entered. */
export class Gate {
  /** An operation that has entered must begin at once. */
  readonly isAhead = false
  readonly #inUse: Int32Array
  readonly #at: number
  readonly #max: number

  constructor(inUse: Int32Array, at: number, max: number) {
    this.#inUse = inUse
    this.#at = at
    this.#max = max
  }

  tryEnter(): boolean {
    for (;;) {
      const used = Atomics.load(this.#inUse, this.#at)
      if (used >= this.#max) return false
      if (Atomics.compareExchange(this.#inUse, this.#at, used, used + 1) === used) return true
    }
  }

  leave(): void {
    Atomics.sub(this.#inUse, this.#at, 1)
  }
}
