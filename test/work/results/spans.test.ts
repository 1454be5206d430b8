import { expect, it } from 'vitest'
import { longest, PAUSES_MAX, type Pause } from '../../../src/work/results/spans.ts'

it("many long pauses push out neither that of another operation, nor one that hasn't ended", () => {
  const many = Array.from({ length: 300 }, (_, at) => ({ op: 'get', fromMs: 10_000 * at, ms: 5000 }))
  const rare: Pause[] = [
    { op: 'put', fromMs: 0, ms: 2000 },
    { op: 'get', fromMs: 3e6, ms: 1500, isOpen: true },
  ]

  expect(longest<Pause>([...many, ...rare])).toEqual([...many.slice(0, PAUSES_MAX - 2), ...rare])
})
