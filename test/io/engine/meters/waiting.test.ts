/** Operations that wait count in latencies, and not in rates. */

import { expect, it } from 'vitest'
import { rateBehind } from '../../../../src/io/engine/meters/backlog.ts'
import { CallMeter } from '../../../../src/io/engine/meters/call-meter.ts'
import { now } from '../../../../src/io/system/clock.ts'
import { IoError } from '../../../../src/shared/io-errors.ts'

/** 100 operations a second for 4 s. `endOf`: when the one that starts at a time ends, ms. */
function behind(endOf: (start: number) => number): number | null {
  const ops = Array.from({ length: 400 }, (_, at) => ({ end: endOf(10 * at), ms: endOf(10 * at) - 10 * at }))
  const until = (ms: number) => {
    const own = ops.filter(({ end }) => end <= ms)
    const ended = own.filter(({ end }) => end <= 4000).length
    return { ended, timed: own.length, totalMs: own.reduce((sum, one) => sum + one.ms, 0) }
  }
  return rateBehind({ ...until(2000), leftMs: 2000 }, until(Number.POSITIVE_INFINITY), 400, 4000)
}

it('tells a growing backlog from slow answers and hiccups', () => {
  expect(behind((start) => 1.25 * start)).toBe(80)
  expect(behind((start) => start + 900)).toBeNull()
  expect(behind((start) => (start > 3600 ? 4100 : start + 1))).toBeNull()
  expect(behind((start) => (start > 2200 && start < 3700 ? 3700 : start + 1))).toBeNull()
})

it('gives a latency to calls that timed out or still wait, but not to those that were refused', async () => {
  const meter = new CallMeter({ startedAt: now(), size: 1, lanes: 1, agents: 1, done: () => 0 })
  for (const code of ['TIMED_OUT', 'FORBIDDEN'] as const) {
    await meter.measure('write', 'a', () => Promise.reject(new IoError(code, 'no')), '/').catch(() => {})
  }
  void meter.measure('write', 'b', () => new Promise(() => {}), '/')
  expect(meter.finish().stats).toMatchObject([{ op: 'write', count: 0, errors: 2, unanswered: 2 }])
})
