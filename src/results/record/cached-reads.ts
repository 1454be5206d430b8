/** Finds reads and calls on names that the plan itself lets a cache answer. That needs no counters, but counters can clear it. Pure. */

import { type Cause, causeOf, type MetricExpectation, type StageSummary } from '../../criteria/mod.ts'
import { sum } from '../../shared/numbers.ts'
import { transferOf } from '../../work/operations.ts'
import { CACHEABLE_OPS, REACHED_MIN } from '../../work/results/evidence.ts'
import type { Touch } from '../../work/touches.ts'
import { wereSent } from '../checks/reached-storage.ts'
import { type CacheHistory, touchesIn } from './warm-share.ts'

/** Exactly a tenth must pass, in spite of rounding errors. */
const WARM_MAX = 1 - REACHED_MIN + 1e-9

const isRead = (op: string): boolean => transferOf(op) === 'get'

/**
 * Returns a cause if a cache may have served over a tenth of an iteration's reads, or of its operations on names, which would improve the
 * figure of this limit. Null if the plan rules that out, or if the counters show that they reached the storage.
 */
export function doubtAboutReads(
  iteration: StageSummary,
  limit: MetricExpectation,
  history: CacheHistory,
): Cause | null {
  const cacheable = touchesIn(iteration).filter(({ skipsCache }) => !skipsCache)
  // A small hot entry would vanish beside a large cold one.
  const limited = cacheable.filter(({ op, entry }) => (limit.op ?? op) === op && (limit.entry ?? entry) === entry)

  for (const touches of [cacheable, limited]) {
    const reads = touches.filter(({ op }) => isRead(op))
    const warmth = wereDelivered(reads, iteration) ? null : warmthOf(reads, iteration, history)
    if (warmth !== null)
      return causeOf(reads.some((one) => one.isDropped) ? 'CACHE_REFILLED' : 'CACHE_ASKED_FOR', warmth)

    for (const op of CACHEABLE_OPS.filter((one) => !wereSent(one, iteration))) {
      const calls = touches.filter((touch) => touch.op === op)
      const warmth = warmthOf(calls, iteration, history)
      if (warmth !== null) return causeOf('NAME_CACHE_ASKED_FOR', { op, ...warmth })
    }
  }

  return withoutTouches(iteration)
}

/** Whether the counters clear these reads, even if they are all that the storage hasn't delivered. */
function wereDelivered(reads: readonly Touch[], { fromDevice, ops }: StageSummary): boolean {
  const all = sum(ops, ({ op, bytes }) => (isRead(op) ? bytes : 0))
  return fromDevice !== null && (1 - fromDevice) * all <= WARM_MAX * sum(reads, ({ bytes }) => bytes)
}

/** Null if at most a tenth can have been cached. `warm`: the percentage that this run has cached; missing if an earlier one may have. */
function warmthOf(
  touches: readonly Touch[],
  { sequence }: StageSummary,
  history: CacheHistory,
): { warm?: number } | null {
  const warm = warmPercent(touches, (touch) => history.warmShare(touch, sequence))
  if (warm !== null) return { warm }

  return warmPercent(touches, (touch) => Number(history.mayBeWarmFromBefore(touch, sequence))) === null ? null : {}
}

/** Of the operations or the bytes, on the warmest host. Null if it is at most a tenth. */
function warmPercent(touches: readonly Touch[], shareOf: (touch: Touch) => number): number | null {
  const judged = touches.map((touch) => ({ ...touch, warm: shareOf(touch) }))

  let most = 0
  for (const ofHost of Map.groupBy(judged, ({ cache }) => cache).values()) {
    for (const unit of ['count', 'bytes'] as const) {
      const all = sum(ofHost, (one) => one[unit])
      if (all > 0) most = Math.max(most, sum(ofHost, (one) => one.warm * one[unit]) / all)
    }
  }
  return most > WARM_MAX ? Math.round(100 * most) : null
}

/** No list has the files that a lane has just put. Unknown isn't cold. */
function withoutTouches(iteration: StageSummary): Cause | null {
  const isDelivered = (iteration.fromDevice ?? 0) >= REACHED_MIN

  for (const { reach, ops, touches = [] } of iteration.agents) {
    if (reach?.on !== 'files') continue

    const unknown = ops.filter(({ op, count }) => count > 0 && !touches.some((touch) => touch.op === op))
    if (reach.reads !== 'direct' && !isDelivered && unknown.some(({ op }) => isRead(op))) {
      return causeOf(reach.reads === 'dropped' ? 'CACHE_REFILLED' : 'CACHE_ASKED_FOR', {})
    }

    const op = CACHEABLE_OPS.find((name) => unknown.some((one) => one.op === name) && !wereSent(name, iteration))
    if (op !== undefined) return causeOf('NAME_CACHE_ASKED_FOR', { op })
  }
  return null
}
