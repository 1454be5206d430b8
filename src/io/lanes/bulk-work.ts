/** What the lanes of prepares and cleanups have in common. */

import type { IoError } from '../../shared/io-errors.ts'
import { limitsOfUnmeasuredWork, patienceOf } from '../../work/progress.ts'
import { Persistence } from '../stores/http/persistence.ts'
import { CONTROL } from './counters/board.ts'
import type { Job } from './jobs.ts'
import { beat, isStopped, type LaneContext } from './lane.ts'

/**
 * Creates the retry policy for the requests of a prepare or cleanup. A success on any thread of the stage lets all threads keep retrying.
 * `isHeld` tells whether requests must wait, because the agent has no lease.
 */
export function persistenceFor(job: Job, onGiveUp: (error: IoError) => void, isHeld: () => boolean): Persistence {
  const control = new Int32Array(job.control)
  return new Persistence({
    limitMs: patienceOf(limitsOfUnmeasuredWork(job.work)).silenceMs,
    counters: control.subarray(CONTROL.SUCCESSES, CONTROL.UNDER_WAY + 1),
    isStopped: () => Atomics.load(control, CONTROL.STOP) !== 0,
    isHeld,
    onGiveUp,
  })
}

/**
 * Adds `names` to the stage's count of listed names, and tells the engine that this thread doesn't hang. Call it for each page of a
 * listing.
 */
export function countListed(lane: LaneContext, names: number): void {
  Atomics.add(lane.control, CONTROL.LISTED, names)
  beat(lane)
}

/** Calls `act` for each item, with up to `most` calls in progress at a time, until no item is left or the stage is stopped. */
export async function forEachConcurrently<Item>(
  lane: LaneContext,
  items: Iterable<Item>,
  most: number,
  act: (item: Item) => Promise<void>,
): Promise<void> {
  const left = items[Symbol.iterator]()
  const work = async (): Promise<void> => {
    for (let next = left.next(); next.done !== true && !isStopped(lane); next = left.next()) await act(next.value)
  }
  await Promise.all(Array.from({ length: most }, work))
}

/** Deals numbered tasks out to the threads in turn, and tells whether this one goes to the lane's thread. */
export function isOfThread({ job, assignment }: LaneContext, task: number): boolean {
  return task % job.threads === assignment.index % job.threads
}
