/** One operation of a lane: what to do, then what came of it. A lane uses its operations again and again. */

import type { Digits } from '../shared/collections.ts'
import type { DataSpec, OpName, OpOptions } from '../shared/types.ts'
import type { RowQueue } from '../system/queue.ts'
import { ObjectRef, type Store } from './types.ts'

/** `look`: whether the object exists. `rmdir`: removes an empty folder. `bulk`: deletes many objects of a store. */
export type Step = OpName | 'look' | 'rmdir' | 'bulk'

/**
 * One operation after another on objects whose names differ in a number. A lane of the C module needs JavaScript only after the last one,
 * or if one is special: it failed, took long, or had another result than the others.
 */
export interface Series {
  /** Operations. */
  readonly count: number
  /** Numbers of the objects: `first`, `first + stride` … */
  readonly first: number
  readonly stride: number
  /** 0: in this order. Otherwise each one is chosen from so many of them. */
  readonly choices: number
  /** Where the number is in the name. */
  readonly digits: Digits
}

/** What an operation of a workload counts as. */
export interface Purpose {
  readonly name: OpName
  /** Index in OPS. */
  readonly op: number
  /** Told when the operation has ended; null if other lanes needn't know. */
  readonly gate: { leave(op: Operation): void } | null
}

export class Operation {
  step: Step = 'stat'
  readonly ref = new ObjectRef()
  store: Store | null = null
  /** Null in prepares and cleanups. */
  action: Purpose | null = null
  /** Bytes to put. */
  size = 0
  /** Bytes to read from some place in the object; 0 reads all of it. */
  range = 0
  /** Chooses that place, 0 to 1. */
  pick = 0
  /** Contents to write, or to compare with. */
  data: DataSpec | null = null
  verifies = false
  /** The contents that a verified object may have. The first one is `data`. */
  forms: readonly DataSpec[] = []
  /** Leaves an object that has the right size. */
  keeps = false
  partBytes: number | null = null
  options: OpOptions | undefined
  /** `copy`: the new object. */
  copy: { readonly store: Store; readonly name: string } | null = null
  /** Puts of files end with fsync. */
  syncs = false
  /** Deletes an object only if it exists. */
  looksFirst = false
  /** `bulk`: paths relative to the store's base, and afterwards those that couldn't be deleted. */
  paths: readonly string[] = []
  failures: ReadonlyMap<string, unknown> = new Map()
  /** Of files: the folder that stays open until the operation has ended. */
  folder: object | null = null
  /** Position of the object in the agent's share of a prepare, of the operation in a log, or of its step in a training. */
  turn = 0

  /** How many operations a series may have. 0: the lane can't do series. */
  seriesMax = 0
  /** `ref` is its first object. */
  series: Series | null = null

  // By the thread's clock, ms.
  /** Not before this time. 0: at once. */
  startAt = 0
  begunAt = 0
  /** Of requests: see Call. 0 for files. */
  sentAt = 0
  firstByteAt = 0
  /** Without the time that comparing data has taken. */
  endedAt = 0
  /** Number of the attempt that has ended. */
  attempt = 1
  /** The time was up before the next attempt. */
  isCalledOff = false

  /** Bytes, a size or a count. */
  answer = 0
  /** The object was there, see `keeps`. */
  isKept = false
  /** Undefined if it succeeded. */
  error: unknown

  /** Prepares it for another use. */
  renew(): void {
    this.attempt = 1
    this.isCalledOff = false
    this.startAt = 0
    this.isKept = false
    this.error = undefined
    this.series = null
  }

  /** Does the same as another one, with what is left of its series. */
  continue(from: Operation, series: Series): void {
    this.renew()
    this.step = from.step
    this.store = from.store
    this.action = from.action
    this.size = from.size
    this.range = from.range
    this.data = from.data
    this.verifies = from.verifies
    this.forms = from.forms
    this.keeps = from.keeps
    this.partBytes = from.partBytes
    this.syncs = from.syncs
    this.looksFirst = from.looksFirst
    this.ref.copy(from.ref)
    this.series = series
    this.ref.renumber(series.first, series.digits)
  }

  get at(): Store {
    if (this.store === null) throw new TypeError('No object was chosen')
    return this.store
  }
}

/** Objects that the threads of native/lanes.c reach, or that need no storage. */
export interface RowStore extends Store {
  /** Writes what the operation has to do. Throws if it can't be done. `isAgain`: it has failed before. */
  write(op: Operation, queue: RowQueue, slot: number, isAgain: boolean): void
  /** Call it when the operation has ended. */
  end?(op: Operation): void
}
