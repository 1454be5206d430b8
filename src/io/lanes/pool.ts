/** The JavaScript threads of an engine. They are kept from stage to stage, and replaced if one is lost. */

import module from 'node:module'
import process from 'node:process'
import { Worker } from 'node:worker_threads'
import { IoError, messageOf } from '../../shared/io-errors.ts'
import { newClockLink, tellTimeWhenAsked } from '../system/thread-clock.ts'
import { replyTo } from './engine-questions.ts'
import type { FromThread, Job, TaskAnswer, ThreadFacts, ToThread } from './jobs.ts'

export interface JobHandlers {
  onError(lane: number, error: Extract<FromThread, { kind: 'error' }>['error']): void
  onNews(facts: ThreadFacts): void
  /** Rows for the operation log. */
  onRows(text: string): void
}

type Done = Extract<FromThread, { kind: 'done' }>

interface Running {
  readonly job: Job
  readonly handlers: JobHandlers
  readonly ready: PromiseWithResolvers<void>
  readonly done: PromiseWithResolvers<Done>
}

/** One worker thread, which runs one task, or the lanes of one job, at a time. */
export class LaneThread {
  readonly #worker: Worker
  readonly #up = Promise.withResolvers<void>()
  #running: Running | null = null
  #task: PromiseWithResolvers<TaskAnswer> | null = null
  #lost: IoError | null = null

  constructor(entry: URL) {
    const clock = newClockLink()
    this.#worker = new Worker(entry, { name: 'planner', workerData: { clock }, ...withCompileCache() })
    tellTimeWhenAsked(clock, this.#worker)
    this.#up.promise.catch(() => {})
    this.#worker.on('message', (message: FromThread) => this.#receive(message))
    this.#worker.on('error', (error) => this.#lose(`A lane failed: ${messageOf(error)}`, error))
    this.#worker.on('exit', () => this.#lose('A lane ended unexpectedly'))
    this.#post({ kind: 'ping' })
  }

  get isLost(): boolean {
    return this.#lost !== null
  }

  /** Resolves when the thread is running. */
  get up(): Promise<void> {
    return this.#up.promise
  }

  #post(message: ToThread): void {
    this.#worker.postMessage(message)
  }

  #receive(message: FromThread): void {
    if (message.kind === 'pong') {
      this.#up.resolve()
      return
    }
    if (message.kind === 'question') {
      void this.#reply(message)
      return
    }
    if (message.kind === 'answer') {
      this.#task?.resolve(message)
      this.#task = null
      return
    }
    const running = this.#running
    if (running === null || message.id !== running.job.id) return
    if (message.kind === 'ready') running.ready.resolve()
    else if (message.kind === 'error') running.handlers.onError(message.lane, message.error)
    else if (message.kind === 'news') running.handlers.onNews(message)
    else if (message.kind === 'rows') running.handlers.onRows(message.text)
    else {
      this.#running = null
      running.ready.resolve()
      running.done.resolve(message)
    }
  }

  async #reply({ number, question }: Extract<FromThread, { kind: 'question' }>): Promise<void> {
    const reply = await replyTo(question)
    if (this.#lost === null) this.#post({ kind: 'reply', number, reply })
  }

  #lose(message: string, cause?: unknown): void {
    if (this.#lost !== null) return
    const error = new IoError('LANE_LOST', message, { cause })
    this.#lost = error
    this.#up.reject(error)
    this.#task?.reject(error)
    const running = this.#running
    this.#running = null
    running?.ready.resolve()
    running?.done.reject(error)
  }

  /** Starts a job. `ready` resolves when its lanes are waiting for the start. `done` rejects if the thread is lost. */
  begin(job: Job, handlers: JobHandlers): { readonly ready: Promise<void>; readonly done: Promise<Done> } {
    const running: Running = {
      job,
      handlers,
      ready: Promise.withResolvers(),
      done: Promise.withResolvers(),
    }
    running.done.promise.catch(() => {})
    if (this.#lost !== null) {
      running.ready.resolve()
      running.done.reject(this.#lost)
    } else {
      this.#running = running
      this.#post(job)
    }
    return { ready: running.ready.promise, done: running.done.promise }
  }

  /** Runs the task `name` in the thread, and resolves with its result or its failure. Rejects if the thread is lost. */
  call(name: string, args: readonly unknown[]): Promise<TaskAnswer> {
    if (this.#lost !== null) return Promise.reject(this.#lost)
    this.#post({ kind: 'task', name, args })
    this.#task = Promise.withResolvers()
    return this.#task.promise
  }

  /** Cancels the requests of lanes that share the thread. */
  stop(id: number): void {
    if (this.#lost === null) this.#post({ kind: 'stop', id })
  }

  async close(): Promise<void> {
    const mayHang = this.#task !== null
    this.#lose('The engine was closed')
    if (mayHang) this.abandon()
    else await this.#worker.terminate()
  }

  /** Abandons the thread. It ends as soon as the system allows it. */
  abandon(): void {
    this.#lose('A lane hangs in an operation: the storage does not answer')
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

  async close(): Promise<void> {
    this.#closed = true
    await Promise.all(this.#threads.splice(0).map((thread) => thread.close()))
  }
}
