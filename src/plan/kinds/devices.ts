/** What a plan may do with a raw device, as far as its text shows that. The agents check the devices themselves. */

import { supports } from '../../shared/schemes.ts'
import { devicePath } from '../../shared/system/paths.ts'
import { OPERATIONS } from '../../work/operations.ts'
import type { Place } from '../language/places.ts'
import type { Path } from '../language/schema-walk.ts'
import type { PlanSource } from '../language/source.ts'
import {
  expandOps,
  isRelative,
  mayBeForeignDevice,
  type OpTemplate,
  type PrepareTemplate,
  rawDeviceAt,
} from '../language/storage.ts'
import type { PlanContext, StageDraft } from './kind.ts'
import { type StageType, WITH_DEVICE } from './table.ts'

type StageToCheck = Pick<StageDraft, 'ops' | 'prepares'> & {
  readonly type: StageType
  readonly name: string
  readonly path: Path
}

/**
 * Checks how a plan uses raw devices, and reports problems to `source`: a stage or operation that needs files, a region out of bounds, or
 * `offset` and `size` without a device.
 */
export function checkDevices(source: PlanSource, plan: PlanContext, stages: readonly StageToCheck[]): void {
  const own = plan.agents.map(({ target, endpoints }) => ({
    target: target ?? plan.target,
    endpoints: endpoints ?? plan.endpoints,
  }))
  const all: Place[] = [plan, ...own].map(({ target, endpoints }) => ({ target, endpoints }))
  const places = [...new Map(all.map((place) => [JSON.stringify(place), place])).values()]
  for (const fault of new Set(places.flatMap(placeFaults))) source.problem(['target'], `: ${fault}`)
  for (const stage of stages) {
    const [fault] = places.flatMap((place) => stageFaults(stage, place, plan))
    if (fault !== undefined)
      source.problem(stage.path.length > 0 ? stage.path : ['target'], `: stage "${stage.name}": ${fault}`)
  }
  const paths = stages.flatMap(({ ops = [] }) => ops.map(({ path }) => path))
  if ([...places.map(({ target }) => target), ...paths].some((uri) => devicePath(uri ?? '') !== null)) return
  if (places.some(({ target }) => mayBeDeviceElsewhere(target, stages))) return
  for (const key of ['offset', 'size', 'max_size']) {
    if (source.has([key]))
      source.problem(
        [key],
        'is only for a raw device, such as target: /dev/sdb, or direct:///volume if only other hosts have it. Objects have their sizes in prepare and in the workload',
      )
  }
}

/** Only the agents can see a device outside /dev on their hosts. They read the plan again, and refuse a region in a folder. */
function mayBeDeviceElsewhere(target: string | null, stages: readonly StageToCheck[]): boolean {
  if (target === null || !mayBeForeignDevice(target)) return false
  const fits = ({ type, ops = [], prepares }: StageToCheck): boolean =>
    WITH_DEVICE.includes(type) &&
    basesOf(prepares).length === 0 &&
    ops.every(({ op, path }) => OPERATIONS[op.op].isOnBlocks === true && path === '')
  return stages.every(fits)
}

function placeFaults({ target, endpoints }: Place): string[] {
  if (endpoints !== null && [target, ...endpoints].some((uri) => rawDeviceAt(uri) !== null)) {
    return ["multi_endpoint can't be combined with a raw device. Give each agent its device with target_override"]
  }
  return []
}

const needsDirect = (device: string): string => `a raw device is only used with direct I/O. Write direct://${device}`

function stageFaults(stage: StageToCheck, place: Place, plan: PlanContext): string[] {
  const { type, ops = [], prepares } = stage
  if (mayBeDeviceElsewhere(place.target, [stage])) return []
  const device = rawDeviceAt(place.target)
  if (device !== null && !WITH_DEVICE.includes(type)) {
    return [
      `a ${type} stage needs a folder, but ${device} stands for a raw device. Choose a folder, or use read and write`,
    ]
  }
  const prepared = basesOf(prepares).flatMap((base) => (isRelative(base) ? device : rawDeviceAt(base)) ?? [])
  const devices = ops.map((one) => {
    const uri = expandOps([one], place)[0]?.uris[0] ?? ''
    if (OPERATIONS[one.op.op].isOnBlocks) return devicePath(uri)
    return isRelative(one.path) ? device : rawDeviceAt(uri)
  })
  const isMixed =
    ops.some(({ op }, at) => OPERATIONS[op.op].isOnBlocks && devices[at] !== null) && devices.includes(null)
  return [
    ...prepared.map(
      (name) => `objects can't be prepared on the raw device ${name}. To fill it, use op: write with epochs: 1`,
    ),
    ...ops.flatMap((op, at) => opFault(op, devices[at] ?? null, place.target ?? '', plan) ?? []),
    ...(isMixed ? ["raw devices and files can't be in one workload. Give each a stage of its own"] : []),
  ]
}

function basesOf(prepare: PrepareTemplate | null | undefined): string[] {
  const sets = [
    ...(prepare?.objects.filter(({ set }) => set.count > 0) ?? []),
    ...(prepare?.tree == null ? [] : [prepare.tree]),
  ]
  return sets.map(({ baseUri }) => baseUri ?? '')
}

/** `named`: the device that the op's path leads to. `target`: a URI. */
function opFault(
  { op: { op }, path, region }: OpTemplate,
  named: string | null,
  target: string,
  plan: PlanContext,
): string | null {
  if (named === null)
    return (region?.offset ?? 0) > 0 ? 'offset is only for a raw device, such as target: /dev/sdb' : null
  const device = isRelative(path) ? (devicePath(target) ?? named) : named
  if (OPERATIONS[op].isOnBlocks !== true) {
    // They take a device as a file that its own URI names.
    if ((op === 'get' || op === 'stat') && !isRelative(path)) return null
    return `${op} isn't possible on the raw device ${device}, which has no files. Use read and write`
  }
  if (isRelative(path) && path !== '')
    return `the raw device ${device} is one file, so ${op} can't have a path. Remove it`
  if (!supports(isRelative(path) ? target : path, 'direct')) return needsDirect(device)
  const end = (region?.offset ?? 0) + (region?.bytes ?? 1)
  const { offset, endMax } = plan.region
  const bytes = endMax === undefined ? plan.region.bytes : endMax - offset
  return bytes !== null && end > bytes
    ? `the offset and size of ${op} must be within the plan's size of ${bytes} bytes`
    : null
}
