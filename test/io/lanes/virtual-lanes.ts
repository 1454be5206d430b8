/** Runs the lanes of a workload on a virtual clock: a test can't make a real storage take an exact time. */

import { ContentPools } from '../../../src/io/contents/content.ts'
import { ExecuteLane } from '../../../src/io/kinds/execute/lane.ts'
import { lanesOf } from '../../../src/io/lanes/assignments.ts'
import { CONTROL, newBoard, newCounts, openBoard } from '../../../src/io/lanes/counters/board.ts'
import { ErrorCounter } from '../../../src/io/lanes/counters/error-counts.ts'
import { Recorder } from '../../../src/io/lanes/counters/recorder.ts'
import type { Job, LaneAssignment } from '../../../src/io/lanes/jobs.ts'
import { type LaneContext, startLane } from '../../../src/io/lanes/lane.ts'
import { newCursors } from '../../../src/io/lanes/load/piles.ts'
import { describeWorkload } from '../../../src/io/lanes/load/workload-load.ts'
import { SharedWalks } from '../../../src/io/lanes/shared-walk.ts'
import { NullStore } from '../../../src/io/stores/null.ts'
import { Operation } from '../../../src/io/stores/operation.ts'
import { allBelow } from '../../../src/work/objects/selection.ts'
import { BUCKETS } from '../../../src/work/objects/sizes.ts'
import { Random } from '../../../src/work/random.ts'
import type { ExecuteWork } from '../../../src/work/types.ts'
import { context } from '../works.ts'
import type { Sent } from './one-queue.ts'

export const BASE = 'null://slow/'
export const START = 1_000_000

function jobFor(work: ExecuteWork): Job {
  const counts = newCounts(BUCKETS)
  const assignments = lanesOf(work, context(), 64).map((assignment, index) => ({
    ...assignment,
    index,
    board: newBoard(BUCKETS),
    counts,
  }))
  const clock = new SharedArrayBuffer(8 * (2 + assignments.length))
  new Float64Array(clock)[0] = START
  return {
    id: 1,
    work,
    context: context(),
    containment: { allow: [BASE], allowExec: false },
    lanes: assignments.length,
    threads: 1,
    assignments,
    slots: BUCKETS,
    loadOfEntry: {},
    usesQueues: true,
    remote: null,
    control: new SharedArrayBuffer(4 * CONTROL.LENGTH),
    clock,
    cursors: newCursors(work.ops.length, assignments.length),
    sources: work.ops.map(() => ({
      kind: 'objects',
      prepared: work.prepared.slice(0, 1).map((set) => ({
        set,
        index: 0,
        numbers: allBelow(set.count),
        rotation: 0,
        run: 1,
        isSized: true,
        forms: [set.data],
        variant: -1,
      })),
      listed: [],
      isSparse: false,
    })),
    listings: [],
    logPart: null,
    accelerators: null,
    leftovers: [],
    kept: {
      queueLength: 16,
      files: 8,
      folders: 8,
      laneFolders: 8,
      transferBytes: 4096,
      rings: [],
      filesOfJobs: 1,
      hasFillers: false,
    },
    opLog: null,
  }
}

function laneFor(job: Job, work: ExecuteWork, assignment: LaneAssignment): LaneContext {
  const board = openBoard(assignment, BUCKETS)
  const store = new NullStore(BASE)
  return {
    job,
    assignment,
    entries: describeWorkload(job, work),
    board,
    recorder: new Recorder(board, BUCKETS),
    control: new Int32Array(job.control),
    cursors: new Int32Array(job.cursors),
    errors: new ErrorCounter(() => {}),
    random: new Random(1),
    pools: new ContentPools(),
    walks: new SharedWalks(),
    rows: null,
    timing: { startAt: START, toEngineClock: 0 },
    endpoints: null,
    firstBytes: null,
    putNotes: { suspects: [], reads: [], foundByName: 0, unlisted: 0, hasListedAll: false },
    openStore: () => store,
    alternativesTo: () => [store],
    warn: () => {},
    fail: () => {},
  }
}

/** `number` counts the operations as they begin. All are ms. */
interface World {
  takesMs(number: number): number
  /** The lane pauses after the operation, as after too many errors. */
  pausesMs?(number: number): number
  beginsMs?(lane: number): number
  /** Of each timer. */
  readonly lateMs?: number
  /** Operations that count against `opsMax` from the start. */
  readonly taken?: number
}

/** Does what `runObjectLane` does, and yields the times until which the lane sleeps. */
function* runLane(lane: LaneContext, work: ExecuteWork, world: World, sent: Sent[]): Generator<number, void> {
  const script = new ExecuteLane(lane, work)
  const op = new Operation()
  yield START + (world.beginsMs?.(lane.assignment.index) ?? 0)
  script.begin()
  startLane(lane, performance.now(), script.measuredFrom)

  for (let next = script.next(op, true); next !== 'over'; next = script.next(op, true)) {
    if (next === 'later') {
      yield script.heldUntil || performance.now() + 1
      if (performance.now() >= script.deadline) break
      continue
    }
    const readyAt = Math.max(op.startAt, script.resumeAt, performance.now())
    if (readyAt > performance.now()) yield Math.min(readyAt, script.deadline) + (world.lateMs ?? 0)
    if (readyAt >= script.deadline) {
      script.drop(op)
      break
    }

    op.begunAt = performance.now()
    const number = sent.push({ dueMs: op.startAt - START, begunMs: op.begunAt - START }) - 1
    yield op.begunAt + world.takesMs(number)
    op.endedAt = performance.now()
    op.answer = 4096
    script.end(op)
    script.resumeAt = op.endedAt + (world.pausesMs?.(number) ?? 0)
  }
  script.last(op)
  script.finish(performance.now())
}

/** Runs all lanes to their end. */
export function play(work: ExecuteWork, world: World) {
  const job = jobFor(work)
  job.assignments[0]?.allowance?.taken.fill(BigInt(world.taken ?? 0))
  const lanes = job.assignments.map((assignment) => laneFor(job, work, assignment))
  const sent: Sent[] = []
  const sleeping = lanes.map((lane) => ({ until: START, steps: runLane(lane, work, world, sent) }))

  let at = START
  const realNow = performance.now
  performance.now = () => at
  try {
    for (let first = sleeping.shift(); first !== undefined; first = sleeping.shift()) {
      at = Math.max(at, first.until)
      const step = first.steps.next()
      if (step.done !== true) sleeping.push({ ...first, until: step.value })
      sleeping.sort((a, b) => a.until - b.until)
    }
  } finally {
    performance.now = realNow
  }
  return {
    job,
    assignments: job.assignments,
    lanes,
    boards: lanes.map(({ board }) => board),
    control: new Int32Array(job.control),
    sent,
  }
}
