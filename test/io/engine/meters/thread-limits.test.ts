/** Which threads count as the limit of a load. */

import { expect, it } from 'vitest'
import { type BusyThread, threadLimits } from '../../../../src/io/engine/meters/warnings.ts'
import { Alarm } from '../../../../src/io/lanes/alarm.ts'
import { spinUntil, spunMs } from '../../../../src/io/lanes/spinning.ts'
import { measureThread } from '../../../../src/io/system/cpu.ts'
import { plainResult } from '../../../../src/work/results/result.ts'

function limitsOf(thread: BusyThread, { seconds = 5, busy = 0.02 } = {}): string[] {
  const room = { cpus: 128, hostCpus: 128, busy, quota: null, throttled: 0 }
  const result = { ...plainResult({ startedAt: 0, endedAt: 1000 * seconds }), seconds, room }
  const idle = { busy: 0.1, isShared: true }
  return threadLimits([idle, thread], result).map(({ code }) => code)
}

it('one busy thread is the limit, however many CPUs are idle', () => {
  expect(limitsOf({ busy: 0.96, isShared: true })).toEqual(['THREAD_BUSY'])
  expect(limitsOf({ busy: 0.85, isShared: false })).toEqual(['LANE_THREAD_BUSY'])
})

it('a thread with time to wait for the storage is no limit', () => {
  expect(limitsOf({ busy: 0.9, isShared: true })).toEqual([])
  expect(limitsOf({ busy: 0.7, isShared: false })).toEqual([])
})

it("a lane's thread isn't named in a short stage, or if all CPUs were saturated", () => {
  expect(limitsOf({ busy: 1, isShared: false }, { seconds: 0.1 })).toEqual([])
  expect(limitsOf({ busy: 1, isShared: false }, { busy: 1 })).toEqual([])
})

it("a thread that runs its event loop until a lane's time has come isn't busy", async () => {
  const busy = measureThread(spunMs)
  const end = performance.now() + 300
  const leftMs = () => end - performance.now()
  await Promise.all([1, 2].map(() => spinUntil(() => leftMs() <= 0, leftMs)))
  expect(busy()).toBeLessThan(0.5)
})

it("the work of other lanes is no wait, although a lane's time comes during it", async () => {
  const before = spunMs()
  const alarm = new Alarm()
  const woken = alarm.until(performance.now() + 1)
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100)
  await woken
  expect(spunMs() - before).toBeLessThanOrEqual(1)
})
