import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { Alarm } from '../../../src/io/lanes/alarm.ts'

describe.each(['a sleeper', 'timers'])('an alarm with %s', (kind) => {
  async function newAlarm(): Promise<Alarm> {
    const alarm = new Alarm()
    if (kind === 'a sleeper') await alarm.prepare()
    return alarm
  }

  it('wakes lanes in the order of their times, and none early', async () => {
    const alarm = await newAlarm()
    const from = performance.now() + 100
    const times = [30, 0.1, 12, 12, 0, 5, 5.2, 31].map((ms) => from + ms)
    const woken: number[] = []

    await Promise.all(
      times.map(async (at) => {
        await alarm.until(at)
        expect(performance.now()).toBeGreaterThanOrEqual(at)
        woken.push(at)
      }),
    )
    expect(woken).toEqual(times.toSorted((a, b) => a - b))
  })

  it("doesn't let an earlier time wait for the one that it is sleeping for", async () => {
    const alarm = await newAlarm()
    const late = alarm.until(performance.now() + 20_000).then(() => 'late')
    await sleep(5)

    const early = alarm.until(performance.now() + 5).then(() => 'early')
    expect(await Promise.race([late, early])).toBe('early')
    await alarm.until(0)
  })
})

it('rings although the signal for an order only reaches the sleeper when it already sleeps for that order', async () => {
  const alarm = new Alarm()
  await alarm.prepare()

  // On a busy machine, the sleeper can see a new order before its signal is sent. A second signal has the same effect.
  const notify = Atomics.notify.bind(Atomics)
  const spy = vi.spyOn(Atomics, 'notify').mockImplementationOnce((...args) => {
    setTimeout(() => notify(...args), 100)
    return notify(...args)
  })
  onTestFinished(() => spy.mockRestore())

  const at = performance.now() + 400
  await alarm.until(at)
  expect(performance.now()).toBeGreaterThanOrEqual(at)
}, 20_000)
