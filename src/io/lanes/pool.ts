/** The JavaScript threads of an engine. They are kept from stage to stage, and replaced if one is lost. */

import module from 'node:module'
import process from 'node:process'
import type { Worker } from 'node:worker_threads'
import { IoError } from '../../shared/io-errors.ts'
import { lookUp } from '../stores/look-up.ts'
import { renewAccess } from '../stores/remote.ts'
import { startThread, ThreadLine } from '../system/thread-line.ts'
import type { EngineCalls, ErrorCount, Job, ThreadCalls, ThreadFacts } from './jobs.ts'

/** Gets what a thread tells about its job: see `EngineCalls`. */
interface JobListener {
  onReady(): void
  onError(error: ErrorCount): void
  onNews(facts: ThreadFacts): void
  onRows(text: string): void
}

/** One worker thread. It runs tasks, or the lanes of one job. */
export class LaneThread {
  /** Resolves when the thread is running. */
  readonly up: Promise<void>
  readonly #worker: Worker
  readonly #line: ThreadLine<ThreadCalls>
  /** By the ID of the running job. */
  readonly #listeners = new Map<number, JobListener>()
  #runningTasks = 0

  constructor(entry: URL) {
    const listeners = this.#listeners
    this.#line = new ThreadLine({ postMessage: (message) => this.#worker.postMessage(message) }, {
      lookUp,
      renewAccess,
      onReady: (id) => listeners.get(id)?.onReady(),
      onError: (id, error) => listeners.get(id)?.onError(error),
      onNews: (id, facts) => listeners.get(id)?.onNews(facts),
      onRows: (id, text) => listeners.get(id)?.onRows(text),
    } satisfies EngineCalls)
    this.#worker = startThread(entry, { name: 'planner', ...withCompileCache() }, this.#line)
    this.up = this.#line.call('ping')
    this.up.catch(() => {})
  }

  get isLost(): boolean {
    return this.#line.isClosed
  }

  /** Resolves when the lanes of a job have ended. Rejects with IoError LANE_LOST if the thread is lost, as `runTask` does. */
  runJob(job: Job, listener: JobListener): Promise<ThreadFacts> {
    this.#listeners.set(job.id, listener)
    return this.#line.call('runJob', job).finally(() => this.#listeners.delete(job.id))
  }

  stopJob(id: number): void {
    this.#line.tell('stopJob', id)
  }

  runTask(name: string, args: readonly unknown[]): Promise<unknown> {
    const answer = this.#line.call('runTask', name, args)
    this.#runningTasks++
    return answer.finally(() => this.#runningTasks--)
  }

  async close(): Promise<void> {
    this.#line.close(new IoError('LANE_LOST', 'The engine was closed'))
    // A task may hang in the kernel.
    if (this.#runningTasks > 0) this.abandon()
    else await this.#worker.terminate()
  }

  /** Abandons the thread. It ends as soon as the system allows it. */
  abandon(): void {
    this.#line.close(new IoError('LANE_LOST', 'A lane hangs in an operation: the storage does not answer'))
    this.#worker.unref()
    this.#worker.terminate().catch(() => {})
  }
}

/** Node's threads share compiled code through a cache on disk. This halves the start time and memory of each one. */
function withCompileCache(): { env?: NodeJS.ProcessEnv } {
  const directory = 'enableCompileCache' in module ? module.enableCompileCache().directory : undefined
  return directory === undefined ? {} : { env: { ...process.env, NODE_COMPILE_CACHE: directory } }
}

/** Keeps the engine's worker threads from stage to stage. It starts them on demand, and replaces those that were lost. */
export class LanePool {
  readonly #threads: LaneThread[] = []
  readonly #entry: URL
  #closed = false

  /** `entry`: a module that imports thread.ts. */
  constructor(entry: URL) {
    this.#entry = entry
  }

  /** Returns `count` running threads. Throws IoError LANE_LOST if one doesn't start, and CLOSED after `close`. */
  async take(count: number): Promise<readonly LaneThread[]> {
    this.#refuseIfClosed()
    for (let i = this.#threads.length - 1; i >= 0; i--) if (this.#threads[i]?.isLost) this.#threads.splice(i, 1)
    while (this.#threads.length < count) {
      const thread = new LaneThread(this.#entry)
      this.#threads.push(thread)
      // The other threads use the code that the first one has compiled.
      if (this.#threads.length === 1) await thread.up
    }
    const taken = this.#threads.slice(0, count)
    await Promise.all(taken.map((thread) => thread.up))
    this.#refuseIfClosed()
    return taken
  }

  #refuseIfClosed(): void {
    if (this.#closed) throw new IoError('CLOSED', 'The engine was closed')
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }

  async close(): Promise<void> {
    this.#closed = true
    await Promise.all(this.#threads.splice(0).map((thread) => thread.close()))
  }
}
