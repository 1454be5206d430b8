/** Entry point of the engine's threads. They run lanes, and the tasks that may block on a mount. */

import './thread-lanes.ts'
import { parentPort } from 'node:worker_threads'
import { causeCodeOf, codeOf, messageOf } from '../shared/io-errors.ts'
import { TASKS } from './engine/tasks/task-table.ts'
import type { FromThread, ToThread } from './lanes/jobs.ts'
import { takeParentClock } from './system/thread-clock.ts'

takeParentClock()

parentPort?.on('message', async (message: ToThread) => {
  if (message.kind !== 'task') return
  const task = TASKS[message.name as keyof typeof TASKS] as (...args: readonly unknown[]) => unknown
  const send = (answer: FromThread): void => parentPort?.postMessage(answer)
  try {
    send({ kind: 'answer', value: await task(...message.args) })
  } catch (error) {
    const { cause } = error as Error
    const inner = cause instanceof Error && { cause: { code: causeCodeOf(cause), message: messageOf(cause) } }
    send({ kind: 'answer', failure: { code: codeOf(error), message: messageOf(error), ...inner } })
  }
})
