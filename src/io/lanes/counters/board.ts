/**
 * Shared memory in which a lane counts its operations and the engine reads them at any time. Progress needs no messages, and the
 * results of a lane that hangs aren't lost. This file has the layout; recorder.ts writes to it.
 *
 * A row is a kind of operation in the results, and a bucket is a range of sizes. Few of their combinations occur, so each gets a slot at
 * its first use. A slot has sums in each lane, and a fine histogram in each thread.
 */

import { BUCKETS } from '../../../work/objects/sizes.ts'
import { GROUPS, OPERATIONS, OPS } from '../../../work/operations.ts'
import { COARSE_LENGTH, HISTOGRAM_LENGTH } from '../../../work/results/histogram.ts'
import type { WorkloadOp } from '../../../work/types.ts'

/** The position in GROUPS of each of OPS. */
export const GROUP_OF: readonly number[] = OPS.map((op) => GROUPS.indexOf(OPERATIONS[op].group))

/** A row of the results. `op`: its position in OPS. */
export interface ResultRow {
  readonly op: number
  readonly name?: string | undefined
  /** Only in a stage with several loads. */
  readonly load?: string | undefined
}

const PLAIN_ROWS: readonly ResultRow[] = OPS.map((_, op) => ({ op }))

/**
 * Returns the rows in which a stage counts its results: one for each of OPS, then one for each entry of a workload that has a name or is in
 * one of several loads. `loadNames`: the load of each entry, by its position.
 */
export function rowsOf(
  { ops = [] }: { readonly ops?: readonly WorkloadOp[] },
  loadNames: ReadonlyMap<number, string>,
): readonly ResultRow[] {
  const all = ops.map(({ op, name }, position) => ({ op: OPS.indexOf(op), name, load: loadNames.get(position) }))
  const own = all.filter(({ name, load }) => name !== undefined || load !== undefined)
  return [...PLAIN_ROWS, ...new Map(own.map((row) => [JSON.stringify(row), row])).values()]
}

/** Positions in `warm`, which has one row per group. */
export const WARM = { OPS: 0, BYTES: 1, NS: 2, LENGTH: 3 } as const

/** Positions in `control`, which all lanes of a stage share. */
export const CONTROL = {
  /** Whether the lanes start at `clock[0]`: see `GO`. */
  GO: 0,
  /** If not 0: stop before the next operation. GIVE_UP: don't wait for lanes that hang. FINISH: cancel no operation in flight. */
  STOP: 1,
  /** The lanes of a cleanup that have ended. */
  ENDED_LANES: 2,
  /** 1 once the first lane has ended. */
  DONE: 3,
  /** For `ErrorLimits`: all errors, errors in the current time window, and the number of that window. */
  ERRORS: 4,
  WINDOW_ERRORS: 5,
  ERROR_WINDOW: 6,
  /** Changes while the thread that looks after lanes on files is alive. It may hang in the storage too. */
  BEAT: 7,
  /** For the `Persistence` of a prepare or a cleanup: requests that have succeeded, and those under way. */
  SUCCESSES: 8,
  UNDER_WAY: 9,
  /** Names that a prepare or a cleanup has listed. Read it as an unsigned number. */
  LISTED: 10,
  /** Changes with each folder and name that a thread reads on files. */
  FOLDER_READS: 11,
  /** They count each `Sign` of the requests: see stores/http/silence-watch.ts. */
  ANSWERED: 12,
  WAITED: 13,
  GIVEN_UP: 14,
  ALIVE: 15,
  LENGTH: 16,
} as const

/** Values of CONTROL.GO. */
export const GO = { WAIT: 0, START: 1, CANCEL: 2 } as const

/** Values of CONTROL.STOP. */
export const NOT_STOPPED = 0
export const STOPPED = 1
export const GIVE_UP = 2
export const FINISH = 3

/** Values of HEAD.FILE_CALL. A LONG one can't show progress. */
export const FILE_CALL = { NONE: 0, USUAL: 1, LONG: 2 } as const

/** Positions in `head`, which each lane has. Times are by the engine's clock, ms. */
export const HEAD = {
  STARTED_AT: 0,
  MEASURED_AT: 1,
  ENDED_AT: 2,
  WARM_ERRORS: 3,
  CREATED: 4,
  EXISTED: 5,
  DELETED: 6,
  MISSING: 7,
  /** With a fixed rate: the longest delay of an operation after its intended start, ms. */
  LAG_MS: 8,
  /** Repeated requests, and how many of them because the storage was too busy. */
  REPEATED: 9,
  THROTTLED: 10,
  TIMED_OUT: 11,
  /** What this lane had done when the first lane ended: 1 once it is known, then operations and bytes. */
  FIRST_DONE: 12,
  FIRST_DONE_OPS: 13,
  FIRST_DONE_BYTES: 14,
  /** End of the lane's measured time. 0: it ran out of work before the stage ended. */
  MEASURED_UNTIL: 15,
  /** How long the lane has waited for its next operation, ms. */
  IDLE_MS: 16,
  /** With a fixed rate: operations that the lane has taken, and that were due in the measured time. */
  PLANNED: 17,
  /** The part (0..1) of the lane's last operation that was after the measured time. */
  LATE_SHARE: 18,
  /** If the last operation ended long after the stage's time: how long it took, ms, and its position in OPS. */
  LATE_MS: 19,
  LATE_OP: 20,
  /** When the operation in progress began (0: there is none), and its position in OPS (-1: in a prepare or cleanup). */
  BUSY_SINCE: 21,
  BUSY_OP: 22,
  /** Measured reads whose data was compared and right, and their bytes. */
  VERIFIED: 23,
  VERIFIED_BYTES: 24,
  /** When the operation in progress last made progress. On files, that includes its start. */
  MOVED_AT: 25,
  /** Time in which the lane waited for its writes at its end, ms. */
  SYNC_MS: 26,
  /** 1 if the lane shares its thread through io_uring. */
  IN_RING: 27,
  /** In the first lane of each thread on files: the share of the time in which it ran or waited for a CPU, 0..1. */
  THREAD_BUSY: 28,
  /** How often the lane has held up its ring, because it couldn't start a thread of its own. */
  RING_HELD_UP: 29,
  /** Measured operations that ended after the stage's time, and successes of the warm-up that ended within it. */
  SUCCEEDED_AFTER: 30,
  FAILED_AFTER: 31,
  CARRIED_IN: 32,
  /** 1 once the lane's load is over and it repeats failed operations, and what came of those. */
  REPEATS: 33,
  SUCCEEDED_AGAIN: 34,
  FAILED_AGAIN: 35,
  /** Bytes that the operation in progress has transferred. */
  UNFINISHED: 36,
  /** One of FILE_CALL. Unlike a request, such a call can't end itself. */
  FILE_CALL: 37,
  /** 1 if the operation in progress has failed before, so that its progress proves nothing yet. */
  IS_REPEAT: 38,
  /** 1 once the lane only syncs and closes its files. That takes as long as the cache is large, so it is no pause. */
  IS_CLOSING: 39,
  /** Those of PLANNED that have waited for a free lane, and the sum of these waits, ms. */
  QUEUED: 40,
  QUEUED_MS: 41,
  /** 1 if the lane of a workload has ended because it had nothing left to do. */
  RAN_OUT: 42,
  /** When its counters were last collected. 0 for a lane that keeps them up to date itself. */
  SEEN_AT: 43,
  /** With a fixed rate: when the operation in progress was due. */
  BUSY_DUE: 44,
  /** If throttling is a result: all answers of object storage, and those that said "busy". Both include the warm-up. */
  ANSWERS: 45,
  THROTTLED_ANSWERS: 46,
  /** Summed over all lanes: bytes in the written pieces of files that a prepare hasn't completed. */
  IN_PIECES: 47,
  /** Measured time in which the lane has opened or created files, ms. Only the C module counts it. */
  OPENING_MS: 48,
  /** From here on, for each of OPS: successes, failures and bytes. All include the warm-up. */
  SUCCEEDED: 49,
  FAILED: 49 + OPS.length,
  BYTES: 49 + 2 * OPS.length,
  LENGTH: 49 + 3 * OPS.length,
} as const

/** Positions in a slot of `sums`. NS is the time of the successes, WAITED_NS that of the operations without an answer. */
export const SUM = { COUNT: 0, BYTES: 1, ERRORS: 2, NS: 3, UNANSWERED: 4, WAITED_NS: 5, NAMES: 6, LENGTH: 7 } as const

const COARSE_OF_LOAD = COARSE_LENGTH * GROUPS.length
const CACHE_LINE_BYTES = 64

/** Memory of a lane, and what all lanes of its thread count together: histograms are too large for one per lane. */
export interface BoardMemory {
  readonly board: SharedArrayBuffer
  /** Where the lane's board begins in that memory, bytes. Default: 0. */
  readonly boardAt?: number
  readonly counts: SharedArrayBuffer
  /** Default: one for each of OPS. */
  readonly rows?: readonly ResultRow[]
  /** Only if the stage has several loads: the names of those that this agent works on, and the position of the lane's load among them. */
  readonly loads?: readonly string[] | undefined
  readonly load?: number | undefined
}

/** A slot belongs to one row and size bucket. The arrays from `slotOf` on belong to all lanes of the thread. */
export interface Board {
  readonly rows: readonly ResultRow[]
  /** As in `BoardMemory`. Empty and 0 in a stage with one load. */
  readonly loads: readonly string[]
  readonly load: number
  readonly head: Float64Array
  readonly sums: Float64Array
  /** Sums of the warm-up by group. They aren't in any slot. */
  readonly warm: Float64Array
  /** Slot + 1 of each row and bucket; 0 if it has none yet. */
  readonly slotOf: Float64Array
  /** For each load: coarse histograms by group, including the warm-up. */
  readonly coarseOfLoads: readonly Float64Array[]
  /** Those of the lane's own load. */
  readonly coarse: Float64Array
  /** A histogram for each slot. Counters of 32 bits would overflow within hours on a large host. */
  readonly fine: Float64Array
}

/** Returns the bytes of one lane's board, in whole cache lines, because neighbouring boards may belong to different threads. */
export function boardBytes(slots: number): number {
  const bytes = 8 * (HEAD.LENGTH + SUM.LENGTH * slots + WARM.LENGTH * GROUPS.length)
  return Math.ceil(bytes / CACHE_LINE_BYTES) * CACHE_LINE_BYTES
}

/** Allocates the boards of `lanes` lanes in one piece, because thousands of pieces would take long to send to a thread. */
export function newBoard(slots: number, lanes = 1): SharedArrayBuffer {
  return new SharedArrayBuffer(lanes * boardBytes(slots))
}

/** Allocates the latency histograms that all lanes of one thread share. */
export function newCounts(slots: number, rows = OPS.length, loads = 1): SharedArrayBuffer {
  return new SharedArrayBuffer(8 * (rows * BUCKETS + COARSE_OF_LOAD * loads + HISTOGRAM_LENGTH * slots))
}

/** Returns typed views of a lane's counters and of its thread's histograms in shared memory. */
export function openBoard(memory: BoardMemory, slots: number): Board {
  const { board, boardAt = 0, counts, rows = PLAIN_ROWS, loads = [], load = 0 } = memory
  const head = new Float64Array(board, boardAt, HEAD.LENGTH)
  const sums = new Float64Array(board, boardAt + head.byteLength, SUM.LENGTH * slots)
  const warm = new Float64Array(board, sums.byteOffset + sums.byteLength, WARM.LENGTH * GROUPS.length)
  const { slotOf, coarseOfLoads, fine } = openCounts(counts, rows.length, Math.max(1, loads.length))
  const coarse = coarseOfLoads[load] as Float64Array
  return { rows, loads, load, head, sums, warm, slotOf, coarseOfLoads, coarse, fine }
}

type Counts = Pick<Board, 'slotOf' | 'coarseOfLoads' | 'fine'>

/** The lanes of a thread share these views too. */
const openedCounts = new WeakMap<SharedArrayBuffer, Counts>()

function openCounts(counts: SharedArrayBuffer, rows: number, loads: number): Counts {
  return openedCounts.getOrInsertComputed(counts, () => {
    const slotOf = new Float64Array(counts, 0, rows * BUCKETS)
    const startOf = (load: number): number => slotOf.byteLength + 8 * COARSE_OF_LOAD * load
    const coarseOfLoads = Array.from(
      { length: loads },
      (_, at) => new Float64Array(counts, startOf(at), COARSE_OF_LOAD),
    )
    return { slotOf, coarseOfLoads, fine: new Float64Array(counts, startOf(loads)) }
  })
}

/** Returns one board of each thread, so that the histograms that its lanes share are read only once. */
export function onePerThread(boards: readonly Board[]): Iterable<Board> {
  const first = new Map<Float64Array, Board>()
  for (const board of boards) if (!first.has(board.fine)) first.set(board.fine, board)
  return first.values()
}
