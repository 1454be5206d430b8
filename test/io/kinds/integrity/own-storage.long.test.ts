/** Seeded histories on storage that isn't shared, and with writers that come back. PACELINE_TEST_SEEDS sets how many of each are played. */

import { describe, expect, it } from 'vitest'
import { auditFindings } from '../../../../src/criteria/kinds/integrity/findings.ts'
import { rowOf } from '../../../../src/criteria/mod.ts'
import { DURATION_MS, play, type Scenario } from './world.ts'

const seeds = Array.from({ length: Number(process.env.PACELINE_TEST_SEEDS ?? 2) }, (_, seed) => seed + 1)

const NO_ALARM = { lost: 0, corrupt: 0, diverged: 0, stale: 0, unchecked: 0 }

async function* played(keys: Partial<Scenario>) {
  for (const seed of seeds) yield await play({ seed, isAtomic: seed % 2 === 0, ...keys })
}

describe.each<[string, Partial<Scenario>, string[] | undefined]>([
  ['each agent has its own disk', { disks: '012' }, ['a', 'b', 'c']],
  ['only the first agent has its own disk', { disks: '011' }, ['a']],
  ['only the second agent has its own disk', { disks: '010' }, ['b']],
  ['agents reach one storage by different paths', { hasOwnPaths: true }, undefined],
])('if %s', (_, storage, own) => {
  it.each([false, true])('honest storage raises no alarm (a writer dies and comes back: %s)', async (dies) => {
    for await (const { integrity } of played({ ...storage, isUnreliable: true, dies, returns: true })) {
      expect(integrity).toMatchObject({ ...NO_ALARM, unfinished: dies ? [{ writer: 'a', hasReturned: true }] : [] })
      expect(integrity.ownStorage).toEqual(own)
      expect(auditFindings(integrity).filter(({ code }) => rowOf(code)?.severity !== 'note')).toEqual([])
    }
  })

  it('all dropped overwrites are found', async () => {
    const lie: Scenario['lie'] = { times: 2, stored: (_, old) => old }
    for await (const { integrity, liedAbout } of played({ ...storage, lie })) {
      expect(liedAbout.length).toBeGreaterThan(0)
      expect(integrity).toMatchObject({ ...NO_ALARM, lost: liedAbout.length })
    }
  })

  it('a writer that comes back to an empty disk has lost the objects of all runs', async () => {
    const fault: Scenario['fault'] = ({ isAudit, name }) => (isAudit && name[0] === 'a' ? 'missing' : undefined)
    for await (const { integrity, stored } of played({ ...storage, runs: 2, dies: true, returns: true, fault })) {
      const first = [...stored.keys()].filter((key) => key.startsWith('0/a.'))
      expect(integrity).toMatchObject({ corrupt: 0, diverged: 0, stale: 0, unchecked: 0 })
      expect(integrity.lost).toBeGreaterThan(first.length)
    }
  })

  it('the objects of a writer that stays away are only unchecked if nobody reaches them', async () => {
    const isAlone = own?.includes('a') === true
    for await (const { integrity } of played({ ...storage, dies: true })) {
      expect(integrity).toMatchObject({ lost: 0, corrupt: 0, diverged: 0, stale: 0 })
      expect([integrity.unchecked > 0, integrity.reason.includes('--hosts')]).toEqual([isAlone, isAlone])
      expect(integrity.unfinished).toEqual([{ writer: 'a', until: expect.any(String) }])
    }
  })
})

it('reads that miss the objects of other agents are stale if the objects show up later', async () => {
  const fault: Scenario['fault'] = ({ op, agent, name, ms }) =>
    op === 'read' && name[0] !== agent && ms < DURATION_MS / 3 ? 'missing' : undefined
  for await (const { integrity } of played({ hasOwnPaths: true, fault })) {
    expect(integrity).toMatchObject({ lost: 0, diverged: 0, unchecked: 0 })
    expect(integrity.stale).toBeGreaterThan(5)
    expect(integrity.ownStorage).toBeUndefined()
  }
})

it('agents with one address that never see each other leave their objects unchecked', async () => {
  const fault: Scenario['fault'] = ({ op, agent, name }) => (op === 'read' && name[0] !== agent ? 'missing' : undefined)
  for await (const { integrity } of played({ fault })) {
    expect(integrity).toMatchObject({ lost: 0, diverged: 0, reason: expect.stringContaining('target_override') })
  }
})

describe('on a raw device', () => {
  const device = { isAtomic: false, isOnDevice: true }

  it('torn writes that were not acknowledged raise no alarm', async () => {
    for await (const { integrity, stored } of played({ ...device, isUnreliable: true, dies: true, returns: true })) {
      expect(integrity).toMatchObject(NO_ALARM)
      expect(integrity.unknown).toBeGreaterThan(3)
      // A device has no place for a fresh object.
      expect([...stored.keys()].filter((name) => !name.endsWith('.0.dat'))).toEqual([])
    }
  })

  it('all dropped overwrites are found', async () => {
    const lie: Scenario['lie'] = { times: 3, stored: (_, old) => old }
    for await (const { integrity, liedAbout } of played({ ...device, lie })) {
      expect(integrity).toMatchObject({ ...NO_ALARM, lost: liedAbout.length })
    }
  })
})
