/**
 * Says which ops work on a raw device. A path in /dev shows that by its name. Any other path, such as a link or a volume of Kubernetes,
 * needs a look at the host. This part can't look, so the plan does, and notes the answer in the op.
 */

import { isNamedLikeDevice, plainPath } from '../../shared/uri.ts'
import { OPERATIONS } from '../operations.ts'
import type { WorkloadOp } from '../types.ts'

/** Tells whether a path leads to a block device on this host. */
type DeviceTest = (path: string) => boolean

/** Tells whether an op reads or writes blocks of a raw device. */
export function isOnRawDevice(op: Pick<WorkloadOp, 'op' | 'uris' | 'leadsToDevice'>): boolean {
  return op.leadsToDevice === true || hasBlocksAt(op, isNamedLikeDevice)
}

/** Sets `leadsToDevice` if the op reads or writes a block device outside /dev. Otherwise it returns the same op. */
export function markDevice(op: WorkloadOp, isBlockDevice: DeviceTest): WorkloadOp {
  return !isOnRawDevice(op) && hasBlocksAt(op, isBlockDevice) ? { ...op, leadsToDevice: true } : op
}

function hasBlocksAt({ op, uris }: Pick<WorkloadOp, 'op' | 'uris'>, isDevice: DeviceTest): boolean {
  if (OPERATIONS[op].isOnBlocks !== true) return false
  return uris.map(plainPath).some((path) => path !== null && isDevice(path))
}
