/**
 * Puts the threads of a captured log into tracks, each of which a lane plays. Threads that ran one after another share a track, so a script
 * that starts a thousand programs in turn needs one lane. Pure.
 */

import type { Calls } from '../../../lanes/jobs.ts'

/** The calls as the program has made them, by their positions. Times are in ms since its start. */
export interface Recording {
  readonly count: number
  readonly threadOf: Uint32Array
  readonly starts: Float64Array
  readonly ends: Float64Array
  /** For the calls that have any: the calls of other threads that they must wait for. */
  readonly waits: ReadonlyMap<number, readonly number[]>
  /** The calls before which the thread has waited for another one, or has begun. */
  readonly follows: ReadonlySet<number>
}

type Tracks = Pick<Calls, 'trackOf' | 'firsts' | 'nexts' | 'pauses' | 'followsWaits' | 'firstWaits' | 'waits'>

/** Returns an array of this type in shared memory. */
export function shared<Array>(
  Type: { new (buffer: SharedArrayBuffer): Array; readonly BYTES_PER_ELEMENT: number },
  length: number,
): Array {
  return new Type(new SharedArrayBuffer(length * Type.BYTES_PER_ELEMENT))
}

/** Returns the tracks, with the pause and the waits of each call. With the recorded latencies, each call begins when it did. */
export function tracksOf(recording: Recording): Tracks {
  const { count, starts, ends, follows } = recording
  const trackOf = assignTracks(recording)
  const nexts = shared(Int32Array, count).fill(-1)
  const pauses = shared(Float64Array, count)
  const followsWaits = shared(Uint8Array, count)
  const firstWaits = shared(Uint32Array, count + 1)
  const [firsts, lasts, waits]: [number[], number[], number[]] = [[], [], []]

  for (let at = 0; at < count; at++) {
    const track = trackOf[at] ?? 0
    const last = lasts[track]
    if (last === undefined) firsts[track] = at
    else nexts[last] = at
    lasts[track] = at

    const others = recording.waits.get(at)?.filter((earlier) => trackOf[earlier] !== track) ?? []
    for (const earlier of others) waits.push(earlier)
    firstWaits[at + 1] = waits.length

    let freeAt = last === undefined ? 0 : (ends[last] ?? 0)
    if (follows.has(at) && others.length > 0) {
      followsWaits[at] = 1
      for (const earlier of others) freeAt = Math.max(freeAt, ends[earlier] ?? 0)
    }
    pauses[at] = Math.max(0, (starts[at] ?? 0) - freeAt)
  }

  const all = shared(Uint32Array, waits.length)
  all.set(waits)
  return { trackOf, firsts: Int32Array.from(firsts), nexts, pauses, followsWaits, firstWaits, waits: all }
}

/** A new thread gets the track that has become free last. */
function assignTracks({ count, threadOf, starts, ends }: Recording): Uint32Array {
  const lastOf = new Map<number, number>()
  for (let at = 0; at < count; at++) lastOf.set(threadOf[at] ?? 0, at)

  const trackOf = shared(Uint32Array, count)
  const tracks = new Map<number, number>()
  const free: { track: number; since: number }[] = []
  let trackCount = 0
  for (let at = 0; at < count; at++) {
    const thread = threadOf[at] ?? 0
    if (!tracks.has(thread)) {
      const found = free.findLastIndex(({ since }) => since <= (starts[at] ?? 0))
      tracks.set(thread, found < 0 ? trackCount++ : (free.splice(found, 1)[0]?.track ?? 0))
    }
    const track = tracks.get(thread) ?? 0
    trackOf[at] = track
    if (lastOf.get(thread) === at) free.push({ track, since: ends[at] ?? 0 })
  }
  return trackOf
}
