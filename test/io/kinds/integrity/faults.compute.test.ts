/** Seeded histories with faults of replicas, shards, endpoints and mounts. PACELINE_TEST_SEEDS sets how many of each are played. */

import { describe, expect, it } from 'vitest'
import { DURATION_MS, play, type Request, type Scenario, SETTLE_MS, START } from './world.ts'

const seeds = Array.from({ length: Number(process.env.PACELINE_TEST_SEEDS ?? 2) }, (_, seed) => seed + 1)

const NO_ALARM = { lost: 0, corrupt: 0, diverged: 0, stale: 0, unchecked: 0 }
/** Agents write with the lanes 0 and 1, and their cold objects are those of 2 and 3. */
const isCold = (name: string): boolean => /^\w\.[23]\./.test(name)
const isInShard = (name: string): boolean => name.split('.')[2] === '0'

describe.each([
  ['objects', true],
  ['files', false],
])('on %s', (_, isAtomic) => {
  async function* played(keys: Partial<Scenario>) {
    for (const seed of seeds) yield await play({ seed, isAtomic, ...keys })
  }

  it('a shard or an endpoint that refuses requests for a while raises no alarm', async () => {
    const fault: Scenario['fault'] = ({ name, endpoint, ms }) =>
      (isInShard(name) && ms > 300 && ms < 900) || (endpoint === 1 && ms > 1000 && ms < 2500) ? 'refuses' : undefined
    for await (const { integrity } of played({ endpoints: 2, fault })) expect(integrity).toMatchObject(NO_ALARM)
  })

  /** The replacement of `name` is on another shard. */
  const refusesWrites = (one: Request, name: string, fromMs: number, untilMs: number) =>
    one.op === 'write' && one.name === name && one.ms >= fromMs && one.ms < untilMs ? 'refuses' : undefined

  it.each([
    ['an overwrite', 'a.0.0.0.dat', 1500],
    ['the first write of a cold object', 'a.2.0.0.dat', 0],
  ])('an outage of writes alone lasts until %s succeeds', async (_, name, fromMs) => {
    const fault: Scenario['fault'] = (one) => refusesWrites(one, name, fromMs, 5000)
    for await (const { integrity, writesFailedAtMs } of played({ durationMs: 7000, endpoints: 2, fault })) {
      expect(integrity).toMatchObject(NO_ALARM)
      expect(writesFailedAtMs[0]).toBeLessThan(fromMs + 1500)
      expect(Math.abs((writesFailedAtMs.at(-1) ?? 0) - 5000)).toBeLessThan(1000)
    }
  })

  it('a short outage of writes does not hide a longer one that begins during it', async () => {
    const fault: Scenario['fault'] = (one) =>
      refusesWrites(one, 'a.0.0.0.dat', 0, 3000) ?? refusesWrites(one, 'a.1.0.0.dat', 1000, 9000)
    for await (const { writesFailedAtMs } of played({ durationMs: 7000, fault }))
      expect(writesFailedAtMs.at(-1)).toBeGreaterThan(6500)
  })

  it('a second outage of writes is seen, although the load has left that shard', async () => {
    const fault: Scenario['fault'] = (one) =>
      refusesWrites(one, 'a.0.0.0.dat', 500, 3000) ?? refusesWrites(one, 'a.0.0.0.dat', 5000, 10_000)
    for await (const { integrity, writesFailedAtMs } of played({ durationMs: 12_000, fault })) {
      expect(integrity).toMatchObject(NO_ALARM)
      expect(writesFailedAtMs.find((ms) => ms >= 5000)).toBeLessThan(6000)
      expect(Math.abs((writesFailedAtMs.at(-1) ?? 0) - 10_000)).toBeLessThan(1000)
    }
  })

  it('the age of a stale read after a retry counts from that retry', async () => {
    const fault: Scenario['fault'] = (one) =>
      one.name === 'a.0.0.0.dat' && one.ms > 4000 && one.ms < 6000
        ? { asOf: 2900 }
        : refusesWrites(one, 'a.0.0.0.dat', 1000, 3000)
    for await (const { integrity } of played({ durationMs: 7000, fault })) {
      expect(integrity.staleMsMax).toBeGreaterThan(2000)
      expect(integrity.staleMsMax).toBeLessThanOrEqual(3000)
    }
  })

  it('a retry does not overwrite an object that has gone missing', async () => {
    const fault: Scenario['fault'] = (one) =>
      refusesWrites(one, 'a.0.0.0.dat', 1500, 4000) ??
      (one.name === 'a.0.0.0.dat' && one.ms > 3000 ? 'missing' : undefined)
    for await (const { integrity, stored } of played({ durationMs: 5000, fault })) {
      expect(integrity.lost).toBe(1)
      expect(stored.get('0/a.0.0.0.dat')?.at(-1)).toBeLessThan(3000)
    }
  })

  it.each([0, 1500])('the audit finds that a retry was lost (writes fail from %i ms)', async (fromMs) => {
    const fault: Scenario['fault'] = (one) =>
      one.isAudit && one.name === 'a.0.0.0.dat' ? { asOf: 2900 } : refusesWrites(one, 'a.0.0.0.dat', fromMs, 3000)
    for await (const { integrity } of played({ durationMs: 5000, fault })) {
      expect(integrity).toMatchObject({ ...NO_ALARM, lost: 1, lostWrites: 1 })
      expect(Date.parse(integrity.lostFrom ?? '') - START).toBeGreaterThanOrEqual(3000)
    }
  })

  it('bits that are flipped for a while are corrupt data, whoever reads them', async () => {
    for (const isWanted of [
      ({ name }: Request) => isCold(name),
      ({ name, agent }: Request) => !isCold(name) && name[0] !== agent,
    ]) {
      const fault: Scenario['fault'] = (one) => (isWanted(one) && one.ms > 800 && one.ms < 1400 ? 'flips' : undefined)
      for await (const { integrity } of played({ fault })) {
        expect(integrity).toMatchObject({ lost: 0, diverged: 0, unchecked: 0 })
        expect(integrity.corrupt).toBeGreaterThan(2)
      }
    }
  })

  it('the age of stale data counts from the first newer version', async () => {
    let reads = 0
    const fault: Scenario['fault'] = ({ op, ms, isAudit }) =>
      op === 'read' && ms > 500 && !isAudit && ++reads % 10 === 0 ? { asOf: 500 } : undefined
    for await (const { integrity } of played({ fault })) {
      expect(integrity).toMatchObject({ corrupt: 0, unchecked: 0 })
      expect(integrity.staleMsMax).toBeGreaterThan(1100)
      expect(integrity.staleMsMax).toBeLessThanOrEqual(DURATION_MS - 500)
    }
  })

  it.each<[string, (request: Request) => boolean]>([
    ['one endpoint', ({ endpoint }) => endpoint === 1],
    ['the mount of one agent', ({ agent }) => agent === 'b'],
  ])('an object that is only wrong through %s has diverged', async (_, isWrong) => {
    for (const kind of ['missing', 'flips'] as const) {
      const fault: Scenario['fault'] = (one) =>
        one.isAudit && isWrong(one) && one.name === 'a.2.0.0.dat' ? kind : undefined
      for await (const { integrity } of played({ endpoints: 2, fault })) {
        expect(integrity).toMatchObject({ ...NO_ALARM, diverged: 1, examples: [{ kind: 'diverged', writer: 'a' }] })
      }
    }
  })

  it('a dead endpoint is named, and costs few writes', async () => {
    const fault: Scenario['fault'] = ({ endpoint }) => (endpoint === 1 ? 'refuses' : undefined)
    for await (const { integrity } of played({ endpoints: 2, fault })) {
      expect(integrity).toMatchObject({ lost: 0, corrupt: 0, diverged: 0, reason: expect.stringContaining('sim://1/') })
      expect(integrity.unchecked).toBeGreaterThan(0)
      expect(integrity.unknown).toBeLessThan(integrity.acknowledged / 4)
    }
  })

  it('the last audit finds that all objects of the first run have vanished during the second', async () => {
    const fault: Scenario['fault'] = ({ run, ms }) => (run === 0 && ms > DURATION_MS + 500 ? 'missing' : undefined)
    for await (const { integrity, stored } of played({ runs: 2, fault })) {
      const objects = [...stored.keys()].filter((key) => key.startsWith('0/'))
      expect(integrity).toMatchObject({ ...NO_ALARM, lost: objects.length })
    }
  })

  it.each([
    [SETTLE_MS - 100, 0],
    [SETTLE_MS + 600, 1],
  ])('an object that is missing for %i ms of the load counts as %i lost', async (length, lost) => {
    const fault: Scenario['fault'] = ({ name, ms }) =>
      name === 'a.2.0.0.dat' && ms < 200 + length && ms > 200 ? 'missing' : undefined
    for await (const { integrity } of played({ fault })) {
      expect(integrity).toMatchObject({ lost, lostWrites: 0, corrupt: 0, diverged: 0, unchecked: 0 })
      expect(integrity.stale > 0).toBe(lost === 0)
    }
  })

  it('an object that vanished during the load is lost, also if the audit cannot read it', async () => {
    const fault: Scenario['fault'] = ({ name, ms, isAudit }) =>
      name !== 'a.2.0.0.dat' || ms < 200 ? undefined : isAudit ? 'refuses' : 'missing'
    const { integrity } = await play({ seed: 1, isAtomic, fault, limitMs: 1500 })
    expect(integrity).toMatchObject({ lost: 1, corrupt: 0, diverged: 0 })
  })

  it('a read of the audit that is old once is reported', async () => {
    let isDone = false
    const fault: Scenario['fault'] = ({ isAudit }) => {
      if (!isAudit || isDone) return undefined
      isDone = true
      return 'missing'
    }
    const { integrity } = await play({ seed: 1, isAtomic, fault })
    expect(integrity).toMatchObject({ ...NO_ALARM, stale: 1, examples: [{ kind: 'stale' }] })
  })

  it('the time limit ends an audit of slow storage, and unchecked objects are named', async () => {
    const fault: Scenario['fault'] = ({ isAudit }) => (isAudit ? { takesMs: 4000 } : undefined)
    const { integrity, auditMs } = await play({ seed: 1, isAtomic, fault, limitMs: 4500 })
    expect(integrity).toMatchObject({ lost: 0, corrupt: 0, reason: 'the storage did not answer in time' })
    expect(integrity.examples.map(({ kind }) => kind)).toEqual(
      Array(Math.min(20, integrity.unchecked)).fill('unchecked'),
    )
    expect(integrity.unchecked).toBeGreaterThan(0)
    // A lost message makes an agent wait for up to 5 s more.
    expect(auditMs).toBeLessThan(10_000)
  })
})

it('a rollback is counted in writes, between the times of the first and the last one', async () => {
  const fault: Scenario['fault'] = ({ isAudit }) => (isAudit ? { asOf: 1200 } : undefined)
  const { integrity, stored } = await play({ seed: 1, isAtomic: true, fault })
  const later = [...stored.values()].flat().filter((ms) => ms > 1200 && ms <= DURATION_MS)
  expect(integrity).toMatchObject({ corrupt: 0, diverged: 0, stale: 0 })
  // A write that was under way at the end is stored, but not acknowledged.
  expect(integrity.lostWrites).toBeLessThanOrEqual(later.length)
  expect(integrity.lostWrites).toBeGreaterThanOrEqual(later.length - integrity.unknown)
  const [from = 0, until = 0] = [integrity.lostFrom, integrity.lostUntil].map((time) => Date.parse(time ?? '') - START)
  expect(from).toBeGreaterThan(700)
  expect(from).toBeLessThanOrEqual(Math.min(...later) + 10)
  expect(until).toBeGreaterThan(DURATION_MS - 100)
  expect(until).toBeLessThanOrEqual(DURATION_MS)
})
