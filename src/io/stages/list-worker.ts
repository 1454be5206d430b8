/** Entry point of a thread that lists files for a workload. If a mount hangs meanwhile, the agent still answers the others. */

import { parentPort, workerData } from 'node:worker_threads'
import { codeOf, messageOf } from '../shared/errors.ts'
import { type ListJob, listAll } from './op-listing.ts'

listAll(workerData as ListJob, new AbortController().signal).then(
  (listed) => parentPort?.postMessage(listed),
  (error) => parentPort?.postMessage({ code: codeOf(error), message: messageOf(error) }),
)
