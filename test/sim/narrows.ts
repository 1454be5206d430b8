/** Paths that carry small messages well, but lose large ones, or carry them slowly. */

import { charsOf } from './bandwidth.ts'

/** Elections and pings are smaller; plans, reports and releases of the histories in paths.ts are larger. */
const LARGE_CHARS = 4000

/** Large messages take turns on it, also those of different paths. */
export interface Line {
  readonly charsPerMs: number
  /** Small messages pass the large ones that wait. Otherwise each path keeps its order, as a stream does. */
  readonly isOvertaken: boolean
  /** It drops what would make the queue of a path longer than this. The mesh has room for one of the largest releases. */
  readonly charsMax: number
  freeAt: number
}

/** When the first and the last byte of a message arrive. */
export interface Passage {
  readonly from: number
  readonly until: number
}

export class Narrows {
  /** A lost message takes those with it that follow on its path within this time, until the connection is replaced. */
  stallMs = 0
  /** By path: the longest message that it carries. */
  readonly #lossy = new Map<string, number>()
  readonly #lines = new Map<string, Line>()
  /** By path: until when it is stalled, or busy. */
  readonly #busyUntil = new Map<string, number>()

  loseLarge(from: string, to: string): void {
    this.#lossy.set(`${from}>${to}`, LARGE_CHARS)
  }

  /** Unlike a cut, this lets connections open. */
  loseAll(from: string, to: string): void {
    this.#lossy.set(`${from}>${to}`, 0)
  }

  losesLarge(from: string, to: string): boolean {
    return this.#lossy.has(`${from}>${to}`)
  }

  repair(): void {
    this.#lossy.clear()
  }

  slowDown(from: string, to: string, line: Line): void {
    this.#lines.set(`${from}>${to}`, line)
  }

  /** Returns how a message that is sent now passes; null if it is lost. */
  pass(now: number, from: string, to: string, message: unknown): Passage | null {
    const atOnce = { from: now, until: now }
    if (this.#lossy.size + this.#lines.size === 0) return atOnce
    const path = `${from}>${to}`
    const busyUntil = Math.max(now, this.#busyUntil.get(path) ?? now)
    const charsMax = this.#lossy.get(path)
    if (charsMax !== undefined) {
      if (busyUntil > now) return null
      if (charsOf(message) <= charsMax) return atOnce
      this.#busyUntil.set(path, now + this.stallMs)
      return null
    }

    const line = this.#lines.get(path)
    if (line === undefined) return atOnce
    const chars = charsOf(message)
    if (chars <= LARGE_CHARS) return line.isOvertaken ? atOnce : { from: busyUntil, until: busyUntil }
    if ((busyUntil - now) * line.charsPerMs + chars > line.charsMax) return null
    const start = Math.max(now, line.freeAt)
    line.freeAt = start + chars / line.charsPerMs
    this.#busyUntil.set(path, line.freeAt)
    return { from: start, until: line.freeAt }
  }
}
