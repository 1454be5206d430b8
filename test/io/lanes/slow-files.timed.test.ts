/** Slow operations, simulated: a test can't make a real file system slow. The lane of a workload learns when each began and ended. */

import { expect, it } from 'vitest'
import { collectStats, headSum, laneUsageOf, measuredSeconds } from '../../../src/io/engine/meters/gauge.ts'
import { HEAD } from '../../../src/io/lanes/counters/board.ts'
import type { LaneContext } from '../../../src/io/lanes/lane.ts'
import type { OpStats } from '../../../src/work/results/result-schema.ts'
import type { ExecuteWork } from '../../../src/work/types.ts'
import { execute, objectSet, op } from '../works.ts'
import { BASE, play } from './virtual-lanes.ts'

const SLOW_MS = 30

function workFor(more: Partial<ExecuteWork>): ExecuteWork {
  return execute([op('get', `${BASE}prepared-*`)], { prepared: [objectSet(BASE)], durationMs: 10 * SLOW_MS, ...more })
}

/** Runs a lane to its end on storage that needs SLOW_MS for each operation, and returns its results. */
function run(work: ExecuteWork): { readonly lane: LaneContext; readonly stats: OpStats | undefined } {
  const [lane] = play({ ...work, concurrency: 1 }, { takesMs: () => SLOW_MS }).lanes
  if (lane === undefined) throw new Error('The work has no lane')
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
    const { busyShare } = laneUsageOf([lane.board], seconds)
    if (opsPerSecond === null) expect(busyShare).toBeCloseTo(1, 2)
  }
})
