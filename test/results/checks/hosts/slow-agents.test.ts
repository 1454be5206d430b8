/** Slow hosts, and the description of a disk. */

import { describe, expect, it } from 'vitest'
import { NO_OUTLINE } from '../../../../src/criteria/mod.ts'
import { hostCausesIn } from '../../../../src/results/checks/hosts/causes.ts'
import * as rates from '../../../../src/results/checks/hosts/rates.ts'
import { describeStorage } from '../../../../src/results/mod.ts'

const figures = { count: 1, bytes: 0, errors: 0, mibPerSecond: 0, meanUs: 0, minUs: 0, p50Us: 0, p90Us: 0 }
const rest = { p95Us: 0, p99Us: 0, p999Us: 0, maxUs: 0 }
const stageOf = (rates: readonly number[]) => {
  const names = rates.map((_, at) => `agent-${at + 1}`)
  const ops = rates.map((rate) => [{ op: 'get', opsPerSecond: rate, ...figures, ...rest }])
  const cpu = { host: null, process: null }
  const common = {
    status: 'ok' as const,
    reason: '',
    late: false,
    partial: false,
    startedAt: 0,
    endedAt: 0,
    offsetMs: 0,
  }
  const more = { seconds: 1, waitedMs: null, warnings: [], errors: [], exitCode: null, cpu, limits: [] }
  return {
    seconds: 1,
    counted: names,
    agents: names.map((name, at) => ({ name, ...common, ...more, ops: ops[at] ?? [] })),
  }
}

function namedBy(wanted: string, stage: object) {
  const stages = [{ sequence: 1, skipped: '', actions: [], failures: [], ...stage }] as never
  const causes = hostCausesIn({ outline: NO_OUTLINE, stages }).get(1) ?? []
  return causes.filter(({ code }) => code === wanted).map(({ agents, values }) => ({ name: agents[0], ...values }))
}
const slowAgentsIn = (stage: object) => namedBy('SLOW_AGENT', stage)
const lateAgentsIn = (stage: object) => namedBy('SLOW_AGENT_LATENCY', stage)
const medianRate = (stage: object) => rates.medianRate(stage as never)

describe('slow hosts', () => {
  it('are those 20 % or more below the median', () => {
    expect(medianRate(stageOf([100, 80, 110]))).toBe(100)
    expect(medianRate(stageOf([100, 80, 110, 120]))).toBe(105)
    expect(medianRate(stageOf([100]))).toBeNull()
    expect(slowAgentsIn(stageOf([100, 80, 110]))).toEqual([{ name: 'agent-2', percent: 20 }])
    expect(slowAgentsIn(stageOf([100, 81, 110]))).toEqual([])
  })

  it.each([
    [
      [100, 100, 60, 60, 60],
      [40, 40, 40],
    ],
    [
      [100, 30, 30],
      [70, 70],
    ],
    [[100, 50, 50], []],
    [[100, 30, 30, 30, 30], []],
  ])('may be the majority, unless one host may be lucky: %j', (all, percents) => {
    expect(slowAgentsIn(stageOf(all))).toMatchObject(percents.map((percent) => ({ percent, isMajority: 1 })))
  })

  it('follow the same rules while a stage runs', () => {
    const agents = Array.from({ length: 12 }, (_, at) => ({
      name: `h${at}`,
      state: 'working',
      progress: { opsPerSecond: at < 3 ? 1000 : 200 },
    }))

    expect(rates.slowAgentsNow(agents)).toHaveLength(9)
    expect(rates.slowAgentsNow(agents, { otherWork: [['h0', 'h1', 'h2']] })).toEqual([])
  })

  it('are not looked for in a stage of some milliseconds', () => {
    expect(slowAgentsIn({ ...stageOf([100, 50, 110]), seconds: 0.02 })).toEqual([])
  })

  it('are not those with fewer lanes', () => {
    const stage = stageOf([100, 25, 110])
    const agents = stage.agents.map((agent, at) => ({ ...agent, lanes: at === 1 ? 1 : 4 }))
    expect(slowAgentsIn({ ...stage, agents })).toEqual([])
  })

  it('are not those for which a fixed rate planned fewer operations', () => {
    const stage = stageOf([13, 3, 16])
    const paced = stage.agents.map((agent) => ({ ...agent, latencyFrom: 'intended_start' as const }))
    expect(slowAgentsIn({ ...stage, agents: paced })).toEqual([])
  })
})

describe('slow hosts by latency', () => {
  type Times = readonly [p50Us: number, p90Us: number, p99Us: number, meanUs: number]
  const lateOf = (count: number, seconds: number, ...all: readonly Times[]) => {
    const stage = stageOf(all.map(() => 100))
    const agents = stage.agents.map((agent, at) => {
      const [p50Us = 0, p90Us = 0, p99Us = 0, meanUs = 0] = all[at] ?? []
      return { ...agent, ops: agent.ops.map((one) => ({ ...one, count, p50Us, p90Us, p99Us, meanUs })) }
    })
    return lateAgentsIn({ ...stage, seconds, agents })
  }
  const usual: Times = [2000, 3000, 5000, 2200]

  it('are found among two or more agents', () => {
    const late = { name: 'agent-2', op: 'get', metric: 'p50', ms: 6, usualMs: 2 }
    expect(lateOf(100, 1, usual, [6000, 9000, 12_000, 6500])).toEqual([late])
    expect(lateOf(100, 1, usual, [6000, 9000, 12_000, 6500], usual)).toEqual([late])
  })

  it('are found by their tail in a stage that is long enough', () => {
    const tail: Times = [2000, 3000, 200_000, 6000]
    expect(lateOf(1000, 10, usual, usual, tail)).toMatchObject([{ name: 'agent-3', metric: 'p99', ms: 200 }])
    expect(lateOf(1000, 1, usual, usual, tail)).toEqual([])
  })

  it.each<readonly [string, number, Times, Times]>([
    ['a few microseconds', 10_000, [20, 30, 50, 22], [90, 120, 200, 95]],
    ['a few operations', 10, usual, [6000, 9000, 12_000, 6500]],
    ['latencies that vary widely', 30, [2000, 14_000, 60_000, 6000], [4000, 28_000, 90_000, 12_000]],
    ['a median between hits and misses of a cache', 10_000, [20, 5000, 6000, 2450], [4000, 5000, 6000, 2550]],
  ])('are not found because of %s', (_, count, others, own) => {
    expect(lateOf(count, 10, others, own, others)).toEqual([])
  })
})

it('a disk is not said to be on the file system of /dev', () => {
  const storage = { agents: ['a'], uri: 'direct:///mnt/x/', mountPoint: '/mnt', createdBy: null }
  expect(describeStorage({ ...storage, fileSystem: 'xfs', device: '/dev/sdb' })).toBe('/dev/sdb (xfs, mounted at /mnt)')
  const devices = describeStorage({ ...storage, fileSystem: 'devtmpfs', device: 'devtmpfs', mountPoint: '/dev' })
  expect(devices).toContain('disks there are used directly')
})
