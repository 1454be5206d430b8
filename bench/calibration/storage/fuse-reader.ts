/** A thread that only waits for the kernel's calls. If they waited for the main thread instead, that time would be in no log. */

import { readSync } from 'node:fs'
import { parentPort, workerData } from 'node:worker_threads'
import { type Answer, type Arrival, CALL, callOf, initOut, openOut, TRANSFER_BYTES_MAX } from './fuse.ts'

const device: { readonly fd: number; readonly servesOpens: boolean } = workerData
const UNANSWERED: readonly number[] = [CALL.FORGET, CALL.BATCH_FORGET, CALL.INTERRUPT]
const FIXED_ANSWERS = new Map<number, Answer>([
  [CALL.INIT, initOut()],
  [CALL.OPENDIR, Buffer.alloc(16)],
  [CALL.RELEASE, 0],
  [CALL.RELEASEDIR, 0],
])
if (!device.servesOpens) FIXED_ANSWERS.set(CALL.OPEN, openOut())

const buffer = new Uint8Array(2 * TRANSFER_BYTES_MAX)

/** Null after the unmount. */
function next(): Arrival | null {
  try {
    const length = readSync(device.fd, buffer)
    return { arrivedAt: performance.timeOrigin + performance.now(), bytes: buffer.slice(0, length) }
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENODEV') return null
    throw error
  }
}

for (let arrival = next(); arrival !== null; arrival = next()) {
  const call = callOf(arrival, device)
  const answer = FIXED_ANSWERS.get(call.code)
  if (answer !== undefined) call.answer(answer)
  else if (!UNANSWERED.includes(call.code)) parentPort?.postMessage(arrival)
}
