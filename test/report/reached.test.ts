/** What plans and reports say about the page cache: whether the load reached the storage. */

import { describe, expect, it } from 'vitest'
import { describePlan, parsePlan } from '../../src/plan/mod.ts'
import { renderTable, reportOf } from '../../src/report/mod.ts'
import { deviceShares } from '../../src/results/figures/device-shares.ts'
import { conclude } from '../../src/results/verdict/conclude.ts'
import type { DeviceTraffic, OpStats } from '../../src/work/results/result-schema.ts'
import { notices, refusal } from '../plan/helpers.ts'
import { cleanRun } from './made-up-reports.ts'
import { warningsIn } from './said.ts'

const GIB = 1 << 30

const stats = (op: OpStats['op'], bytes: number): OpStats => ({
  ...{ op, bytes, bucket: '1B-8KiB', bucketIndex: 1 },
  ...{ count: 1, errors: 0, totalNs: 1, histogram: '' },
})

describe('shares of the storage', () => {
  const disk = (id: string, read: number, written: number) => ({ id, read, written })
  const agent = (read: number, written: number, traffic?: DeviceTraffic) => ({
    stats: [stats('get', read), stats('put', written)],
    ...(traffic === undefined ? {} : { traffic }),
  })

  it('are unknown if a result folder on the disk could explain the writes', () => {
    const ofBytes = (bytes: number, written = bytes) =>
      deviceShares([
        { ...agent(0, bytes, { devices: [disk('vda', 0, written)], ownRead: 0, hasResults: true }), seconds: 10 },
      ])

    expect(ofBytes(200_000)).toMatchObject({ toDevice: null, toDeviceMax: 1 })
    expect(ofBytes(200_000, 1_300_000).toDevice).toBeNull()
    expect(ofBytes(GIB).toDevice).toBe(1)
  })

  it('count a disk once for all agents of its host', () => {
    const shared = [
      agent(100, 100, { devices: [disk('x vda', 90, 48)], ownRead: 60 }),
      agent(100, 100, { devices: [disk('x vda', 100, 50)], ownRead: 40 }),
    ]
    expect(deviceShares(shared)).toEqual({ fromDevice: 0.5, toDevice: 0.25 })
    const apart = agent(200, 100, { devices: [disk('y vda', 0, 25)], ownRead: 0 })
    expect(deviceShares([...shared, apart])).toEqual({ fromDevice: 0.25, toDevice: 0.25 })
  })

  it('are at most 1, as other programs may use the same server', () => {
    const traffic = { devices: [disk('x /mnt', 900, 900)], ownRead: null }
    expect(deviceShares([agent(100, 100, traffic)])).toEqual({ fromDevice: 1, toDevice: 1 })
  })

  it('are unknown if one agent does not know, or nothing was transferred', () => {
    const known = agent(100, 0, { devices: [disk('x vda', 100, 0)], ownRead: 100 })
    expect(deviceShares([known])).toEqual({ fromDevice: 1, toDevice: null })
    expect(deviceShares([known, agent(1, 0)])).toEqual({ fromDevice: null, toDevice: null })
    expect(deviceShares([known, agent(0, 0)])).toEqual({ fromDevice: 1, toDevice: null })
    expect(deviceShares([])).toEqual({ fromDevice: null, toDevice: null })
  })
})

describe('the terminal and the report', () => {
  it.each([
    [0.012, null, /^ +! (Only )?1 % of the data read came from the storage.* from the page cache.* \(stage read\)/m],
    [null, 0.25, /! At most 25 % of the data written had reached the storage when the stage ended/],
    [0.99, 1, /^The storage delivered as much data as was read \(stage read\)$/m],
    [0.95, 1, /^The storage delivered at least 95 % of the data read \(stage read\)$/m],
  ])('say what reached the storage: %s, %s', async (fromDevice, toDevice, words) => {
    const folder = await cleanRun()
    const stages = folder.summary.stages.map((stage) =>
      stage.name === 'read' ? { ...stage, fromDevice, toDevice } : stage,
    )
    const summary = conclude({ ...folder.summary, stages })
    expect(renderTable(summary).match(new RegExp(words, 'gm'))).toHaveLength(1)
    const { overview, notes } = reportOf({ ...folder, summary }, { madeBy: 'a test' })
    expect(
      [...warningsIn(overview).map((text) => `   ! ${text}`), ...notes.map((text) => text.replace(/\.$/, ''))].join(
        '\n',
      ),
    ).toMatch(words)
  })

  it('name no share if it is unknown, and list the check', async () => {
    const text = renderTable((await cleanRun()).summary)
    expect(text).not.toMatch(/storage delivered|had reached the storage|came from/)
    expect(text).toMatch(/\? It is unknown whether the load reached the storage/)
  })
})

describe('cache: drop', () => {
  const planWith = (stage: string): string => `target: file:///mnt/x/
prepare: { ensure_objects: [{ base_uri: d/, count: 1024, size: 1MiB }] }
workload: [{ op: get, path: 'd/*' }]
distributed:
  stages:
    - { order: 1, ${stage} }
`
  it('is a key of execute, hybrid and fio stages', () => {
    for (const type of ['execute', 'hybrid, expected_tasks: 1', 'fio, job: "[a]\\nrw=read"']) {
      const [dropping, keeping] = ['drop', 'keep'].map((cache) =>
        parsePlan(planWith(`type: ${type}, cache: ${cache}`)).stages.at(-1),
      )
      expect([dropping, keeping].map((stage) => stage?.dropsCache)).toEqual([true, false])
      expect(dropping?.workFor('a')).toMatchObject({ dropsCache: true })
      expect(keeping?.workFor('a')).not.toHaveProperty('dropsCache')
    }
    expect(refusal(planWith('type: execute, cache: clear')).message).toMatch(
      /cache must be one of keep, drop, drop_each_pass, not "clear"/,
    )
    expect(refusal(planWith('type: prepare, cache: drop')).message).toMatch(/unknown key/)
  })

  it('is advised if the data fits into memory', () => {
    const noticesFor = (stage: string, hostBytes: number | null) =>
      describePlan(parsePlan(planWith(stage)), null, hostBytes).notices
    expect(noticesFor('type: execute', 2 * GIB)).toEqual([
      'The data to read (1.0 GiB) fits into the memory of the host (2.0 GiB), so it may not come from the storage. ' +
        'Use direct:// instead of file://, cache: drop, or more data',
    ])
    expect(noticesFor('type: execute', GIB / 2)).toEqual([])
    expect(noticesFor('type: execute', null)).toEqual([])
    expect(noticesFor('type: execute, cache: drop', 2 * GIB)).toEqual([])
    expect(notices(parsePlan(planWith('type: execute')))).toEqual([])
  })
})
