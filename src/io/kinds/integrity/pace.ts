/** The fixed rate of an integrity load. Its writers and readers share one schedule with equal gaps, which begins with the first operation. */

import type { ByteRate } from '../../../shared/quantities.ts'
import { bytesPerSecondOf, missedOps, missedThroughput, RATE_SHARE_MIN } from '../../../work/rates.ts'
import { type AgentCause, causeOf, withCauses } from '../../../work/results/causes.ts'
import type { StageResult } from '../../../work/types.ts'
import { isOnlyBehind } from '../../engine/meters/load-warnings.ts'
import { countOf, dealOut, withUnsent } from '../../engine/meters/unsent.ts'
import type { Clock } from '../../system/clock.ts'
import { newSchedule, Schedule } from '../../system/schedule.ts'

/** Holds the reads and writes of an integrity load to their fixed rate, if there is one, and reports whether that rate was missed. */
export class Pace {
  readonly #clock: Clock
  /** Null without a fixed rate. */
  readonly #schedule: Schedule | null
  readonly #perSecond: number
  readonly #throughput: ByteRate | undefined
  #startAt: number | null = null
  #endAt = Number.POSITIVE_INFINITY
  #taken = 0

  /** `throughput`: the same rate, if the plan has written it in bytes. */
  constructor(perSecond: number | null, clock: Clock, throughput?: ByteRate) {
    const equalGaps = { arrivals: 'fixed', seed: 0, phase: 0, durationMs: null } as const
    this.#clock = clock
    this.#perSecond = perSecond ?? 0
    this.#throughput = throughput
    this.#schedule = perSecond === null ? null : new Schedule(newSchedule({ ...equalGaps, perSecond }))
  }

  /** Sleeps until the next operation is due. Returns how long it has waited for a free lane, ms. Throws the reason of `stop`. */
  untilDue(stop: AbortSignal): Promise<number> {
    return this.ahead(stop, async (waitedMs) => waitedMs)
  }

  /** Performs an operation at once, and then sleeps until it was due. A write that slept first would hide a loss after its check. */
  async ahead<T>(stop: AbortSignal, perform: (waitedMs: number) => Promise<T>): Promise<T> {
    stop.throwIfAborted()
    const clock = this.#clock
    const freeAt = clock.now()
    this.#startAt ??= freeAt
    this.#taken++
    const dueAt = this.#schedule === null ? freeAt : this.#startAt + this.#schedule.take()

    const answer = await perform(Math.max(0, freeAt - dueAt))
    if (dueAt > clock.now()) await clock.sleep(dueAt - clock.now(), stop)
    stop.throwIfAborted()
    return answer
  }

  /** No operation becomes due from now on. */
  end(): void {
    this.#endAt = this.#clock.now()
  }

  /** Adds the operations that were due and never sent, in the mix of the others. `waited`: the warning about waits for a lane. */
  complete(result: StageResult, waited: AgentCause | null): StageResult {
    if (this.#schedule === null || this.#startAt === null) return result
    const untilMs = Math.min(this.#endAt, this.#clock.now()) - this.#startAt
    const due = this.#schedule.backlog(untilMs)
    const mix = (['read', 'write'] as const).map((op) => {
      const own = result.stats.filter((one) => one.op === op)
      return { op, weight: own.reduce((sum, { count, errors }) => sum + count + errors, 1) }
    })
    const stats = withUnsent(result.stats, dealOut(due, mix, untilMs))
    const measuring = { ...result.measuring, latencyFrom: 'intended_start' } as const

    const planned = this.#taken + countOf(due)
    const isShort = this.#taken + measuring.lanes < planned && this.#taken < RATE_SHARE_MIN * planned
    const said = isShort && !isOnlyBehind(result) ? this.#missed(planned) : waited
    return withCauses({ ...result, stats, measuring }, [said])
  }

  #missed(planned: number): AgentCause {
    const rates = missedOps((this.#perSecond * this.#taken) / planned, this.#perSecond)
    if (this.#throughput === undefined) return causeOf('INTEGRITY_RATE_MISSED', rates)

    const moved = (bytesPerSecondOf(this.#throughput) * this.#taken) / planned
    return causeOf('INTEGRITY_BYTE_RATE_MISSED', { ...rates, ...missedThroughput(this.#throughput, moved) })
  }
}
