/** The figures of the machines for each measured row, and the sentences about them. */

import { describe, expect, it } from 'vitest'
import type { RunSummary } from '../../../src/criteria/mod.ts'
import { MeasuredMachines, type MeasuredRow } from '../../../src/report/machines/rows.ts'
import { shownMachines } from '../../../src/report/machines/shown.ts'
import { overviewOf } from '../../../src/report/mod.ts'
import { timedStagesOf } from '../../../src/report/window/run-times.ts'
import type { DiskSample, MachineSample } from '../../../src/work/machines/sample.ts'
import { summaryOf } from '../../results/runs.ts'
import type { Work } from '../../results/samples.ts'
import { disk, loadOf, type Machines, MIB, mixOf, PREPARE, planWith, rowsOf, SPEED, second } from './made-up.ts'

interface Sketch {
  readonly yaml?: string
  readonly works?: readonly Work[]
  readonly clients?: Machines
}

/** By default, the run has one stage of gets, from second 1.25 to 11.25. */
function summaryIn({ yaml = planWith(['name: get']), works = [PREPARE, loadOf('get')] }: Sketch): RunSummary {
  return summaryOf(yaml, works)
}

function measure(servers: Machines, sketch: Sketch = {}): MeasuredRow[] {
  const { clients = {} } = sketch
  const summary = summaryIn(sketch)
  const machines = new MeasuredMachines(summary, timedStagesOf(summary, []))
  for (const row of rowsOf(servers)) machines.add('servers', row)
  for (const row of rowsOf(clients)) machines.add('clients', row)
  return machines.rows(Object.keys(servers))
}

const serversIn = (servers: Machines, sketch?: Sketch) => measure(servers, sketch)[0]?.figures.servers

/** The findings that the terminal shows, and the sentences below the table. */
function said(servers: Machines, sketch: Sketch = {}): string[] {
  const machines = shownMachines(measure(servers, sketch))
  const { findings } = overviewOf(summaryIn(sketch), false, machines)
  return [...findings.filter(({ isKnown }) => isKnown).map(({ text }) => text), ...(machines?.sentences ?? [])]
}

const near = (value: number): number => expect.closeTo(value, 5)

describe('the figures of a row', () => {
  it('has the shares of the busiest machine, and the totals of all servers', () => {
    const [row] = measure(
      {
        s1: second({ cpu: 0.5, sent: 0.1 * SPEED, disks: [disk('sda', { reads: 20, writes: 100, ms: 2 })] }),
        s2: second({ cpu: 0.25, sent: 0.4 * SPEED, disks: [disk('sdb', { reads: 30, writes: 200, ms: 3 })] }),
      },
      {
        clients: { c1: second({ cpu: 0.1 }), c2: { ...second({ cpu: 0.3 }), nfs: { requests: 50, roundTripMs: 100 } } },
      },
    )

    expect(row).toMatchObject({ name: 'get', mibPerSecond: 100 })
    expect(row?.figures.clients).toMatchObject({ cpu: { value: near(0.3), machine: 'c2' }, nfsRoundTripUs: 2000 })
    expect(row?.figures.servers).toMatchObject({
      cpu: { value: 0.5, machine: 's1' },
      link: { value: near(0.4), machine: 's2', device: 'eth0' },
      slowestDisk: { value: near(3000), machine: 's2', device: 'sdb' },
      diskWrittenBytesPerSecond: near(300 * MIB),
      diskReadsPerByte: near(0.5),
      diskWritesPerByte: null,
      cpuUsPerOp: near(60_000),
      missing: [],
    })
  })

  const replicas = { s1: second({ disks: [disk('sda', { reads: 70, writes: 90 })] }) }

  it.each([
    ['a mix', { get: 70, put: 30 }, near(1), near(3)],
    ['only gets', { get: 70 }, near(1), null],
    ['only puts', { put: 30 }, null, near(3)],
    ['a load whose copies move data that nobody counts', { get: 60, put: 20, copy: 10 }, null, null],
  ])("compares the disks' reads with the load's reads, and writes with writes: %s", (_, rates, reads, writes) => {
    expect(serversIn(replicas, { works: [PREPARE, mixOf(rates)] })).toMatchObject({
      diskReadsPerByte: reads,
      diskWritesPerByte: writes,
    })
  })

  it("doesn't take a neighbour's writes for reads that a cache has answered", () => {
    const workload = "workload: [{ op: get, path: 'data/*' }, { neighbour: true, op: put, path: b/, size: 1MiB }]"
    const sketch = { yaml: planWith([`name: get, ${workload}`]), works: [PREPARE, mixOf({ get: 10, put: 300 })] }
    const [row] = measure({ s1: second({ disks: [disk('sda', { reads: 10, writes: 900 })] }) }, sketch)

    expect(row?.name).toContain('beside put')
    expect(row?.figures.servers).toMatchObject({ diskReadsPerByte: near(1), diskWritesPerByte: near(3) })
  })

  it('contains neither the warm-up nor the stages around it', () => {
    const busy = second({ cpu: 1, disks: [disk('sda', { reads: 5000, writes: 5000, ms: 50 })] })
    const quiet = second({ disks: [disk('sda', { reads: 100 })] })
    // The measured time is from 4.25 to 14.25, and the next stage begins at 14.5.
    const [row] = measure(
      { s1: (end) => (end <= 5 || end >= 15 ? busy : quiet) },
      { yaml: planWith(['name: get', 'name: next']), works: [PREPARE, loadOf('get', 10, 3), loadOf('get')] },
    )

    expect(row?.figures.servers).toMatchObject({
      cpu: { value: 0.25 },
      diskReadsPerByte: near(1),
      diskWrittenBytesPerSecond: 0,
      slowestDisk: { value: near(200) },
    })
  })

  it('joins the repeats of a row, and keeps the steps apart', () => {
    const yaml = planWith(['name: get, steps: { concurrency: [1, 8] }, repeat: 2'])
    const rows = measure(
      { s1: (end) => second({ cpu: end <= 11 ? 0.1 : end <= 22 ? 0.3 : 0.6 }) },
      { yaml, works: [PREPARE, ...Array(4).fill(loadOf('get'))] },
    )

    expect(rows.map(({ sequences }) => sequences.join())).toEqual(['2,3', '4,5'])
    expect(rows.map(({ figures }) => figures.servers?.cpu?.value)).toEqual([near(0.2), near(0.6)])
  })

  it('takes a gap for unknown, and not for zero', () => {
    const servers = { s1: second(), s2: (end: number) => (end >= 4 && end <= 6 ? null : second()) }

    expect(serversIn(servers)).toMatchObject({
      diskReadsPerByte: near(2),
      missing: [{ name: 's2', knownShare: near(0.7) }],
    })
    expect(said(servers)).toEqual([
      's2 is missing for a part of the time. The figures are the means of the time that was read.',
    ])
  })

  it.each([
    ['was never read', () => null, 's2 is missing. '],
    [
      'was read for a short time',
      (end: number) => (end <= 4 ? second() : null),
      's2 is missing for most of the time. ',
    ],
  ])('has no totals if a server %s', (_, s2, start) => {
    const servers = { s1: second({ disks: [] }), s2 }

    expect(serversIn(servers)).toMatchObject({ cpu: { value: 0.25 }, diskReadsPerByte: null, cpuUsPerOp: null })
    expect(said(servers)).toEqual([
      `${start}The servers' totals are unknown, and the other figures only cover what was read.`,
    ])
  })

  it("has no totals of disks if a server doesn't report its own", () => {
    const { disks: _, ...withoutDisks } = second()
    const servers = { s1: second({ disks: [] }), s2: withoutDisks }

    expect(serversIn(servers)).toMatchObject({ diskReadsPerByte: null, cpuUsPerOp: near(40_000) })
    expect(said(servers)).toEqual(["A server didn't report its disks. The totals of the disks are unknown."])
  })

  it('has no figures if it is shorter than a reading', () => {
    const sketch = { works: [PREPARE, loadOf('get', 1)] }

    expect(serversIn({ s1: second() }, sketch)).toMatchObject({ cpu: null, diskReadsPerByte: null, missing: [] })
    expect(said({ s1: second() }, sketch)).toEqual([
      'No reading of a server fits into the measured time. Its figures need a longer time.',
    ])
  })

  it("has nothing for each byte or operation if an agent's work is missing", () => {
    const summary = summaryOf(planWith(['name: get']), [PREPARE, loadOf('get')])
    const lacking = { ...summary, stages: summary.stages.map((stage) => ({ ...stage, missing: ['b'] })) }
    const machines = new MeasuredMachines(lacking, timedStagesOf(lacking, []))
    for (const row of rowsOf({ s1: second() })) machines.add('servers', row)

    expect(machines.rows(['s1'])[0]).toMatchObject({
      figures: { servers: { diskReadBytesPerSecond: near(100 * MIB), diskReadsPerByte: null, cpuUsPerOp: null } },
      evidence: { delivery: null },
    })
  })

  it("doesn't take an idle link for the fullest while another server's is unknown", () => {
    const { links: _, ...withoutLinks } = second()
    for (const s2 of [withoutLinks, second({ speed: null })]) {
      expect(serversIn({ s1: second(), s2 })?.link).toBeNull()
      expect(serversIn({ s1: second({ sent: SPEED }), s2 })?.link).toMatchObject({ machine: 's1' })
    }
  })

  it("doesn't call the idle disk of a gateway the slowest", () => {
    const servers = { gateway: second({ disks: [disk('sda', { writes: 1, ms: 30 })] }), s1: second() }
    expect(serversIn(servers)?.slowestDisk).toMatchObject({ machine: 's1', device: 'nvme0n1' })
  })
})

/** A server with twelve disks that have equal work. `others` replace the first ones. */
function twelve(...others: readonly DiskSample[]): MachineSample {
  const names = [...'abcdefghijkl'].slice(others.length).map((letter) => `sd${letter}`)
  return second({ disks: [...others, ...names.map((name) => disk(name, { reads: 100 }))] })
}

const slow = (name: string, more = {}): DiskSample => disk(name, { reads: 100, ms: 9, ...more })
const nvme = [0, 1, 2, 3].map((at) => disk(`nvme${at}n1`, { reads: 100 }))

/** A server that is idle before the run. */
const underLoad = (sample: MachineSample) => (end: number) => (end <= 0 ? second() : sample)
const NO_MORE = " More depth or more clients won't help."

describe('the sentences', () => {
  it.each<[string, Machines, string]>([
    [
      'a full link',
      { s1: second(), s2: underLoad(second({ sent: 0.097 * SPEED, speed: SPEED / 10 })) },
      `Limit: the link of s2 (eth0 sent 97 % of 1 Gb/s).${NO_MORE}`,
    ],
    [
      'full CPUs',
      { s1: underLoad(second({ cpu: 0.96 })), s2: underLoad(second({ cpu: 0.99 })) },
      `Limit: the CPU of s2 (99 % of 8 cores; likewise s1).${NO_MORE}`,
    ],
    [
      'one full core',
      { s1: underLoad(second({ cpu: 0.3, core: 1 })) },
      `Limit: one core of s1 (100 % busy, while its other cores had room).${NO_MORE}`,
    ],
    [
      'one slow disk of twelve',
      { s1: twelve(slow('sda')) },
      `Limit: disk sda of s1 (9.00 ms for an operation, similar disks 200 µs). Check that disk.`,
    ],
    [
      'the slow disk of one of four servers',
      Object.fromEntries([0.2, 9, 0.2, 0.2].map((ms, at) => [`s${at}`, second({ disks: [slow('vdb', { ms })] })])),
      `Limit: disk vdb of s1 (9.00 ms for an operation, similar disks 200 µs). Check that disk.`,
    ],
    [
      'reads that no disk delivered',
      { s1: second({ disks: [disk('sda', { reads: 3 })] }) },
      "These servers' disks read 3 % of the data, so caches or other servers delivered the rest. To measure the disks, use more data.",
    ],
  ])('name %s', (_, servers, sentence) => {
    expect(said(servers)).toEqual([sentence])
  })

  it.each<[string, Machines]>([
    ['a busy link with room', { s1: underLoad(second({ sent: 0.08 * SPEED, speed: SPEED / 10 })) }],
    ['a link that is full with far more than the data of the load', { s1: underLoad(second({ sent: SPEED })) }],
    ['a core that was full before the run too', { s1: second({ cpu: 0.3, core: 1 }) }],
    ['a link whose speed is unknown', { s1: underLoad(second({ speed: null })) }],
    ['a virtual link that carries more than its speed', { s1: underLoad(second({ speed: 90 * MIB })) }],
    [
      'a link that is full for a moment',
      { s1: (end) => second({ sent: end === 5 ? 100 * MIB : 0, speed: 100 * MIB }) },
    ],
    ['a busy CPU with room, whose busiest core is full', { s1: underLoad(second({ cpu: 0.8, core: 1 })) }],
    ['a few hard disks beside SSDs', { s1: twelve(slow('sda'), slow('sdb', { ms: 7 })) }],
    ['one hard disk beside the SSDs of each server', { s1: twelve(slow('sda')), s2: twelve(slow('sda')) }],
    ['a hard disk beside NVMe disks', { s1: second({ disks: [slow('sda'), ...nvme] }) }],
    ['a disk with much more work than the others', { s1: twelve(slow('sda', { reads: 400 })) }],
    ['a disk with larger requests', { s1: twelve(slow('sda', { bytes: 8 * MIB })) }],
    ['a disk that writes while the others read', { s1: twelve(slow('sda', { reads: 0, writes: 100 })) }],
    ['a system disk that is slow and almost idle', { s1: twelve(slow('sda', { reads: 4, ms: 40 })) }],
    ['one of two disks', { s1: second({ disks: [slow('sda'), disk('sdb', { reads: 100 })] }) }],
    ['disks that deliver most of the reads', { s1: second({ disks: [disk('sda', { reads: 70 })] }) }],
    [
      'disks that read all the data at the very start',
      { s1: (end) => second({ disks: [disk('sda', { reads: end === 2 ? 1000 : 0 })] }) },
    ],
  ])('are silent about %s', (_, servers) => {
    expect(said(servers)).toEqual([])
  })

  const idleDisks = { s1: second({ disks: [disk('sda')] }) }

  it.each(['compress_factor: 4', 'dedup_factor: 4', 'fill: zero'])('blame no cache for data with %s', (data) => {
    expect(said(idleDisks, { yaml: planWith(['name: get'], data) })).toEqual([])
  })

  it("say that data which Paceline didn't write may compress", () => {
    const yaml =
      "target: s3://bench/\nworkload: [{ op: get, path: 'old/*' }]\nstages: [{ name: get, type: execute, duration: 10s }]"
    expect(said(idleDisks, { yaml, works: [loadOf('get')] })).toEqual([
      expect.stringMatching(/delivered the rest, unless the data compresses or deduplicates\. /),
    ])
  })

  it('blame no cache while a server has a gap', () => {
    const servers = { ...idleDisks, s2: (end: number) => (end === 5 || end === 6 ? null : idleDisks.s1) }
    expect(said(servers)).toEqual([expect.stringMatching(/^s2 is missing/)])
  })

  it('explain why a client on loopback has traffic that the servers lack', () => {
    const clients = { c1: { ...second(), links: [{ name: 'lo', receivedBytes: 100 * MIB, sentBytes: 100 * MIB }] } }

    expect(said({ s1: second({ sent: 0 }) }, { clients })).toEqual([expect.stringContaining('used loopback')])
    expect(said({}, { clients })).toEqual([])
    expect(said({ s1: second() }, { clients: { c1: second() } })).toEqual([])
  })

  it('name the rows that they are about', () => {
    const sketch = { yaml: planWith(['name: cold', 'name: warm']), works: [PREPARE, loadOf('get'), loadOf('get')] }
    const s1 = (end: number) => (end <= 11 ? second() : second({ cpu: 1, disks: [disk('sda')] }))

    expect(said({ s1 }, sketch)).toEqual([
      `Limit of warm: the CPU of s1 (100 % of 8 cores).${NO_MORE}`,
      expect.stringMatching(/^In warm, these servers' disks read 0 % of the data, so caches/),
    ])
  })
})
