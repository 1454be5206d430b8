/** Warnings, slow hosts and the description of a test, as reports show them. */

import { describe, expect, it } from 'vitest'
import { parsePlan } from '../../src/cli/plan/mod.ts'
import { renderTable } from '../../src/cli/report/table.ts'
import { testedOf } from '../../src/cli/report/tested.ts'
import { isMixed, threadsNote } from '../../src/cli/report/threads.ts'
import { describeStorage } from '../../src/cli/results/mod.ts'
import { medianRate, slowAgentsIn } from '../../src/cli/results/slow-agents.ts'
import { cleanRun } from './made-up-reports.ts'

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
  return { counted: names, agents: names.map((name, at) => ({ name, ...common, ...more, ops: ops[at] ?? [] })) }
}

describe('slow hosts', () => {
  it('are those 20 % or more below the median', () => {
    expect(medianRate(stageOf([100, 80, 110]))).toBe(100)
    expect(medianRate(stageOf([100, 80, 110, 120]))).toBe(105)
    expect(medianRate(stageOf([100]))).toBeNull()
    expect(slowAgentsIn(stageOf([100, 80, 110]))).toEqual([{ name: 'agent-2', percent: 20 }])
    expect(slowAgentsIn(stageOf([100, 81, 110]))).toEqual([])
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

it('a note says in which stages lanes shared threads', () => {
  const stage = (sequence: number, threads?: 'own' | 'shared') => {
    const [agent] = stageOf([100]).agents
    if (agent === undefined) throw new Error('No agent')
    return { sequence, name: `s${sequence}`, agents: [threads === undefined ? agent : { ...agent, threads }] }
  }
  expect(threadsNote([stage(1, 'own'), stage(2, 'own')])).toBe('Each lane had its own thread.')
  expect(threadsNote([stage(1, 'shared')])).toBe('Lanes shared threads.')
  expect(threadsNote([stage(1)])).toBe('')
  const mixed = [stage(1, 'own'), stage(2, 'shared'), stage(3, 'shared')]
  expect(threadsNote(mixed)).toBe('Each lane had its own thread in 1 (s1); lanes shared threads in 2 (s2), 3 (s3).')
  expect([mixed, mixed.slice(1)].map(isMixed)).toEqual([true, false])
})

describe('what was tested', () => {
  const plan = `
target: file:///mnt/bench/
concurrency: 4
prepare: { ensure_objects: [{ base_uri: file:///mnt/bench/data/, count: 600, size: 64KiB }] }
distributed:
  stages:
    - { name: prepare, order: 1, type: prepare }
    - { name: read, order: 2, type: execute, duration: 5s, workload: [{ op: get, path: 'data/*' }] }
    - { name: mixed, order: 3, type: execute, duration: 2m, workload: [{ op: put, path: 'new/', size: 16KiB }] }
`
  it('is one line: target, objects, hosts and lanes, stages', () => {
    const tested = testedOf(parsePlan(plan, 'plan'), {
      agents: ['a', 'b', 'c'],
      hosts: 3,
      storage: [{ fileSystem: 'xfs' }],
    })
    expect(tested).toEqual(['file:///mnt/bench/ on xfs', '600 × 64 KiB', '3 hosts × 4 lanes', 'read 5 s, mixed 2m 00s'])
    const local = testedOf(parsePlan(plan, 'plan'), { agents: ['a', 'b', 'c'], hosts: 1, storage: [] })
    expect(local[2]).toBe('3 agents × 4 lanes on 1 host')
  })

  it.each(['300 KiB', '10 MiB', '1.5 MiB', '100 B'])('writes %s with all its digits', (size) => {
    const yaml = `target: null://\nprepare: { ensure_objects: [{ count: 1, size: ${size} }] }`
    expect(testedOf(parsePlan(yaml), { agents: ['a'], hosts: 1, storage: [] })).toContain(`1 × ${size}`)
  })

  it('names what the sections of a fio job do', () => {
    const job = '[global]\nbs=8k\n[a]\nrw=randread\niodepth=${DEPTH}\n[b]\nstonewall\nrw=write\nbs=1m'
    const stages = `[{ order: 1, type: fio, env: { DEPTH: 16 }, job: ${JSON.stringify(job)} }]`
    const tested = testedOf(parsePlan(`distributed: { stages: ${stages} }`), { agents: ['a'], hosts: 1, storage: [] })
    expect(tested).toEqual(['fio randread 8k, iodepth 16, fio write 1m', '1 host'])
  })
})

it('the table lists the sections of a fio job if there are several', async () => {
  const { summary } = await cleanRun()
  const tableOf = (...names: readonly string[]) =>
    renderTable({
      ...summary,
      stages: summary.stages.map((stage) => ({
        ...stage,
        jobs: names.map((name) => ({ name, seconds: 1, ops: stage.ops })),
      })),
    })
  expect(tableOf('data', 'log')).toMatch(/^ +log: get +\d/m)
  expect(tableOf('data')).toBe(renderTable(summary))
})

it('the table has one line for each stage, and fits the terminal', async () => {
  const { summary } = await cleanRun()
  const [stage] = summary.stages.filter(({ ops }) => ops.length === 1)
  if (stage === undefined) throw new Error('no stage with one operation')
  const stages = Array.from({ length: 40 }, (_, at) => ({ ...stage, sequence: at + 1, diagnostics: [] }))
  const many = { ...summary, stages, storage: [] }
  expect(renderTable(many).split('\n')).toHaveLength(41)
  for (const line of renderTable(many, { width: 80 }).split('\n')) expect(line.length).toBeLessThanOrEqual(80)
  // Terminals of containers and CI systems often say that they have no columns.
  expect(renderTable(many, { width: 0 })).toBe(renderTable(many))
})
