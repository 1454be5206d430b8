import { describe, expect, it } from 'vitest'
import { promisesOn } from '../../../../src/work/kinds/consistency/data.ts'
import { addKindCounts } from '../../../../src/work/kinds/consistency/enough-rounds.ts'
import { alarmsOf, having, play, type Setting, sum, talliesOf } from './world.ts'

describe.each(['files', 'objects'] as const)('honest storage with %s', (storage) => {
  it('holds every promise in contested rounds although the clocks differ, and keeps no name', async () => {
    const played = await play({ storage, skewMs: 5000 })
    expect(alarmsOf(played)).toEqual([])
    expect(having(played, 'across')).toEqual(promisesOn(storage))
    expect(sum(played, 'undecided')).toBe(0)
    expect(sum(played, 'contested', 'exclusive_create')).toBeGreaterThan(sum(played, 'rounds', 'exclusive_create') / 2)
    expect(played.left).toEqual([])
    expect(played.reports.flatMap(({ apart }) => apart)).toEqual([])
  })

  it.each([1, 2, 3, 4])('raises no alarm if calls are slow, retried, unanswered or late, seed %i', async (seed) => {
    const setting = { storage, seed, agents: 1 + seed, endpoints: 1 + (seed % 2), durationMs: 1500 }
    const played = await play({ ...setting, trouble: 0.04 * seed, loss: 0.002 * seed })
    expect(alarmsOf(played)).toEqual([])
    expect(having(played, 'contested')).toEqual(promisesOn(storage))
    expect(having(played, 'undecided')).toEqual(promisesOn(storage))
  })
})

it('goes on without an agent that is killed while it holds a lock', async () => {
  const setting = { promises: ['flock'], killAfterMs: 50 } as const
  const [short, long] = [await play({ ...setting, durationMs: 100 }), await play({ ...setting, durationMs: 3000 })]
  expect(long.reports.map(({ agent }) => agent).sort()).toEqual(['a0', 'a1'])
  expect(alarmsOf(long)).toEqual([])
  expect(talliesOf(long).map(({ error }) => error)).toContainEqual(expect.stringContaining('a2 did not answer'))
  expect(sum(long, 'contested')).toBeGreaterThan(sum(short, 'contested') + 30)
})

it('counts no race as contested for one agent with one endpoint, but still finds a lie', async () => {
  const alone = await play({ agents: 1 })
  expect(having(alone, 'contested')).toEqual(['read_after_write', 'list_after_write', 'delete_stays'])
  expect(having(alone, 'across')).toEqual([])
  expect(talliesOf(alone, 'flock')[0]?.refusal).toMatch(/second agent/)
  expect(having(await play({ agents: 1, lie: 'ignores conditions' }), 'broken')).toEqual(['exclusive_create'])
  expect(having(await play({ agents: 1, endpoints: 2 }), 'across')).toEqual(promisesOn('files'))
})

it('keeps the rate, and ends with the duration', async () => {
  const { calls, ms } = await play({ opsPerSecond: 100, durationMs: 10_000 })
  expect(calls / 3 / 10).toBeGreaterThan(80)
  expect(calls / 3 / 10).toBeLessThan(120)
  expect(ms).toBeLessThan(10_600)
})

describe('the extra time', () => {
  const slow = { durationMs: 1000, extraMs: 59_000, opsPerSecond: 30 }

  it.each(['files', 'objects'] as const)(
    'on %s is spent on what lacks rounds, until all agents together have enough',
    async (storage) => {
      const played = await play({ ...slow, storage })

      for (const promise of promisesOn(storage)) {
        const counts = addKindCounts(talliesOf(played, promise).flatMap(({ kinds = [] }) => kinds)).map(
          ({ across }) => across,
        )
        expect(Math.min(...counts), promise).toBeGreaterThanOrEqual(20)
        expect(Math.max(...counts), promise).toBeLessThan(40)
      }
      expect(played.ms).toBeLessThan(50_000)
    },
  )

  it('has only rounds between different mounts', async () => {
    const played = await play({ ...slow, durationMs: 1, agents: 1, endpoints: 2, promises: ['read_after_write'] })

    expect(sum(played, 'across')).toBeGreaterThanOrEqual(100)
    expect(sum(played, 'rounds') - sum(played, 'across')).toBeLessThanOrEqual(1)
  })

  it('has an end', async () => {
    expect((await play({ ...slow, extraMs: 4000 })).ms).toBeCloseTo(5300, -3)
  })

  it.each<[string, Setting]>([
    ['has enough rounds', { opsPerSecond: 300 }],
    ['is broken', { lie: 'has locks for each endpoint' }],
    ['is refused', { refuses: true }],
    ['has no rival', { agents: 1 }],
    ['is tried on different storages', { isApart: true }],
  ])('is not used for a promise that %s', async (_, setting) => {
    expect((await play({ ...slow, promises: ['flock'], ...setting })).ms).toBeLessThan(3000)
  })
})
