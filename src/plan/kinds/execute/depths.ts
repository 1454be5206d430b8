/** Says how much one agent can have in flight for each load of a workload. Pure. */

import type { Depth } from '../../../criteria/mod.ts'
import { sum } from '../../../shared/numbers.ts'
import { serviceOf } from '../../../shared/schemes.ts'
import { isOwnOp, type LaneGroup, laneGroups } from '../../../work/lanes/lane-plan.ts'
import { namerOfLoads } from '../../../work/lanes/stage-loads.ts'
import { S3_SINGLE_PUT_BYTES_MAX } from '../../../work/limits.ts'
import { largestOf } from '../../../work/objects/sizes.ts'
import type { StoreOptions } from '../../../work/store-options.ts'
import type { ExecuteWork, WorkloadOp } from '../../../work/types.ts'
import type { EarlierPuts } from '../earlier-puts.ts'
import { objectsOf } from './entry-objects.ts'

type InFlight = Pick<Depth, 'ops' | 'requests'>

/**
 * Returns the depth of each load over all its targets, for each role that one of the agents in `names` has. `members`: all agents.
 * `earlierPuts`: the puts of the stages before, which say how large the objects of a get are.
 */
export function depthsOfWorkload(
  work: ExecuteWork,
  { names, members }: { readonly names: readonly string[]; readonly members: readonly string[] },
  earlierPuts: EarlierPuts,
): Depth[][] {
  const nameOf = namerOfLoads(work, members)
  const roles = Map.groupBy(names, (agent) => work.ops.map((op) => isOwnOp(op, { agent })).join())
  return [...roles.values()].map(([agent = '']) => {
    const loads = Map.groupBy(laneGroups(work, { agent }), ({ ops }) => nameOf(ops))
    return depthsOfLoads(loads, work, earlierPuts)
  })
}

function depthsOfLoads(
  loads: ReadonlyMap<string | undefined, readonly LaneGroup[]>,
  work: ExecuteWork,
  earlierPuts: EarlierPuts,
): Depth[] {
  return [...loads].map(([load, groups]): Depth => {
    const all = groups.map((group) => inFlightIn(group, work, earlierPuts))
    const entries = groups.flatMap(({ ops }) => ops.flatMap((position) => work.ops[position]?.name ?? []))
    return {
      ...(load !== undefined && { load, entries: [...new Set(entries)] }),
      ops: sum(all, ({ ops }) => ops),
      requests: sum(all, ({ requests }) => requests),
    }
  })
}

/** An entry's own `concurrency` limits how many of the group's lanes work on it. Most requests are in flight if those with most parts do. */
function inFlightIn({ ops, lanes }: LaneGroup, work: ExecuteWork, earlierPuts: EarlierPuts): InFlight {
  const entries = ops
    .flatMap((position) => work.ops[position] ?? [])
    .map((entry) => ({ most: entry.concurrency ?? lanes, parts: partsOfEntry(entry, work, earlierPuts) }))

  const inFlight = { ops: 0, requests: 0 }
  for (const { most, parts } of entries.sort((a, b) => b.parts - a.parts)) {
    const taken = Math.min(most, lanes - inFlight.ops)
    inFlight.ops += taken
    inFlight.requests += taken * parts
  }
  return inFlight
}

/** The keys at the top of a plan only apply to uploads. */
function partsOfEntry(entry: WorkloadOp, work: ExecuteWork, earlierPuts: EarlierPuts): number {
  const { op, uris, partBytes, options } = entry
  if (op !== 'put' && (op !== 'get' || partBytes === null)) return 1

  const store = op === 'put' ? work.store : undefined
  const sizes = objectsOf(entry, work, earlierPuts).map(({ size }) => largestOf(size))
  return partsAtOnce(uris, sizes.length === 0 ? Number.POSITIVE_INFINITY : Math.max(...sizes), {
    partBytes: partBytes ?? store?.partBytes,
    partConcurrency: options?.partConcurrency ?? store?.partConcurrency,
  })
}

/** Returns how many parts of one object of `bytes` can be in flight. Without a part size, only what one request can't hold has parts. */
function partsAtOnce(uris: readonly string[], bytes: number, { partBytes, partConcurrency = 1 }: StoreOptions): number {
  const services = uris.flatMap((uri) => serviceOf(uri) ?? [])
  if (services.length === 0) return 1
  if (partBytes !== undefined) return Math.max(1, Math.min(partConcurrency, Math.ceil(bytes / partBytes)))

  return services.some(({ putBytesMax = S3_SINGLE_PUT_BYTES_MAX }) => bytes > putBytesMax) ? partConcurrency : 1
}

/** Returns the depth of lanes that upload objects of up to `bytes`. Empty if each lane sends one request at a time. */
export function depthsOfUploads(
  { concurrency, store = {} }: { readonly concurrency: number; readonly store?: StoreOptions | undefined },
  uris: readonly string[],
  bytes: number,
): Depth[][] {
  const parts = partsAtOnce(uris, bytes, store)
  return parts === 1 ? [] : [[{ ops: concurrency, requests: concurrency * parts }]]
}
