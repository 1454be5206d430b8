/**
 * Notes when operations failed, and how many succeeded in between. These counts tell rare failures that go on from failures that
 * have stopped; src/results/timeline judges that. Pure.
 */

import { z } from 'zod'
import { OPS } from '../operations.ts'
import type { Activity } from './pauses.ts'
import type { Data } from './result-values.ts'
import { PAUSE_MS_MIN, PAUSES_MAX } from './spans.ts'

/** A burst keeps this many gaps from its start, and as many from its end. */
export const GAPS_KEPT = 8

/** Failures that are less than a second apart. Times count from the start of the stage. */
const burstSchema = z.object({
  fromMs: z.number().min(0),
  ms: z.number().min(0),
  failed: z.number().min(0),
  /** For each failure: the operations that succeeded since the failure before it, or since the start. */
  gaps: z.array(z.number().min(0)).max(2 * GAPS_KEPT),
})
export type Burst = Data<typeof burstSchema>

/** The same for one kind of operation. */
const burstOfOpSchema = burstSchema.omit({ gaps: true }).extend({
  op: z.string().max(32),
  /** The longest time between two of its failures. */
  gapMs: z.number().min(0),
  /** The operations of its kind that succeeded since the failure before it, or since the start. */
  succeededBefore: z.number().min(0),
})
export type BurstOfOp = Data<typeof burstOfOpSchema>

export const failingSchema = z.object({
  bursts: z.array(burstSchema).max(PAUSES_MAX),
  /** Missing up to format 12. */
  byOp: z
    .array(burstOfOpSchema)
    .max(PAUSES_MAX * OPS.length)
    .exactOptional(),
  /** Operations that succeeded after the last failure. */
  succeededAfter: z.number().min(0),
  /** What came of the failed operations that were repeated after the load. */
  again: z.object({ succeeded: z.number().min(0), failed: z.number().min(0) }).exactOptional(),
})
export type Failing = Data<typeof failingSchema>

/** The times in which requests got a "busy" answer and were retried. `count`: how many. */
export const throttlingSchema = z
  .array(z.object({ fromMs: z.number().min(0), ms: z.number().min(0), count: z.number().min(0) }))
  .max(PAUSES_MAX)
export type Throttling = Data<typeof throttlingSchema>

type TimedBurst = Burst & Pick<BurstOfOp, 'gapMs'>

/** Records the bursts in which operations failed, and how many operations succeeded between the failures. */
export class FailureLog {
  /** How often two bursts became one, because there were too many. */
  joinedBursts = 0
  readonly #bursts: TimedBurst[] = []
  #last = { succeeded: 0, failed: 0 }
  #succeededAfter = 0

  /** Takes the counters of one or more kinds of operations, which only rise. */
  read(atMs: number, counters: readonly Pick<Activity, 'succeeded' | 'failed' | 'heldUp'>[]): void {
    const now = { succeeded: 0, failed: 0 }
    for (const { succeeded, failed, heldUp = 0 } of counters) {
      now.succeeded += succeeded
      now.failed += failed - heldUp
    }
    const [successes, failures] = [now.succeeded - this.#last.succeeded, now.failed - this.#last.failed]
    this.#last = now
    if (failures <= 0) {
      this.#succeededAfter += Math.max(0, successes)
      return
    }
    // The order within one reading is unknown, so its successes are spread evenly around its failures. If one failure and 100
    // successes end a fault, 50 of them count as after it.
    const gap = Math.max(0, successes) / (failures + 1)
    const gaps = Array.from({ length: Math.min(failures, 2 * GAPS_KEPT) }, (_, at) =>
      Number((at === 0 ? gap + this.#succeededAfter : gap).toPrecision(3)),
    )
    this.#succeededAfter = gap
    this.#add({ fromMs: Math.round(Math.max(0, atMs)), ms: 0, failed: failures, gaps, gapMs: 0 })
  }

  #add(burst: TimedBurst): void {
    const bursts = this.#bursts
    bursts.push(burst)
    if (this.#quietBefore(bursts.length - 1) < PAUSE_MS_MIN) this.#join(bursts.length - 1)
    if (bursts.length <= PAUSES_MAX) return
    // No failure may be forgotten, so the two closest bursts become one.
    this.joinedBursts++
    const quiet = bursts.map((_, at) => this.#quietBefore(at))
    this.#join(quiet.indexOf(Math.min(...quiet)))
  }

  #quietBefore(at: number): number {
    const [before, burst] = [this.#bursts[at - 1], this.#bursts[at]]
    return before && burst ? burst.fromMs - before.fromMs - before.ms : Number.POSITIVE_INFINITY
  }

  /** Joins the burst at this position with the one before it. */
  #join(at: number): void {
    const [before, burst] = this.#bursts.slice(at - 1, at + 1) as [TimedBurst, TimedBurst]
    const gaps = [...before.gaps, ...burst.gaps]
    gaps.splice(GAPS_KEPT, gaps.length - 2 * GAPS_KEPT)
    const ms = burst.fromMs + burst.ms - before.fromMs
    const gapMs = Math.max(before.gapMs, burst.gapMs, this.#quietBefore(at))
    this.#bursts.splice(at - 1, 2, { fromMs: before.fromMs, ms, failed: before.failed + burst.failed, gaps, gapMs })
  }

  /** Returns the bursts of a log that has only read the counters of `op`. */
  burstsOf(op: string): BurstOfOp[] {
    return this.#bursts.map(({ gaps: [succeededBefore = 0], ...burst }) => ({ op, ...burst, succeededBefore }))
  }

  /** Returns the bursts for a result, or undefined if no operation has failed. `again`: what came of the retries after the load. */
  failing(again = { succeeded: 0, failed: 0 }): Failing | undefined {
    if (this.#bursts.length === 0) return undefined
    const isRepeated = again.succeeded + again.failed > 0
    const bursts = this.#bursts.map(({ gapMs: _, ...burst }) => burst)
    return { bursts, succeededAfter: Math.round(this.#succeededAfter), ...(isRepeated && { again }) }
  }
}
