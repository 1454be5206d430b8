/** Tells the tracker of outages what became of an attempt. */

import { codeOf } from '../../../shared/io-errors.ts'
import { OPS } from '../../../work/operations.ts'
import { hashText } from '../../../work/random.ts'
import { keyOf } from '../../../work/results/outages.ts'
import type { LaneContext } from '../../lanes/lane.ts'
import type { Operation, Purpose } from '../../stores/operation.ts'

/**
 * Tells the lane's tracker of outages whether an attempt failed or succeeded. A cancelled attempt doesn't count, and wrong data counts as
 * an answer.
 */
export function noteOutcome({ outages, timing }: LaneContext, op: Operation, action: Purpose): void {
  const [key, code] = [keyOfObject(op, action), op.error === undefined ? '' : codeOf(op.error)]
  if (op.isCalledOff || code === 'CANCELLED') return
  const untilMs = op.endedAt - timing.startAt
  // Wrong data is a problem of its own: the storage has answered.
  if (op.error !== undefined && code !== 'CORRUPT')
    outages.failed(action.name, key, op.begunAt - timing.startAt, untilMs)
  else if (key !== null) outages.succeeded(key, untilMs)
}

/** Null for new names and for many objects at once, which aren't used again. */
function keyOfObject({ ref, step, key }: Operation, { op }: Purpose): number | null {
  const isNamed = ref.number < 0
  if (step === 'bulk' || (isNamed && (step === 'put' || step === 'mkdir'))) return null
  if (key !== 0) return key
  return isNamed ? keyOf(op, hashText(ref.dir + ref.file)) : keyOf(ref.collectionIndex * OPS.length + op, ref.number)
}
