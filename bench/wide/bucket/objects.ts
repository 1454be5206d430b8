/** The objects of the mock bucket. It only keeps the contents that a job reads back, so that it can take any amount of puts. */

import { MIB } from '../row.ts'

export interface Stored {
  readonly size: number
  readonly etag: string
  /** Undefined: it reads as zeros. */
  readonly data?: Buffer | undefined
}

export interface Page {
  readonly keys: readonly string[]
  /** The key after which the next page begins, or '' on the last page. */
  readonly next: string
}

export const ZEROS = Buffer.alloc(64 * MIB)
const READY = /^ready-(\d+)-(\d+)/
const READY_ETAG = '"0123456789abcdef0123456789abcdef-1"'

/** Returns the name of a folder that always has `count` objects of this size, even after they were deleted. */
export function readyFolder(count: number, bytes: number): string {
  return `ready-${count}-${bytes}/`
}

export function readyName(at: number): string {
  return `o${String(at).padStart(9, '0')}`
}

/** Tells whether the contents of an object are kept: below `kept/`, and those of a run's locks and probes. */
export function keepsContents(key: string): boolean {
  return key.startsWith('kept/') || key.startsWith('.') || key.includes('/.')
}

export class Objects {
  readonly #stored = new Map<string, Stored>()
  /** May still have deleted keys. Null after a new key. */
  #sorted: string[] | null = null
  #puts = 0

  get(key: string): Stored | undefined {
    const ready = /\/o\d+$/.test(key) ? READY.exec(key) : null
    return ready === null ? this.#stored.get(key) : { size: Number(ready[2]), etag: READY_ETAG }
  }

  put(key: string, size: number, data?: Buffer): Stored {
    if (!this.#stored.has(key)) this.#sorted = null
    const stored = { size, data, etag: `"${(++this.#puts).toString(16).padStart(32, '0')}-1"` }
    this.#stored.set(key, stored)
    return stored
  }

  delete(key: string): void {
    this.#stored.delete(key)
  }

  list(prefix: string, after: string, max: number): Page {
    const [count, keyAt] = this.#keysNear(prefix)
    let [low, high] = [0, count]
    while (low < high) {
      const middle = (low + high) >> 1
      if (keyAt(middle) <= after || keyAt(middle) < prefix) low = middle + 1
      else high = middle
    }

    const keys: string[] = []
    for (let at = low; at < count && keyAt(at).startsWith(prefix); at++) {
      if (this.get(keyAt(at)) === undefined) continue
      if (keys.length === max) return { keys, next: keys.at(-1) ?? '' }
      keys.push(keyAt(at))
    }
    return { keys, next: '' }
  }

  /** Returns a sorted list that has all keys with this prefix. */
  #keysNear(prefix: string): [count: number, keyAt: (at: number) => string] {
    const ready = READY.exec(prefix)
    if (ready !== null) return [Number(ready[1]), (at) => `${ready[0]}/${readyName(at)}`]

    this.#sorted ??= [...this.#stored.keys()].sort()
    const sorted = this.#sorted
    return [sorted.length, (at) => sorted[at] ?? '']
  }
}
