/** Runs the threads of lanes in this one. Each gets an instance of thread-lanes.ts of its own. */

import { EventEmitter } from 'node:events'
import { CONTROL } from '../../../src/io/lanes/counters/board.ts'
import type { FromThread, Job, ToThread } from '../../../src/io/lanes/jobs.ts'
import { now } from '../../../src/io/system/clock.ts'
import { after } from '../time.ts'

class Port extends EventEmitter {
  worker: Worker | null = null

  postMessage(message: FromThread): void {
    const { worker } = this
    if (message.kind !== 'ready') queueMicrotask(() => worker?.emit('message', message))
  }
}

/** thread-lanes.ts reads it once, when it is loaded. */
export let parentPort = new Port()
const free: Port[] = []

export async function loadThreads(count: number): Promise<void> {
  for (let thread = 0; thread < count; thread++) {
    parentPort = new Port()
    await import(new URL(`../../../src/io/thread-lanes.ts?${thread}`, import.meta.url).href)
    free.push(parentPort)
  }
}

export class Worker extends EventEmitter {
  readonly #port: Port

  constructor() {
    super()
    const port = free.pop()
    if (port === undefined) throw new Error('The simulation has loaded too few threads')
    this.#port = port
    port.worker = this
  }

  postMessage(message: ToThread): void {
    queueMicrotask(() => {
      if (message.kind !== 'job') return void this.#port.emit('message', message)
      this.emit('message', { kind: 'ready', id: message.id } satisfies FromThread)
      this.#handOver(message)
    })
  }

  /** A thread blocks until the start of its job, which would stop all agents here. So it only gets the job then. */
  #handOver(job: Job): void {
    const go = new Int32Array(job.control)[CONTROL.GO]
    const leftMs = go === 0 ? 1 : (new Float64Array(job.clock)[0] ?? 0) - now()
    if (leftMs > 0) after(leftMs, () => this.#handOver(job))
    else this.#port.emit('message', job)
  }

  unref(): void {}

  async terminate(): Promise<void> {
    if (this.#port.worker !== this) return
    this.#port.worker = null
    free.push(this.#port)
  }
}
