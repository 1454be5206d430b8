/** Sentences whose cause is planted in made-up figures, each beside a look-alike. */

import { describe, expect, it } from 'vitest'
import { cpuLimits, engineLimits } from '../../src/io/engine/meters/warnings.ts'
import { MissingMounts } from '../../src/io/engine/targets/missing-mounts.ts'
import { watchJob } from '../../src/io/kinds/fio/watch-job.ts'
import { findingsInJson, overviewOf, renderTable } from '../../src/report/mod.ts'
import { readJobFile } from '../../src/work/kinds/fio/job-file.ts'
import { type AgentCause, causeOf, diagnosedWith } from '../../src/work/results/causes.ts'
import { plainResult } from '../../src/work/results/result.ts'
import type { StageResult } from '../../src/work/types.ts'
import { execute, op } from '../io/works.ts'
import { diagnose, HEALTHY, type World } from '../results/diagnosis/model.ts'
import { gets, planOf, summaryOf } from '../results/runs.ts'
import { statsOf, type Work } from '../results/samples.ts'

const ROOM = { cpus: 4, hostCpus: 4, busy: 0.3, quota: null, throttled: 0 }
const PLAIN = { ...plainResult({ startedAt: 0, endedAt: 2000 }), room: ROOM }
const codesOf = (causes: readonly AgentCause[] = []): string[] => causes.map(({ code }) => code)

describe.each([
  causeOf('WAITED_FOR_LANES', { percent: 40, ms: 300 }),
  causeOf('RATE_LAGGED', { reached: 40, planned: 100, lagMs: 900 }),
  causeOf('BYTE_RATE_LAGGED', { moved: 40, wanted: 100, unit: 'MiB/s', lagMs: 900 }),
])('$code', (queued) => {
  function toldWith(...causes: readonly AgentCause[]): string {
    const measuring = { ...PLAIN.measuring, lanes: 2, busyShare: 1, latencyFrom: 'intended_start' } as const
    const room = causes.some(({ code }) => code === 'CPU_THROTTLED') ? { ...ROOM, throttled: 0.8 } : ROOM
    const summary = summaryOf(planOf('type: execute'), [gets(40, 1, { room, measuring, ...diagnosedWith(causes) })])
    return JSON.stringify([summary, overviewOf(summary)])
  }

  it('advises more lanes, once', () => {
    expect(toldWith(queued).match(/Raise concurrency/g)).toHaveLength(1)
  })

  it.each([
    causeOf('CPU_SATURATED', {}),
    causeOf('CPU_THROTTLED', { percent: 80 }),
    causeOf('THREAD_BUSY', { percent: 99 }),
    causeOf('LANE_THREAD_BUSY', { percent: 99 }),
    causeOf('STALLED', { seconds: 2 }),
    causeOf('NO_MORE_THREADS', { count: 9 }),
    causeOf('FEWER_LANES', { wanted: 64, possible: 8 }),
    causeOf('RETRIED_WHEN_BUSY', { count: 9, busy: 9 }),
  ])('only gives its figures beside $code', (other) => {
    const told = toldWith(queued, other)
    expect(told).toContain(queued.code)
    expect(told).not.toMatch(/Raise concurrency|or the storage/)
  })
})

it.each<[string, number | undefined, Partial<typeof ROOM> | { quota: number }, string]>([
  ['free CPUs', 2, { cpus: 8 }, 'Raise threads in the plan'],
  ['a thread on each CPU', 4, {}, 'Use more agents'],
  ['a thread for each CPU of a quota', 2, { quota: 2 }, 'Use more agents'],
  ['files', undefined, {}, 'Use more jobs or agents'],
])('a busy thread only gets more threads if they can help: %s', (_, requestThreads, room, advice) => {
  const measuring = { ...PLAIN.measuring, lanes: 16, ...(requestThreads && { requestThreads }) }
  const result = { room: { ...ROOM, ...room }, measuring, ...diagnosedWith([causeOf('THREAD_BUSY', { percent: 99 })]) }
  expect(renderTable(summaryOf(planOf('type: execute'), [gets(200, 1, result)]))).toContain(`the client. ${advice}.`)
})

describe('a flat peak', () => {
  /** 117 MB/s in both steps. */
  function limitWith(speedMbps: number): string | undefined {
    const counters = { receivedBytes: 1.22e9, sentBytes: 1e6, receivedPackets: null, sentPackets: null }
    const network = {
      interface: 'eth1',
      id: 'one',
      speedMbps,
      retransmitted: 0,
      outOfOrder: 0,
      dropped: 0,
      ...counters,
    }
    const works = [16, 64].map((lanes): Work => {
      const stats = [{ ...statsOf('get', Array(1000).fill(lanes * 1e7)), bytes: 1.175e9 }]
      const result = { stats, room: ROOM, network, measuring: { ...PLAIN.measuring, lanes } } as Partial<StageResult>
      return { seconds: 10, result }
    })
    const summary = summaryOf(planOf('type: execute, steps: { concurrency: [16, 64] }, answer: peak'), works)
    return summary.answers[0]?.points.find(({ isChosen }) => isChosen)?.limitedBy
  }

  it("is the storage's limit only if the agent's link has room", () => {
    expect([limitWith(10_000), limitWith(1000)]).toEqual(['storage', 'client'])
  })
})

describe('full CPUs of a client', () => {
  function limitsWith(process: number | null, hosts = ['h'], causes: readonly AgentCause[] = []) {
    const latencyFrom = causes.length > 0 ? 'intended_start' : 'start'
    const measuring = { ...PLAIN.measuring, lanes: 2, busyShare: 1, latencyFrom } as const
    const work = gets(2000, 10, {
      room: { ...ROOM, busy: 1 },
      cpu: { host: 1, process },
      measuring,
      ...diagnosedWith(causes),
    })
    const agents = hosts.map((_, at) => `a${at}`)
    const summary = summaryOf(planOf('type: execute'), [{ ...work, seconds: 10 }], { agents })
    const machines = summary.machines.map((one, at) => ({ ...one, host: hosts[at] ?? '' }))
    return findingsInJson({ ...summary, machines }, []).flatMap(({ limits }) => limits)
  }
  const NAMED = [{ code: 'client_cpu' }]
  const UNKNOWN = [{ code: 'unknown', next: 'idle_clients' }]

  it('are the limit of a load that used them, and not of a light one', () => {
    expect(limitsWith(0.9)).toMatchObject(NAMED)
    expect(limitsWith(null)).toMatchObject(NAMED)
    expect(limitsWith(0.03)).toMatchObject(UNKNOWN)
  })

  it('count the agents of one host together', () => {
    expect(limitsWith(0.15, ['h', 'h'])).toMatchObject(NAMED)
    expect(limitsWith(0.15, ['h', 'i'])).toMatchObject(UNKNOWN)
  })

  it("don't let the storage take the blame for a missed rate", () => {
    const lagged = causeOf('RATE_LAGGED', { reached: 200, planned: 500, lagMs: 900 })
    expect(limitsWith(0.03, ['h'], [lagged])).toMatchObject(UNKNOWN)
  })
})

it('saturated CPUs are put down to the page cache only if the disks delivered little', () => {
  const codesAt = (read: number): string[] => {
    const traffic = { devices: [{ id: 'disk', read, written: 0 }], ownRead: read }
    const stats = [{ ...statsOf('get', [1000]), bytes: 1e9 }]
    return codesOf(cpuLimits({ ...PLAIN, stats, traffic, room: { ...ROOM, busy: 1 } }))
  }
  expect([codesAt(1e6), codesAt(1e9)]).toEqual([['CPU_SATURATED_BY_CACHE'], ['CPU_SATURATED']])
})

it('a lane with few operations is starved, unless the plan gives it other work', () => {
  const measuring = { ...PLAIN.measuring, lanes: 2, busyShare: 1, laneOpsMin: 10 }
  const result = { ...PLAIN, measuring, stats: [statsOf('get', Array(2000).fill(1000))] }
  const codesWith = (concurrency: number | null): string[] => {
    const work = execute([op('get', 'null://x/a'), op('get', 'null://x/b', { concurrency })])
    return codesOf(engineLimits(work, result, 2))
  }
  expect([codesWith(null), codesWith(1)]).toEqual([['LANES_STARVED'], []])
})

it('idle lanes are told as a limit of the client, unless the client reached its fixed rate', () => {
  const shown = (room: StageResult['room']): string => {
    const idle = { room, ...diagnosedWith([causeOf('LANES_IDLE', { percent: 40 })]) } as Partial<StageResult>
    return renderTable(summaryOf(planOf('type: execute'), [gets(10, 1, idle)]))
  }
  expect(shown(ROOM)).toContain("The client's lanes spent only 40 %")
  expect(shown({ ...ROOM, waitedMs: 1 })).not.toContain('lanes spent only')
})

it('a busy thread of fio is the limit, unless it only polls', () => {
  const codesWith = (options: string): string[] => {
    const sections = readJobFile(`[a]\nioengine=io_uring\niodepth=32\n${options}`).map((one) => ({ ...one, files: [] }))
    const job = { text: '', sections, env: {}, folder: '/' } as unknown as Parameters<typeof watchJob>[0]
    const fioJson = JSON.stringify({ jobs: [{ jobname: 'a', usr_cpu: 20, sys_cpu: 79 }] })
    return codesOf(watchJob(job, false, new MissingMounts()).soFar({ ...PLAIN, fioJson }).diagnostics)
  }
  expect([codesWith(''), codesWith('hipri')]).toEqual([['FIO_THREAD_BUSY'], []])
})

describe('a diagnosis', () => {
  const slow = { most: HEALTHY / 10 }
  const link = { odd: { h2: slow } }
  const cpu = { odd: { h2: { ...slow, busy: 1 } } }
  const quota = { odd: { h2: { ...slow, throttled: 0.9 } } }
  const endpoint = { slow: { gw3: 10 } }
  const path = { odd: { h1: { times: 10, through: 'gw3' } } }
  const shared = { most: HEALTHY }
  const fullLinks = { all: { most: 112, speedMbps: 1000 } }
  const here = { ...shared, isOneMachine: true }
  const fullHere = { ...here, all: { busy: 1 } }
  const manySlow = Object.fromEntries(Array.from({ length: 16 }, (_, at) => [`h${at + 1}`, { ...slow, only: 'small' }]))

  const told = (world: World): string => JSON.stringify(diagnose({ noise: 0.01, ...world }, 1))

  it.each<[words: string, planted: World, lookAlike: World]>([
    ['the CPU quota of', quota, cpu],
    ['the CPUs of', cpu, { ...link, all: { busy: 1 } }],
    ['is full with', fullLinks, { all: { most: 112, speedMbps: 10_000 } }],
    ['Check its cable', { odd: { h2: { times: 3.5, loss: 0.05 } } }, { odd: { h2: { loss: 0.05 } } }],
    ['although it has CPU time to spare', link, { odd: { h2: { ...slow, busy: null } } }],
    ['times as slow as the other endpoints', endpoint, path],
    ['its other endpoints are fine', path, endpoint],
    ['the load of its servers, disks and uplinks', shared, { ...shared, all: { busy: 1 } }],
    ['share the link of one machine', here, fullHere],
    ['may have been short of CPU time', fullHere, here],
    ['Add hosts or raise --concurrency', {}, fullLinks],
    ['may be close to its limit', { most: 2.2 * HEALTHY }, { most: 2.2 * HEALTHY, all: { busy: 1 } }],
    ['with three or more --hosts', { hosts: 1 }, { hosts: 1, ...fullLinks }],
    ['with three or more hosts', { ...endpoint, isOneMachine: true, all: { busy: 1 } }, endpoint],
    ['with a third host', { ...link, hosts: 2 }, { ...quota, hosts: 2 }],
    ['with one agent on each host', { ...link, isOneMachine: true }, link],
    ['more of the faster hosts', { hosts: 5, odd: { h3: { times: 0.1 } } }, { hosts: 5, ...link }],
    ['these and a few healthy hosts', { hosts: 40, odd: manySlow }, { hosts: 40, ...link }],
  ])('says "%s" for its cause, and not for a look-alike', (words, planted, lookAlike) => {
    expect(told(planted)).toContain(words)
    expect(told(lookAlike)).not.toContain(words)
  })

  it("doesn't say that a storage has room if the hosts just fill it", () => {
    expect(told({ most: 2.5 * HEALTHY })).toMatch(/"clients"/)
    expect(told({ most: 2.5 * HEALTHY })).not.toContain('has room')
  })
})
