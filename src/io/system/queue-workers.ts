/** Lanes for systems without the C module: one worker for each, which performs the same requests through `node:fs`. */

import { Worker } from 'node:worker_threads'
import { type LaneSizes, type LaneThreads, RequestQueue } from './queue.ts'
import { HALT, MARK, NAME_BYTES, queueBytes } from './queue-layout.ts'
import type { SharedSchedule } from './schedule.ts'
import { type ClockLink, newClockLink, tellTime } from './thread-clock.ts'

/** What a worker gets. */
export interface QueueWorkerData {
  readonly memory: SharedArrayBuffer
  readonly queueLength: number
  readonly files: number
  readonly transferBytes: number
  readonly isOnFuse: boolean
  /** Int32 [0]: changes whenever a lane needs the thread that plans. */
  readonly bell: SharedArrayBuffer
  readonly clock: ClockLink
  readonly schedule: SharedSchedule | undefined
}

/** In a package it is JavaScript, see scripts/dist.js. */
const ENTRY = new URL(import.meta.url.endsWith('.ts') ? './queue-worker.ts' : './queue-worker.js', import.meta.url)
/** Requests hold whole paths, so there are fewer of them. */
const QUEUE_LENGTH_MAX = 64
export const PATH_BYTES = 4096 + NAME_BYTES
const START_WITHIN_MS = 10_000
/** Values of MARK.CLOSED: the worker runs, or has to end. */
export const UP = 1
export const CLOSED = 2

/**
 * Starts a worker thread for each lane, which performs its requests through `node:fs` instead of the C module. Blocks until they are up,
 * and returns their queues.
 */
export function openWorkers(sizes: LaneSizes): LaneThreads {
  const { lanes, queueLength, files, transferBytes, isOnFuse = false, schedules = [] } = sizes
  const bell = new SharedArrayBuffer(4)
  const rings = new Int32Array(bell)
  const length = Math.min(queueLength, QUEUE_LENGTH_MAX)
  const memories = Array.from({ length: lanes }, () => new SharedArrayBuffer(queueBytes(length, PATH_BYTES)))
  const queues = memories.map((memory) => new RequestQueue(memory, length, PATH_BYTES))
  const workers = memories.map((memory, lane) => {
    const clock = newClockLink()
    const workerData: QueueWorkerData = {
      memory,
      queueLength: length,
      files,
      transferBytes,
      isOnFuse,
      bell,
      clock,
      schedule: schedules[lane],
    }
    return { worker: new Worker(ENTRY, { workerData }), clock }
  })
  // They must be up before the stage starts.
  for (const { clock } of workers) tellTime(clock, START_WITHIN_MS)
  for (const { words } of queues) Atomics.wait(words, MARK.CLOSED, 0, START_WITHIN_MS)
  let seen = 0
  return {
    queues,
    poll: (ms) => {
      for (const { words } of queues) if (hasRequests(words)) call(words)
      Atomics.wait(rings, 0, seen, ms)
      seen = Atomics.load(rings, 0)
    },
    close: () => {
      for (const { words } of queues) {
        Atomics.store(words, MARK.STOP, 1)
        Atomics.store(words, MARK.CLOSED, CLOSED)
        call(words)
      }
      for (const { worker } of workers) worker.unref()
    },
  }
}

/**
 * Tells whether a lane has a request to perform now: a retry, or a queued one unless the lane is halted. `words`: the memory of its queue.
 */
export function hasRequests(words: Int32Array): boolean {
  const halt = Atomics.load(words, MARK.HALT)
  if (halt === HALT.AGAIN) return true
  return halt === HALT.RUNS && Atomics.load(words, MARK.HEAD) !== Atomics.load(words, MARK.TAIL)
}

function call(words: Int32Array): void {
  Atomics.add(words, MARK.CALLS, 1)
  Atomics.notify(words, MARK.CALLS)
}
