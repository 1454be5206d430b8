/** The mark of a result that isn't final: until when it knows, and what it lacks. */

import { z } from 'zod'
import { ACTIONS_MAX, actionSchema } from '../timed-command.ts'
import { amount, count, type Data, share, text } from './result-values.ts'
import type { Row } from './rows.ts'

/**
 * - `figures`: the stage measures nothing before its end, as with a custom command. Its zeros mean nothing.
 * - `findings`: the field of its kind is missing, or has only what was found wrong.
 * - `holes`: the files that it reads may be sparse. Only the end of a stage searches them.
 * - `samples`: the receiver has missed some. Their time has the mean rate, and no latencies.
 */
const UNKNOWN_FACTS = ['figures', 'findings', 'holes', 'samples'] as const

export const soFarSchema = z.object({
  /** When the edition was made, by the clock of `startedAt`, ms. */
  at: amount,
  /** How long the stage had run in this process by then. Its load may have begun later, if it had to write objects first. */
  ranMs: amount.exactOptional(),
  /** Its figures may lack this much time before `at`: the age of fio's last report, or of the news of a thread. */
  ageMs: amount,
  /** How long the oldest operation had waited without progress, or nothing had succeeded. That may be the start of a pause. */
  waitingMs: amount,
  /** Measured operations that were under way, and the longest of their waits. They are among the `unanswered` of `stats`. */
  inFlight: z
    .array(z.object({ op: text(32), count, oldestMs: amount }))
    .max(64)
    .exactOptional(),
  /** The load has ended, so no work follows this edition. */
  isOver: z.literal(true).exactOptional(),
  /** Percentiles may be too high by this share, because editions have smaller histograms. */
  roundedShare: share.exactOptional(),
  /** The second at which the first sample of `perf` begins. Default: 0. */
  perfFrom: amount.exactOptional(),
  /** Commands of `during` that have begun on this agent and not ended. Those that have ended are in `actions`. */
  commands: z
    .array(actionSchema.pick({ name: true, atMs: true }))
    .max(ACTIONS_MAX)
    .exactOptional(),
  unknown: z.array(z.enum(UNKNOWN_FACTS)).max(UNKNOWN_FACTS.length),
})

export interface SoFar extends Data<typeof soFarSchema> {}

/** How many operations a process can do at most. If it is lost, that bounds the work that nobody saw. */
export const quotaSchema = z.object({
  /** One for each group of lanes: its operations, the names of its entries, and its fixed rate if it has one. */
  groups: z
    .array(
      z.object({
        ops: z.array(text(32)).max(64),
        entries: z.array(text(1000)).exactOptional(),
        perSecond: amount.exactOptional(),
        isRandom: z.literal(true).exactOptional(),
      }),
    )
    .exactOptional(),
  /** From `expected_tasks`. */
  tasks: count.exactOptional(),
  /** This agent's part of an epoch, a log or a script. Other agents may have larger ones. */
  share: count.exactOptional(),
})

export interface Quota extends Data<typeof quotaSchema> {}

/** `Result` is always `StageResult`, whose type is made from this file. */
export interface EditionOf<Result> {
  /** It has `soFar`. Its `perf` has only the newest sample, which may still grow. */
  readonly result: Result
  /** The samples before that one which no earlier edition has brought. */
  readonly samples: readonly Row[]
}

/** Through this, the parts of a running stage say what its editions contain. */
export interface DraftOf<Result> {
  /**
   * From now on, `make` gives the result so far, with all samples. It must not wait, use the storage or change the final result.
   * `from`: editions follow at whole seconds after this time, ms. Default: their times stay.
   */
  show(make: () => Result, from?: number): void
  /** Asks for an extra edition now. */
  urge(): void
}
