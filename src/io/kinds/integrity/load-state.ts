/**
 * What the writes (load.ts) and the reads (load-reader.ts) of an integrity load share. The words of both files:
 * - Cold objects are written once, before the load. Hot ones are overwritten all the time, each lane's slots in turn, one in each step.
 * - An object is retired if its write has failed, because that write may still land. A fresh object takes its slot.
 * - An object is set aside if it has read wrong. It isn't overwritten, so that the audit sees it as it is.
 */

import type { Home, IntegrityWork } from '../../../work/kinds/integrity/data.ts'
import type { LaneRecord } from '../../../work/kinds/integrity/ledger.ts'
import type { LeaveOut } from '../../engine/meters/call-meter.ts'
import type { Clock } from '../../system/clock.ts'
import type { Place } from './access.ts'
import type { Endpoints } from './endpoints.ts'
import { LaneTimes } from './lane-times.ts'
import type { Pace } from './pace.ts'

/** Counts an operation. `check`: the read that a write has to wait for. `cold`: the write of a cold object. `waitedMs`: for a lane. */
export type Measure = <T>(
  op: 'read' | 'write' | 'check' | 'cold',
  name: string,
  perform: (leaveOut?: LeaveOut) => Promise<T>,
  folder: string,
  waitedMs?: number,
) => Promise<T>

export interface LoadOptions {
  readonly work: Pick<
    IntegrityWork,
    'bases' | 'objects' | 'size' | 'opsPerSecond' | 'throughput' | 'durationMs' | 'settleMs'
  >
  /** Decides with which endpoint this agent begins. */
  readonly agentIndex: number
  readonly run: string
  readonly sequence: number
  /** Its name as a writer. */
  readonly agent: string
  /** It takes the place of a lost process, whose cold objects are still at rest. So it writes none, and its load begins at once. */
  readonly isSuccessor?: boolean
  readonly place: Pick<Place, 'isAtomic' | 'lanes'>
  /** The plan's clock, which dates the ledger. */
  readonly clock: Clock
  readonly measure: Measure
}

/** A lane waits this long after a failure, so pauses are measured to about this. */
export const RETRY_MS = 50

/** One lane of a writer, as far as this agent has heard of it. */
export interface Lane {
  record: LaneRecord
  readonly times: LaneTimes
  readonly isCold: boolean
  /** Cold objects are read in turn. This many have been read. */
  coldReads: number
  /** Its last write has failed. Only for this agent's lanes. */
  isFailing?: boolean
}

export function laneOf(record: LaneRecord, isCold: boolean): Lane {
  return { record, times: new LaneTimes(record.slots), isCold, coldReads: 0 }
}

/** The state of one agent's load. Only `Load` replaces its values. */
export interface LoadState {
  /** This agent's hot lanes, and then as many cold ones. */
  readonly lanes: Lane[]
  /** Lanes whose write has no answer yet, or has failed and will be repeated. */
  readonly writing: Set<LaneRecord>
  readonly endpoints: Endpoints
  readonly pace: Pace
  home: Home | undefined
  /** The last ledger has been made, so later answers are ignored. */
  isOver: boolean
}
