/** Finds out from a plan which objects an entry of a workload works on. Pure. */

import { setsOfOp } from '../../../work/objects/amounts.ts'
import type { DataSpec, ExecuteWork, SizeSpec, WorkloadOp } from '../../../work/types.ts'
import type { EarlierPuts } from '../earlier-puts.ts'

export interface Objects {
  readonly size: SizeSpec
  readonly data: DataSpec
  readonly isReserved?: boolean
}

/** Returns the sizes and contents of an entry's objects. Empty if the plan doesn't know them, as with existing objects. */
export function objectsOf(op: WorkloadOp, work: ExecuteWork, earlierPuts: EarlierPuts): Objects[] {
  if (op.size !== null) return [{ size: op.size, data: op.data }]
  if (op.device?.bytes != null) return [{ size: { kind: 'fixed', bytes: op.device.bytes }, data: op.data }]

  const prepared = setsOfOp(op, work)
  return prepared.length > 0 ? prepared : earlierPuts.objectsFor(op)
}
