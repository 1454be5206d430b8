/** Decides which full or slow parts of the servers have limited a step, and whether their caches have answered it. Pure. */

import { bottleneckOf, type Cause, readingIn } from '../../criteria/mod.ts'
import { type Growth, inFlightOf, rateOf } from './growth.ts'
import type { CacheFact, ServerLimit, Step } from './types.ts'

/** A part that was already full in a step with less than this share of the rate didn't hold the rate back. It may poll, or serve others. */
const LOWER_RATE_SHARE = 0.7
/** The load's data must be this share of what a full link carried. Replicas and headers add some, and a backup adds much more. */
const OWN_TRAFFIC_MIN = 0.1
/** A slow disk holds the load back if it is busy for this share of the time, or if this share of the load's operations waits for it. */
const SLOW_DISK = { busy: 0.7, waiting: 0.25 }
/** All disks together are the limit if this share of the operations that more depth has added waits for them. */
const ALL_DISKS_WAITING = 0.7
/** Caches have answered if the disks can't have read this share of the data. */
const DELIVERED_SHARE_MAX = 0.5

/** Returns the parts of the servers that limited the steps in `shown`: one of each kind, the fullest. `all`: the whole sweep. */
export function serverLimitsIn(shown: readonly Step[], all: readonly Step[], growth?: Growth): Cause[] {
  const parts = shown.flatMap((step) => partsOf(step).filter((part) => holdsBack(part, step, all)))
  if (parts.length === 0)
    return growth?.shape === 'flat' ? saturatedDisksIn(growth).map((disks) => causeOfPart(disks)) : []

  return [...Map.groupBy(parts, ({ code }) => code).values()].map((own) => {
    const worst = own.reduce((a, b) => (weightOf(b) > weightOf(a) ? b : a))
    const others = [...new Set(own.map(placeOf))].filter((place) => place !== placeOf(worst))
    return causeOfPart(worst, others)
  })
}

function causeOfPart(part: ServerLimit, others: readonly string[] = []): Cause {
  return bottleneckOf(part.code === 'server_disk' ? 'SERVER_DISK_SLOW' : 'SERVER_FULL', part, { places: others })
}

function holdsBack(part: ServerLimit, step: Step, all: readonly Step[]): boolean {
  if (part.code === 'server_disk') {
    return !isAllDisks(part) && part.queue >= Math.min(SLOW_DISK.busy, SLOW_DISK.waiting * inFlightOf(step))
  }

  const slower = all.filter(
    (other) => rateOf(other) < LOWER_RATE_SHARE * rateOf(step) && inFlightOf(other) < inFlightOf(step),
  )
  if (slower.flatMap(partsOf).some((other) => isSamePart(other, part))) return false
  if (part.code !== 'server_link') return true

  const bits = 8 * 2 ** 20 * (readingIn(step.metrics, 'throughput')?.value ?? 0)
  return bits >= OWN_TRAFFIC_MIN * 1e9 * part.gbps
}

/** A busy disk proves nothing, because an SSD can be busy all the time and do much more. A queue that grows without a gain does. */
function saturatedDisksIn({ lower, upper }: Growth): ServerLimit[] {
  const [before, after] = [lower, upper].map((step) => partsOf(step).find(isAllDisks))
  if (before?.code !== 'server_disk' || after?.code !== 'server_disk') return []

  return after.queue - before.queue >= ALL_DISKS_WAITING * (inFlightOf(upper) - inFlightOf(lower)) ? [after] : []
}

/** Tells whether two limits are about the same part of the same server. */
export function isSamePart(a: ServerLimit, b: ServerLimit): boolean {
  return a.code === b.code && placeOf(a) === placeOf(b)
}

const partsOf = ({ servers }: Step): readonly ServerLimit[] => servers?.parts ?? []
const isAllDisks = (part: ServerLimit): boolean => part.code === 'server_disk' && part.device === undefined
const weightOf = (part: ServerLimit): number => (part.code === 'server_disk' ? part.us : part.percent)
const placeOf = (part: ServerLimit): string =>
  part.code === 'server_disk' ? `${part.server} ${part.device}` : part.server

/** Data that compresses or deduplicates needs fewer bytes from the disks, so it says nothing about caches. */
export function serverCacheIn({ servers }: Step): CacheFact | null {
  const delivery = servers?.delivery
  if (delivery == null || delivery.data === 'reducible' || delivery.shareAtMost >= DELIVERED_SHARE_MAX) return null

  return { of: 'servers', diskPercent: Math.round(100 * delivery.share), mayBeReduced: delivery.data === 'unknown' }
}
