/** Adds the touches of a workload to its results. */

import { stat } from 'node:fs/promises'
import { sum } from '../../../shared/numbers.ts'
import { kindOf, localPath } from '../../../shared/schemes.ts'
import { isOwnOp, urisOf } from '../../../work/lanes/lane-plan.ts'
import { PAGE_BYTES } from '../../../work/limits.ts'
import { blockOf } from '../../../work/objects/amounts.ts'
import type { Touch } from '../../../work/touches.ts'
import type { ExecuteWork, StageResult, WorkloadOp } from '../../../work/types.ts'
import type { LoadFiles } from '../../lanes/jobs.ts'
import { within } from '../../system/clock.ts'
import { blocksOfEach, type FileGroup } from '../meters/touches/groups.ts'
import { fileGroups } from '../meters/touches/load-groups.ts'
import { type CachePlace, CachePlaces, withTouches } from '../meters/touches/places.ts'
import { compute, type Threads } from '../tasks/run-task.ts'

/** More files are gone through in another thread. */
const FEW_FILES = 50_000
/** Files that don't tell their sizes within this time count as small, ms. */
const SIZES_MS = 5000

interface PlacedGroup extends FileGroup {
  readonly spec: WorkloadOp
  readonly places: readonly CachePlace[]
}

/**
 * Works out which files a workload will use, and returns a function that adds its touches to a result: how much of those files it read or
 * wrote, and how often. They show what a cache may have answered. Call it before the lanes are launched. `isDropped`: the files were
 * dropped from the page cache.
 */
export async function watchTouches(
  load: LoadFiles,
  work: ExecuteWork,
  isDropped: boolean,
  threads: Threads,
): Promise<(result: StageResult) => StageResult> {
  if (!urisOf(work).some((uri) => kindOf(uri) === 'files')) return (result) => result

  const found =
    filesToVisit(load) <= FEW_FILES ? fileGroups(load, work) : await compute(threads, 'fileGroups', load, work)
  const caches = new CachePlaces()
  const groups: PlacedGroup[] = []
  for (const group of found) {
    const spec = work.ops[group.position] as WorkloadOp
    const places = group.starts.flatMap((start) => caches.of(spec.op, start) ?? [])
    const sizes = places.some(({ skipsCache }) => !skipsCache) ? await sizesOf(group.unsized ?? []) : []
    const items = group.items * blocksOfEach(sizes, Math.max(PAGE_BYTES, blockOf(spec)))
    groups.push({ ...group, spec, places, items })
  }

  const own = work.ops.filter((spec) => isOwnOp(spec, load.context))
  const weightOf = (spec: WorkloadOp): number =>
    work.isEpoch === true ? sum(groups, (group) => (group.spec === spec ? group.items : 0)) : spec.weight
  const shares = new Map(own.map((spec) => [spec, shareOfRow(spec, own, weightOf)]))

  return (result) => {
    const touches = groups.flatMap((group) => touchesOf(group, shares.get(group.spec) ?? 0, isDropped, result))
    return withTouches(result, work.dynamicPutPool === true ? withOwnPuts(touches, result) : touches)
  }
}

function filesToVisit({ sources, listings, logPart }: LoadFiles): number {
  const parts = sources.flatMap((source) => (source.kind === 'objects' ? source.prepared : []))
  const ofOtherSizes = sum(parts, ({ set, numbers }) => (set.size.kind === 'fixed' ? 0 : numbers.count))
  return ofOtherSizes + sum(listings, ({ count }) => count) + (logPart?.log.count ?? 0)
}

/**
 * Returns the sizes of these files in bytes, up to the first that fails or until SIZES_MS have passed. It asks for one at a time, because a
 * call that hangs holds one of the runtime's few threads.
 */
export async function sizesOf(uris: readonly string[]): Promise<number[]> {
  const sizes: number[] = []
  const ask = async (): Promise<void> => {
    for (const uri of uris) sizes.push((await stat(localPath(uri) ?? '')).size)
  }

  if (uris.length > 0) await within(SIZES_MS, ask()).catch(() => {})
  return [...sizes]
}

/** Entries without names share a row of the results. If their weights don't decide how, each may have done all of it. */
function shareOfRow(spec: WorkloadOp, all: readonly WorkloadOp[], weightOf: (spec: WorkloadOp) => number): number {
  const row = all.filter(({ op, name }) => op === spec.op && name === spec.name)
  if (row.some(({ rate, concurrency }) => rate !== undefined || concurrency !== null)) return 1
  if (row.some(({ laneGroup }) => laneGroup !== spec.laneGroup)) return 1
  return weightOf(spec) / (sum(row, weightOf) || 1)
}

function touchesOf(group: PlacedGroup, ofRow: number, isDropped: boolean, { stats, warmup }: StageResult): Touch[] {
  const { spec, starts, list, pieces, order, items } = group
  const rows = stats.filter(({ op, job }) => op === spec.op && job === spec.name)
  const count = ofRow * group.share * sum(rows, (row) => row.count)
  const bytes = ofRow * group.share * sum(rows, (row) => row.bytes)
  const warmCount = (count * warmup.ops) / (sum(stats, (row) => row.count) || 1)

  const files = order === 'new' ? count + warmCount : group.files
  const pass = order === 'new' ? files : items

  return group.places.map((place) => ({
    ...place,
    ...(spec.name !== undefined && { entry: spec.name }),
    list,
    pieces,
    order,
    isDropped,
    files: files / starts.length,
    count: count / starts.length,
    bytes: bytes / starts.length,
    // Without items, a log has used each of these files before.
    passes: pass === 0 ? 1 : count / pass,
    warmPasses: pass === 0 ? 1 : warmCount / pass,
  }))
}

/** With `dynamic_put_pool`, a lane also chooses among the files that it has just written. */
function withOwnPuts(touches: readonly Touch[], { measuring }: StageResult): Touch[] {
  const made = sum(touches, ({ op, order, files }) => (op === 'put' && order === 'new' ? files : 0))
  const ofLane = made / Math.max(1, measuring.lanes)

  return touches.flatMap((touch) => {
    if (touch.order !== 'random' || made === 0) return touch

    const part = (share: number): Touch => ({ ...touch, count: share * touch.count, bytes: share * touch.bytes })
    const ofPuts = ofLane / (ofLane + touch.files)
    return [part(1 - ofPuts), { ...part(ofPuts), order: 'new', files: made, passes: 1, warmPasses: 1 }]
  })
}
