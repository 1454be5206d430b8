/** Seeded random histories. PACELINE_TEST_SEEDS sets how many of each kind are played. */

import { describe, expect, it } from 'vitest'
import { play, type Scenario } from './world.ts'

const seeds = Array.from({ length: Number(process.env.PACELINE_TEST_SEEDS ?? 4) }, (_, seed) => seed + 1)

const NO_ALARM = { lost: 0, corrupt: 0, diverged: 0, stale: 0, unchecked: 0 }

type Stored = NonNullable<Scenario['lie']>['stored']
const LIES: Record<string, readonly ['lost' | 'corrupt', Stored]> = {
  'drops overwrites': ['lost', (_, old) => old],
  'forgets objects': ['lost', () => undefined],
  'flips a bit': ['corrupt', (data) => data.fill((data[700] ?? 0) ^ 1, 700, 701)],
  'stores data of another object': ['corrupt', (_data, _old, other) => other],
  'swaps two sectors': ['corrupt', (data) => Buffer.concat([data.subarray(512), data.subarray(0, 512)])],
  'zeroes a sector': ['corrupt', (data) => data.fill(0, 512, 1024)],
}

describe.each([
  ['objects', true],
  ['files', false],
])('on %s', (_, isAtomic) => {
  it.each([false, true])('an honest store raises no alarm, however unreliable (an agent dies: %s)', async (dies) => {
    for (const seed of [...seeds, ...seeds.map((one) => -one)]) {
      const { integrity } = await play({ seed, isAtomic, isUnreliable: true, dies, endpoints: 1 + Math.abs(seed % 3) })
      expect(integrity, `seed ${seed}`).toMatchObject({ ...NO_ALARM, examples: [] })
      expect(integrity.acknowledged).toBeGreaterThan(30)
      expect(integrity.unknown).toBeGreaterThan(0)
      expect(integrity.unfinished.map(({ writer }) => writer)).toEqual(dies ? ['a'] : [])
    }
  })

  it.each(['killed', 'cutOff'] as const)('a successor raises no alarm if its predecessor was %s', async (takesUp) => {
    for (const seed of seeds) {
      const disks = seed % 2 === 0 ? '000' : '012'
      const { integrity, stored } = await play({
        seed,
        isAtomic,
        isUnreliable: true,
        dies: true,
        returns: true,
        takesUp,
        disks,
      })
      expect(integrity, `seed ${seed}`).toMatchObject({ ...NO_ALARM, unfinished: [{ writer: 'a', hasReturned: true }] })
      expect([...stored.keys()].some((name) => name.includes('/a~1.'))).toBe(true)
    }
  })

  it.each(['a', 'a~1'])('the audit finds a lost object of the writer %s of a restarted agent', async (writer) => {
    for (const seed of seeds) {
      const fault: Scenario['fault'] = ({ name, isAudit }) =>
        isAudit && new RegExp(`^${writer}\\.[23]\\.0\\.0\\.dat`).test(name) ? 'missing' : undefined
      const disks = seed % 2 === 0 ? '000' : '012'
      const { integrity } = await play({ seed, isAtomic, dies: true, returns: true, takesUp: 'killed', disks, fault })
      expect(integrity, `seed ${seed}`).toMatchObject({
        ...NO_ALARM,
        lost: 2,
        mayHaveLostMore: true,
        examples: [{ writer }, { writer }],
      })
    }
  })

  const halfWritten: Stored = (data, old) => Buffer.concat([data.subarray(0, 512), old.subarray(512)])
  const incomplete = isAtomic ? 'corrupt' : 'lost'
  const lies: typeof LIES = {
    ...LIES,
    'stores a part of a write': [incomplete, halfWritten],
    'cuts objects short': [incomplete, (data) => data.subarray(0, 1024)],
  }
  it.each(Object.entries(lies))('a store that %s is caught each time', async (_, [kind, stored]) => {
    let lies = 0
    for (const seed of seeds) {
      const { integrity, liedAbout } = await play({ seed, isAtomic, isUnreliable: true, lie: { times: 3, stored } })
      expect(integrity, `seed ${seed}`).toMatchObject({ ...NO_ALARM, [kind]: liedAbout.length })
      expect(integrity.examples.map(({ object }) => object.split('/').at(-1)).sort()).toEqual(liedAbout)
      lies += liedAbout.length
    }
    expect(lies).toBeGreaterThan(seeds.length)
  })

  it('a store that serves old data for 500 ms has stale reads, and loses nothing', async () => {
    for (const seed of seeds) {
      const { integrity } = await play({ seed, isAtomic, lagMs: 500 })
      expect(integrity, `seed ${seed}`).toMatchObject({ lost: 0, unchecked: 0, corrupt: 0 })
      expect(integrity.staleMsMax).toBeGreaterThan(400)
      expect(integrity.staleMsMax).toBeLessThanOrEqual(500)
    }
  })
})
