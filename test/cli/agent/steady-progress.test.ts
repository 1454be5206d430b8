import { expect, it } from 'vitest'
import { steadyProgress } from '../../../src/cli/agent/steady-progress.ts'
import type { StageProgress } from '../../../src/io/mod.ts'

/** Five readings per second of a load that does all its work in the first fifth of each second. */
function bursts(seconds: number): StageProgress[] {
  return Array.from({ length: seconds * 5 }, (_, index) => {
    const bursts = Math.floor(index / 5) + 1
    const isBusy = index % 5 === 0
    return {
      seconds: (index + 1) / 5,
      ops: bursts * 1000,
      bytes: bursts * 4096,
      errors: 0,
      opsPerSecond: isBusy ? 5000 : 0,
      bytesPerSecond: isBusy ? 20_480 : 0,
      p99Ns: 0,
      done: null,
    }
  })
}

it('rates multiplied by their time give the number of operations and bytes', () => {
  const sent: StageProgress[] = []
  const take = steadyProgress(1, (progress) => sent.push(progress))
  for (const progress of bursts(10)) take(progress)
  const total = (rate: 'opsPerSecond' | 'bytesPerSecond') =>
    sent.reduce((sum, one, at) => sum + one[rate] * (one.seconds - (sent[at - 1]?.seconds ?? 0)), 0)
  expect(sent).toHaveLength(10)
  expect([total('opsPerSecond'), total('bytesPerSecond')]).toEqual(
    [10_000, 40_960].map((one) => expect.closeTo(one, 3)),
  )
  // The load does 1,000 operations in every second; after the first report, each one covers a whole second.
  expect(sent.slice(1).map(({ opsPerSecond }) => Math.round(opsPerSecond))).toEqual(Array(9).fill(1000))
})
