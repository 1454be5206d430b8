import { expect, it } from 'vitest'
import { play, type Request } from './world.ts'

it('an overwrite follows its check at once, also at a low rate', async () => {
  const readAt = new Map<string, number>()
  const gaps: number[] = []
  const fault = ({ op, agent, name, ms }: Request): undefined => {
    const key = `${agent} ${name}`
    if (op === 'read') readAt.set(key, ms)
    else if (readAt.has(key)) gaps.push(ms - (readAt.get(key) ?? 0))
  }
  await play({ seed: 1, isAtomic: true, opsPerSecond: 2, durationMs: 60_000, fault })
  expect(gaps.length).toBeGreaterThan(20)
  // A lane gets a turn every 2 s, and the store takes up to 0.6 s from one request to the next.
  expect(Math.max(...gaps)).toBeLessThanOrEqual(600)
})
