/** The checks `reached_storage` and `client_had_room`, from made-up evidence. */

import { describe, expect, it } from 'vitest'
import { causeOf, withCauses } from '../../../src/work/results/causes.ts'
import type { CacheEvidence, CpuRoom, NameRequests } from '../../../src/work/results/evidence.ts'
import { plainResult } from '../../../src/work/results/result.ts'
import type { StageResult } from '../../../src/work/types.ts'
import { planOf, summaryOf } from '../runs.ts'
import { statsOf } from '../samples.ts'

const REACH: CacheEvidence = {
  ...{ on: 'files', reads: 'direct', syncs: 'each', fileSystems: ['ext4'] },
  ...{ inMemory: null, missingMount: null, hollowFile: null },
}
const ROOM: CpuRoom = { cpus: 4, hostCpus: 4, busy: 0.3, quota: null, throttled: 0 }

type Evidence = Partial<StageResult>

/** The check's result, the run's verdict and the check's text. One agent for each evidence. */
function judged(name: string, target: string, ...all: readonly Evidence[]): string {
  const stats = [{ ...statsOf('get', Array(200).fill(1000)), bytes: 1e6 }]
  const works = all.map((evidence) => ({ seconds: 1, result: { stats, ...evidence } }))
  const plan = planOf('name: load, type: execute').replace('null://x/', target)
  const { checks, verdict, stages } = summaryOf(plan, [works], { agents: all.map((_, at) => `agent-${at}`) })
  const check = checks.find((one) => one.name === name)
  const codes = stages.flatMap(({ diagnostics }) => diagnostics.map(({ code }) => code))
  return `${check?.result ?? 'absent'} ${verdict} [${codes}] ${check?.text}`
}

const moved = (share: number): Evidence => ({
  traffic: { devices: [{ id: 'disk', read: share * 1e6, written: share * 1e6 }], ownRead: share * 1e6 },
})
const fewReadsIn = (lanes: number): Evidence => ({
  ...moved(0.6),
  stats: [{ ...statsOf('get', Array(40).fill(1000)), bytes: 1e6 }],
  measuring: { ...plainResult({ startedAt: 0, endedAt: 0 }).measuring, lanes },
})
const puts = { stats: [{ ...statsOf('put', [1000]), bytes: 1e6 }] }

describe('reached_storage', () => {
  const mount = (sign: 'fstab' | 'created' | 'empty') => ({
    missingMount: { sign, folder: '/mnt/a', mountPoint: '/mnt/a' },
  })

  it.each<[string, Partial<CacheEvidence>, Evidence, RegExp]>([
    ['direct reads from the disk', {}, moved(1), /^held passed \[\] .*100 %/],
    [
      'the cache that the plan asks for',
      { reads: 'cached' },
      moved(0),
      /^broken passed \[READ_FROM_MEMORY\] .*page cache/,
    ],
    ['the cache after it was dropped', { reads: 'dropped' }, moved(0.2), /^broken doubtful .*20 %.*page cache/],
    ['holes', { hollowFile: '/a/f' }, moved(0), /^broken doubtful \[\] .*\/a\/f have holes/],
    ['direct reads that the disk never saw', {}, moved(0), /^broken doubtful \[\] .*never written/],
    ['memory', { reads: 'cached', inMemory: { folder: '/a', fileSystem: 'tmpfs' } }, {}, /^broken doubtful .*tmpfs/],
    ['a mount of fstab', { reads: 'cached', ...mount('fstab') }, moved(1), /^broken doubtful .*fstab/],
    ['a created target', mount('created'), moved(1), /^broken doubtful .*root file system/],
    ['an empty folder for a mount', mount('empty'), moved(1), /^unchecked passed .*empty folder/],
    ['FUSE', { fileSystems: ['fuse.rclone'] }, {}, /^unchecked passed .*FUSE.*cache/],
    ['synced writes', {}, { ...puts, ...moved(1) }, /^held passed .*received/],
    [
      'synced writes that a result folder would outweigh',
      { writes: [{ isDirect: false, sync: 'each' }] },
      { stats: [statsOf('put', Array(10).fill(1000))], ...moved(0.065) },
      /^unchecked passed .*so little traffic/,
    ],
    ['40 cached reads in 2 lanes', { reads: 'cached' }, fewReadsIn(2), /^broken passed .*60 %/],
    ['40 cached reads in 16 lanes', { reads: 'cached' }, fewReadsIn(16), /^unchecked passed .*too few/],
    ['syncs without effect', {}, { ...puts, ...moved(0) }, /^broken doubtful .*ignores syncs/],
    ['writes that were merged until a sync', { syncs: 'some' }, { ...puts, ...moved(0.1) }, /^unchecked passed/],
    ['writes without a sync', { syncs: 'none' }, { ...puts, ...moved(0) }, /^absent passed \[WRITTEN_TO_MEMORY\]/],
    ['object storage', { on: 'objects' }, {}, /^held passed .*200 operations/],
    ['null://', { on: 'nothing' }, {}, /^absent passed/],
  ])('%s', (_, reach, more, expected) => {
    expect(judged('reached_storage', 'file:///a/', { reach: { ...REACH, ...reach }, ...more })).toMatch(expected)
  })

  const calls = (op: 'stat' | 'list' | 'put', count = 1000) => ({ ...statsOf(op, Array(count).fill(1000)), bytes: 0 })
  const sent = (requests: Partial<NameRequests>, ...stats: StageResult['stats']): Evidence => {
    const mount = {
      id: 'mount',
      read: 0,
      written: 0,
      requests: { stat: 0, list: 0, setattr: 0, folders: 0, ...requests },
    }
    return { stats, traffic: { devices: [mount], ownRead: null } }
  }
  const onNfs = { ...REACH, fileSystems: ['nfs4'] }

  it.each<[string, Partial<CacheEvidence>, Evidence, RegExp]>([
    ['stats from the server', {}, sent({ stat: 1000 }, calls('stat')), /^held passed .*100 % of the stat/],
    ['cached stats', { reads: 'dropped' }, sent({ stat: 20 }, calls('stat')), /^broken doubtful .*only 2 %.*direct:/],
    ['cached stats that the plan asks for', { reads: 'cached' }, sent({}, calls('stat')), /^broken passed/],
    ['too few stats', {}, sent({ stat: 7 }, calls('stat', 10)), /^unchecked passed/],
    [
      'stats beside puts',
      {},
      sent({ stat: 1000 }, calls('stat'), calls('put')),
      /^unchecked passed .*other operations/,
    ],
    ['stats without counters', {}, { stats: [calls('stat')] }, /^unchecked passed .*no counters/],
    ['listings from the server', {}, sent({ list: 1000, folders: 1000 }, calls('list')), /^held passed/],
    ['listings that were only revalidated', {}, sent({ stat: 1000, list: 1 }, calls('list')), /^broken doubtful/],
    ['a tree that was fetched once', {}, sent({ list: 1000, folders: 1e6 }, calls('list')), /^broken doubtful/],
    ['holes that the server sent', { hollowFile: '/a/f' }, moved(1), /^broken doubtful \[\] Files such as \/a\/f/],
  ])('on NFS and SMB: %s', (_, reach, more, expected) => {
    for (const fileSystem of ['nfs4', 'cifs', 'smb3']) {
      const agent = { reach: { ...REACH, fileSystems: [fileSystem], ...reach }, ...more }
      expect(judged('reached_storage', 'file:///a/', agent)).toMatch(expected)
    }
  })

  it('counts the requests of a mount once if agents share it, and judges no stats on a local disk', () => {
    const agent = { reach: onNfs, ...sent({ stat: 1000 }, calls('stat')) }
    expect(judged('reached_storage', 'file:///a/', agent, agent)).toMatch(/^broken doubtful .*only 50 %/)
    expect(judged('reached_storage', 'file:///a/', { reach: REACH, ...moved(0), stats: [calls('stat')] })).toMatch(
      /^absent/,
    )
  })

  it.each([
    ['file:///a/', moved(0), /^broken passed/],
    ['direct:///a/', moved(0), /^broken doubtful/],
    ['direct:///a/', moved(1), /^unchecked passed/],
    ['null://x/', {}, /^absent passed/],
  ])('judges older results on %s by what they have', (target, evidence, expected) => {
    expect(judged('reached_storage', target, evidence)).toMatch(expected)
  })
})

describe('client_had_room', () => {
  const busyThread = withCauses({ warnings: [], limits: [] }, [causeOf('THREAD_BUSY', { percent: 99 })])

  it.each<[string, Partial<CpuRoom>, RegExp]>([
    ['time to spare', {}, /^held passed .*30 %/],
    ['a saturated host', { busy: 0.99 }, /^broken doubtful .*saturated/],
    ['one CPU of 64', { busy: 1, cpus: 1, hostCpus: 64 }, /^broken doubtful .*only 1 of 64 CPUs/],
    ['a quota', { quota: 0.5, throttled: 0.8 }, /^broken doubtful .*quota of 0.5 CPU.*80 %/],
    ['a fixed rate on a saturated host', { busy: 1, waitedMs: 30 }, /^held passed .*fixed rate/],
    ['a fixed rate that waited for its quota', { throttled: 0.8, waitedMs: 70 }, /^broken doubtful/],
    ['a fixed rate that waited for the storage', { waitedMs: 900 }, /^held passed .*to spare/],
    ['unknown threads', { seesThreads: false }, /^unchecked passed .*how busy its threads are/],
    ['unknown CPUs', { busy: null }, /^unchecked passed/],
    ['an unknown quota', { throttled: null }, /^unchecked passed/],
  ])('%s', (_, room, expected) => {
    expect(judged('client_had_room', 'null://x/', { room: { ...ROOM, ...room } })).toMatch(expected)
  })

  it('is broken by one agent, and unchecked without the evidence of one', () => {
    const all = (...others: readonly Evidence[]) => judged('client_had_room', 'null://x/', { room: ROOM }, ...others)
    expect(all({}, { room: ROOM, ...busyThread })).toMatch(/^broken doubtful .*thread.*99 %/)
    expect(all(busyThread)).toMatch(/^broken doubtful/)
    expect(all({})).toMatch(/^unchecked passed/)
  })
})
