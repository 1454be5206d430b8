/** Publishes the editions of a running stage: one each second, and one at once if the stage has found something wrong. */

import { EDITION_MS } from '../../../work/limits.ts'
import { type Draft, type Edition, editionOf, withSoFar } from '../../../work/results/editions.ts'
import type { Run, RunOptions, StageResult } from '../../../work/types.ts'
import { resultSince } from '../../system/begin.ts'
import { now } from '../../system/clock.ts'

/** An edition comes this long after the sample of its second, ms. */
export const AFTER_SAMPLE_MS = 5
/** Urgent editions are at least this far apart, because hundreds of lanes may find the same fault, ms. */
const URGENT_GAP_MS = 200

/**
 * Runs a stage, and publishes its results so far (editions) every second until it ends. `run` gets options with a `draft`, to which it
 * shows those results. If calls are nested, the outermost one publishes.
 */
export async function withEditions(options: RunOptions, run: Run): Promise<StageResult> {
  const { onEdition, draft, startAt, signal } = options
  if (onEdition === undefined || draft !== undefined) return await run(options)

  using editor = new Editor(Math.max(startAt, now()), (edition) => {
    // Cancelled operations say nothing about the storage, and the final result follows within a second.
    if (!signal.aborted) onEdition(edition)
  })
  return await run({ ...options, draft: editor })
}

/**
 * Returns options under which each edition (result so far) of an inner step passes through `amend`. Code that adds to that step's final
 * result uses it to add the same to the editions. `amend` must have no side effects.
 */
export function withAmendedEditions(options: RunOptions, amend: (result: StageResult) => StageResult): RunOptions {
  const { draft } = options
  if (draft === undefined) return options

  const show: Draft['show'] = (make, from) => draft.show(() => amend(make()), from)
  return { ...options, draft: { show, urge: () => draft.urge() } }
}

/** Returns the partial result of a stage whose load hasn't begun: successful, with no operations and 0 seconds. */
export function beforeLoad(): StageResult {
  return withSoFar({ ...resultSince(now()), seconds: 0 })
}

/** Returns a partial result from `startedAt` until now whose figures are marked as unknown, for a running stage that can't report them. */
export function withoutFigures(startedAt: number): StageResult {
  return withSoFar(resultSince(startedAt), { unknown: ['figures'] })
}

/**
 * Returns a function that caches the value of `read`, and only reads again when the time since `since` has grown by a fifth. It is for a
 * mean over that time which is costly to read.
 */
export function cacheReading<T>(read: () => T, since: number): () => T {
  let last: { readonly value: T; readonly ms: number } | undefined
  return () => {
    const ms = now() - since
    if (last === undefined || ms > 1.2 * last.ms) last = { value: read(), ms }
    return last.value
  }
}

class Editor implements Draft {
  readonly #onEdition: (edition: Edition) => void
  readonly #startAt: number
  #make: () => StageResult
  #regular: ReturnType<typeof setTimeout> | undefined
  #urgent: ReturnType<typeof setTimeout> | undefined
  #urgedAt = Number.NEGATIVE_INFINITY
  #toldUntil = 0
  #isClosed = false

  constructor(startAt: number, onEdition: (edition: Edition) => void) {
    this.#onEdition = onEdition
    this.#startAt = startAt
    this.#make = () => withoutFigures(startAt)
    this.#planAfter(startAt)
  }

  show(make: () => StageResult, from?: number): void {
    this.#make = make
    if (from !== undefined) this.#planAfter(from)
  }

  urge(): void {
    const publish = (): void => {
      this.#urgent = undefined
      this.#urgedAt = now()
      this.#publish()
    }
    if (!this.#isClosed) this.#urgent ??= setTimeout(publish, Math.max(0, this.#urgedAt + URGENT_GAP_MS - now()))
  }

  [Symbol.dispose](): void {
    this.#isClosed = true
    clearTimeout(this.#regular)
    clearTimeout(this.#urgent)
  }

  /** Editions that a stalled process has missed aren't made up for. */
  #planAfter(from: number): void {
    if (this.#isClosed) return

    const at = from + EDITION_MS * Math.max(1, Math.ceil((now() - from) / EDITION_MS))
    const publish = (): void => {
      this.#publish()
      this.#planAfter(at)
    }
    clearTimeout(this.#regular)
    this.#regular = setTimeout(publish, Math.max(0, at - now()))
  }

  #publish(): void {
    try {
      const result = this.#make()
      const ranMs = Math.max(0, Math.round(now() - this.#startAt))
      const edition = editionOf(withSoFar(result, { at: now(), ranMs }), this.#toldUntil)
      this.#onEdition(edition)
      this.#toldUntil = edition.samples.at(-1)?.second ?? this.#toldUntil
    } catch {
      // The load goes on. If this process is lost, the time of its last edition shows what is missing.
    }
  }
}
