/** Says what a workload can expect to read on raw devices, from what earlier stages have written, and warns where that is unsure. */

import { IoError, orElse } from '../../../shared/io-errors.ts'
import { supports } from '../../../shared/schemes.ts'
import { UNKNOWN_VARIANT } from '../../../work/contents/variants.ts'
import type { ReadFiles, WrittenShare } from '../../../work/inventory/blocks/written-share.ts'
import { commonDeviceOf } from '../../../work/inventory/common-devices.ts'
import type { Inventory } from '../../../work/inventory/inventory.ts'
import { performersAmong, sharersIn } from '../../../work/inventory/places.ts'
import { distinctForms } from '../../../work/inventory/puts.ts'
import type { Source } from '../../../work/inventory/sources.ts'
import { blockOf } from '../../../work/objects/amounts.ts'
import { isOnRawDevice } from '../../../work/objects/raw-devices.ts'
import { allBelow } from '../../../work/objects/selection.ts'
import { type AgentCause, causeOf } from '../../../work/results/causes.ts'
import type { DataSpec, ExecuteWork, StageContext, WorkloadOp } from '../../../work/types.ts'
import type { PlanRuntime } from '../../engine/plan/runtime.ts'
import type { OpRegion } from '../../engine/targets/plan-devices.ts'
import { compute } from '../../engine/tasks/run-task.ts'
import { regionIn } from '../../stores/device/device.ts'

/** A workload with what its agent knows at the start. */
export interface DeviceStage {
  readonly work: ExecuteWork
  readonly context: StageContext
  readonly runtime: PlanRuntime
  readonly inventory: Inventory
}

export interface DeviceContents {
  /** One for each op of the workload. */
  readonly sources: readonly Source[]
  readonly warnings: readonly AgentCause[]
  /** See `Resolved`. */
  readonly readsMixedFiles: boolean
}

/** Returns the part of its device that an op uses. Throws IoError if it can't work there. */
export function regionOf(op: WorkloadOp, { devices }: PlanRuntime): OpRegion {
  const [uri = '', ...others] = op.uris
  if (!isOnRawDevice(op) || others.length > 0 || !supports(uri, 'direct')) {
    const rule = 'A stage on raw devices can only have read and write, each on one device with direct://'
    throw new IoError('BAD_WORK', `${op.op} on ${op.uris.join(', ')} isn't possible. ${rule}`)
  }
  const device = devices.look(uri)
  return { op, path: device.path, ...regionIn(device, op.device ?? { offset: 0, bytes: null }, blockOf(op)) }
}

/** `own`: the regions of the ops that this agent performs. */
export async function contentsOfDevices(own: readonly OpRegion[], stage: DeviceStage): Promise<DeviceContents> {
  const { work, inventory } = stage

  // With `blocks: written`, a read only gets blocks that the plan has written. The other reads take their whole regions.
  const shares = new Map<WorkloadOp, WrittenShare>()
  for (const read of own.filter(({ op }) => op.blocks === 'written'))
    shares.set(read.op, await writtenShareOf(read, stage))
  const wholeReads = own.filter(({ op }) => op.op === 'read' && !shares.has(op))
  const unverifiable = work.verify ? withoutFilled(wholeReads, stage) : []

  const isRewritten = work.ops.some(({ op }) => op === 'write')
  const variant = isRewritten ? UNKNOWN_VARIANT : (inventory.devices.variant ?? UNKNOWN_VARIANT)
  const sources = work.ops.map((op, listing): Source => {
    const forms = op.op === 'write' ? [op.data] : deviceForms(op, stage)
    const listed = [{ listing, forms, variant, sharers: op.device?.sharers, written: shares.get(op)?.blocks[0] }]
    // Lanes don't verify what they read from a sparse source.
    return { kind: 'objects', prepared: [], listed, isSparse: unverifiable.some((region) => region.op === op) }
  })

  const warnings = [
    ...pathsOf(unverifiable).map((device) => causeOf('DEVICE_NOT_VERIFIED', { device })),
    ...notesOnFilling(own, inventory),
    ...notesOnSharing(own, stage),
    ...shares.values().flatMap(({ causes }) => causes),
  ]
  return { sources, warnings, readsMixedFiles: shares.values().some(({ isSure }) => !isSure) }
}

/** Returns the reads whose regions this process hasn't filled in an earlier stage. Nobody knows what they must contain. */
function withoutFilled(reads: readonly OpRegion[], { context, runtime, inventory }: DeviceStage): OpRegion[] {
  // A device that can't be looked at any more isn't one of this stage.
  const filled = inventory.devices.fills
    .filter(({ incarnation }) => incarnation === (context.incarnation ?? 0))
    .flatMap(({ op }) => orElse(() => [regionOf(op, runtime)], []))
  const covers = ({ path, offset, bytes }: OpRegion, read: OpRegion): boolean =>
    path === read.path && offset <= read.offset && offset + bytes >= read.offset + read.bytes
  return reads.filter((read) => !filled.some((fill) => covers(fill, read)))
}

/**
 * Returns this agent's share of the written blocks in a region. On another host, the same name may be another device. So an agent only
 * knows of the writes that are proven to reach its own.
 */
function writtenShareOf(
  { op, path, bytes }: OpRegion,
  { work, context, runtime, inventory }: DeviceStage,
): Promise<WrittenShare> {
  const { agent, agents, agentsOnHost = 1 } = context
  // A trail says which blocks one agent has written with one op.
  const { trails } = inventory.devices
  const writes = [...new Set(trails.map((trail) => trail.op))]
  const writesToPath = writes.filter((write) => orElse(() => regionOf(write, runtime).path === path, false))
  const trailsOnPath = trails.filter((trail) => writesToPath.includes(trail.op))

  const neighbours = commonDeviceOf(op, inventory)?.agents ?? (agentsOnHost >= agents.length ? agents : [agent])
  const hasDevice = (one: string): boolean => op.device?.isShared === true || neighbours.includes(one)
  const region: ReadFiles = {
    numbers: allBelow(1),
    isDevice: true,
    size: bytes,
    readers: performersAmong(sharersIn(context, work.sharing, op.device?.sharers), op).filter(hasDevice),
    trails: trailsOnPath.filter((trail) => hasDevice(trail.agent)),
  }

  const readers = new Set(performersAmong(agents, op))
  const unread = trailsOnPath.filter((trail) => !hasDevice(trail.agent) && !readers.has(trail.agent))
  return compute(runtime, 'writtenShare', [region], op, work, context, unread)
}

/** A device may have several names, so it may have the contents of any write to a device. */
function deviceForms(read: WorkloadOp, { work, inventory }: DeviceStage): DataSpec[] {
  const earlier = inventory.written.map(({ op }) => op)
  const writes = [...earlier, ...work.ops].filter((one) => one.op === 'write' && isOnRawDevice(one))
  return distinctForms([...writes, read].map(({ data }) => data))
}

/** Warns of reads in a plan that hasn't written to any device. */
function notesOnFilling(own: readonly OpRegion[], { written }: Inventory): AgentCause[] {
  const read = pathsOf(own.filter(({ op }) => op.op === 'read'))
  if (read.length === 0 || written.some(({ op }) => isOnRawDevice(op))) return []
  return [causeOf('DEVICE_NOT_FILLED', { device: read.join(', ') })]
}

/**
 * Says which devices only have the same name on several hosts, and which the agents of several hosts divide without a word from the plan.
 * Cloned disks have the same name and ID too.
 */
function notesOnSharing(own: readonly OpRegion[], { work, context, inventory }: DeviceStage): AgentCause[] {
  const namesakes = own.flatMap(({ op }) => {
    const common = work.sharing === 'isolated' ? null : commonDeviceOf(op, inventory)
    return common?.hasNamesakes === true ? common.name : []
  })
  const divided = own.filter(({ op }) => {
    const sharers = sharersIn(context, work.sharing, op.device?.sharers)
    return op.device?.isShared !== true && sharers.length > (context.agentsOnHost ?? 1)
  })
  const evidence = inventory.commonDevices === undefined ? 'name' : 'ID'
  return [
    ...[...new Set(namesakes)].map((device) => causeOf('DEVICE_NOT_SHARED', { device })),
    ...pathsOf(divided).map((device) => causeOf('DEVICE_TAKEN_AS_SHARED', { device, evidence })),
  ]
}

function pathsOf(regions: readonly OpRegion[]): string[] {
  return [...new Set(regions.map(({ path }) => path))]
}
