/** The layout of a lane's queue, as in native/lanes.h. */

/** What a row does. */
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
} as const

export const FLAG = { DIRECT: 1, VERIFY: 2, OPEN: 4, FILL: 8, KEEP: 16, SYNC: 32 } as const

/** Results below 0 are -errno, or one of these. */
export const RESULT = {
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
  REST: -1010,
} as const

export const HALT = { HALTED: 0, RUNS: 1, AGAIN: 2 } as const

/** Positions of what both sides change, in words of 4 bytes. The last two are only for workers. */
export const MARK = { HEAD: 0, TAIL: 16, HALT: 32, STOP: 33, CALLS: 34, CLOSED: 35 } as const
/** The same in words of 8 bytes. */
export const MARK_TIME = { START: 18, DEADLINE: 19, RESUME: 20, WAITED: 21, BEGUN: 22 } as const
export const MARKS_BYTES = 192

/** Positions in a row, in words of 8 bytes. */
export const ROW = {
  START: 0,
  OFFSET: 1,
  LENGTH: 2,
  SIZE: 3,
  PICK: 4,
  BEGUN: 8,
  ENDED: 9,
  RESULT: 10,
  DETAIL: 11,
} as const
/** The same in words of 4 bytes. The upper half of KIND is for flags, that of COPIES for `filled`, that of KEPT for digits. */
export const ROW_WORD = {
  KIND: 10,
  FILE: 11,
  FOLDER: 12,
  NAME: 13,
  PLACE: 14,
  COPIES: 15,
  COUNT: 24,
  FIRST: 25,
  STRIDE: 26,
  CHOICES: 27,
  SEED: 28,
  DONE: 29,
  NUMBER: 30,
  KEPT: 31,
} as const
export const UPPER_HALF = 16
export const ROW_BYTES = 128
export const NAME_BYTES = 256

/** Without the latencies of series, which follow the names in words of 4 bytes. */
export function queueBytes(rows: number, nameBytes: number): number {
  return MARKS_BYTES + (rows + 1) * (ROW_BYTES + nameBytes)
}
