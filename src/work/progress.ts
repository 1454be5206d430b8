/** What counts as progress, and how long work may go without it. A default limit measures silence, never length. Pure. */

/** An operation has made progress when it has ended, or has moved this many more bytes. native/progress.h has the same number. */
export const PROGRESS_BYTES: number = 64 * 1024
/** How long work may make no progress by default, ms. */
export const SILENCE_MS = 60_000
/** A long call can't show progress, as a sync of much data can't. It may last this many times as long: 30 minutes. */
const LONG_CALL_TIMES = 30

/** What the work of a stage says about time. */
export interface TimeLimits {
  /**
   * The plan's `op_timeout`, ms. It limits the whole of each measured operation, and elsewhere the time without progress. Default: only
   * `silenceMs` limits them.
   */
  readonly opTimeoutMs?: number | undefined
  /** How long an operation may make no progress if `opTimeoutMs` is missing, ms. Default: 60 s. */
  readonly silenceMs?: number | undefined
}

export interface Patience {
  /** How long work may make no progress, and how long a probe may go unanswered, ms. */
  readonly silenceMs: number
  /** How long a long call may last while the storage answers probes, ms. */
  readonly longCallMs: number
}

/**
 * Returns how long work may make no progress, and how long a call that can't show progress may last. A given `op_timeout` is both.
 * Otherwise they are `silenceMs` and 30 times that.
 */
export function patienceOf({ opTimeoutMs, silenceMs = SILENCE_MS }: TimeLimits): Patience {
  if (opTimeoutMs !== undefined) return { silenceMs: opTimeoutMs, longCallMs: opTimeoutMs }

  return { silenceMs, longCallMs: LONG_CALL_TIMES * silenceMs }
}

/**
 * Returns the limits for work that `op_timeout` doesn't limit, such as a listing: it may go without progress for the longer of `op_timeout`
 * and `silenceMs`.
 */
export function limitsOfUnmeasuredWork({ opTimeoutMs = 0, silenceMs = SILENCE_MS }: TimeLimits): TimeLimits {
  return { silenceMs: Math.max(opTimeoutMs, silenceMs) }
}

/** A server gets at least this long for a probe, whatever `op_timeout` says, ms. */
const DEAD_MS_MIN = 10_000

/**
 * Returns after how many ms a server that answers nothing, not even probes, counts as dead in a prepare or a cleanup on object storage.
 * That is all that a short `op_timeout` sets there, because it is meant for measured operations. At least 10 s; null if `op_timeout`
 * doesn't shorten the default.
 */
export function deadServerMs({ opTimeoutMs, silenceMs = SILENCE_MS }: TimeLimits): number | null {
  if (opTimeoutMs === undefined || opTimeoutMs >= silenceMs) return null

  return Math.max(opTimeoutMs, DEAD_MS_MIN)
}

/**
 * Measures how long a sign of progress has stayed the same. It adds up the planned times between its looks, so time in which this process
 * was suspended doesn't count.
 */
export class Stillness {
  #sign = Number.NaN
  #ms = 0

  /**
   * Returns for how many ms `sign`, any number that changes with progress, has stayed the same. `sinceMs`: the planned time since the last
   * look.
   */
  look(sign: number, sinceMs: number): number {
    this.#ms = sign === this.#sign ? this.#ms + sinceMs : 0
    this.#sign = sign
    return this.#ms
  }
}
