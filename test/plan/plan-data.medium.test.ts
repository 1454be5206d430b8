/** Which objects the agents of a plan create, find and delete. Uses real files, but no mesh. */

import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import type { StartDecision } from '../../src/barrier/mod.ts'
import { resolveContainment } from '../../src/io/mod.ts'
import { describePlan, parsePlan, toPlanSpec } from '../../src/plan/mod.ts'
import type { StageResult } from '../../src/work/types.ts'
import { createTestRuntime } from '../agent/test-runtime.ts'

let folder = ''

beforeEach(() => {
  folder = mkdtempSync(path.join(tmpdir(), 'paceline-plan-'))
})

afterEach(() => rmSync(folder, { recursive: true, force: true }))

/**
 * Every agent runs every stage. Returns results by stage, then by agent. `T` in a plan stands for the folder of the
 * test.
 */
async function run(yaml: string, agents: readonly string[] = ['a'], number = 1): Promise<StageResult[][]> {
  const text = yaml.replaceAll('T/', `file://${folder}/`)
  const plan = parsePlan(text, 'the plan')
  const members = agents.map((name) => ({ peer: `peer-${name}`, name, incarnation: '1' }))
  const start: StartDecision = {
    kind: 'start',
    plan: { number, uid: String(number) },
    sequence: 0,
    ballot: { term: 1, peer: 'peer-a' },
    leader: 'a',
    spec: toPlanSpec(plan, 's'),
    members,
    startAt: 0,
    armMs: 10_000,
  }
  const containment = resolveContainment([`file://${folder}/`], false)
  const runtimes = members.map((self) =>
    createTestRuntime({ self, runId: 'r', containment, endpoint: null, start, versionOf: () => undefined }),
  )
  try {
    const results: StageResult[][] = []
    for (const { position } of plan.stages) {
      const armed = await Promise.all(runtimes.map((runtime) => runtime.armer.arm(position, members)))
      const options = { startAt: 0, signal: new AbortController().signal }
      results.push(await Promise.all(armed.map((stage) => stage.run(options))))
    }
    return results
  } finally {
    await Promise.all(runtimes.map((runtime) => runtime.close()))
  }
}

function filesIn(name: string): string[] {
  return readdirSync(path.join(folder, name), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => entry.name)
}

describe('objects of an earlier plan', () => {
  const stages = (duration: string) =>
    `distributed: { stages: [{ order: 1, type: prepare }, { order: 2, type: execute, duration: ${duration} }] }`
  const spread = 'size_spec: { type: uniform, min: 1KiB, max: 64KiB }'
  const planOf = (duration: string) => `
target: T/
concurrency: 2
verify: true
prepare: { ensure_objects: [{ base_uri: v/, count: 20, ${spread} }] }
workload: [{ op: get, path: "v/*" }]
${stages(duration)}
`

  it('fit an edited plan: sizes and contents depend on names alone', async () => {
    const [made] = await run(planOf('50ms'))
    expect(made?.[0]?.objects).toMatchObject({ created: 20, existed: 0 })
    const [found, read] = await run(`# edited${planOf('60ms')}`)
    expect(found?.[0]?.objects).toMatchObject({ created: 0, existed: 20 })
    expect(read?.[0]).toMatchObject({ status: 'ok', errorSamples: [] })
  })

  it('are deleted with the run, even by a plan that only cleans up', async () => {
    const head = 'target: T/\nconcurrency: 1\nio_rate: { iops: 100 }\n'
    const puts = 'workload: [{ op: put, path: ups/, object_size: 1KiB }]\n'
    const putting = `${head}${puts}distributed: { stages: [{ order: 1, type: execute, duration: 100ms }] }`
    await run(putting, ['a', 'b'], 1)
    const first = filesIn('ups')
    await run(putting, ['a', 'b'], 2)
    const both = filesIn('ups')
    expect(both.length).toBeGreaterThan(first.length)
    expect(both).toEqual(expect.arrayContaining(first))
    // The agent that remains also deletes what the other one has put.
    const [checked, cleaned] = await run(`${head}${puts}prepare: { cleanup_only: true }`, ['a'], 3)
    expect([checked?.[0]?.status, cleaned?.[0]?.status]).toEqual(['ok', 'ok'])
    expect(filesIn('ups')).toEqual([])
  })
})

describe('agents with their own targets', () => {
  const agents = ['a', 'b', 'c']
  const planOf = (distributed: string, more = '') => `
target: T/x/
concurrency: 2
prepare: { ensure_objects: [{ base_uri: d/, count: 30, size: 1KiB }, { base_uri: T/all/, count: 9, size: 1KiB }] }
workload: [{ op: get, path: "d/*", weight: 5 }, { op: delete, path: "d/*" }, { op: delete, path: "T/all/*" }${more}]
distributed:
  path_selection: exclusive
  ${distributed}
  stages: [{ order: 1, type: prepare }, { order: 2, type: execute, duration: 100ms }, { order: 3, type: cleanup }]
`
  const made = (results: readonly StageResult[] | undefined) => results?.map(({ objects }) => objects.created)
  const objectsOf = (yaml: string) => describePlan(parsePlan(yaml.replaceAll('T/', `file://${folder}/`))).objects

  it('create, find and delete all their objects, and share the common ones', async () => {
    const named = 'agents: [{ id: a }, { id: b, target_override: T/y/ }, { id: c }]'
    const yaml = planOf(named, ', { op: put, path: ups/, object_size: 1KiB }')
    const [prepared, executed, cleaned] = await run(yaml, agents)
    expect(made(prepared)).toEqual([15 + 3, 30 + 3, 15 + 3])
    for (const { status, errorSamples } of [...(executed ?? []), ...(cleaned ?? [])]) {
      expect({ status, errorSamples }).toEqual({ status: 'ok', errorSamples: [] })
    }
    expect([filesIn('x'), filesIn('y'), filesIn('all')]).toEqual([[], [], []])
    expect(objectsOf(yaml)).toBe(69)
  })

  it('have a folder each if they cannot see the objects of others', async () => {
    const yaml = planOf('shared_filesystem: false\n  agents: [{ id: a }, { id: b }]')
    const [prepared, executed] = await run(yaml, ['a', 'b'])
    expect(made(prepared)).toEqual([39, 39])
    expect(executed?.flatMap(({ errorSamples }) => errorSamples)).toEqual([])
    expect(objectsOf(yaml)).toBe(78)
  })

  it('share objects through different endpoints if the plan says so', () => {
    const ends = (name: string) => `{ id: ${name}, multi_endpoint: { endpoints: [T/${name}/] } }`
    const yaml = (shared: string) => `
prepare: { ensure_objects: [{ base_uri: d/, count: 30, size: 1KiB, use_multi_endpoint: true }] }
distributed: { ${shared} agents: [${ends('a')}, ${ends('b')}] }
`
    expect(objectsOf(yaml('shared_filesystem: true,'))).toBe(30)
    expect(objectsOf(yaml(''))).toBe(60)
  })
})
