/** Entry point of the engine's threads. They run lanes, and the tasks that may block on a mount. */

import module from 'node:module'
import { parentPort } from 'node:worker_threads'
import { TASKS } from './engine/tasks/task-table.ts'
import type { EngineLine, ThreadCalls } from './lanes/jobs.ts'
import { takeParentClock } from './system/thread-clock.ts'
import { type Calls, ThreadLine } from './system/thread-line.ts'
import { runJob, stopJob } from './thread-lanes.ts'

if (parentPort === null) throw new Error('Only a worker thread can import this file')
takeParentClock()
// Later threads use the code that the first one has compiled.
if ('flushCompileCache' in module) module.flushCompileCache()

const engine: EngineLine = new ThreadLine(parentPort, {
  ping: () => {},
  runTask: (name, args) => (TASKS as Calls)[name]?.(...(args as never[])),
  runJob: (job) => runJob(job, engine),
  stopJob,
} satisfies ThreadCalls)
parentPort.on('message', (message) => engine.receive(message))
