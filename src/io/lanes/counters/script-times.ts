/** Reads what the lanes have noted about each operation of a script. */

/** Numbers for each operation in `LogPart.times`. */
export const NOTED_LENGTH = 3

/** When the operation at a position of the log began and ended, in ms since the start. Null unless it succeeded, or ended without an answer. */
export type Times = (
  position: number,
) => { readonly begunAt: number; readonly endedAt: number; readonly isAnswered: boolean } | null

/** Returns the function that reads the memory of `LogPart.times`. */
export function timesOf(memory: SharedArrayBuffer): Times {
  const noted = new Float64Array(memory)
  return (position) => {
    const [begunAt = -1, endedAt = -1, answered = -1] = noted.subarray(NOTED_LENGTH * position)
    return endedAt < 0 || answered < 0 ? null : { begunAt, endedAt, isAnswered: answered === 1 }
  }
}
