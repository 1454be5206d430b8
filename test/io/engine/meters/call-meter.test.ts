import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { CallMeter } from '../../../../src/io/engine/meters/call-meter.ts'
import { now, sleep } from '../../../../src/io/system/clock.ts'

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date'], now: 0 })
  vi.spyOn(performance, 'now').mockImplementation(() => Date.now())
})

afterEach(() => {
  vi.useRealTimers()
  vi.restoreAllMocks()
})

/** Four lanes read for 6 s. `msOf`: how long a read takes that begins at this time. */
async function resultOf(msOf: (lane: number, atMs: number) => number) {
  const meter = new CallMeter({ startedAt: now(), size: 512, lanes: 4, agents: 1, done: () => 0 })
  const lanes = [0, 1, 2, 3].map(async (lane) => {
    while (Date.now() < 6000) await meter.measure('read', `${lane}`, () => sleep(msOf(lane, Date.now())), '')
  })
  setTimeout(() => meter.endLoad(), 6000)
  const result = Promise.all(lanes).then(() => meter.finish())
  await vi.advanceTimersByTimeAsync(20_000)
  return await result
}

/** Returns the lengths in seconds. */
async function measured(msOf: (lane: number, atMs: number) => number) {
  const { pauses = [], partialOutages = [] } = await resultOf(msOf)
  const seconds = (all: readonly { ms: number }[]): number[] => all.map(({ ms }) => Math.round(ms / 1000))
  return { pauses: seconds(pauses), outages: seconds(partialOutages) }
}

it.each([3, 9])(
  'one read that hangs for %i s is an outage and no pause, also after the end of the load',
  async (seconds) => {
    const found = await measured((lane, atMs) => (lane === 0 && atMs === 1000 ? 1000 * seconds : 20))
    expect(found).toEqual({ pauses: [], outages: [seconds] })
  },
)

it('measures a pause in full that begins just before the end of the load', async () => {
  expect(await measured((_lane, atMs) => (atMs >= 5900 ? 5000 : 20))).toEqual({ pauses: [5], outages: [] })
})

it('keeps its rate if the last answer of one lane is slow', async () => {
  const { stats, seconds } = await resultOf((lane, atMs) => (lane === 0 && atMs === 5980 ? 3000 : 20))
  expect((stats[0]?.count ?? 0) / seconds / 200).toBeCloseTo(1)
})

it('counts a failed check once, although it pauses both reads and writes', async () => {
  const meter = new CallMeter({ startedAt: now(), size: 512, lanes: 1, agents: 1, done: () => 0 })
  const perform = async (): Promise<void> => {
    await sleep(20)
    if (Date.now() > 1000 && Date.now() <= 4000) throw new Error('gone')
  }
  const lane = async (): Promise<void> => {
    while (Date.now() < 6000) {
      const write = () => meter.measure('write', 'a', perform, '')
      await meter
        .measure('check', 'a', perform, '')
        .then(write)
        .catch(() => {})
    }
  }
  const ended = lane().then(() => meter.finish())
  await vi.advanceTimersByTimeAsync(7000)

  const { stats, failing, pauses = [] } = await ended
  expect(stats.reduce((sum, { errors }) => sum + errors, 0)).toBe(150)
  expect(failing?.bursts.map(({ failed }) => failed)).toEqual([150])
  expect(pauses.map(({ op }) => op).sort()).toEqual(['read', 'write'])
})
