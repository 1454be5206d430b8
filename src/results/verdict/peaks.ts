/** Says what limited the highest rate of a curve with `answer: peak`. Pure. */

import { type Cause, type PeakLimit, readingIn, type StageSummary } from '../../criteria/mod.ts'
import { medianOf, sum } from '../../shared/numbers.ts'
import { roomOfAgents } from '../checks/client-had-room.ts'
import { wasThrottled } from '../figures/busy.ts'
import { curvesIn, type Point } from '../figures/curves.ts'

/**
 * A rate still follows the depth if it grows with at least this power of it: 2.5 times for four times the lanes. A storage that serves
 * 128 requests at once only doubles its rate from 64 to 256 lanes.
 */
const GROWTH_POWER_MIN = 2 / 3
/** 1.4 times for four times the lanes. A rate that grows by more while the median latency grows by less was only slow to start. */
const SLOW_START_POWER = 1 / 4

/** A step's share of busy CPUs includes its end, when lanes only wait. From this share on, they may have been full until then. */
const BUSY_SHARE_MAX = 0.8

/** The causes about hosts and their links, by the sequence of their iteration. */
type HostCauses = ReadonlyMap<number, readonly Cause[]>

/** Sets `limitedBy` in the chosen point of each curve: what limited its peak rate, such as the storage, the client or the queue depth. */
export function markPeaks(points: readonly Point[], hostCauses: HostCauses): void {
  for (const curve of curvesIn(points.filter(({ role }) => role === 'answer'))) {
    const peak = curve.find(({ isChosen }) => isChosen)
    if (peak !== undefined && rateOf(peak) > 0) peak.limitedBy = limitOf(peak, curve, hostCauses)
  }
}

function limitOf(peak: Point, curve: readonly Point[], hostCauses: HostCauses): PeakLimit {
  if (!peak.isWhole) return 'unknown'

  const whole = curve.filter(({ isWhole }) => isWhole)
  const at = whole.indexOf(peak)
  // The step after the peak shows why more lanes didn't help.
  const results = whole.slice(at, at + 2).flatMap((point) => point.results)

  // Quick refusals can saturate a client, so they come first.
  if (results.some(wasThrottled)) return 'storage'
  if (results.some(lacksSpace)) return 'space'

  const room = results.flatMap(roomOfAgents)
  if (room.includes('broken')) return 'client'
  if (results.some(({ sequence }) => hostCauses.get(sequence)?.some(({ code }) => code === 'LINK_FULL')))
    return 'client'
  if (results.some(hasLessLoad)) return 'unknown'

  // A limit on open files may leave several steps with the same lanes.
  const isDeepest = whole.every((point) => lanesOf(point) <= lanesOf(peak))
  const before = whole.findLast((point) => lanesOf(point) < lanesOf(peak))
  if (isDeepest && (before === undefined || followsDepth(before, peak))) {
    return results.some(lacksLanes) ? 'client' : 'depth'
  }

  if (isDeepest && before !== undefined && hasGrown(before, peak) && results.some(wasNearlyFull)) return 'client'

  return room.includes('unchecked') ? 'unknown' : 'storage'
}

/** After a loss, or at a fixed rate, a flat curve says nothing about the storage. */
function hasLessLoad({ missing, partial, agents }: StageSummary): boolean {
  return missing.length + partial.length > 0 || agents.some(({ latencyFrom }) => latencyFrom === 'intended_start')
}

/**
 * Tells whether the step ended early because the old versions of its objects would have filled the storage. With few operations for each
 * lane, such a step is mostly its start and its end.
 */
function lacksSpace({ causes }: StageSummary): boolean {
  return causes.some(({ code }) => code === 'VERSIONS_END_LOAD')
}

function lacksLanes({ causes }: StageSummary): boolean {
  return causes.some(({ code }) => code === 'FEWER_LANES')
}

function followsDepth(before: Point, step: Point): boolean {
  const lanes = lanesOf(step) / lanesOf(before)
  const gain = rateOf(step) / rateOf(before)
  if (gain >= lanes ** GROWTH_POWER_MIN) return true

  return hasGrown(before, step) && latencyOf(step) / latencyOf(before) < lanes ** SLOW_START_POWER
}

function hasGrown(before: Point, step: Point): boolean {
  return rateOf(step) / rateOf(before) >= (lanesOf(step) / lanesOf(before)) ** SLOW_START_POWER
}

function wasNearlyFull({ agents }: StageSummary): boolean {
  return agents.some(({ room }) => room?.busy != null && room.busy >= BUSY_SHARE_MAX)
}

function latencyOf({ results }: Point): number {
  return medianOf(results.flatMap(({ ops }) => ops.map(({ p50Us }) => p50Us)))
}

function rateOf({ metrics }: Point): number {
  return readingIn(metrics, 'ops')?.value ?? 0
}

/** Of all agents together. */
function lanesOf({ results }: Point): number {
  return medianOf(results.map(({ agents }) => sum(agents, ({ lanes = 0 }) => lanes)))
}
