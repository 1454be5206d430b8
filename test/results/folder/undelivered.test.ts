/** Results of a stopped stage are kept, and always marked as incomplete. */

import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import type { Decision, StageReport } from '../../../src/barrier/mod.ts'
import { renderTable, reportOf } from '../../../src/report/mod.ts'
import { type PlanResults, readResults, readSummary, rebuildResults } from '../../../src/results/mod.ts'
import { warningsIn } from '../../report/said.ts'
import { messagesOf } from '../messages.ts'
import { openResults } from '../outlined.ts'
import { madeUpRun, type RunSketch } from '../samples.ts'

const latencies = Array.from({ length: 100 }, (_, at) => 1000 + at * 100)
const work = { seconds: 4, latenciesNs: latencies }
const stopped = { seconds: 2, latenciesNs: latencies.slice(0, 50), stopped: true }

const YAML = `target: null:///x/
workload: [{ op: get, path: '*' }]
distributed:
  barrier_sync: { type: majority }
  stages: [{ name: read, order: 1, type: execute }]
`

let out: string
let results: PlanResults

beforeEach(async () => {
  out = await mkdtemp(path.join(tmpdir(), 'paceline-undelivered-'))
})

afterEach(async () => {
  await rm(out, { recursive: true, force: true })
})

/** Records a run whose last decision doesn't contain the reports of the named agents; returns those reports. */
async function recordWithout(sketch: RunSketch, names: readonly string[]): Promise<StageReport[]> {
  const { start, decisions } = madeUpRun(sketch)
  results = await openResults({ out, runId: 'made-up', start })
  const last = decisions.at(-1)
  if (last === undefined || last.kind === 'start') throw new Error('made up otherwise')
  const isLeft = ({ name }: StageReport) => names.includes(name)
  const carrying: Decision = { ...last, reports: last.reports.filter((report) => !isLeft(report)) }
  for (const decision of [...decisions.slice(0, -1), carrying]) {
    await results.recordDecision(decision, { unilateral: false, waitedMs: 0 })
  }
  return last.reports.filter(isLeft)
}

async function stageOf(dir: string, at: number) {
  const stage = (await readSummary(dir)).stages[at]
  if (stage === undefined) throw new Error(`no stage ${at}`)
  const { outcome, counted, partial, missing, ops } = stage
  const notes = messagesOf(stage)
  return { outcome, counted, partial, missing, notes, ops: ops.map(({ op, count }) => `${count} ${op}`) }
}

async function rebuiltIsTheSame(dir: string): Promise<void> {
  const files = async () => {
    const names = (await readdir(dir, { recursive: true, withFileTypes: true })).filter((entry) => entry.isFile())
    const paths = names.map((entry) => path.join(entry.parentPath, entry.name)).sort()
    return await Promise.all(paths.map(async (file) => [file, await readFile(file, 'utf8')]))
  }
  const before = await files()
  await rebuildResults(dir)
  expect(await files()).toEqual(before)
}

describe('a stage that was aborted', () => {
  const aborted: RunSketch = {
    agents: ['alpha', 'beta', 'gamma'],
    stages: [
      {
        name: 'read',
        leader: 'alpha',
        term: 1,
        works: { alpha: work, beta: stopped, gamma: stopped },
        aborted: 'enough seen',
      },
    ],
  }

  beforeEach(async () => {
    await recordWithout(aborted, [])
    await results.finish({ status: 'aborted', ending: { code: 'other', text: 'enough seen' }, unilateral: false })
  })

  it('has the results of all agents, and names those that were stopped', async () => {
    expect(await stageOf(results.dir, 0)).toEqual({
      outcome: 'aborted',
      counted: ['alpha'],
      partial: ['beta', 'gamma'],
      missing: [],
      notes: ['Incomplete: beta, gamma were stopped before the end', 'aborted: enough seen'],
      ops: ['200 get'],
    })
    const [, row] = (await readFile(path.join(results.dir, 'agents/beta/01_read_results.tsv'), 'utf8')).split('\n')
    expect(row).toMatch(/^GET\t.*\t25\.00\t[\d.]+\t50$/)
    const { perf } = await readResults(results.dir)
    expect(new Set(perf.map(({ agent }) => agent))).toEqual(new Set(['alpha', 'beta', 'gamma']))
    expect(renderTable(await readSummary(results.dir))).toContain(
      '1 read | aborted | 3 agents, 2 of them stopped early | 4.00 s',
    )
  })

  it('has the totals of its decision, also in a folder that knows of more work', async () => {
    for (const report of await recordWithout(aborted, ['gamma'])) results.addUndelivered(report)
    await results.finish({ status: 'aborted', ending: { code: 'other', text: 'enough seen' }, unilateral: false })

    expect(await stageOf(results.dir, 0)).toMatchObject({ partial: ['beta'], missing: ['gamma'], ops: ['150 get'] })
    expect(await readFile(path.join(results.dir, 'agents/gamma/01_read_results.tsv'), 'utf8')).toMatch(/^GET\t.*\t50$/m)
  })

  it('can be rebuilt from the reports of the agents', async () => {
    await rebuiltIsTheSame(results.dir)
  })

  it('shows on the page which agents were stopped', async () => {
    const data = reportOf(await readResults(results.dir), { madeBy: '0.0.0' })
    expect(data.agents.map(({ name, fate, spans }) => [name, fate, spans.map(({ kind }) => kind)])).toEqual([
      ['alpha', 'took_part', ['work']],
      ['beta', 'stopped', ['partial']],
      ['gamma', 'stopped', ['partial']],
    ])
    expect(data.agents.flatMap(({ marks }) => marks)).toEqual([])
    expect(data.curves.find(({ agent }) => agent === null)?.count).toBe(200)
  })
})

describe('a last stage that best_effort released without a late agent', () => {
  it('is degraded, and names the agent that was late', async () => {
    const works = { alpha: work, beta: work }
    const stage = { name: 'read', policy: 'best_effort', leader: 'alpha', term: 1, works } as const
    await recordWithout({ agents: ['alpha', 'beta', 'gamma'], stages: [stage] }, [])
    await results.finish({ status: 'completed', ending: null, unilateral: false })
    expect(await stageOf(results.dir, 0)).toEqual({
      outcome: 'degraded',
      counted: ['alpha', 'beta'],
      partial: [],
      missing: ['gamma'],
      notes: ["Results don't include gamma: too late for the barrier"],
      ops: ['200 get'],
    })
    const { overview } = reportOf(await readResults(results.dir), { madeBy: '0.0.0' })
    expect(warningsIn(overview)).toEqual(["Results don't include gamma: too late for the barrier (stage read)"])
  })
})

describe('a stage that was released without a straggler', () => {
  const released: RunSketch = {
    agents: ['alpha', 'beta', 'gamma'],
    stages: [
      {
        name: 'read',
        leader: 'alpha',
        term: 1,
        works: { alpha: work, beta: work, gamma: stopped },
        excluded: [{ name: 'gamma', reason: 'straggler' }],
      },
    ],
  }

  it('lists the results of a straggler separately, so that those of the stage are the same on every peer', async () => {
    const left = await recordWithout(released, ['gamma'])
    const table = async () => await readFile(path.join(results.dir, '01_read_results.tsv'), 'utf8')
    const agreed = await table()
    for (const report of left) results.addUndelivered(report)
    await results.finish({ status: 'excluded', ending: { code: 'other', text: 'excluded' }, unilateral: false })
    expect(await table()).toBe(agreed)
    const stage = await stageOf(results.dir, 0)
    expect(stage).toMatchObject({ outcome: 'degraded', counted: ['alpha', 'beta'], partial: [], missing: ['gamma'] })
    expect(stage.ops).toEqual(['200 get'])
    expect(stage.notes).toContain(
      'gamma was stopped before the end; its work is listed separately and not included in the totals',
    )
    expect(await readFile(path.join(results.dir, 'agents/gamma/01_read_results.tsv'), 'utf8')).toMatch(/^GET\t.*\t50$/m)
    const data = reportOf(await readResults(results.dir), { madeBy: '0.0.0' })
    expect(data.curves.map(({ agent, count }) => [agent, count])).toEqual([
      [null, 200],
      ['alpha', 100],
      ['beta', 100],
      ['gamma', 50],
    ])
    await rebuiltIsTheSame(results.dir)
  })
})

it('work that a slow witness brings three barriers later is in the totals and the logs of its stage', async () => {
  const stage = { policy: 'majority', leader: 'alpha', term: 1, works: { alpha: work, beta: work } } as const
  const { start, decisions } = madeUpRun({
    agents: ['alpha', 'beta', 'gamma'],
    stages: [
      {
        ...stage,
        name: 'read',
        works: { ...stage.works, gamma: stopped },
        excluded: [{ name: 'gamma', reason: 'dead' }],
      },
      ...['two', 'three', 'four'].map((name) => ({ ...stage, name })),
    ],
  })
  const releases = decisions.filter((decision) => decision.kind === 'release')
  const held = releases.flatMap(({ reports }) => reports.filter(({ name }) => name === 'gamma'))
  const delayed = releases.map((release): Decision => {
    const reports = release.reports.filter((report) => !held.includes(report))
    return release.sequence < 4
      ? { ...release, reports, lacksWitness: true }
      : { ...release, reports: [...held, ...reports] }
  })

  const resultsOf = async (all: readonly Decision[]) => {
    results = await openResults({ out, runId: 'made-up', start })
    for (const decision of all) await results.recordDecision(decision, { unilateral: false, waitedMs: 0 })
    await results.finish({ status: 'completed', ending: null, unilateral: false })

    const logs = ['perf_log.tsv', 'perf_log_all.tsv'].map((name) => readFile(path.join(results.dir, name), 'utf8'))
    return { ...(await stageOf(results.dir, 0)), lines: (await Promise.all(logs)).map((log) => log.split('\n').sort()) }
  }
  const atOnce = await resultsOf(decisions)
  expect(atOnce.ops).toEqual(['250 get'])
  expect(await resultsOf([start, ...delayed])).toEqual(atOnce)
})

it('a stage without a decision has the results of the agents that reported', async () => {
  const { start, decisions } = madeUpRun({
    agents: ['alpha', 'beta', 'gamma'],
    yaml: YAML,
    stages: [{ name: 'read', leader: 'alpha', term: 1, works: { alpha: work, beta: stopped } }],
  })
  const [first, release] = decisions
  if (first === undefined || release?.kind !== 'release') throw new Error('made up otherwise')
  results = await openResults({ out, runId: 'made-up', start })
  await results.recordDecision(first, { unilateral: false, waitedMs: 0 })
  for (const report of release.reports) results.addUndelivered(report)
  await results.finish({ status: 'quorum_lost', ending: { code: 'other', text: 'alone' }, unilateral: false })
  expect(await stageOf(results.dir, 0)).toMatchObject({
    outcome: 'degraded',
    counted: ['alpha'],
    partial: ['beta'],
    missing: ['gamma'],
    ops: ['150 get'],
  })
  await rebuiltIsTheSame(results.dir)
})

it('reports in a decision are not counted twice, and those of strangers not at all', async () => {
  const { start, decisions } = madeUpRun({
    agents: ['alpha'],
    stages: [{ name: 'read', leader: 'alpha', term: 1, works: { alpha: work } }],
  })
  results = await openResults({ out, runId: 'made-up', start })
  for (const decision of decisions) await results.recordDecision(decision, { unilateral: false, waitedMs: 0 })
  const carried = decisions.flatMap((decision) => (decision.kind === 'start' ? [] : decision.reports))
  for (const report of carried) {
    results.addUndelivered(report)
    results.addUndelivered({ ...report, peer: 'peer-stranger' })
  }
  await results.finish({ status: 'completed', ending: null, unilateral: false })
  expect((await readSummary(results.dir)).stages).toHaveLength(1)
  expect(await stageOf(results.dir, 0)).toMatchObject({ outcome: 'complete', counted: ['alpha'], ops: ['100 get'] })
})
