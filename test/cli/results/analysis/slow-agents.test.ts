/** Slow hosts, and the description of a disk. */

import { describe, expect, it } from 'vitest'
import { medianRate, slowAgentsIn } from '../../../../src/cli/results/analysis/slow-agents.ts'
import { describeStorage } from '../../../../src/cli/results/mod.ts'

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

describe('slow hosts', () => {
  it('are those 20 % or more below the median', () => {
    expect(medianRate(stageOf([100, 80, 110]))).toBe(100)
    expect(medianRate(stageOf([100, 80, 110, 120]))).toBe(105)
    expect(medianRate(stageOf([100]))).toBeNull()
    expect(slowAgentsIn(stageOf([100, 80, 110]))).toEqual([{ name: 'agent-2', percent: 20 }])
    expect(slowAgentsIn(stageOf([100, 81, 110]))).toEqual([])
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

it('a disk is not said to be on the file system of /dev', () => {
  const storage = { agents: ['a'], uri: 'direct:///mnt/x/', mountPoint: '/mnt', createdBy: null }
  expect(describeStorage({ ...storage, fileSystem: 'xfs', device: '/dev/sdb' })).toBe('/dev/sdb (xfs, mounted at /mnt)')
  const devices = describeStorage({ ...storage, fileSystem: 'devtmpfs', device: 'devtmpfs', mountPoint: '/dev' })
  expect(devices).toContain('disks there are used directly')
})
