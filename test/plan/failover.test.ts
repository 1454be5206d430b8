/** The keys of failover tests: `during`, and the integrity stage. */

import { describe, expect, it } from 'vitest'
import { describePlan, parsePlan } from '../../src/plan/mod.ts'

function planWith(stage: object, target = 'file:///mnt/test/') {
  const stages = [{ name: 'test', order: 1, type: 'integrity', duration: '10s', ...stage }]
  return parsePlan(JSON.stringify({ target, distributed: { stages } }))
}

const sync = { at: '1s', command: 'sync' }

describe('an integrity stage', () => {
  it('ends each run with an audit, and runs its commands in the loads', () => {
    const { stages } = planWith({ repeat: 2, during: [sync, sync] })
    expect(stages.map(({ name, during }) => [name, during?.map((one) => one.name)])).toEqual([
      ['test-run-1', ['sync', 'sync (2)']],
      ['test-audit-run-1', []],
      ['test-run-2', ['sync', 'sync (2)']],
      ['test-audit-run-2', []],
    ])
  })

  it('uses timeout_secs only to limit its audit', () => {
    const [load, audit] = planWith({ timeout_secs: 2 }).stages
    expect(load?.timeoutMs).toBeGreaterThan(10_000)
    expect(audit?.workFor('a')).toMatchObject({
      phase: 'audit',
      patienceMs: 2000,
      limitMs: 2000,
      bases: ['file:///mnt/test/'],
    })
  })

  it('lets only the last audit cover the earlier runs', () => {
    const audits = planWith({ repeat: 3 }).stages.filter(({ name }) => name.includes('audit'))
    expect(audits.map((audit) => Reflect.get(audit.workFor('a'), 'earlierRuns'))).toEqual([undefined, undefined, 2])
  })

  it('uploads in parts', () => {
    const [load] = planWith({ size: '12MiB', part_size: '5MiB' }, 's3://bucket/test/').stages
    expect(load?.workFor('a')).toMatchObject({ store: { partBytes: 5 * 2 ** 20 } })
  })

  it('announces what it writes and runs', () => {
    const { effects } = describePlan(planWith({ objects: 64, during: [{ ...sync, on: 'b', args: ['a b'] }] }))
    expect(effects[0]).toContain('writes 128 objects (2.00 MiB) to file:///mnt/test/')
    expect(effects).toContain("At 1 s of test, this runs on b: sync 'a b'")
  })

  it.each([
    [{ size: 1000 }, undefined, 'multiple of 512'],
    [{ size: 512 }, 'direct:///mnt/test/', 'multiple of 4KiB'],
    [{}, 'null:///', 'needs a target that stores data'],
    [{ size: '12MiB', part_size: '1MiB' }, 's3://bucket/test/', 'at least 5MiB'],
    [{ concurrency: 1 }, undefined, 'concurrency'],
    [{ during: [{ ...sync, at: '10s' }] }, undefined, 'before the end of the stage'],
  ])('refuses %j on %s', (stage, target, words) => {
    expect(() => planWith(stage, target)).toThrow(words)
  })
})
