import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { untilLoad } from '../../../../src/io/kinds/integrity/before-load.ts'
import { now } from '../../../../src/io/system/clock.ts'
import type { Ledger } from '../../../../src/work/kinds/integrity/data.ts'
import { ledgerOf } from './sample-ledger.ts'

let stalledMs = 0

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date'] })
  vi.spyOn(performance, 'now').mockImplementation(() => Date.now() + stalledMs)
})

afterEach(() => {
  vi.useRealTimers()
  vi.restoreAllMocks()
})

/** An agent that has begun its cold writes. `others`: how many agents it hasn't heard of, beside those in `heard`. */
function begin(others = 0, isHeldBack = () => false, heard: readonly Ledger[] = []) {
  const restart = (): void => {
    meter.startedAt = now()
  }
  const meter = { isReporting: true, startedAt: now(), waitingMs: 0, restart }
  const load = { cold: 0, isWritingCold: true }
  void untilLoad({
    meter,
    load,
    others: () => [...Array(others).fill(undefined), ...heard],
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

it.each([
  ['follows an agent that has begun its load', { steps: 4, loadAfterMs: 400 }, true],
  ['does not follow an agent that still waits', { steps: 4 }, false],
  ['does not follow an agent that has begun because its cold writes hang', { steps: 1, loadAfterMs: 400 }, false],
])('while a third agent is silent, it %s', async (_, { steps, ...begun }, isFollowing) => {
  const lanes = [{ steps, slots: 4 }] as unknown as Ledger['lanes']
  const { meter, load } = begin(1, () => false, [{ ...ledgerOf('b', 1), ...begun, lanes }])
  Object.assign(load, { cold: 10, isWritingCold: false })
  await vi.advanceTimersByTimeAsync(100)
  expect(meter.isReporting).toBe(isFollowing)
})
