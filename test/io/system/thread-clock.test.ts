import { once } from 'node:events'
import { Worker } from 'node:worker_threads'
import { expect, it, onTestFinished } from 'vitest'
import { newClockLink, tellTime } from '../../../src/io/system/thread-clock.ts'

/** It wakes its parent without a question, as the late signal of an earlier one does. Then it asks once, and says that it is done. */
const THREAD = `
  const { parentPort, workerData: turn } = process.getBuiltinModule('node:worker_threads')
  const [THREAD, PARENT, DONE] = [0, 1, 2]
  function pass(to) {
    Atomics.store(turn, 0, to)
    Atomics.notify(turn, 0)
  }

  parentPort.postMessage('up')
  while (Atomics.notify(turn, 0) === 0) Atomics.wait(turn, 0, THREAD, 1)
  Atomics.wait(turn, 0, THREAD, 100)
  pass(PARENT)
  while (Atomics.load(turn, 0) === PARENT) Atomics.wait(turn, 0, PARENT)
  pass(DONE)`

it('a parent still tells the time after a signal without a question', async () => {
  const link = newClockLink()
  // It is the thread's turn, as on Deno. On Node, a new link needs no questions.
  link.turn.fill(0)
  const thread = new Worker(THREAD, { eval: true, workerData: link.turn })
  onTestFinished(async () => void (await thread.terminate()))
  await once(thread, 'message')

  tellTime(link, 60_000)
  expect(link.answer[0]).toBeGreaterThan(0)
})
