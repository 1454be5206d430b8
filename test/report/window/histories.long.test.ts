/** The windows of made-up histories, from an hour to a week, have the figures of the operations in their rows. */

import { expect, it } from 'vitest'
import { tempFolder } from '../../io/helpers.ts'
import { History, type HistorySketch } from '../../results/histories.ts'
import { STARTED_AT } from '../../results/samples.ts'
import { Prng } from '../../sim/prng.ts'
import { expectTruth, windowsOf } from './reading.ts'

const HOUR = 3600
const LOADS = [
  { name: 'reader', latencyMs: 2, opsPerSecond: 200 },
  { name: 'writer', latencyMs: 80, opsPerSecond: 20 },
]

const SKETCHES: readonly (HistorySketch & { readonly keepsAll?: boolean })[] = [
  { seed: 1, agents: 1, seconds: HOUR, shape: 'bursty' },
  { seed: 2, agents: 3, seconds: 3 * HOUR, shape: 'bursty', intervalSeconds: 1, keepsAll: true },
  { seed: 3, agents: 3, seconds: 168 * HOUR, shape: 'bursty', loads: LOADS },
  { seed: 4, agents: 1000, seconds: 24 * HOUR, shape: 'bursty', intervalSeconds: 2048 },
]

it.each(SKETCHES)('$agents agents for $seconds s', async ({ keepsAll, ...sketch }) => {
  const { seconds } = sketch
  const plants = [
    { kind: 'errors', from: 0.3 * seconds, until: 0.35 * seconds, share: 0.1 },
    { kind: 'latency', from: 0.6 * seconds, until: seconds, factor: 8 },
  ] as const
  const history = new History({ ...sketch, plants })
  const dir = await history.writeFolder(tempFolder(), { keepsAll })

  const random = new Prng(sketch.seed)
  const asked = Array.from({ length: 6 }, () => random.int(0, 0.7 * seconds)).map((from) => ({
    from,
    until: from + random.int(1, 0.25 * seconds),
  }))
  const windows = await windowsOf(dir, ...asked.map(({ from, until }) => `${from}..${until}`))

  for (const [at, { from, until }] of asked.entries()) {
    const part = windows[at]?.parts[0] ?? expect.unreachable()
    const [first, last] = [(part.from - STARTED_AT) / 1000, (part.until - STARTED_AT) / 1000]
    expect(first).toBeLessThanOrEqual(from)
    expect(last).toBeGreaterThanOrEqual(until)
    expect(part.isWidened).toBe(first < from || last > until)

    expectTruth(part.window, history.truth(first, last), last - first)
    expect(part.loads.map(({ name }) => name)).toEqual(sketch.loads?.map(({ name }) => name) ?? [])
    for (const { name, window } of part.loads)
      expectTruth(window, history.truth(first, last, { load: name }), last - first)
  }
})
