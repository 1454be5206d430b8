/** Chooses objects for the ops that only object storage has. */

import { laneTag } from '../../../work/objects/collections.ts'
import { patternsOf } from '../../../work/objects/glob.ts'
import type { WorkloadOp } from '../../../work/types.ts'
import { contentKey, copySuffix } from '../../contents/content-key.ts'
import type { LaneContext } from '../../lanes/lane.ts'
import type { Operation } from '../../stores/operation.ts'
import { ObjectRef, type Store } from '../../stores/types.ts'

export interface Chooser {
  /** True if there may be more objects later, even if none is left now. */
  readonly refills: boolean
  /** Points `ref` to the next object and returns its store, or null if none is left. */
  next(ref: ObjectRef): Store | null
  /** See `Picker`. The contents and the size of a put follow from its choice. */
  remember(): () => void
}

/** Fills in the objects of an operation, and returns their store. Null if there are none. */
export type Choose = (op: Operation) => Store | null

/**
 * Returns the function that chooses the objects of a copy, a batch of deletes, or several versions of one object. Null for other ops, which
 * need one object after another. `laneNumber` goes into the names of copies.
 */
export function specialChoice(
  spec: WorkloadOp,
  chooser: Chooser,
  lane: LaneContext,
  laneNumber: number,
): Choose | null {
  if (spec.op === 'copy') return copies(spec, chooser, lane, laneNumber)
  if (spec.batch !== undefined) return batches(spec.batch, chooser)
  return spec.versions === undefined ? null : repeated(spec.versions, chooser)
}

/** A copy gets the name that a put with the same path would, so that a cleanup finds it. */
function copies(spec: WorkloadOp, chooser: Chooser, lane: LaneContext, laneNumber: number): Choose {
  const places = patternsOf(spec).map(({ folder, prefix }) => ({ store: lane.openStore(folder), prefix }))
  const tag = laneTag(lane.job.context, laneNumber)
  let made = 0
  return (op) => {
    const from = chooser.next(op.ref)
    if (from === null) return null
    const to =
      places.find(({ store: { base } }) => from.base.startsWith(base) || base.startsWith(from.base)) ?? places[0]
    const suffix = copySuffix(contentKey(from.base + op.ref.dir, op.ref.file))
    op.copy = to === undefined ? null : { store: to.store, name: to.prefix + tag + made++ + suffix }
    return from
  }
}

/** Only the last batch of each store is smaller than `size`. */
function batches(size: number, chooser: Chooser): Choose {
  const waiting = new Map<Store, string[]>()
  const take = (op: Operation, store: Store): Store => {
    op.paths = waiting.get(store) ?? []
    waiting.delete(store)
    return store
  }
  return (op) => {
    for (let store = chooser.next(op.ref); store !== null; store = chooser.next(op.ref)) {
      const paths = waiting.get(store) ?? []
      waiting.set(store, paths)
      if (paths.push(op.ref.dir + op.ref.file) === size) return take(op, store)
    }
    const [rest] = waiting.keys()
    return rest === undefined || chooser.refills ? null : take(op, rest)
  }
}

function repeated(times: number, chooser: Chooser): Choose {
  const ref = new ObjectRef()
  let store: Store | null = null
  let done = 0
  let chooseAgain = (): void => {}
  return (op) => {
    if (done++ % times === 0) {
      store = chooser.next(ref)
      chooseAgain = chooser.remember()
    } else chooseAgain()

    op.ref.copy(ref)
    return store
  }
}
