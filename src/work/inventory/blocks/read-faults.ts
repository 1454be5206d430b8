/** Finds the reads that can't have `blocks: written`, and those that should have it. Each text continues "the read of data/*". */

import { localPath, supports } from '../../../shared/schemes.ts'
import { isRemote } from '../../../shared/uri.ts'
import { isOnRawDevice } from '../../objects/raw-devices.ts'
import { intersection } from '../../objects/selection.ts'
import { transferOf } from '../../operations.ts'
import type { ExecuteWork, WorkloadOp } from '../../types.ts'
import { type Choice, matchesOf } from '../choices.ts'
import { hasSizesOfSet, type Inventory, isGone } from '../inventory.ts'
import { leavesTrail } from './trails.ts'
import { filesOfChoice } from './written-share.ts'

const NO_WRITE =
  'has blocks: written, but no earlier stage of this run writes there with pattern: sequential or interleaved. Add one, or remove blocks'

/** Says why an entry with `blocks: written` can't work, such as that no earlier stage writes there. Null if it can work. */
export function writtenFault(
  op: WorkloadOp,
  work: ExecuteWork,
  inventory: Inventory,
  choices: readonly Choice[],
  isMissingHere: (path: string) => boolean,
): string | null {
  if (op.uris.some(isRemote)) return 'has blocks: written, but objects are only written as a whole. Remove blocks'
  // Only the agents know whether two names are one device.
  if (isOnRawDevice(op)) return inventory.devices.trails.some((trail) => mayOverlap(trail.op, op)) ? null : NO_WRITE

  if (choices.length === 0) {
    if (mayBeDeviceElsewhere(op, inventory, isMissingHere)) return null
    return 'has blocks: written, which needs a raw device or the files of a prepare. Prepare them with fill: none, or remove blocks'
  }

  const written = choices.filter((choice) => !isGone(choice.range) && filesOfChoice(choice).trails.length > 0)
  if (written.length === 0) return choices.some((one) => mayShareWithWriter(one, work, inventory)) ? null : NO_WRITE
  if (written.every(({ range }) => range.state === 'there' && hasSizesOfSet(range))) return null
  return 'has blocks: written, but earlier stages may have deleted or resized some of its files. Move it before them, or remove blocks'
}

/** Markers may show that an agent with another target has written these files. */
function mayShareWithWriter({ set, numbers }: Choice, work: ExecuteWork, { written }: Inventory): boolean {
  if (set.sharers === undefined || work.sharing === 'isolated') return false
  return written.some(({ op }) => leavesTrail(op, work) && intersection(matchesOf(op, set), numbers).count > 0)
}

function mayOverlap(write: WorkloadOp, read: WorkloadOp): boolean {
  const startOf = ({ device }: WorkloadOp): number => device?.offset ?? 0
  const endOf = (op: WorkloadOp): number => startOf(op) + (op.device?.bytes ?? Number.POSITIVE_INFINITY)
  return startOf(write) < endOf(read) && startOf(read) < endOf(write)
}

/** A target outside /dev that only other hosts have. They check the plan again. */
function mayBeDeviceElsewhere(
  { uris: [uri = ''], pattern }: WorkloadOp,
  { written }: Inventory,
  isMissingHere: (path: string) => boolean,
): boolean {
  const hasOnlyWrites = written.length > 0 && written.every(({ op }) => op.op === 'write')
  return hasOnlyWrites && pattern === '' && supports(uri, 'direct') && isMissingHere(localPath(uri) ?? '')
}

/**
 * Returns a warning if a read may meet holes, because an earlier timed or counted write may have filled only a part of its sparse files.
 * Otherwise null. Call it only for an op without `blocks: written`.
 */
export function holesNotice(op: WorkloadOp, { ranges, openWrites }: Inventory, choices: () => Choice[]): string | null {
  if (transferOf(op.op) !== 'get' || !ranges.some(({ filling }) => filling === 'patchy')) return null

  const patchy = openWrites.length === 0 ? [] : choices().filter(({ range }) => range.filling === 'patchy')
  const writes = openWrites.filter((write) =>
    patchy.some(({ set, numbers }) => intersection(matchesOf(write, set), numbers).count > 0),
  )
  if (writes.length === 0) return null

  const key = op.op === 'read' ? 'add blocks: written' : 'use op: read with blocks: written'
  const pattern = writes.every(({ order = 'random' }) => order === 'random')
    ? ', and write with pattern: sequential'
    : ''
  return `may read holes, because an earlier write may not fill these files with fill: none. To read only what it has reached, ${key}${pattern}`
}
