/** Slow operations, simulated: a test can't make a real file system slow. The lane of a workload learns when each began and ended. */

import { expect, it } from 'vitest'
import { collectStats, headSum, loadOf, measuredSeconds } from '../../../src/io/engine/meters/gauge.ts'
import { ExecuteLane } from '../../../src/io/kinds/execute/lane.ts'
import { CONTROL, HEAD, newBoard, newCounts, openBoard, Recorder } from '../../../src/io/lanes/counters/board.ts'
import { ErrorCounter } from '../../../src/io/lanes/counters/error-counts.ts'
import type { Job } from '../../../src/io/lanes/jobs.ts'
import { type LaneContext, startLane } from '../../../src/io/lanes/lane.ts'
import { lanesOf } from '../../../src/io/lanes/lane-plan.ts'
import { describeWorkload } from '../../../src/io/lanes/load/workload-load.ts'
import { SharedWalks } from '../../../src/io/lanes/shared-walk.ts'
import type { ExecuteWork, OpStats } from '../../../src/io/mod.ts'
import { ContentPools } from '../../../src/io/shared/contents/content.ts'
import { allBelow } from '../../../src/io/shared/objects/selection.ts'
import { BUCKETS } from '../../../src/io/shared/objects/sizes.ts'
import { Random } from '../../../src/io/shared/random.ts'
import { OutageTracker } from '../../../src/io/shared/results/outages.ts'
import { NullStore } from '../../../src/io/stores/null.ts'
import { Operation } from '../../../src/io/stores/operation.ts'
import { context, execute, objectSet, op } from '../works.ts'

const SLOW_MS = 30
const BASE = 'null://slow/'
const START = 1_000_000

function laneFor(work: ExecuteWork): LaneContext {
  const control = new Int32Array(new SharedArrayBuffer(4 * CONTROL.LENGTH))
  const seat = {
    index: 0,
    ops: [0],
    peers: { index: 0, count: 1 },
    schedule: lanesOf(work, context(), 1)[0]?.schedule,
    board: newBoard(BUCKETS),
    counts: newCounts(BUCKETS),
  }
  const board = openBoard(seat, BUCKETS)
  const store = new NullStore(BASE)
  const job: Job = {
    kind: 'job',
    id: 1,
    work,
    context: context(),
    containment: { allow: [BASE], allowExec: false },
    lanes: 1,
    threads: 1,
    seats: [seat],
    slots: BUCKETS,
    usesRows: true,
    remote: null,
    control: new SharedArrayBuffer(0),
    clock: new SharedArrayBuffer(16),
    cursors: new SharedArrayBuffer(4),
    sources: [
      {
        kind: 'collections',
        parts: [{ collection: 0, numbers: allBelow(work.prepared[0]?.count ?? 0), rotation: 0, run: 1 }],
        sized: true,
      },
    ],
    listings: [],
    replay: null,
    accelerators: null,
    unmade: [],
    kept: { rows: 16, files: 8, folders: 8, laneFolders: 8, transferBytes: 4096, shared: 0 },
    opLog: null,
    sentAt: 0,
  }
  return {
    job,
    seat,
    entries: describeWorkload(job, work),
    board,
    recorder: new Recorder(board, BUCKETS),
    control,
    cursors: new Int32Array(1),
    errors: new ErrorCounter(() => {}),
    outages: new OutageTracker(() => 0),
    random: new Random(1),
    pools: new ContentPools(),
    walks: new SharedWalks(),
    rows: null,
    timing: { startAt: START, toEngineClock: 0 },
    endpoints: null,
    firstBytes: null,
    openStore: () => store,
    alternativesTo: () => [store],
    warn: () => {},
    fail: () => {},
  }
}

function workFor(more: Partial<ExecuteWork>): ExecuteWork {
  return execute([op('get', `${BASE}prepared-*`)], { prepared: [objectSet(BASE)], durationMs: 10 * SLOW_MS, ...more })
}

/** Runs a lane to its end on storage that needs SLOW_MS for each operation, and returns its results. */
function run(work: ExecuteWork): { readonly lane: LaneContext; readonly stats: OpStats | undefined } {
  const lane = laneFor(work)
  const script = new ExecuteLane(lane, work)
  script.begin()
  startLane(lane, START, script.measuredFrom)
  const operation = new Operation()
  let at = START
  for (let next = script.next(operation, true); next !== 'over'; next = script.next(operation, true)) {
    // The lane has no more starts before the deadline.
    if (next === 'later') operation.startAt = script.deadline
    operation.begunAt = Math.max(at, Math.min(operation.startAt, script.deadline))
    if (operation.begunAt >= script.deadline) {
      if (next === 'ready') script.drop(operation)
      at = operation.begunAt
      break
    }
    at = operation.begunAt + SLOW_MS
    operation.endedAt = at
    operation.answer = 4096
    script.end(operation)
  }
  script.finish(at)
  const [stats] = collectStats([lane.board])
  return { lane, stats }
}

it('slow operations show their latency, and the last one ends after the end of the stage', () => {
  const { lane, stats } = run(workFor({ durationMs: 9.5 * SLOW_MS }))
  expect(stats).toMatchObject({ count: 10, bytes: 10 * 4096, errors: 0 })
  expect((stats?.totalNs ?? 0) / 1e6).toBeCloseTo(10 * SLOW_MS, 3)
  const { head } = lane.board
  expect((head[HEAD.ENDED_AT] ?? 0) - (head[HEAD.STARTED_AT] ?? 0)).toBe(10 * SLOW_MS)
  expect(measuredSeconds([lane.board])).toBeCloseTo((10 * SLOW_MS) / 1000, 6)
})

it('operations that take too long are errors, counted as timeouts', () => {
  const { lane, stats } = run(workFor({ opTimeoutMs: SLOW_MS / 3 }))
  expect(stats).toMatchObject({ op: 'get', count: 0, bytes: 0, errors: 10 })
  expect(headSum([lane.board], HEAD.TIMED_OUT)).toBe(10)
  expect(lane.errors.totals()).toMatchObject([
    {
      op: 'get',
      code: 'TIMED_OUT',
      class: 'no_answer',
      message: expect.stringMatching(/prepared-.*: took 30 ms, the limit is 10 ms$/),
      count: 10,
    },
  ])
})

it.each([
  ['works as fast as possible', null, 1000 / SLOW_MS],
  ['reaches its rate', 20, 20],
  ['does not reach its rate', 1000, 1000 / SLOW_MS],
])('a warm-up does not change the rate of a lane that %s', (_, opsPerSecond, expected) => {
  for (const warmupMs of [0, 4.5 * SLOW_MS, 5.9 * SLOW_MS]) {
    const rate = { opsPerSecond, arrivals: 'fixed' } as const
    const { lane, stats } = run(workFor({ warmupMs, rate, durationMs: 3000 }))
    const seconds = measuredSeconds([lane.board])
    expect((stats?.count ?? 0) / seconds / expected).toBeCloseTo(1, 1.9)
    const { busyShare } = loadOf([lane.board], seconds)
    if (opsPerSecond === null) expect(busyShare).toBeCloseTo(1, 2)
  }
})
