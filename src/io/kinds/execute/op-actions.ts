/** The ops of a workload, as a lane performs them if JavaScript chooses each operation. */

import type { ExecuteWork, OpName, WorkloadOp } from '../../../work/types.ts'
import type { LaneAction, LaneContext } from '../../lanes/lane.ts'
import type { LoadEntry } from '../../lanes/load/load.ts'
import type { Picker } from '../../lanes/load/picker.ts'
import type { Operation } from '../../stores/operation.ts'
import { LeastConnections } from './least-connections.ts'
import { type Choose, type Chooser, specialChoice } from './object-ops.ts'

class Action implements LaneAction {
  readonly name: OpName
  readonly op: number
  readonly row: number
  readonly weight: number
  readonly gate: Gate | null
  readonly refills: boolean
  readonly #spec: WorkloadOp
  readonly position: number
  readonly #picker: Picker
  readonly #choose: Choose
  readonly #lane: LaneContext
  readonly balance: LeastConnections | undefined

  constructor(
    entry: LoadEntry,
    spec: WorkloadOp,
    position: number,
    picker: Picker,
    lane: LaneContext,
    work: ExecuteWork,
  ) {
    this.name = entry.name
    this.op = entry.op
    this.row = entry.row
    this.weight = spec.weight
    this.gate = entry.limit > 0 ? new Gate(lane.cursors, work.ops.length + position, entry.limit) : null
    this.refills = picker.refills(position)
    this.#spec = spec
    this.position = position
    this.#picker = picker
    const chooser: Chooser = {
      refills: this.refills,
      next: (ref) => picker.next(position, ref),
      remember: () => picker.remember(),
    }
    this.#choose = specialChoice(spec, chooser, lane, picker.laneNumber(position)) ?? (({ ref }) => chooser.next(ref))
    this.#lane = lane

    const { gateways, context } = lane.job
    const { alternativesTo, warn } = lane
    const mayMove = spec.uris.length > 1 && spec.op !== 'copy'
    this.balance =
      gateways && new LeastConnections(gateways, { alternativesTo, warn, mayMove, agentIndex: context.agentIndex })
  }

  next(op: Operation): boolean {
    const store = this.#choose(op)
    if (store === null) return false
    const { random } = this.#lane
    const { size, batch } = this.#spec
    op.store = store
    this.#picker.complete(this.position, op)
    op.action = this
    if (batch !== undefined) op.step = 'bulk'
    if (size !== null) op.size = this.#picker.putSize(size)
    if (op.range > 0) op.pick = random.fraction()
    return true
  }
}

/** Returns an action for each op of the workload that this lane performs. An action fills in that op's next operation. */
export function buildActions(lane: LaneContext, work: ExecuteWork, picker: Picker): LaneAction[] {
  return lane.assignment.ops.flatMap((position) => {
    const entry = lane.entries[position]
    return entry?.spec == null ? [] : [new Action(entry, entry.spec, position, picker, lane, work)]
  })
}

/** Limits how many lanes perform an op at the same time. `inUse[at]`, in memory that all lanes share, counts the lanes that have entered. */
class Gate {
  /** An operation that has entered must begin at once. */
  readonly isAhead = false
  readonly #inUse: Int32Array
  readonly #at: number
  readonly #max: number

  constructor(inUse: Int32Array, at: number, max: number) {
    this.#inUse = inUse
    this.#at = at
    this.#max = max
  }

  tryEnter(): boolean {
    for (;;) {
      const used = Atomics.load(this.#inUse, this.#at)
      if (used >= this.#max) return false
      if (Atomics.compareExchange(this.#inUse, this.#at, used, used + 1) === used) return true
    }
  }

  leave(): void {
    Atomics.sub(this.#inUse, this.#at, 1)
  }
}
