/** Made-up results for report pages in every state that they must show well. */

import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { parsePlan } from '../../src/plan/mod.ts'
import { endingOfOldReason } from '../../src/results/folder/migrations/end-of-plan.ts'
import { type ResultFolder, readResults } from '../../src/results/mod.ts'
import { causeOf, withCauses } from '../../src/work/results/causes.ts'
import { type Load, resultOfLoads } from '../results/loads.ts'
import { openResults, ResultsSoFar } from '../results/outlined.ts'
import { madeUpRun, type RunSketch, STARTED_AT, type StageSketch, type Work } from '../results/samples.ts'

const PLAN = `target: file:///mnt/bench/
concurrency: 16
prepare:
  ensure_objects:
    - { base_uri: file:///mnt/bench/data/, count: 60000, size: 64KiB }
distributed:
  stages:
    - { name: preflight, order: 1, type: validation }
    - { name: prepare, order: 2, type: prepare }
    - name: read
      order: 3
      type: execute
      duration: 20s
      workload: [{ op: get, path: 'data/*', weight: 100 }]
    - name: mixed
      order: 4
      type: execute
      duration: 20s
      workload:
        - { op: get, path: 'data/*', weight: 70 }
        - { op: put, path: 'uploads/', weight: 30, object_size: 16KiB }
    - { name: cleanup, order: 5, type: cleanup }
`

const KIB = 1024
const READ: Load = { op: 'get', perSecond: 17_300, medianUs: 820, bytes: 64 * KIB }
const MIXED: readonly Load[] = [
  { op: 'get', perSecond: 9100, medianUs: 900, bytes: 64 * KIB },
  { op: 'put', perSecond: 3900, medianUs: 1900, bytes: 16 * KIB },
]

export interface Changes {
  /** Speed factors, by position of the agent. */
  readonly speeds?: readonly number[]
  readonly read?: Partial<StageSketch>
  readonly mixed?: Partial<StageSketch>
  /** Further properties of an agent in a stage. */
  readonly work?: (stage: string, at: number) => Partial<Work>
  readonly status?: 'completed' | 'aborted'
  readonly reason?: string
  readonly loads?: readonly Load[]
}

function names(count: number): string[] {
  return Array.from({ length: count }, (_, at) => `host-${at + 1}`)
}

function sketchOf(agents: readonly string[], changes: Changes): RunSketch {
  const { speeds = [], work = () => ({}), read = {}, mixed = {} } = changes
  const worksOf = (stage: string, seconds: number, loads: readonly Load[]): Record<string, Work> =>
    Object.fromEntries(
      agents.map((name, at) => {
        const speed = (speeds[at] ?? 1) * (1 + 0.02 * Math.sin(at * 2.1))
        const own = loads.map((load) => ({
          ...load,
          perSecond: load.perSecond * speed,
          medianUs: load.medianUs / speed,
        }))
        const measured = loads.length === 0 ? {} : { result: resultOfLoads(seconds, own) }
        return [name, { seconds: seconds + at * 0.003, lateStartMs: at * 0.1, ...measured, ...work(stage, at) }]
      }),
    )
  const [leader = ''] = agents
  const led = { leader, term: 1 }
  const puts = [{ op: 'put' as const, perSecond: 2100, medianUs: 3100, bytes: 64 * KIB }]
  const deletes = [{ op: 'delete' as const, perSecond: 9000, medianUs: 90, bytes: 0 }]
  return {
    agents,
    yaml: PLAN,
    stages: [
      { name: 'preflight', ...led, works: worksOf('preflight', 0.2, []) },
      { name: 'prepare', ...led, works: worksOf('prepare', 9.5, puts) },
      { name: 'read', ...led, works: worksOf('read', 20, changes.loads ?? [READ]), ...read },
      { name: 'mixed', ...led, works: worksOf('mixed', 20, MIXED), ...mixed },
      { name: 'cleanup', ...led, works: worksOf('cleanup', 2.1, deletes) },
    ],
  }
}

export async function madeUpFolder(count: number, changes: Changes = {}, runId = 'nightly-42'): Promise<ResultFolder> {
  return await folderOf(sketchOf(names(count), changes), changes, runId)
}

async function folderOf(sketch: RunSketch, { status = 'completed', reason = '' }: Changes, runId: string) {
  const out = await mkdtemp(path.join(tmpdir(), 'paceline-report-'))
  try {
    const { start, decisions } = madeUpRun(sketch)
    const results = await openResults({ out, runId, start })
    for (const decision of decisions) await results.recordDecision(decision, { unilateral: false, waitedMs: 0 })
    await results.finish({ status, ending: reason === '' ? null : endingOfOldReason(reason), unilateral: false })
    return await readResults(results.dir)
  } finally {
    await rm(out, { recursive: true, force: true })
  }
}

/** A clean run on 3 hosts. */
export const cleanRun = () => madeUpFolder(3)

/** 16 hosts: one is slow, and nearly all were short of CPU. */
export const slowHostRun = () =>
  madeUpFolder(16, {
    speeds: [1, 1, 1, 1, 0.64],
    work: (stage, at) =>
      stage === 'read' && at > 0
        ? {
            result: {
              ...resultOfLoads(20, [{ ...READ, perSecond: READ.perSecond * (at === 4 ? 0.64 : 1) }]),
              ...withCauses({ warnings: [], limits: [] }, [
                causeOf('STALLED', { seconds: Number((2.2 + at * 0.1).toFixed(1)) }),
              ]),
            },
          }
        : {},
  })

/** The leader is lost while the others read, and later a fifth of the gets fail. */
export const troubledRun = async () => {
  const [lost = '', next = ''] = names(4)
  const agents = names(4)
  const sketch = sketchOf(agents, {})
  const failing: readonly Load[] = MIXED.map((load) =>
    load.op === 'get'
      ? { ...load, failures: { 'does not exist (ENOENT)': 41_000, 'input/output error (EIO)': 12 } }
      : load,
  )
  const without = (works: StageSketch['works']) =>
    Object.fromEntries(Object.entries(works).filter(([name]) => name !== lost))
  const stages = sketch.stages.map((stage, at): StageSketch => {
    if (at < 2) return stage
    const works = without(stage.works)
    const led = { leader: next, term: 2 }
    if (at === 2) return { ...stage, ...led, works, excluded: [{ name: lost, reason: 'dead' }] }
    if (at > 3) return { ...stage, ...led, works }
    const result = resultOfLoads(20, failing)
    return {
      ...stage,
      ...led,
      works: Object.fromEntries(Object.keys(works).map((name) => [name, { seconds: 20, result }])),
    }
  })
  return await folderOf({ ...sketch, stages }, {}, 'nightly-43')
}

/** Aborted in its first measurement. */
export const abortedRun = () => {
  const agents = names(3)
  const sketch = sketchOf(agents, {})
  const [failed = ''] = agents.slice(1)
  const reason = `all_or_nothing: ${failed} failed: No space left on device (ENOSPC)`
  const stages = sketch.stages.slice(0, 3).map((stage, at): StageSketch => {
    if (at < 2) return stage
    const result = resultOfLoads(4, [READ])
    const works = Object.fromEntries(
      agents.map((name) => [
        name,
        name === failed
          ? { seconds: 4, failed: 'No space left on device (ENOSPC)', result }
          : { seconds: 4, stopped: true, result },
      ]),
    )
    return {
      ...stage,
      policy: 'all_or_nothing',
      works,
      excluded: [{ name: failed, reason: 'failed' }],
      aborted: reason,
    }
  })
  return folderOf({ ...sketch, stages }, { status: 'aborted', reason }, 'nightly-44')
}

/** When the first stage of all of them started. */
export const startedAt = STARTED_AT

export interface Iteration {
  /** Of each agent. */
  readonly perSecond: number
  readonly medianUs?: number
  readonly bytes?: number
  readonly agents?: readonly string[]
  readonly result?: Work['result']
}

/** A plan with one stage of gets that has these keys, and what its first iterations measured. */
export function stagedRun(
  keys: string,
  iterations: readonly Iteration[],
  agents: readonly string[] = ['a'],
): ResultFolder {
  const yaml = `name: Disk check
target: null://x/
workload: [{ op: get, path: 'd/*' }]
distributed: { stages: [{ name: read, order: 1, type: execute, ${keys} }] }`
  const planned = parsePlan(yaml).stages
  const stages = iterations.map(
    ({ perSecond, medianUs = 100, bytes = 4 * KIB, agents: left = agents, result }, at): StageSketch => {
      const work = {
        seconds: 10,
        result: { ...resultOfLoads(10, [{ op: 'get', perSecond, medianUs, bytes }]), ...result },
      }
      const lost = (iterations[at - 1]?.agents ?? agents).filter((name) => !left.includes(name))
      const excluded = lost.map((name) => ({ name, reason: 'dead' as const }))
      return {
        name: planned[at]?.name ?? '',
        leader: 'a',
        term: 1,
        works: Object.fromEntries(left.map((name) => [name, work])),
        excluded,
      }
    },
  )
  const { start, decisions } = madeUpRun({ agents, stages, yaml })
  const results = new ResultsSoFar('staged', start)
  for (const decision of decisions) results.add(decision, false, 1)
  const status = iterations.length < planned.length ? 'running' : 'completed'
  return results.folder({ status, ending: null, unilateral: false }, [])
}
