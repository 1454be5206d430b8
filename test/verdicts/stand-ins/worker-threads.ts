/** Runs the threads of lanes in this one. */

import { EventEmitter } from 'node:events'
import { CONTROL } from '../../../src/io/lanes/counters/board.ts'
import type { EngineLine, Job, ThreadCalls, ThreadFacts } from '../../../src/io/lanes/jobs.ts'
import { now } from '../../../src/io/system/clock.ts'
import type { Message } from '../../../src/io/system/thread-line.ts'
import { after } from '../time.ts'

type Product = typeof import('../../../src/io/thread-lanes.ts') & typeof import('../../../src/io/system/thread-line.ts')

let product: Product

/** The product imports this file, so this file can't import the product before it is loaded. */
export async function loadThreads(): Promise<void> {
  product = {
    ...(await import('../../../src/io/thread-lanes.ts')),
    ...(await import('../../../src/io/system/thread-line.ts')),
  }
}

export class Worker extends EventEmitter {
  readonly #engine: EngineLine = new product.ThreadLine(
    { postMessage: (message: Message) => queueMicrotask(() => this.emit('message', message)) },
    {
      ping: () => {},
      runTask: () => Promise.reject(new Error('The simulation has no tasks')),
      runJob: (job) => this.#runJob(job),
      stopJob: product.stopJob,
    } satisfies ThreadCalls,
  )

  postMessage(message: Message): void {
    queueMicrotask(() => this.#engine.receive(message))
  }

  /** A thread blocks until the start of its job, which would stop all agents here. So it only gets the job then. */
  #runJob(job: Job): Promise<ThreadFacts> {
    this.#engine.tell('onReady', job.id)
    return new Promise((resolve) => {
      const handOver = (): void => {
        const go = new Int32Array(job.control)[CONTROL.GO]
        const leftMs = go === 0 ? 1 : (new Float64Array(job.clock)[0] ?? 0) - now()
        if (leftMs > 0) after(leftMs, handOver)
        else resolve(product.runJob(job, this.#engine))
      }
      handOver()
    })
  }

  unref(): void {}

  async terminate(): Promise<void> {
    this.removeAllListeners()
  }
}
