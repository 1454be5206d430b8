/** The budget for free space, against a simulated file system whose readings come late. */

import { describe, expect, it } from 'vitest'
import { type Demand, SpaceBudget } from '../../../../src/io/engine/arming/space-budget.ts'
import { roomOf, usableIn } from '../../../../src/work/safeguards.ts'
import { Prng } from '../../../sim/prng.ts'

const [MIB, GIB] = [2 ** 20, 2 ** 30]
const DEMAND: Demand = {
  atOnce: { bytes: 16 * MIB, inodes: 16 },
  perMs: { bytes: 4 * MIB, inodes: 4 },
  fits: false,
  mayShrink: false,
}

interface Scene {
  readonly usable: number
  readonly durationMs: number
  /** What the lanes add in the ms that begins at this time, if they may write. */
  bytesAt(ms: number): number
  delayMs(): number
}

/** Returns when the load ended, what was usable then, and how long the lanes have waited. */
function play({ usable, durationMs, bytesAt, delayMs }: Scene, demand = DEMAND) {
  const spaceOf = (bytes: number) => ({ bytes, inodes: Number.POSITIVE_INFINITY })
  const budget = new SpaceBudget(demand, spaceOf(usable), 0, durationMs)
  let [left, lookAt, waitedMs] = [usable, 0, 0]
  let { until } = budget.take(spaceOf(left), 0)

  for (let ms = 0; ms < durationMs; ms++) {
    if (ms >= lookAt) {
      const grant = budget.take(spaceOf(left), ms)
      if (grant.lack !== undefined) return { endedAt: ms, left, waitedMs }
      until = grant.until
      lookAt = ms + grant.lookInMs + delayMs()
    }
    left -= Math.min(1, Math.max(0, until - ms)) * bytesAt(ms)
    if (ms >= until) waitedMs++
  }
  return { endedAt: null, left, waitedMs }
}

describe('a load that fills its file system', () => {
  it.each([0.05, 0.5, 4])(
    'leaves room for its writes in flight at %d MiB a ms, however late the readings are',
    (mib) => {
      for (let seed = 1; seed <= 20; seed++) {
        const random = new Prng(seed)
        const usable = random.int(20, 400) * MIB
        const delayMs = () => (random.chance(0.2) ? random.int(0, 500) : 0)
        const { endedAt, left } = play({ usable, durationMs: 600_000, bytesAt: () => mib * MIB, delayMs })
        expect(endedAt, `seed ${seed}`).not.toBeNull()
        expect(left, `seed ${seed}`).toBeGreaterThanOrEqual(DEMAND.atOnce.bytes)
      }
    },
  )

  it('uses nearly all of its room without a wait, if the readings are punctual', () => {
    const { left, waitedMs } = play({ usable: 10 * GIB, durationMs: 60_000, bytesAt: () => MIB, delayMs: () => 0 })
    expect(left).toBeLessThan(64 * MIB)
    expect(waitedMs).toBe(0)
  })

  it('ends at once if its writes in flight have no room', () => {
    expect(play({ usable: 15 * MIB, durationMs: 1000, bytesAt: () => MIB, delayMs: () => 0 })).toMatchObject({
      endedAt: 0,
      left: 15 * MIB,
    })
  })
})

it('a mix whose deletes keep up runs for its whole time', () => {
  const bytesAt = (ms: number) => (ms % 16 < 8 ? 2 * MIB : -2 * MIB)
  const scene = { usable: 100 * MIB, durationMs: 20_000, bytesAt, delayMs: () => 0 }
  expect(play(scene, { ...DEMAND, mayShrink: true })).toMatchObject({ endedAt: null, waitedMs: 0 })
})

it('a load that fits never waits, and only ends if something else takes the room', () => {
  const scene = { usable: 100 * MIB, durationMs: 100, delayMs: () => 30 }
  const fitting = { ...DEMAND, fits: true }
  expect(play({ ...scene, bytesAt: () => MIB }, fitting)).toEqual({ endedAt: null, left: 0, waitedMs: 0 })
  expect(play({ ...scene, bytesAt: () => 2 * MIB }, fitting).endedAt).not.toBeNull()
})

it.each([
  ['5 % of a small disk', 10 * GIB, {}, GIB / 2],
  ['1 GiB of a large one', 100 * GIB, {}, GIB],
  ['a size', 100 * GIB, { keepFree: { bytes: 20 * GIB } }, 20 * GIB],
  ['a share', 100 * GIB, { keepFree: { share: 0.1 } }, 10 * GIB],
  ['nothing', 100 * GIB, { keepFree: { bytes: 0 } }, 0],
])('the reserve can be %s', (_, size, safeguards, kept) => {
  const counts = { blocks: size / 4096, bavail: size / 4096, files: 1000, ffree: 800 }
  expect(usableIn(roomOf(counts, 4096, safeguards))).toEqual({ bytes: size - kept, inodes: kept === 0 ? 800 : 750 })
})
