/**
 * The cases: each load, with the routes on which it runs. No percentile lies near a jump of the latencies, where one operation more or
 * less would decide it: in the long tail, 2.5 % are slow, so the p90 is always a fast answer and the p99 a slow one.
 *
 * A stage lasts at least 50 mean answers, or its lanes stay in step. Otherwise the unfinished work at its end would be over 1 % of its rate.
 */

import {
  GETS,
  integrity,
  kvCache,
  queued,
  randomGaps,
  replay,
  searched,
  training,
  unqueued,
  withPause,
} from './loads.ts'
import { rowsOverTime } from './over-time.ts'
import type { Case, Load, Route } from './run.ts'

const BUCKET: Route = { on: 'bucket' }
const THREADS: Route = { on: 'bucket', threads: 2 }
const AGENTS: Route = { on: 'bucket', agents: 3 }
const FOLDER: Route = { on: 'folder' }
const NO_C: Route = { on: 'folder', runtime: 'no C module' }

const CONSTANT = { ms: 100 }
const TAIL = { ms: 50, tail: { every: 40, ms: 1000 } }
const MIXED = { ms: 80, putMs: 120, tail: { every: 20, ms: 400 } }
const LARGE_FILES = { count: 4, bytes: 2 ** 22 }

const PUTS = { op: 'put', path: 'new/', size: '8KiB' }
const READS = { op: 'read', path: 'data/*', block_size: '16KiB' }
const WRITES = { ...READS, op: 'write' }

function on(routes: readonly Route[], load: Load): Case[] {
  return routes.map((route) => ({ route, load }))
}

const withoutRate = [
  // The first request of each lane also opens its connection. Here these are over 1 %, so the answers must take far longer than that.
  on([BUCKET, FOLDER], unqueued('no rate, constant', { storage: { ms: 600 }, seconds: 4 })),
  on([THREADS, NO_C], unqueued('no rate, long tail', { storage: TAIL, seconds: 5 })),
  on(
    [{ on: 'io_uring' }],
    unqueued('no rate, long tail, blocks', {
      // Before the load, Paceline looks for signatures on the device, with reads of other sizes.
      storage: { ...TAIL, objects: LARGE_FILES, only: ' 12288$' },
      seconds: 5,
      workload: [{ op: 'read', block_size: 12_288 }],
    }),
  ),
  on([AGENTS], unqueued('no rate, 8 slots', { storage: { ms: 20, slots: 8 }, seconds: 6 })),
  on(
    [BUCKET],
    unqueued('no rate, puts at 1 MB/s', { storage: { ms: 10, bytesPerSecond: 1e6 }, seconds: 6, workload: [PUTS] }),
  ),
  on(
    [BUCKET, FOLDER],
    unqueued('no rate, errors', { storage: { ...TAIL, failEvery: 37, failStatus: 403 }, seconds: 4 }),
  ),
  // The warm-up ends 200 ms after its slow answers, in the middle of the next ones.
  on(
    [FOLDER],
    unqueued('no rate, warm-up', {
      storage: { ms: 400, pauses: [{ atMs: 100, ms: 500 }] },
      seconds: 4,
      warmupMs: 1100,
    }),
  ),
]

const atEqualGaps = [
  on(
    [BUCKET, THREADS, FOLDER, NO_C, { ...BUCKET, runtime: 'Deno' }],
    queued('equal gaps, long tail', 80, { storage: TAIL, seconds: 6 }, { steps: { io_rate: [80] } }),
  ),
  on(
    [THREADS, FOLDER, NO_C],
    // 42 % wait, but the queue often runs empty. One that never does would add up every microsecond between the client and the log.
    queued('equal gaps, lanes often full', 12, {
      storage: { ms: 120, tail: { every: 20, ms: 600 } },
      seconds: 8,
      lanes: 2,
    }),
  ),
  on([AGENTS, FOLDER, NO_C], queued('equal gaps, overload', 100, { storage: CONSTANT, seconds: 6, lanes: 4 })),
  on([BUCKET], queued('equal gaps, overload of 4 slots', 250, { storage: { ms: 30, slots: 4 }, seconds: 6 })),
  on(
    [BUCKET, FOLDER],
    queued('equal gaps, warm-up', 80, {
      storage: { ...MIXED, pauses: [{ atMs: 0, ms: 600 }] },
      seconds: 4,
      warmupMs: 2000,
    }),
  ),
  // In a steady overload, sent and unsent operations wait about equally long. Here the p90 is only right with the unsent ones.
  on(
    [BUCKET, FOLDER],
    queued('equal gaps, stall until the end', 25, {
      storage: { ms: 70, pauses: [{ atMs: 4500, ms: 1510 }] },
      seconds: 6,
      lanes: 2,
    }),
  ),
]

const atRandomGaps = [
  // With 16 lanes, a burst would raise the true p99 above that of the log in about one run of 2,000.
  on([BUCKET, FOLDER], randomGaps('random gaps, constant', 60, { storage: CONSTANT, seconds: 20, lanes: 20 })),
  on([AGENTS, NO_C], randomGaps('random gaps, long tail', 80, { storage: TAIL, seconds: 10, lanes: 20 })),
  on(
    [THREADS],
    randomGaps('random gaps, gets and puts', 100, {
      storage: MIXED,
      seconds: 10,
      lanes: 40,
      workload: [GETS, PUTS],
    }),
  ),
  on(
    [{ ...FOLDER, runtime: 'Deno' }],
    randomGaps('random gaps, mixed blocks', 100, {
      storage: { ...MIXED, objects: LARGE_FILES },
      seconds: 10,
      lanes: 40,
      workload: [READS, WRITES],
    }),
  ),
  on(
    [FOLDER],
    unqueued('random gaps for each entry', {
      storage: MIXED,
      seconds: 8,
      lanes: 32,
      workload: [
        { ...GETS, io_rate: 60 },
        { ...PUTS, io_rate: 40 },
      ],
    }),
  ),
  // Of 60,000 operations, few are sent. The others wait from their time until the end, so equal gaps give the same latencies within 0.5 %.
  on([BUCKET, FOLDER], queued('random gaps, overload', 10_000, { storage: CONSTANT, seconds: 6 }, { io_rate: 10_000 })),
]

const otherKinds = [
  on([THREADS, FOLDER, NO_C], replay('replay, long tail', 80, { storage: TAIL, seconds: 4 })),
  on([AGENTS], replay('replay, overload', 500, { storage: CONSTANT, seconds: 1, lanes: 4 })),
  on([FOLDER], replay('replay, overload', 160, { storage: CONSTANT, seconds: 1, lanes: 4 })),
  on(
    [BUCKET, FOLDER],
    kvCache('KV cache', 2.5, 8, {
      storage: { ms: 100, putMs: 900, tail: { every: 30, ms: 400 } },
      seconds: 4,
      lanes: 4,
    }),
  ),
  on(
    [BUCKET, FOLDER],
    training(
      'accelerators',
      { ms: 150, tail: { every: 40, ms: 900 } },
      { lanes: 4, steps: 14, samples: 8, computeMs: 240, prefetch: 2 },
    ),
  ),
  on([BUCKET], integrity('integrity, no rate', 'max', { storage: MIXED, seconds: 8 })),
  on([BUCKET, FOLDER], integrity('integrity, equal gaps', 60, { storage: MIXED, seconds: 8 })),
  on([BUCKET], integrity('integrity, overload', 200, { storage: CONSTANT, seconds: 6, lanes: 8 })),
]

const TWO_PAUSES = [
  { atMs: 1000, ms: 1500 },
  { atMs: 4000, ms: 2500 },
]

const pauses = [
  on([AGENTS, FOLDER], withPause(unqueued('two pauses', { storage: { ms: 60, pauses: TWO_PAUSES }, seconds: 8 }))),
  on(
    [BUCKET],
    withPause(
      queued('a pause at equal gaps', 50, { storage: { ms: 60, pauses: [{ atMs: 1500, ms: 2000 }] }, seconds: 7 }),
    ),
  ),
  on(
    [FOLDER],
    withPause(
      unqueued('single gets hang', { storage: { ms: 80, tail: { every: 50, ms: 1500 } }, seconds: 7, lanes: 2 }),
    ),
  ),
]

const searches = [
  on([BUCKET], searched('io_rate: auto, long tail', TAIL, { lanes: 16, stepMs: 4000, p99Ms: 1100 })),
  on(
    [FOLDER],
    searched(
      'io_rate: auto, rare slow answers',
      { ms: 50, tail: { every: 200, ms: 500 } },
      { lanes: 16, stepMs: 3000, p99Ms: 150 },
    ),
  ),
]

const overTime = [on([AGENTS], rowsOverTime('rows over time, two loads'))]

export const CASES: readonly Case[] = [
  withoutRate,
  atEqualGaps,
  atRandomGaps,
  otherKinds,
  pauses,
  searches,
  overTime,
].flat(2)
