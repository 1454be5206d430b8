/** The layout of a lane's queue, as in native/request.h. */

/** What a request does. */
export const KIND = {
  NOTHING: 0,
  RANGE: 1,
  GET: 2,
  PUT: 3,
  STAT: 4,
  REMOVE: 5,
  LIST: 6,
  RMDIR: 7,
  REFUSED: 8,
  WRITE: 9,
  MKDIR: 10,
  RENAME: 11,
  SETATTR: 12,
  CLOSE: 13,
  CALL: 14,
} as const

export const FLAG = {
  DIRECT: 1,
  VERIFY: 2,
  SPARSE: 4,
  RESERVE: 8,
  KEEP: 16,
  SYNC: 32,
  SYNC_END: 64,
  DEVICE: 128,
  EXACT: 256,
  WARM: 512,
  IN_BLOCKS: 1024,
  AT_RANDOM: 2048,
  IN_ORDER: 4096,
  DROPS: 8192,
  FOLLOWS: 16384,
} as const

/** Results below 0 are -errno, or one of these. */
export const RESULT = {
  NO_FOLDER: -999,
  TOO_LONG: -1000,
  TRUNCATED: -1001,
  CORRUPT: -1002,
  MISALIGNED: -1003,
  EMPTY: -1004,
  NOT_A_FILE: -1005,
  OTHER_LINKS: -1006,
  CANCELLED: -1007,
  NOT_DONE: -1008,
  KEPT: -1009,
} as const

export const HALT = { HALTED: 0, RUNS: 1, AGAIN: 2 } as const

/** Positions of what both sides change, in words of 4 bytes. CALLS and CLOSED are only for workers. */
export const MARK = {
  ...{ HEAD: 0, TAIL: 16, HALT: 32, STOP: 33, CALLS: 34, CLOSED: 35 },
  ...{ TOLD: 64, HEARD: 65, LOADING: 66, BUSY_OP: 67 },
} as const
/** The same in words of 8 bytes. */
export const MARK_TIME = {
  ...{ START: 18, DEADLINE: 19, RESUME: 20, WAITED: 21, BEGUN: 22, MEASURED_FROM: 23, WARM_UNTIL: 24 },
  ...{ BUSY: 25, MOVED: 26, KEPT: 27, LAG: 28, PLANNED: 29, QUEUED: 30, ENDED: 31, OCCUPIED: 34, UNAIDED: 35 },
  LEASE: 9,
  DUE: 10,
  OPENING_MS: 11,
  UNFINISHED: 36,
  LONG_CALL: 37,
  QUEUED_MS: 39,
} as const
export const MARKS_BYTES = 320

/** As the START of a request, only for workers: the worker takes the time from its schedule, and writes it there. */
export const WHEN_DUE = -1

/** Positions in a request, in words of 8 bytes. */
export const REQUEST = {
  ...{ START: 0, OFFSET: 1, LENGTH: 2, SIZE: 3, PICK: 4 },
  ...{ BEGUN: 8, ENDED: 9, RESULT: 10, DETAIL: 11, NUMBER: 12, MOVING: 15 },
} as const
/** The same in words of 4 bytes. The upper half of KIND is for flags, that of FORM for `filled`. */
export const REQUEST_WORD = {
  KIND: 10,
  OWNER: 11,
  FOLDER: 12,
  NAME: 13,
  PLACE: 14,
  FORM: 15,
  ENTRY: 26,
  PART: 27,
  OP: 28,
  VARIANT: 29,
} as const
export const UPPER_HALF = 16
export const REQUEST_BYTES = 128
export const NAME_BYTES = 384

/** Returns the size of the memory of a lane's queue with `queueLength` requests, each with `nameBytes` for its file name. */
export function queueBytes(queueLength: number, nameBytes: number): number {
  return MARKS_BYTES + (queueLength + 1) * (REQUEST_BYTES + nameBytes)
}
