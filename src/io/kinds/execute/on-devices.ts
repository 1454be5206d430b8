/** A workload on raw devices. For the lanes, the region of each op is a listing with one file. */

import { IoError, orElse } from '../../../shared/io-errors.ts'
import { supports } from '../../../shared/schemes.ts'
import { splitName } from '../../../shared/uri.ts'
import { UNKNOWN_VARIANT } from '../../../work/contents/variants.ts'
import type { ReadFiles, WrittenShare } from '../../../work/inventory/blocks/written-share.ts'
import { commonDeviceOf } from '../../../work/inventory/common-devices.ts'
import type { Inventory } from '../../../work/inventory/inventory.ts'
import { performersAmong, sharersIn } from '../../../work/inventory/places.ts'
import { distinctForms } from '../../../work/inventory/puts.ts'
import type { Source } from '../../../work/inventory/sources.ts'
import { isOwnOp } from '../../../work/lanes/lane-plan.ts'
import { blockOf } from '../../../work/objects/amounts.ts'
import { isOnRawDevice } from '../../../work/objects/raw-devices.ts'
import { allBelow } from '../../../work/objects/selection.ts'
import { hashText } from '../../../work/random.ts'
import { type AgentCause, causeOf } from '../../../work/results/causes.ts'
import type { Containment, DataSpec, ExecuteWork, StageContext, WorkloadOp } from '../../../work/types.ts'
import { packNames } from '../../engine/listings/listing.ts'
import type { PlanRuntime } from '../../engine/plan/runtime.ts'
import type { OpRegion } from '../../engine/targets/plan-devices.ts'
import { compute } from '../../engine/tasks/run-task.ts'
import type { Listing } from '../../lanes/jobs.ts'
import { regionIn } from '../../stores/device/device.ts'

export interface DeviceLoad {
  /** With the links in its URIs resolved. */
  readonly work: ExecuteWork
  readonly sources: readonly Source[]
  readonly listings: readonly Listing[]
  /** Lanes open a device through its folder. */
  readonly containment: Containment
  readonly warnings: readonly AgentCause[]
  /** See `Resolved`. */
  readonly readsMixedFiles: boolean
  /** Aborted if a device is no longer held. */
  readonly lost: AbortSignal
}

/** Checks that each of this agent's ops can work on its raw device, and throws IoError if one can't. It writes nothing. */
export function checkDeviceOps({ ops }: ExecuteWork, context: StageContext, runtime: PlanRuntime): void {
  if (ops.some(isOnRawDevice)) for (const op of ops) if (isOwnOp(op, context)) regionOf(op, runtime)
}

/** Returns the part of its device that an op uses. Throws IoError if it can't work there. */
function regionOf(op: WorkloadOp, { devices }: PlanRuntime): OpRegion {
  const [uri = '', ...others] = op.uris
  if (!isOnRawDevice(op) || others.length > 0 || !supports(uri, 'direct')) {
    const rule = 'A stage on raw devices can only have read and write, each on one device with direct://'
    throw new IoError('BAD_WORK', `${op.op} on ${op.uris.join(', ')} isn't possible. ${rule}`)
  }
  const device = devices.look(uri)
  return { op, path: device.path, ...regionIn(device, op.device ?? { offset: 0, bytes: null }, blockOf(op)) }
}

/**
 * Sets up a workload on raw devices: it opens the devices that this agent writes to exclusively. It returns the work for the lanes, in
 * which each op's part of its device is a listing with one file. Throws IoError.
 */
export async function loadOnDevices(
  work: ExecuteWork,
  context: StageContext,
  runtime: PlanRuntime,
  inventory: Inventory,
): Promise<DeviceLoad> {
  // By the position of the op. Null if this agent doesn't perform it.
  const regions = work.ops.map((op) => (isOwnOp(op, context) && op.weight > 0 ? regionOf(op, runtime) : null))
  const own = regions.filter((region) => region !== null)
  const lost = await holdForWrites(own, context, runtime)

  const shares = new Map<WorkloadOp, WrittenShare>()
  for (const read of own.filter(({ op }) => op.blocks === 'written')) {
    shares.set(read.op, await writtenShareOf(read, work, context, runtime, inventory))
  }
  const wholeReads = own.filter(({ op }) => op.op === 'read' && !shares.has(op))
  const unverifiable = work.verify ? withoutFilled(wholeReads, context, runtime, inventory) : []

  const isRewritten = work.ops.some(({ op }) => op === 'write')
  const variant = (isRewritten ? null : inventory.devices.variant) ?? UNKNOWN_VARIANT
  const sources = work.ops.map((op, listing): Source => {
    const forms = op.op === 'write' ? [op.data] : deviceForms(op, inventory, work)
    const listed = [{ listing, forms, variant, sharers: op.device?.sharers, written: shares.get(op)?.blocks[0] }]
    return { kind: 'objects', prepared: [], listed, isSparse: unverifiable.some((region) => region.op === op) }
  })
  const listings = regions.map((region) => (region === null ? packNames([], []) : listingOf(region, context)))
  const ops = work.ops.map((op, at) =>
    regions[at] == null ? op : { ...op, uris: [`direct://${regions[at].path}`], pattern: '' },
  )

  const folders = own.map(({ path }) => splitName(`file://${path}`)[0].slice(0, -1))
  return {
    work: { ...work, ops },
    sources,
    listings: await Promise.all(listings),
    containment: { ...runtime.containment, allow: folders },
    warnings: [
      ...pathsOf(unverifiable).map((device) => causeOf('DEVICE_NOT_VERIFIED', { device })),
      ...notesOnFilling(own, inventory),
      ...notesOnSharing(own, work, context, inventory),
      ...[...shares.values()].flatMap(({ causes }) => causes),
    ],
    readsMixedFiles: [...shares.values()].some(({ isSure }) => !isSure),
    lost,
  }
}

/** Opens the devices that are written to exclusively. Returns a signal that is aborted if one is no longer held. */
async function holdForWrites(
  own: readonly OpRegion[],
  context: StageContext,
  { devices }: PlanRuntime,
): Promise<AbortSignal> {
  const losses: AbortSignal[] = []
  for (const { op, path } of own.filter(({ op }) => op.op === 'write')) {
    const [uri = ''] = op.uris
    const { device, lost } = await devices.hold(uri, context)
    if (device.path !== path) throw new IoError('NOT_WRITABLE', `${uri} has changed from ${path} to ${device.path}`)
    devices.checkRecognized(uri)
    losses.push(lost)
  }
  return AbortSignal.any(losses)
}

/** Returns the reads whose regions this process hasn't filled in an earlier stage. Nobody knows what they must contain. */
function withoutFilled(
  reads: readonly OpRegion[],
  context: StageContext,
  runtime: PlanRuntime,
  inventory: Inventory,
): OpRegion[] {
  // A device that can't be looked at any more isn't one of this stage.
  const filled = inventory.devices.fills
    .filter(({ incarnation }) => incarnation === (context.incarnation ?? 0))
    .flatMap(({ op }) => orElse(() => [regionOf(op, runtime)], []))
  const covers = ({ path, offset, bytes }: OpRegion, read: OpRegion): boolean =>
    path === read.path && offset <= read.offset && offset + bytes >= read.offset + read.bytes
  return reads.filter((read) => !filled.some((fill) => covers(fill, read)))
}

/** On another host, the same name may be another device. So an agent only knows of the writes that are proven to reach its own. */
function writtenShareOf(
  { op, path, bytes }: OpRegion,
  work: ExecuteWork,
  context: StageContext,
  runtime: PlanRuntime,
  inventory: Inventory,
): Promise<WrittenShare> {
  const { devices } = inventory
  const { agent, agents, agentsOnHost = 1 } = context
  const writes = [...new Set(devices.trails.map((trail) => trail.op))]
  const here = writes.filter((write) => orElse(() => regionOf(write, runtime).path === path, false))
  const all = devices.trails.filter((trail) => here.includes(trail.op))

  const neighbours = commonDeviceOf(op, inventory)?.agents ?? (agentsOnHost >= agents.length ? agents : [agent])
  const hasDevice = (one: string): boolean => op.device?.isShared === true || neighbours.includes(one)
  const region: ReadFiles = {
    numbers: allBelow(1),
    isDevice: true,
    size: bytes,
    readers: performersAmong(sharersIn(context, work.sharing, op.device?.sharers), op).filter(hasDevice),
    trails: all.filter((trail) => hasDevice(trail.agent)),
  }

  const readers = new Set(performersAmong(agents, op))
  const unread = all.filter((trail) => !hasDevice(trail.agent) && !readers.has(trail.agent))
  return compute(runtime, 'writtenShare', [region], op, work, context, unread)
}

/** A device may have several names, so it may have the contents of any write to a device. */
function deviceForms(read: WorkloadOp, { written }: Inventory, { ops }: ExecuteWork): DataSpec[] {
  const writes = [...written.map(({ op }) => op), ...ops].filter((one) => one.op === 'write' && isOnRawDevice(one))
  return distinctForms([...writes, read].map(({ data }) => data))
}

async function listingOf({ op, path, offset, bytes }: OpRegion, { run, plan }: StageContext): Promise<Listing> {
  const [folder, name] = splitName(`direct://${path}`)
  const sizes = new SharedArrayBuffer(8)
  new Float64Array(sizes)[0] = bytes
  // What an earlier run wrote must not pass as this one's. A device that hosts share may have another name on each.
  const key = hashText(`${run} ${plan} ${op.device?.isShared === true ? '' : path}`)
  return { ...(await packNames([folder], [{ path: name, base: 0 }])), sizes, region: { offset, key } }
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
function notesOnSharing(
  own: readonly OpRegion[],
  work: ExecuteWork,
  context: StageContext,
  inventory: Inventory,
): AgentCause[] {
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
