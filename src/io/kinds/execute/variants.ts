/** What a workload rewrites, and which variants its reads must find: see engine/objects/known-variants.ts. */

import type { LaunchedJob } from '../../engine/arming/launched.ts'
import {
  ANY_OBJECTS,
  type DataSet,
  DEVICES,
  type KnownVariants,
  NEW_OBJECTS,
  type Writes,
} from '../../engine/objects/known-variants.ts'
import { filledIn, possibleSources } from '../../engine/objects/sources.ts'
import { blockOf } from '../../lanes/load/workload-load.ts'
import { PAGE_BYTES } from '../../shared/limits.ts'
import { collectionsIn } from '../../shared/objects/collections.ts'
import { isOnRawDevice } from '../../shared/objects/glob.ts'
import { transferOf } from '../../shared/operations.ts'
import type { ExecuteWork } from '../../shared/types.ts'

export function writesOfWorkload(work: ExecuteWork): Writes {
  const ops = work.ops.filter(({ op }) => transferOf(op) === 'put')
  // A log may name any object.
  if (work.replay != null) return { sets: [ANY_OBJECTS], isRewrite: true }
  if (ops.some(isOnRawDevice)) return { sets: [DEVICES], isRewrite: true }
  const sets = ops.flatMap((op): DataSet[] => {
    const { collections, mayList } = possibleSources(op, work)
    if (mayList) return [...collections, ANY_OBJECTS]
    return op.versions === undefined ? collections : [...collections, NEW_OBJECTS]
  })
  return { sets: [...new Map(sets.map((set) => [set.id, set])).values()], isRewrite: true }
}

/** Whether it is an epoch that writes no block twice, so that one variant gives each block new bytes. */
export function writesOnce({ isEpoch, ops }: ExecuteWork): boolean {
  const writes = ops.filter(({ op }) => op === 'write').map(({ uris, device, agents }) => [uris, device, agents])
  return (
    isEpoch === true && writes.length > 0 && new Set(writes.map((one) => JSON.stringify(one))).size === writes.length
  )
}

/** The data that an epoch gives its first contents. On devices, only the regions that it has filled are verified. */
export function filledBy({ sources, context }: LaunchedJob, work: ExecuteWork): DataSet[] {
  if (work.ops.some(isOnRawDevice)) return [DEVICES]
  const collections = collectionsIn(work, context)
  return work.ops.flatMap((op, at) => {
    // Agents may see a file under different paths, which give it different contents. A page must then have one writer.
    const sharesPages = context.agents.length > 1 && blockOf(op) % PAGE_BYTES !== 0
    if (sharesPages || op.agents !== undefined) return []
    return filledIn(op, sources[at], collections).filter(({ isHollow }) => isHollow)
  })
}

/** Fills in `Job.variants`. Call it when the stage starts. */
export function expectVariants(job: LaunchedJob, work: ExecuteWork, known: KnownVariants): void {
  const { context, sources, listings } = job
  if (job.variants === undefined) return
  const ofOps = sources.map((source): DataSet => {
    const listing = source.kind === 'listing' ? listings[source.listing] : undefined
    if (listing?.region !== undefined) return DEVICES
    return listing === undefined || listing.hasOnlyOwnPuts === true ? NEW_OBJECTS : ANY_OBJECTS
  })
  new Float64Array(job.variants).set([...collectionsIn(work, context), ...ofOps].map(known.during(context)))
}
