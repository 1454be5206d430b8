/**
 * The two ways in which a JavaScript thread drives its lanes. If all work on files, each has a thread in C, and this thread blocks while it
 * looks after them. Otherwise the lanes take turns in this thread's event loop.
 */

import { hasJobs, isWorkload } from '../../work/lanes/lane-plan.ts'
import { measureThread } from '../system/cpu.ts'
import { native, openLanes } from '../system/native.ts'
import type { LaneThreads } from '../system/queue.ts'
import { CONTROL, GIVE_UP, HEAD } from './counters/board.ts'
import { type NewsClock, untilBeat } from './counters/news.ts'
import { FileLane } from './file-lane.ts'
import type { JobOnThread } from './job-on-thread.ts'
import type { Job, KeptFiles } from './jobs.ts'
import { beat, type LaneContext, type Script } from './lane.ts'
import { untilRenewal } from './lane-lease.ts'
import type { LoadEntry } from './load/load.ts'
import { fitsInMemory, LoadMemory } from './load/load-memory.ts'
import { RunningLoad } from './load/running-load.ts'
import { prepareWaits, runObjectLane } from './object-lane.ts'
import { spunMs } from './spinning.ts'

type Lanes = readonly { readonly lane: LaneContext; readonly script: Script }[]

/** Starts the threads of lanes on files, and returns the function that runs the lanes. The threads end with `held`. */
export function driveFileLanes(shared: JobOnThread, lanes: Lanes, news: NewsClock, held: DisposableStack): () => void {
  const { job } = shared
  const entries = lanes[0]?.lane.entries ?? []
  const load = startLoad(job, entries)

  // Only lanes with a load can share a ring, or borrow files from their jobs.
  const ofLoad = { files: hasJobs(job.work) ? 1 : job.kept.files }
  const threads = startThreads(job, load === null ? { rings: [] } : ofLoad, held)
  // With thousands of lanes, this would delay the start.
  const all = lanes.flatMap(({ lane, script }, at) => {
    const queue = threads.queues[at]
    lane.recorder.set(HEAD.IN_RING, Number(queue?.isInRing === true))
    return queue === undefined ? [] : [new FileLane(lane, script, queue, load)]
  })

  return () => {
    const { control, cursors, timing } = shared
    let open = all
    for (const lane of open) lane.begin()
    // On a busy host, lanes would run out of operations while this thread waits for a CPU.
    native()?.urgency(2)
    native()?.urgency(1)
    let isFlowing = false
    while (open.length > 0 && Atomics.load(control, CONTROL.STOP) !== GIVE_UP) {
      let ms = Math.min(untilBeat(performance.now() - timing.startAt, job.work, isFlowing), untilRenewal(shared))
      for (const { pollInMs } of open) ms = Math.min(ms, pollInMs)
      threads.poll(ms)
      load?.memory.copySchedules(performance.now() - timing.startAt)
      beat(shared)
      const seenAt = performance.now() + timing.toEngineClock
      open = open.filter((lane) => lane.serve())
      // They may have waited for operations that have just been recorded.
      open = open.filter((lane) => !lane.isHeld || lane.serve())
      if (Atomics.load(control, CONTROL.DONE) !== 0) for (const { lane } of open) lane.recorder.noteFirstDone()
      if (load !== null && all[0] !== undefined) isFlowing = load.collectLatencies(all[0].lane)
      for (const { lane } of open) lane.recorder.set(HEAD.SEEN_AT, seenAt)
      if (news.sendIfDue()) for (const lane of open) lane.noteThreadTimes()
      if (load === null || !isWorkload(job.work)) continue
      load.memory.copyAllowances()
      for (const position of entries.keys()) cursors[position] = load.memory.cursorOf(position)
    }
    native()?.urgency(0)
  }
}

/** Gets lanes on object storage ready, and returns the function that runs them. If they use files too, they get threads for that. */
export async function driveRequestLanes(
  shared: JobOnThread,
  lanes: Lanes,
  held: DisposableStack,
): Promise<() => Promise<void>> {
  const { job, control, timing } = shared
  const threads = job.usesQueues ? startThreads(job, { rings: [] }, held) : null
  await prepareWaits(job)

  return async () => {
    blockUntil(timing.startAt, control)
    if (Atomics.load(control, CONTROL.STOP) !== 0) return

    shared.busy = measureThread(spunMs)
    await Promise.all(
      lanes.map(({ lane, script }, at) => {
        script.begin?.()
        const queue = threads?.queues[at]
        return runObjectLane(lane, script, queue === undefined ? null : { queue, wake: () => threads?.poll(0) })
      }),
    )
    const share = shared.busy()
    shared.busy = () => share
  }
}

/** Hands the load to the C module. Null if JavaScript has to choose each operation. */
function startLoad(job: Job, entries: readonly LoadEntry[]): RunningLoad | null {
  const library = native()
  if (library === null || job.accelerators !== null || entries.length === 0 || !fitsInMemory(entries)) return null
  return new RunningLoad(new LoadMemory(job, entries, (bytes) => library.newLoad(bytes)), library)
}

function startThreads(
  { assignments, kept, logPart }: Job,
  changes: Partial<KeptFiles>,
  held: DisposableStack,
): LaneThreads {
  const schedules = assignments.map(({ schedule }) => schedule)
  // Each copy of a captured log has its own open files, and a lane for each of its tracks.
  const calls = logPart?.log.calls
  const handles = calls === undefined ? 0 : calls.handleCount * Math.ceil(assignments.length / calls.firsts.length)
  const threads = openLanes({ lanes: assignments.length, ...kept, ...changes, schedules, handles })
  return held.adopt(threads, () => threads.close())
}

/** Blocks the thread until the common start, or until a stop. */
function blockUntil(startAt: number, control: Int32Array): void {
  const library = native()
  library?.urgency(2)
  for (let left = startAt - performance.now(); left > 0; left = startAt - performance.now()) {
    if (Atomics.wait(control, CONTROL.STOP, 0, left) === 'not-equal') break
  }
  library?.urgency(0)
}
