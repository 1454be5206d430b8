/** Notices that storage has stopped answering, in stages that have no end of their own. */

import { type Board, CONTROL, HEAD } from '../../lanes/counters/board.ts'
import { sleep } from '../../system/clock.ts'

const LOOK_MS = 200

/**
 * Resolves when a lane on files, or the thread that looks after these lanes, has made no progress for `ms`. It counts its own looks
 * instead of reading the clock, so that time in which this process was suspended doesn't count. `control`: null if that thread also
 * sends requests, and so has no beat.
 */
export async function untilHanging(
  boards: readonly Board[],
  control: Int32Array | null,
  ms: number,
  signal: AbortSignal,
): Promise<void> {
  const signs = boards.map(({ head }) => ({ read: () => head[HEAD.MOVED_AT] ?? 0, last: 0, stillMs: 0 }))
  if (control !== null) signs.push({ read: () => Atomics.load(control, CONTROL.BEAT) || -1, last: 0, stillMs: 0 })
  while (signs.every(({ stillMs }) => stillMs < ms)) {
    await sleep(LOOK_MS, signal)
    for (const sign of signs) {
      const value = sign.read()
      sign.stillMs = value !== 0 && value === sign.last ? sign.stillMs + LOOK_MS : 0
      sign.last = value
    }
  }
}
