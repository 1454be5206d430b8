/** Figures about the contents of objects. They aren't in data.ts, so that the lanes' threads load no schemas. */

/** The part of an object that has a label and a checksum of its own. */
export const SECTOR_BYTES = 512

/** For smaller objects, the messages to another thread cost a large share of what it saves. */
const THREADED_BYTES_MIN = 256 * 1024
/** With this many, the thread that sends the requests is the limit. */
const THREADS_MAX = 2

/** Returns how many threads make and check objects of this size for lanes on buckets. */
export function contentThreads(size: number, lanes: number): number {
  return size < THREADED_BYTES_MIN ? 0 : Math.min(THREADS_MAX, lanes - 1)
}
