/** One operation of a lane: what to do, then what came of it. A lane uses its operations again and again. */

import { SILENCE_MS, type TimeLimits } from '../../work/progress.ts'
import type { DataSpec, OpName, OpOptions, SizeSpec } from '../../work/types.ts'
import type { RequestQueue } from '../system/queue.ts'
import { type CallProgress, ObjectRef, type Store } from './types.ts'

/** `bulk`: deletes many objects of a store. `close`: closes the files that the lane holds. `call`: a system call of a captured log. */
export type Step = OpName | 'bulk' | 'close' | 'call'

/** What an operation of a workload counts as. */
export interface Purpose {
  readonly name: OpName
  /** Index in OPS. */
  readonly op: number
  /** Its row in the results: see `rowsOf`. */
  readonly row: number
  /** Its entry of the workload. Logs and scripts have none. */
  readonly position?: number
  /** Told when the operation has ended; null if other lanes needn't know. */
  readonly gate: { leave(op: Operation): void } | null
  readonly balance?: Balance | undefined
}

/** Spreads a lane's operations over gateways, one operation at a time. */
export interface Balance {
  /** Returns the store for an operation that begins now. It has the same objects as `store`. */
  enter(store: Store): Store
  /** Call it after the operation's last attempt. */
  leave(): void
}

/** A region of a raw device that lanes use as a file. */
export interface DeviceFile {
  /** Where it begins on the device, bytes. */
  readonly offset: number
  /** Identifies its contents, instead of the hashes of a name. */
  readonly key: number
}

/** An agent may have thousands of operations, and few of them are bulk deletes. */
const NO_FAILURES: ReadonlyMap<string, unknown> = new Map()

/** Holds one operation of a lane: what to do on which object, and afterwards its times and its outcome. A lane reuses these objects. */
export class Operation {
  // What to do.
  step: Step = 'stat'
  readonly ref = new ObjectRef()
  store: Store | null = null
  /** Null in prepares and cleanups, and for the repeats after a load. */
  action: Purpose | null = null
  /** Bytes to put; in other steps, the size of the object, or -1 if that is unknown. */
  size = 0
  /** Bytes to read or write at some place in the object; 0 reads all of it. */
  range = 0
  /** That place, in bytes; -1 if `pick` chooses it. */
  offset = -1
  /** From 0 to 1: chooses one of the whole ranges that the object has. */
  pick = 0
  /** Null for files and objects. `offset` counts from the start of the region. */
  region: DeviceFile | null = null
  /** Contents to write, or to compare with. */
  data: DataSpec | null = null
  /** Of the contents to write, or that a read must find: see work/contents/variants.ts. */
  variant = 0
  verifies = false
  /** The contents that a verified object may have. The first one is `data`. */
  forms: readonly DataSpec[] = []
  /** A verified get of a whole object must find one of these. Undefined: any. */
  possibleSizes: readonly SizeSpec[] | undefined
  /** Leaves an object that has the right size. */
  keeps = false
  /** On object storage: the size of the parts in which the object is sent or read. Null if the op names none. */
  partBytes: number | null = null
  options: OpOptions | undefined
  /** `copy`: the new object. */
  copy: { readonly store: Store; readonly name: string } | null = null
  /** True: syncs the file after each write or put. `end`: once, before the file is closed. */
  syncs: boolean | 'end' = false
  /** Bytes of each system call in a get or put of a whole file. 0: the default. */
  callBytes = 0
  /** A put gives the file this size without writing it; -1: it writes. */
  sparseBytes = -1
  /** It is one of several operations that put a large file. */
  isPiece = false
  /** `rename`: the file's other name, and whether it has that name now. */
  renaming: { readonly other: string; readonly isBack: boolean } | null = null
  /** Its folder was missing, and it is being repeated in a new one. */
  hasNewFolder = false
  /** Deletes an object only if it exists. */
  looksFirst = false
  /** `bulk`: paths relative to the store's base, and afterwards those that couldn't be deleted. */
  paths: readonly string[] = []
  failures = NO_FAILURES
  /** Of files: the folder that stays open until the operation has ended. */
  folder: object | null = null
  /** Position of the object in the agent's share of a prepare, of the operation in a log or in its job, or of its step in a training. */
  item = 0
  /** In a replay of copies: which of the agent's copies it belongs to. */
  round = 0
  /** In a stage with `opsMax`: it was chosen for the warm-up, so it doesn't count, however late it begins. */
  isWarm = false

  // By the thread's clock, ms.
  /** Not before this time. 0: at once. */
  startAt = 0
  begunAt = 0
  /** Of requests: see Call. 0 for files. */
  sentAt = 0
  firstByteAt = 0
  /** Without the time that comparing data has taken. */
  endedAt = 0
  /** The time of its attempts without the longest silence of each. 0 if it has made no progress before its end. */
  movingMs = 0
  progress: CallProgress | undefined
  /** Number of the attempt that has ended. */
  attempt = 1
  /** By the client of an object storage, within those attempts: see Call. */
  retries = 0
  /** The time was up before the next attempt. */
  isCalledOff = false

  // What came of it.
  /** Bytes, a size or a count. */
  answer = 0
  /** The object was there, see `keeps`. */
  isKept = false
  /** Undefined if it succeeded. */
  error: unknown

  /** Prepares it for another use. */
  renew(): void {
    this.attempt = 1
    this.retries = 0
    this.movingMs = 0
    this.isWarm = false
    this.variant = 0
    this.isCalledOff = false
    this.startAt = 0
    this.isKept = false
    this.error = undefined
    this.offset = -1
    this.region = null
    this.sparseBytes = -1
    this.isPiece = false
    this.hasNewFolder = false
  }

  /** Becomes the same operation on the same object, without its open folder. */
  copyFrom(other: Operation): void {
    Object.assign(this, other, { ref: this.ref, folder: null })
    this.ref.copy(other.ref)
  }

  /** Where its range begins in an object of this size. */
  offsetIn(size: number): number {
    if (this.offset >= 0) return this.offset

    const wholeRanges = Math.max(0, Math.floor(size / this.range))
    return Math.floor(this.pick * wholeRanges) * this.range
  }

  /** Whether an operation that has ended took too long. A call on files can't be cut off, so it is judged afterwards. */
  isOverdue(limits: TimeLimits): boolean {
    const { silenceMs = SILENCE_MS, opTimeoutMs } = limits
    const ms = this.endedAt - this.begunAt
    if (opTimeoutMs !== undefined) return ms > opTimeoutMs

    // Its endpoint has watched a request, and knows whether it was a long call.
    const wasWatched = this.firstByteAt > 0 && this.attempt === 1
    return !wasWatched && ms - this.movingMs > silenceMs
  }

  /** The operation's store. Throws if no object was chosen. */
  get at(): Store {
    if (this.store === null) throw new TypeError('No object was chosen')
    return this.store
  }
}

/** Objects that the threads of native/lane.c reach, or that need no storage. */
export interface QueueStore extends Store {
  /** Writes what the operation has to do. Throws if it can't be done. */
  write(op: Operation, queue: RequestQueue, slot: number): void
  /** Call it when the operation has ended. */
  end?(op: Operation): void
}
