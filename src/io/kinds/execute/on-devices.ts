/**
 * Sets up a workload on raw devices. Lanes only know files, so the part of a device that an op uses (its region) is given to them as a
 * listing with one file.
 */

import { IoError } from '../../../shared/io-errors.ts'
import { splitName } from '../../../shared/uri.ts'
import { isOwnOp } from '../../../work/lanes/lane-plan.ts'
import { isOnRawDevice } from '../../../work/objects/raw-devices.ts'
import { hashText } from '../../../work/random.ts'
import type { Containment, ExecuteWork, StageContext, WorkloadOp } from '../../../work/types.ts'
import { packNames } from '../../engine/listings/listing.ts'
import type { PlanRuntime } from '../../engine/plan/runtime.ts'
import type { OpRegion } from '../../engine/targets/plan-devices.ts'
import type { Listing } from '../../lanes/jobs.ts'
import { contentsOfDevices, type DeviceContents, type DeviceStage, regionOf } from './device-contents.ts'

export interface DeviceLoad extends DeviceContents {
  /** With the links in its URIs resolved. */
  readonly work: ExecuteWork
  readonly listings: readonly Listing[]
  /** Lanes open a device through its folder. */
  readonly containment: Containment
  /** Aborted if a device is no longer held. */
  readonly lost: AbortSignal
}

/** Checks that each of this agent's ops can work on its raw device, and throws IoError if one can't. It writes nothing. */
export function checkDeviceOps({ ops }: ExecuteWork, context: StageContext, runtime: PlanRuntime): void {
  if (!ops.some(isOnRawDevice)) return
  for (const op of ops) if (isOwnOp(op, context)) regionOf(op, runtime)
}

/** Holds the devices that this agent writes to, and returns what the lanes need. Throws IoError. */
export async function loadOnDevices(stage: DeviceStage): Promise<DeviceLoad> {
  const { work, context, runtime } = stage
  const ownOps = work.ops.filter((op) => isOwnOp(op, context) && op.weight > 0)
  const regions = ownOps.map((op) => regionOf(op, runtime))
  const lost = await holdForWrites(regions, stage)
  const contents = await contentsOfDevices(regions, stage)

  const ops: WorkloadOp[] = []
  const listings: Listing[] = []
  for (const op of work.ops) {
    // The ops of other agents keep their positions, with empty listings.
    const region = regions.find((one) => one.op === op)
    ops.push(region === undefined ? op : { ...op, uris: [`direct://${region.path}`], pattern: '' })
    listings.push(await (region === undefined ? packNames([], []) : listingOf(region, context)))
  }

  const folders = regions.map(({ path }) => splitName(`file://${path}`)[0].slice(0, -1))
  return {
    ...contents,
    work: { ...work, ops },
    listings,
    containment: { ...runtime.containment, allow: folders },
    lost,
  }
}

/** Opens the devices that are written to exclusively. Returns a signal that is aborted if one is no longer held. */
async function holdForWrites(
  own: readonly OpRegion[],
  { context, runtime: { devices } }: DeviceStage,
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

async function listingOf({ op, path, offset, bytes }: OpRegion, { run, plan }: StageContext): Promise<Listing> {
  const [folder, name] = splitName(`direct://${path}`)
  const sizes = new SharedArrayBuffer(8)
  new Float64Array(sizes)[0] = bytes
  // What an earlier run wrote must not pass as this one's. A device that hosts share may have another name on each.
  const key = hashText(`${run} ${plan} ${op.device?.isShared === true ? '' : path}`)
  return { ...(await packNames([folder], [{ path: name, base: 0 }])), sizes, region: { offset, key } }
}
