/**
 * Timers are too coarse for short waits, so a lane on object storage runs the event loop for the end of its wait. That looks like work.
 * This counts the time in which any lane of this thread does so.
 */

let totalMs = 0
/** Several lanes may spin in one turn, which only counts once. */
let countedUntil = 0

/**
 * Waits until `isOver` returns true, asking it in each turn of the event loop. It is for waits that are too short for a timer.
 *
 * `leftMs`: the most that the next turn may count as waiting. If it takes longer, the thread has worked for other lanes or waited for a
 * CPU. Counting that too would make a saturated thread look idle.
 */
export async function spinUntil(isOver: () => boolean, leftMs: () => number): Promise<void> {
  const since = performance.now()
  while (!isOver()) {
    const mostMs = Math.max(0, leftMs())
    await new Promise((resolve) => setImmediate(resolve))

    const now = performance.now()
    totalMs += Math.min(mostMs, now - Math.max(since, countedUntil))
    countedUntil = now
  }
}

/** Returns how long any lane has waited in `spinUntil`, in the whole life of this thread, ms. */
export function spunMs(): number {
  return totalMs
}
