/** Measures how long requests took to load their prefixes from the storage. Pure. */

import { encodeRounded, HISTOGRAM_LENGTH, HISTOGRAM_MAX_NS, histogramIndex } from '../../../work/results/histogram.ts'
import type { Times } from '../../lanes/counters/script-times.ts'

/** The gets of one request, as positions in the agent's log. */
export interface Prefix {
  readonly at: number
  readonly gets: readonly number[]
  /** Of the agent's requests up to this one. */
  readonly counts: { readonly requests: number; readonly blocks: number; readonly memoryHits: number }
}

/** A prefix with a failed get is never loaded. So only this many are looked at again, which is more than there are lanes. */
const OPEN_MAX = 4096

/** Collects a histogram of how long the requests of a KV cache trace took to load their prefixes from the storage. */
export class PrefixLoads {
  /** Up to the last request whose prefix is loaded. */
  counts: Prefix['counts'] = { requests: 0, blocks: 0, memoryHits: 0 }
  readonly #prefixes: readonly Prefix[]
  readonly #speed: number | null
  readonly #histogram = new Float64Array(HISTOGRAM_LENGTH)
  #open: readonly Prefix[] = []
  #next = 0

  constructor(prefixes: readonly Prefix[], speed: number | null) {
    this.#prefixes = prefixes
    this.#speed = speed
  }

  /** Adds the prefixes that were loaded since the last call. Lanes have taken at most `taken` operations of the log. */
  read(times: Times, taken: number): void {
    const first = this.#next
    while ((this.#prefixes[this.#next]?.gets[0] ?? taken) < taken) this.#next++

    const open: Prefix[] = []
    for (const prefix of [...this.#open, ...this.#prefixes.slice(first, this.#next)]) {
      const ms = this.#loadMs(prefix, times)
      if (ms === null) open.push(prefix)
      else this.#add(prefix, ms)
    }
    this.#open = open.slice(-OPEN_MAX)
  }

  /** Returns the encoded histogram of the load times so far. `bits`: see `encodeRounded`. */
  histogram(bits: number): string {
    return encodeRounded(this.#histogram.slice(), bits)
  }

  #add({ counts }: Prefix, ms: number): void {
    const index = histogramIndex(Math.min(ms * 1e6, HISTOGRAM_MAX_NS))
    this.#histogram[index] = (this.#histogram[index] ?? 0) + 1
    if (counts.requests > this.counts.requests) this.counts = counts
  }

  /**
   * From the arrival of a request, or from its first get if there are no pauses, to the end of its last get. A get that timed out ends
   * there: without it, the slowest prefixes would be missing. Null if a get was refused or hasn't ended.
   */
  #loadMs({ at, gets }: Prefix, times: Times): number | null {
    const done = gets.flatMap((get) => times(get) ?? [])
    if (done.length < gets.length) return null

    const until = done.reduce((last, { endedAt }) => Math.max(last, endedAt), 0)
    const arrival = this.#speed === null ? until : at / this.#speed
    return until - done.reduce((first, { begunAt }) => Math.min(first, begunAt), arrival)
  }
}
