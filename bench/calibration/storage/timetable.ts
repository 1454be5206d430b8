/** Says when the reference storage answers each request. Pure. All times are ms. */

import { z } from 'zod'

const REFUSAL_MS = 10

const milliseconds = z.number().min(0).max(3_600_000)
const positive = z.int().min(1).max(1_000_000)

export const behaviorSchema = z.strictObject({
  /** The time of each answer. */
  ms: milliseconds,
  /** The time of puts, if it differs. */
  putMs: milliseconds.optional(),
  /** With `{ every: 40, ms: 1000 }`, the 40th, 80th and 120th request take a second. */
  tail: z.strictObject({ every: positive, ms: milliseconds }).optional(),
  /** This many requests are served at once, and the others wait in one queue. Default: all. */
  slots: positive.optional(),
  /** A request that finds no free slot fails after 10 ms instead of waiting. Use it with `failStatus: 503`. */
  refuses: z.boolean().optional(),
  /** Requests beyond this many in a second fail after 10 ms. Use it with `failStatus: 503`, which the bucket calls SlowDown. */
  requestsPerSecond: positive.optional(),
  /** The actions that the bucket allows, such as `s3:GetObject`. Default: all. */
  rights: z.array(z.string()).optional(),
  /** The bucket keeps zeros for keys with this text. Storing hundreds of MiB a second would make its CPU the limit. */
  forgets: z.string().optional(),
  /** After its time, each request sends its bytes through one link of this speed, in the order of arrival. */
  bytesPerSecond: z.number().positive().optional(),
  /** All work stands still from `atMs` after the first request, for `ms`. */
  pauses: z.array(z.strictObject({ atMs: milliseconds, ms: milliseconds })).optional(),
  /** With 50, the 50th, 100th and 150th request fail after their time. */
  failEvery: positive.optional(),
  /** The HTTP status of these failures. Default: 500. A folder answers EIO. */
  failStatus: z.int().min(400).max(599).optional(),
  /** A regular expression for "get KEY BYTES" and "put KEY BYTES". Other requests are answered at once, and aren't logged. Default: all. */
  only: z.string().optional(),
  /** Objects that exist from the start, full of ones: data/0, data/1 and so on. */
  objects: z
    .strictObject({
      count: positive,
      bytes: z
        .int()
        .min(0)
        .max(2 ** 30),
    })
    .optional(),
})

export type Behavior = z.infer<typeof behaviorSchema>

/** In a folder, a get is one read and a put is one write. */
export type Transfer = 'get' | 'put'

export class Timetable {
  readonly #behavior: Behavior
  readonly #slotsFreeAt: number[]
  #linkFreeAt = Number.NEGATIVE_INFINITY
  #firstAt = 0
  #requests = 0
  /** The requests so far in one second since the first request. */
  #window = { second: 0, requests: 0 }

  constructor(behavior: Behavior) {
    this.#behavior = behavior
    this.#slotsFreeAt = new Array(behavior.slots ?? 0).fill(Number.NEGATIVE_INFINITY)
  }

  /** Call it in the order of arrival. */
  book(arrivedAt: number, op: Transfer, bytes: number): { readonly endsAt: number; readonly fails: boolean } {
    const { bytesPerSecond, failEvery } = this.#behavior
    if (this.#requests === 0) this.#firstAt = arrivedAt
    this.#requests++
    const fails = failEvery !== undefined && this.#requests % failEvery === 0

    if (this.#exceedsRate(arrivedAt)) return { endsAt: arrivedAt + REFUSAL_MS, fails: true }

    const slot = this.#slotsFreeAt.indexOf(Math.min(...this.#slotsFreeAt))
    const beginsAt = Math.max(arrivedAt, this.#slotsFreeAt[slot] ?? arrivedAt)
    if (this.#behavior.refuses && beginsAt > arrivedAt) return { endsAt: arrivedAt + REFUSAL_MS, fails: true }

    let endsAt = this.#endOfWork(beginsAt, this.#timeOf(op))

    if (bytesPerSecond !== undefined && !fails) {
      endsAt = this.#endOfWork(Math.max(endsAt, this.#linkFreeAt), (1000 * bytes) / bytesPerSecond)
      this.#linkFreeAt = endsAt
    }

    if (slot >= 0) this.#slotsFreeAt[slot] = endsAt
    return { endsAt, fails }
  }

  #exceedsRate(arrivedAt: number): boolean {
    const { requestsPerSecond = Number.POSITIVE_INFINITY } = this.#behavior
    const second = Math.floor((arrivedAt - this.#firstAt) / 1000)
    if (second > this.#window.second) this.#window = { second, requests: 0 }

    return ++this.#window.requests > requestsPerSecond
  }

  #timeOf(op: Transfer): number {
    const { ms, putMs, tail } = this.#behavior
    if (tail !== undefined && this.#requests % tail.every === 0) return tail.ms
    return op === 'put' ? (putMs ?? ms) : ms
  }

  /** Work of 50 ms that begins 20 ms before a pause ends 30 ms after it. */
  #endOfWork(beginsAt: number, workMs: number): number {
    let at = beginsAt
    let leftMs = workMs
    for (const pause of (this.#behavior.pauses ?? []).toSorted((a, b) => a.atMs - b.atMs)) {
      const from = this.#firstAt + pause.atMs
      if (at + leftMs < from) break
      leftMs -= Math.max(0, from - at)
      at = Math.max(at, from + pause.ms)
    }
    return at + leftMs
  }
}
