/**
 * A thread that waits for the start of a stage like a lane of the engine (`blockUntil` in src/io/lanes/drivers.ts), records
 * when it starts, and then does nothing. As with a lane, it sends no message: the main thread checks later.
 */

import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { isMainThread, Worker, workerData } from 'node:worker_threads'
import { native } from '../../src/io/system/native.ts'
import { QUIET_AFTER_START_MS } from '../../src/work/limits.ts'
import { now } from './clock.ts'

/**
 * Starts the thread. The returned function makes it wait until `at`, and resolves to its actual start (host's clock).
 */
export async function openStarter(): Promise<(at: number) => Promise<number>> {
  const memory = new SharedArrayBuffer(24)
  const { times, signals } = parts(memory)
  const worker = new Worker(new URL(import.meta.url), { workerData: memory })
  await once(worker, 'online')
  return async (at) => {
    times[0] = at
    times[1] = 0
    Atomics.store(signals, 0, 1)
    Atomics.notify(signals, 0)
    do await sleep(Math.max(0, at - now()) + QUIET_AFTER_START_MS)
    while (times[1] === 0)
    return times[1]
  }
}

/** Two times (planned and actual start) and two signals (one to begin, and one that is never sent). */
function parts(memory: SharedArrayBuffer): { readonly times: Float64Array; readonly signals: Int32Array } {
  return { times: new Float64Array(memory, 0, 2), signals: new Int32Array(memory, 16, 2) }
}

function serve(): void {
  const { times, signals } = parts(workerData)
  for (;;) {
    Atomics.wait(signals, 0, 0)
    Atomics.store(signals, 0, 0)
    const at = times[0] ?? 0
    native()?.urgency(2)
    for (let left = at - now(); left > 0; left = at - now()) Atomics.wait(signals, 1, 0, left)
    native()?.urgency(1)
    const startedAt = now()
    native()?.urgency(0)
    times[1] = startedAt
  }
}

if (!isMainThread) serve()
