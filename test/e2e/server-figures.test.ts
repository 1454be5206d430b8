/** What a run says about its servers: planted causes get their sentence, and healthy look-alikes get none. */

import { describe, expect, it } from 'vitest'
import { sum } from '../../src/shared/numbers.ts'
import { type MadeUpDisk, type MadeUpWork, QUIET } from '../cli/launch/servers/made-up-machine.ts'
import { hasExporter, hasSshd, RealServers } from '../cli/launch/servers/real-servers.ts'
import { knownEnv, startKnownBucket, TARGET } from '../explanations/known.ts'
import { expectNear } from '../report/window/reading.ts'
import { Cluster } from './cluster.ts'
import { ROUTES, runWith } from './with-servers.ts'

const disk = (name: string, msPerOperation = 0.2, reads = 1000): MadeUpDisk => ({
  name,
  reads,
  readBytes: reads * 4096,
  msPerOperation,
})
const twelve = (slow: number): MadeUpDisk[] =>
  [...'abcdefghijkl'].map((one, at) => disk(`sd${one}`, at < slow ? 9 : 0.2))
const link = (name: string, gigabits: number, megabits?: number) => ({
  name,
  sentBytes: gigabits * 125e6,
  ...(megabits !== undefined && { megabits }),
})

const PLANTED: readonly (readonly [string, Partial<MadeUpWork>, RegExp])[] = [
  ['a full link', { links: [link('eth0', 0.098, 100)] }, /Limit: the link of \S+ \(eth0 sent \d+ % of 0.1 Gb\/s\)\./],
  ['a full CPU', { cores: [1, 1, 0.98, 0.98] }, /Limit: the CPU of \S+ \(\d+ % of 4 cores\)\./],
  [
    'one full core',
    { cores: [0.1, 1, 0.1, 0.1] },
    /Limit: one core of \S+ \(\d+ % busy, while its other cores had room/,
  ],
  ['one slow disk of twelve', { disks: twelve(1) }, /Limit: disk sda of \S+ \(.* for an operation, similar disks /],
]

/** The RAID and the bond would be a slow disk and a full link if they counted beside their members. */
const HEALTHY: Readonly<Record<string, Partial<MadeUpWork>>> = {
  'an SSD that is always busy': { disks: [disk('nvme0n1', 8, 4000)] },
  'a RAID with its members': {
    disks: [...twelve(0).slice(0, 4), { ...disk('md0', 9), members: ['sda', 'sdb', 'sdc', 'sdd'] }],
  },
  'a bond': {
    links: [
      link('eth0', 0.049, 100),
      link('eth1', 0.049, 100),
      { ...link('bond0', 0.098, 100), members: ['eth0', 'eth1'] },
    ],
  },
  "a pod's veth beside a card": {
    links: [link('ens5', 9.8, 100_000), { ...link('eni3a52ce78d95', 0.098, 100), isVeth: true }],
  },
  'an unknown link speed': { links: [link('eth0', 0.098)] },
  'a few hard disks beside SSDs': { disks: twelve(3) },
}

/** A CPU or a link that is full before the run isn't blamed. */
function withoutLoad(work: MadeUpWork): MadeUpWork {
  return { ...work, cores: QUIET.cores, links: work.links.map((one) => ({ ...one, sentBytes: 1000 })) }
}

const ANY_SENTENCE = /Limit:| is missing| No reading/

describe.skipIf(!hasSshd || !hasExporter).for(ROUTES)('made-up counters over %s', { timeout: 300_000 }, (route) => {
  const plan = `target: ${TARGET}
stages: [{ name: puts, type: execute, warmup_period: 2s, duration: 5s, concurrency: 1, workload: [{ op: put, size: 1MiB }] }]`

  async function runOn(work: Partial<MadeUpWork>) {
    await using cluster = await Cluster.create()
    await using real = new RealServers()
    const machine = real.machine(withoutLoad({ ...QUIET, ...work }))
    const server = await (route === 'SSH' ? real.ssh('store1', machine) : real.exporter(machine))
    const ms = (count: number): number => {
      if (count === 1) machine.set({ ...QUIET, ...work })
      return 100
    }
    return await runWith(cluster, plan, [server], { ...real.env, ...knownEnv({}, await startKnownBucket({ ms })) })
  }

  it.for(PLANTED)('names %s, and the verdict stays', async ([, work, sentence]) => {
    const { code, output } = await runOn(work)

    expect(output).toMatch(sentence)
    expect(output.replace(sentence, '')).not.toMatch(ANY_SENTENCE)
    expect(code, output).toBe(0)
  })

  it.for(Object.entries(HEALTHY))('has figures but no sentence for %s', async ([, work]) => {
    const { output, row } = await runOn(work)
    const { disks } = { ...QUIET, ...work }
    const read = sum(disks, ({ readBytes = 0, members }) => (members === undefined ? readBytes : 0))

    expect(output).toContain('CPU / op')
    expect(output).not.toMatch(ANY_SENTENCE)
    // The made-up counters stand still while the test's process waits for a CPU.
    expectNear(Number(row.server_disk_read_bytes_per_second), read, 0.15, 'disk reads')
    expect(row.server_disk_reads_per_byte).toBe('')
  })
})
