/** Entry point of a thread that lists files for a workload. If a mount hangs meanwhile, the agent still answers the others. */

import { parentPort, workerData } from 'node:worker_threads'
import { codeOf, messageOf } from '../shared/errors.ts'
import { dropListed } from './drop-cache.ts'
import { type ListJob, listAll } from './op-listing.ts'

const tasks = { list: listAll, drop: dropListed }
const { task, job } = workerData as { readonly task: keyof typeof tasks; readonly job: ListJob }

tasks[task](job, new AbortController().signal).then(
  (value) => parentPort?.postMessage({ value }),
  (error) => parentPort?.postMessage({ code: codeOf(error), message: messageOf(error) }),
)
