/** Whether operations at a fixed rate pile up. With enough lanes they all start on time, so only their ends show it. Pure. */

import { RATE_SHARE_MIN } from '../../../work/rates.ts'
import { type AgentCause, causeOf } from '../../../work/results/causes.ts'
import { type Board, HEAD, SUM } from '../../lanes/counters/board.ts'
import { headSum, slotSum } from './gauge.ts'
import type { Unsent } from './unsent.ts'

/** Latencies that rise by less than this may only show a busy host, ms. */
const RISE_MS_MIN = 50
/** A rise must be this many standard errors, if latencies vary by as much as their mean. */
const ERRORS_MIN = 2
/** The wait for a free lane is a large part of a latency from this share of it. */
const WAIT_SHARE_MIN = 0.2
/** If this share of the operations has waited, the p99 shows it. */
const QUEUED_SHARE_MIN = 0.01
/** Shorter waits come from any hiccup of a host, ms. They only count if it is usual to wait. */
const WAIT_MS_MIN = 2
const QUEUED_SHARE_USUAL = 0.25
/** All waits together, ms. In a stage with few operations, one hiccup would be enough otherwise. */
const WAITS_MS_MIN = 50

/** What lanes have measured so far. */
export interface Progress {
  /** Successes and failures that ended within the stage's time. */
  readonly ended: number
  /** The number of all latencies, and their sum. */
  readonly timed: number
  readonly totalMs: number
}

export interface Halfway extends Progress {
  /** Of the stage's time. */
  readonly leftMs: number
}

/** Adds up how many operations the lanes have ended so far, and their latencies. */
export function progressIn(boards: readonly Board[]): Progress {
  const sum = (position: number): number => slotSum(boards, position)
  const after = headSum(boards, HEAD.SUCCEEDED_AFTER) + headSum(boards, HEAD.FAILED_AFTER)
  return {
    ended: sum(SUM.COUNT) + sum(SUM.ERRORS) - after,
    timed: sum(SUM.COUNT) + sum(SUM.UNANSWERED),
    totalMs: (sum(SUM.NS) + sum(SUM.WAITED_NS)) / 1e6,
  }
}

/**
 * Returns the operations per second in the second half of a stage at a fixed rate if its backlog grew; otherwise null. The backlog grew if
 * too few operations ended in that half, and their mean latency also rose to match. A short hiccup at the end only does the first, and one
 * that is worked off only the second. `planned`: the number of operations for the whole stage.
 */
export function rateBehind(half: Halfway, end: Progress, planned: number, durationMs: number): number | null {
  const ended = end.ended - half.ended
  // The reading came too late, or the stage ended before it.
  if (half.leftMs < durationMs / 4 || end.timed === half.timed) return null
  if (ended + 1 >= (RATE_SHARE_MIN * planned * half.leftMs) / durationMs) return null
  const before = half.totalMs / Math.max(1, half.timed)
  const rise = (end.totalMs - half.totalMs) / (end.timed - half.timed) - before
  const chance = (ERRORS_MIN * before) / Math.sqrt(Math.max(1, half.timed))
  const isRising = rise > Math.max(RISE_MS_MIN, chance, ((1 - RATE_SHARE_MIN) * durationMs) / 2)
  return isRising ? (1000 * ended) / half.leftMs : null
}

/**
 * Returns a warning if the wait for a free lane is a large part of the mean latency or of the p99; null otherwise. Example: operations take
 * 100 ms, and 3 % of them have waited for 40 ms on average. That is 29 % of their latency. `boards`: of the lanes of one schedule.
 * `op`: their operation, if they have only one.
 */
export function waitWarning(boards: readonly Board[], unsent: readonly Unsent[] = [], op?: string): AgentCause | null {
  const { timed, totalMs } = progressIn(boards)
  let planned = headSum(boards, HEAD.PLANNED)
  let queued = headSum(boards, HEAD.QUEUED)
  let queuedMs = headSum(boards, HEAD.QUEUED_MS)
  const storageMs = Math.max(0, totalMs / Math.max(1, timed) - queuedMs / Math.max(1, planned))
  for (const { due, untilMs } of unsent) {
    for (const [dueMs, count] of due) {
      planned += count
      queued += count
      queuedMs += count * (untilMs - dueMs)
    }
  }
  if (queuedMs < WAITS_MS_MIN) return null

  const share = queued / planned
  const waitMs = queuedMs / queued
  if (waitMs < WAIT_MS_MIN && share < QUEUED_SHARE_USUAL) return null

  const meanMs = storageMs + share * waitMs
  const isInMean = share * waitMs >= Math.max(WAIT_MS_MIN, WAIT_SHARE_MIN * meanMs)
  const isInTail = share >= QUEUED_SHARE_MIN && waitMs >= WAIT_SHARE_MIN * (storageMs + waitMs)
  if (!isInMean && !isInTail) return null

  const rounded = (value: number): number => Number(value.toPrecision(2))
  return causeOf('WAITED_FOR_LANES', { percent: rounded(100 * share), ms: rounded(waitMs), ...(op && { op }) })
}
