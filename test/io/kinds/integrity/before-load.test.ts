import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { untilLoad } from '../../../../src/io/kinds/integrity/before-load.ts'
import { now } from '../../../../src/io/system/clock.ts'

let stalledMs = 0

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date'] })
  vi.spyOn(performance, 'now').mockImplementation(() => Date.now() + stalledMs)
})

afterEach(() => {
  vi.useRealTimers()
  vi.restoreAllMocks()
})

/** An agent that has begun its cold writes. `others`: how many agents it hasn't heard of. */
function begin(others = 0, isHeldBack = () => false) {
  const restart = (): void => {
    meter.startedAt = now()
  }
  const meter = { isReporting: true, startedAt: now(), waitingMs: 0, restart }
  const load = { cold: 0, isWritingCold: true }
  void untilLoad({
    meter,
    load,
    others: () => Array(others).fill(undefined),
    isHeldBack,
    signal: new AbortController().signal,
  })
  return { meter, load }
}

it('begins the load with the pause if cold writes stand still', async () => {
  const { meter } = begin()
  const { startedAt } = meter
  await vi.advanceTimersByTimeAsync(1200)
  expect(meter).toMatchObject({ isReporting: true, startedAt })
})

it('takes the wait for witnesses for no pause of the storage', async () => {
  const { meter } = begin(0, () => true)
  await vi.advanceTimersByTimeAsync(5000)
  expect(meter.isReporting).toBe(false)
  expect(now() - meter.startedAt).toBeLessThan(200)
})

it('takes a stall of the agent neither for a pause of the storage, nor for the silence of another agent', async () => {
  const { meter, load } = begin(1)
  stalledMs += 3000
  await vi.advanceTimersByTimeAsync(50)
  expect(meter.isReporting).toBe(false)
  Object.assign(load, { cold: 10, isWritingCold: false })
  await vi.advanceTimersByTimeAsync(2000)
  expect(meter.isReporting).toBe(false)
  await vi.advanceTimersByTimeAsync(600)
  expect(meter.isReporting).toBe(true)
})
