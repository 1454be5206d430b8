/** A path means direct I/O. This decides which loads can't use it on one host, and sends only those through the page cache. Pure. */

import { localPath } from '../../shared/schemes.ts'
import { laneGroups } from '../../work/lanes/lane-plan.ts'
import { isOnRawDevice } from '../../work/objects/raw-devices.ts'
import { type NotDirect, whyNotDirect } from '../../work/paths.ts'
import type { ExecuteWork, WorkloadOp } from '../../work/types.ts'
import { isBelow, type OpTemplate } from '../language/storage.ts'
import type { PlanContext, Scene } from './kind.ts'

/** Returns the path of the plan that contains this URI, with its unit on this host. Undefined for other URIs, and until an agent has looked. */
export function pathAround(uri: string, { directUnits }: PlanContext): { path: string; unit: number } | undefined {
  const place = localPath(uri)
  const [path, unit = 0] = [...directUnits].find(([folder]) => place !== null && isBelow(place, folder)) ?? []
  return path === undefined ? undefined : { path, unit }
}

/** The sizes that direct I/O needs aligned. Whole files may have any size. */
function requestSizesOf({ op, blockBytes, callBytes, rangeBytes }: WorkloadOp): number[] {
  return [blockBytes, callBytes, op === 'get' ? rangeBytes : null].flatMap((bytes) => bytes ?? [])
}

/**
 * Returns the workload with file:// for each load that can't use direct I/O in its paths. Entries that share lanes are one load, and decide
 * together, because their row has one total. Such a load syncs its writes, and drops its files from the page cache before it reads.
 * `templates`: those of its entries.
 */
export function withBufferedLoads(
  work: ExecuteWork,
  templates: readonly OpTemplate[],
  { plan, place }: Scene,
): ExecuteWork {
  if (plan.directUnits.size === 0) return work

  const ops = [...work.ops]
  for (const group of laneGroups(work, { agent: place.name })) {
    const open = group.ops.filter((position) => templates[position]?.hasOwnScheme !== true)
    const entries = open.flatMap((position) => work.ops[position] ?? []).filter((op) => !isOnRawDevice(op))
    const [why] = entries.flatMap((entry) => obstaclesOf(entry, plan))
    if (why === undefined) continue

    for (const entry of entries) ops[work.ops.indexOf(entry)] = buffered(entry, why, plan)
  }
  return ops.some(({ notDirect }) => notDirect !== undefined) ? { ...work, ops, dropsCache: true } : work
}

function obstaclesOf(op: WorkloadOp, plan: PlanContext): NotDirect[] {
  return op.uris
    .flatMap((uri) => pathAround(uri, plan) ?? [])
    .flatMap(({ path, unit }) => whyNotDirect(path, unit, requestSizesOf(op)) ?? [])
}

function buffered(op: WorkloadOp, notDirect: NotDirect, plan: PlanContext): WorkloadOp {
  const isInPath = (uri: string): boolean => pathAround(uri, plan) !== undefined
  if (!op.uris.some(isInPath)) return op

  const asFile = (uri: string): string => (isInPath(uri) ? `file://${localPath(uri)}` : uri)
  // Without direct I/O, only a sync brings data to the storage: after each put, and at the end for blocks.
  const syncs = op.op === 'put' ? true : op.op === 'write' ? 'end' : undefined
  return {
    ...(syncs !== undefined && { syncs }),
    ...op,
    uris: op.uris.map(asFile),
    ...(op.pattern !== undefined && { pattern: asFile(op.pattern) }),
    notDirect,
  }
}
