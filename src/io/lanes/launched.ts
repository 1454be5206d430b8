/** Controls lanes that have received their job: start, stop, or cancel. */

import { now } from '../system/clock.ts'
import { type Board, CONTROL, FINISH, GO, NOT_STOPPED, openBoard, STOPPED } from './counters/board.ts'
import type { ErrorCount, Job, LaneAssignment, PutNotes, ThreadFacts } from './jobs.ts'
import type { OpLog } from './op-log.ts'
import type { LaneThread } from './pool.ts'
import { noteStop } from './stop-time.ts'

export type LaunchedJob = Omit<Job, 'assignments' | 'opLog'>

/** Sends a stage's job to the lane threads, and then starts, stops or cancels their lanes. */
export class Launched {
  readonly job: LaunchedJob
  readonly assignments: readonly LaneAssignment[]
  readonly threads: readonly LaneThread[]
  readonly boards: readonly Board[]
  readonly control: Int32Array
  readonly done: readonly Promise<ThreadFacts>[]
  /** Of the threads that have ended. */
  readonly putNotes: PutNotes[] = []
  readonly #ready: Promise<void>[] = []
  onError: (thread: number, error: ErrorCount) => void = () => {}
  onNews: (thread: number, facts: ThreadFacts) => void = () => {}

  constructor(
    job: LaunchedJob,
    assignments: readonly LaneAssignment[],
    threads: readonly LaneThread[],
    opLog: OpLog | null,
  ) {
    this.job = job
    this.assignments = assignments
    this.threads = threads
    this.boards = assignments.map((assignment) => openBoard(assignment, job.slots))
    this.control = new Int32Array(job.control)
    this.done = threads.map((thread, at) => {
      const own = assignments.filter((assignment) => assignment.index % threads.length === at)
      const link = opLog?.link() ?? null
      const ready = Promise.withResolvers<void>()
      this.#ready.push(ready.promise)

      const done = thread.runJob(
        { ...job, assignments: own, opLog: link },
        {
          onReady: ready.resolve,
          onError: (error) => this.onError(at, error),
          onNews: (facts) => this.onNews(at, facts),
          onRows: (text) => (link === null ? undefined : opLog?.take(text, link)),
        },
      )
      // Whoever awaits `done` reports a thread that is lost, or that couldn't get its lanes ready.
      const noted = done.then(({ putNotes }) => putNotes && this.putNotes.push(putNotes))
      void Promise.allSettled([noted]).then(() => ready.resolve())
      return done
    })
  }

  async ready(): Promise<void> {
    await Promise.all(this.#ready)
  }

  /** Lets the lanes start at `startAt`, by the engine's clock, ms. */
  start(startAt: number): void {
    new Float64Array(this.job.clock)[0] = startAt
    this.#go(GO.START)
  }

  #go(value: number): void {
    Atomics.store(this.control, CONTROL.GO, value)
    Atomics.notify(this.control, CONTROL.GO)
  }

  stop(): void {
    noteStop(this.job, now())
    Atomics.store(this.control, CONTROL.STOP, STOPPED)
    Atomics.notify(this.control, CONTROL.STOP)
    for (const thread of this.threads) thread.stopJob(this.job.id)
  }

  /** Ends the load as if its time were up: the lanes finish their operations, and begin no more. */
  finish(): void {
    noteStop(this.job, now())
    Atomics.compareExchange(this.control, CONTROL.STOP, NOT_STOPPED, FINISH)
    Atomics.notify(this.control, CONTROL.STOP)
  }

  /** Ends the lanes before they have done anything, and waits for their threads. Does nothing after the start. */
  async cancel(): Promise<void> {
    if (Atomics.load(this.control, CONTROL.GO) !== GO.WAIT) return
    this.#go(GO.CANCEL)
    await Promise.allSettled(this.done)
  }
}
