/** How much of the transferred data came from the storage or reached it. Pure. */

import type { StageSummary } from '../../criteria/mod.ts'
import { sum } from '../../shared/numbers.ts'
import { transferOf } from '../../work/operations.ts'
import { CACHEABLE_OPS, REACHED_MIN } from '../../work/results/evidence.ts'
import type { StageResult } from '../../work/types.ts'

/** The most that an agent writes to its result folder during a stage. */
export const RESULT_BYTES_PER_SECOND = 100_000

type Moved = Pick<StageResult, 'stats' | 'traffic'> & Partial<Pick<StageResult, 'seconds'>>

/**
 * Returns the shares of the read and written bytes that the counters of the devices confirm, 0..1, or null if that is unknown. If writes to
 * result folders blur `toDevice`, only its upper bound `toDeviceMax` is given. `results`: those of all agents whose work counts.
 */
export function deviceShares(results: readonly Moved[]): Pick<StageSummary, 'fromDevice' | 'toDevice' | 'toDeviceMax'> {
  const working = results.filter(({ stats }) => stats.some(({ bytes }) => bytes > 0))
  const traffic = working.flatMap((result) => result.traffic ?? [])
  if (traffic.length < working.length) return { fromDevice: null, toDevice: null }
  // Agents on one host have seen the same device.
  const devices = new Map<string, { read: number; written: number }>()
  for (const { id, read, written } of traffic.flatMap((one) => one.devices)) {
    const known = devices.get(id) ?? { read: 0, written: 0 }
    devices.set(id, { read: Math.max(known.read, read), written: Math.max(known.written, written) })
  }
  const transferred = (group: 'get' | 'put'): number =>
    sum(working.flatMap(({ stats }) => stats.filter(({ op }) => transferOf(op) === group).map(({ bytes }) => bytes)))

  // Lustre doesn't count direct reads, or what the kernel's own threads read ahead. So a low share proves nothing.
  if (traffic.some((one) => one.devices.length === 0)) {
    const least =
      share(
        sum(traffic, ({ ownRead }) => ownRead ?? 0),
        transferred('get'),
      ) ?? 0
    return { fromDevice: least >= REACHED_MIN ? least : null, toDevice: null }
  }

  // Other programs may have used the devices too.
  const own = sum(traffic.map(({ ownRead }) => ownRead ?? Number.POSITIVE_INFINITY))
  const read = Math.min(own, sum([...devices.values()].map((device) => device.read)))
  const written = sum([...devices.values()].map((device) => device.written))
  const fromDevice = share(read, transferred('get'))
  const toDevice = share(written, transferred('put'))

  const ofResults = sum(results, ({ traffic, seconds = 0 }) =>
    traffic?.hasResults ? RESULT_BYTES_PER_SECOND * seconds : 0,
  )
  // That rate is an estimate. If the load is below it, a small error of the estimate would pass for the whole load.
  const ofLoad = transferred('put') < ofResults ? 0 : Math.max(0, written - ofResults)
  const least = share(ofLoad, transferred('put')) ?? 0
  const isBlurred = toDevice !== null && toDevice - least > 1 - REACHED_MIN

  return isBlurred ? { fromDevice, toDevice: null, toDeviceMax: toDevice } : { fromDevice, toDevice }
}

/** Returns the largest share of the written data that can have reached the storage, 0..1. Null without counters. */
export function mostToDevice({ toDevice, toDeviceMax }: StageSummary): number | null {
  return toDeviceMax ?? toDevice
}

/**
 * Returns the field `fromServer`: for each operation on names, such as stat, the share of the calls that caused a request to an NFS or SMB server,
 * 0..1. An operation is left out unless all agents that made it used only such servers.
 */
export function serverShares(
  results: readonly Pick<StageResult, 'stats' | 'traffic'>[],
): Pick<StageSummary, 'fromServer'> {
  const shares = CACHEABLE_OPS.flatMap((op) => {
    const working = results.filter(({ stats }) => stats.some((one) => one.op === op && one.count > 0))
    const isCounted = working.every(
      ({ traffic }) => traffic?.devices.length && traffic.devices.every(({ requests }) => requests !== undefined),
    )
    if (working.length === 0 || !isCounted) return []
    // Agents on one host have seen the same mount.
    const mounts = Map.groupBy(
      working.flatMap(({ traffic }) => traffic?.devices ?? []),
      ({ id }) => id,
    )
    const total = (what: typeof op | 'folders'): number =>
      sum([...mounts.values()], (seen) => Math.max(...seen.map(({ requests }) => requests?.[what] ?? 0)))
    const calls = sum(
      working.flatMap(({ stats }) => stats),
      (one) => (one.op === op ? one.count : 0),
    )
    // One listing of a tree reads many folders, and each needs a request.
    return [[op, Math.min(1, total(op) / Math.max(calls, op === 'list' ? total('folders') : 0))] as const]
  })
  return shares.length === 0 ? {} : { fromServer: Object.fromEntries(shares) }
}

function share(onDevice: number, transferred: number): number | null {
  return transferred === 0 ? null : Math.min(1, onDevice / transferred)
}
