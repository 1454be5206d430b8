/** Says in an agent's receipt which blocks its writes have reached: a few ranges for each lane. Pure. */

import { supports } from '../../../shared/schemes.ts'
import { DEVICE_KEY, keyOfFiles, leavesTrail } from '../../../work/inventory/blocks/trails.ts'
import { isPaced } from '../../../work/lanes/lane-plan.ts'
import type { Share } from '../../../work/objects/shares.ts'
import type { Reached } from '../../../work/results/result-schema.ts'
import type { ExecuteWork, StageResult, WorkloadOp } from '../../../work/types.ts'
import { type LaneProgress, progressOf } from '../../lanes/counters/write-progress.ts'
import type { Job, LoadObjects } from '../../lanes/jobs.ts'
import { regionOf } from '../../lanes/load/load.ts'
import { describeWorkload } from '../../lanes/load/workload-load.ts'

/** What the items of one entry mean: see lanes/load/load.ts. */
export interface WriteLayout {
  readonly entry: number
  /** The items of this agent. */
  readonly own: Share
  readonly sharesStretch: boolean
  /** Each has the items from `from` to before `to`. Listed files are left out. */
  readonly parts: readonly (Pick<Reached, 'key' | 'files'> & { readonly from: number; readonly to: number })[]
}

/**
 * Returns, for each op of a workload whose written blocks are tracked, how its running block numbers map to prepared files or a raw device,
 * and which of those blocks are this agent's. With many files of different sizes it takes a while.
 */
export function writeLayouts(job: LoadObjects, work: ExecuteWork): WriteLayout[] {
  return describeWorkload({ ...job, lanes: 1 }, work).flatMap((described, entry) => {
    const source = job.sources[entry]
    if (source?.kind !== 'objects' || !leavesTrail(described.spec, work)) return []

    let to = 0
    const parts = described.parts.flatMap(({ naming, first, step, count, items }, at) => {
      to += items
      const prepared = source.prepared[at]
      if (prepared === undefined && regionOf(naming) === null) return []

      const key = prepared === undefined ? DEVICE_KEY : keyOfFiles(prepared.set, prepared.numbers, work)
      return { key, files: { first, step, count }, from: to - items, to }
    })
    return { entry, own: described.stretchOf(0, 1), sharesStretch: described.sharesStretch, parts }
  })
}

/** Adds to a final result the ranges of blocks that this agent's writes have covered, for the inventory. */
export function withReached(
  result: StageResult,
  layouts: readonly WriteLayout[],
  work: ExecuteWork,
  { writeProgress, context }: Pick<Job, 'writeProgress' | 'context'>,
): StageResult {
  if (writeProgress === undefined) return result

  const { incarnation = 0, lateByMs } = context
  const isClean = result.status === 'ok' && result.failures.every(({ op }) => op !== 'write')
  const reached = layouts.flatMap((layout): Reached[] => {
    const { entry, parts } = layout
    const lanes = progressOf(writeProgress, entry)
    const items = mayHaveLostItems(result, work) ? null : writtenItems(lanes, layout)
    // The process before this one may have come further.
    const isPartial = items === null || lateByMs !== undefined || lanes.some(({ hasMoreGaps }) => hasMoreGaps)
    const isSure = isClean || !failsLate(work.ops[entry] as WorkloadOp)

    return parts.map(({ key, files, from, to }) => {
      const own = (items ?? []).flatMap((run) => between(run, from, to))
      const runs = own.map(({ first, step, count }): [number, number, number] => [first - from, step, count])
      return { entry, key, files, runs, isPartial, isSure, incarnation }
    })
  })
  return { ...result, forInventory: { ...result.forInventory, reached } }
}

/**
 * The counts of a job only name its blocks if each write that it has taken has ended or was given back. A lane that hangs keeps one. So may
 * a lane of a counted stage whose fixed rate leaves the warm-up just then.
 */
function mayHaveLostItems({ diagnostics = [], code }: StageResult, work: ExecuteWork): boolean {
  if (work.jobs === undefined) return false

  const hasLostLanes = code === 'LANE_LOST' || diagnostics.some((cause) => cause.code === 'LANES_ABANDONED')
  return hasLostLanes || (work.opsMax !== null && work.warmupMs > 0 && isPaced(work))
}

/** With the page cache, the error of a write or of a close may be about earlier writes that had succeeded. */
function failsLate({ syncs, uris }: WorkloadOp): boolean {
  return syncs !== true && uris.some((uri) => supports(uri, 'pageCache'))
}

/** Null if they are unknown. */
function writtenItems(lanes: readonly LaneProgress[], { own, sharesStretch }: WriteLayout): Share[] | null {
  if (sharesStretch) {
    // These lanes take their items from one cursor, and don't note which.
    const successes = lanes.flatMap(({ spans }) => spans).reduce((sum, { from, to }) => sum + to - from, 0)
    return successes === own.count ? [own] : null
  }
  if (lanes.length === 0) return []

  // Up to the first item that is missing, the runs of interleaved lanes are one.
  const ofLanes = lanes.map(runsOf)
  const missing = lanes.map(({ stretch: { first, step } }, at) => {
    const run = ofLanes[at]?.[0]
    return run?.first === first ? first + step * run.count : first
  })
  const denseEnd = own.count === 0 ? 0 : Math.min(...missing)
  const rest = ofLanes.flat().flatMap((run) => between(run, denseEnd, Number.POSITIVE_INFINITY))
  return [...between(own, 0, denseEnd), ...rest]
}

/** A lane starts again at the end of its stretch, so a later pass may fill a gap. */
function runsOf({ stretch: { first, step, count }, spans }: LaneProgress): Share[] {
  const wrapped = spans.flatMap((span) => {
    const from = span.from % count
    const to = from + Math.min(count, span.to - span.from)
    return [{ from, to: Math.min(to, count) }, ...(to > count ? [{ from: 0, to: to - count }] : [])]
  })

  const joined: typeof wrapped = []
  for (const span of wrapped.sort((a, b) => a.from - b.from)) {
    const last = joined.at(-1)
    if (last !== undefined && span.from <= last.to) last.to = Math.max(last.to, span.to)
    else joined.push(span)
  }
  return joined.map(({ from, to }) => ({ first: first + from * step, step, count: to - from }))
}

/** The items of a run from `from` to before `to`, if there are any. */
function between({ first, step, count }: Share, from: number, to: number): Share[] {
  const skipped = Math.max(0, Math.ceil((from - first) / step))
  const end = Math.min(count, Math.ceil((to - first) / step))
  return skipped < end ? [{ first: first + skipped * step, step, count: end - skipped }] : []
}
