/**
 * Timers are too coarse for short waits, so a lane on object storage runs the event loop for the end of its wait. That looks like work.
 * This counts the time in which any lane of this thread does so.
 */

let spinning = 0
let since = 0
let earlierMs = 0

/** Waits until `isOver` returns true, asking it in each turn of the event loop. It is for waits that are too short for a timer. */
export async function spinUntil(isOver: () => boolean): Promise<void> {
  if (spinning++ === 0) since = performance.now()
  try {
    while (!isOver()) await new Promise((resolve) => setImmediate(resolve))
  } finally {
    if (--spinning === 0) earlierMs += performance.now() - since
  }
}

/** Returns how long any lane has waited in `spinUntil`, in the whole life of this thread, ms. */
export function spunMs(): number {
  return earlierMs + (spinning > 0 ? performance.now() - since : 0)
}
