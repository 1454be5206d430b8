/** `paceline report` rebuilds a result folder from its decisions and the agents' reports. */

import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { StageReport } from '../../../src/barrier/mod.ts'
import { runReport } from '../../../src/cli/commands/report.ts'
import { readSummary, rebuildResults, writeWhole } from '../../../src/results/mod.ts'
import { summaryOf } from '../../../src/results/verdict/run-summary.ts'
import { messagesOf } from '../messages.ts'
import { openResults, PlanRecord } from '../outlined.ts'
import { madeUpRun, STARTED_AT } from '../samples.ts'

const latencies = Array.from({ length: 200 }, (_, at) => 1000 + at * 777)
const work = { seconds: 2, latenciesNs: latencies }

const YAML = `target: null:///x/
workload: [{ op: get, path: '*' }]
distributed:
  barrier_sync: { type: majority }
  stages:
    - { name: check, order: 1, type: validation }
    - { name: read, order: 2, type: execute }
    - { name: again, order: 3, type: execute }
    - { name: never, order: 4, type: cleanup }
`

/** beta leads first and dies in the second stage, in which gamma fails. The third stage ends without a decision. */
const run = madeUpRun({
  agents: ['alpha', 'beta', 'gamma'],
  yaml: YAML,
  skewMs: { gamma: -700 },
  stages: [
    {
      name: 'check',
      leader: 'beta',
      term: 1,
      works: {
        alpha: { seconds: 0.1 },
        beta: { seconds: 0.2, output: 'hello' },
        gamma: { seconds: 0.1, lateStartMs: 3 },
      },
    },
    {
      name: 'read',
      leader: 'alpha',
      term: 2,
      works: { alpha: work, gamma: { ...work, failed: 'no luck' } },
      excluded: [{ name: 'beta', reason: 'dead' }],
    },
    { name: 'again', leader: 'alpha', term: 2, works: { alpha: work, gamma: work } },
    { name: 'never', leader: 'alpha', term: 2, works: { alpha: work, gamma: work } },
  ],
})

async function filesOf(dir: string): Promise<Map<string, string>> {
  const names = (await readdir(dir, { recursive: true, withFileTypes: true })).filter((entry) => entry.isFile())
  const files = names.map((entry) => path.relative(dir, path.join(entry.parentPath, entry.name))).sort()
  return new Map(
    await Promise.all(files.map(async (name) => [name, await readFile(path.join(dir, name), 'utf8')] as const)),
  )
}

it('each stage is summarized once, so later barriers do not take longer', () => {
  const record = new PlanRecord(run.start)
  const stagesNow = () => summaryOf(record, 'made-up', { status: 'running', ending: null, unilateral: false }).stages
  for (const decision of run.decisions.slice(0, 3)) record.add(decision, false, 1)
  const before = stagesNow()
  expect(before.map(({ name }) => name)).toEqual(['check', 'read'])
  const [check] = before
  expect(stagesNow()[0]?.ops).toBe(check?.ops)
  // Late reports are still added to their stage.
  const again = run.decisions[3]
  if (again?.kind !== 'release') throw new Error('made up otherwise')
  const payload = record.stages[1]?.agents[0]?.payload ?? ''
  const late = { peer: 'peer-beta', name: 'beta', sequence: 2, status: 'ok', payload } as const
  record.add({ ...again, reports: [...again.reports, late] }, false, 1)
  const [same, read] = stagesNow()
  expect(same?.ops).toBe(check?.ops)
  expect(before[1]?.counted).toEqual(['alpha', 'gamma'])
  expect(read?.counted).toEqual(['alpha', 'beta', 'gamma'])
})

it('a late report does not count towards the start skew', () => {
  const [start, check, read] = run.decisions
  if (start === undefined || check?.kind !== 'release' || read?.kind !== 'release') throw new Error('made up otherwise')
  const isLate = ({ name }: { readonly name: string }) => name === 'gamma'
  const late = check.reports.filter(isLate)
  const record = new PlanRecord(run.start)
  record.add(start, false, 0)
  record.add({ ...check, reports: check.reports.filter((report) => !isLate(report)) }, false, 0)
  record.add({ ...read, reports: [...read.reports, ...late] }, false, 0)
  const [stage] = summaryOf(record, 'made-up', { status: 'running', ending: null, unilateral: false }).stages
  expect(stage?.agents.map(({ name, late }) => [name, late])).toEqual([
    ['alpha', false],
    ['beta', false],
    ['gamma', true],
  ])
  expect(stage?.startSpreadMs).toBe(0)
})

it('an agent that was late twice in a row is still late in a rebuilt folder', async () => {
  const out = await mkdtemp(path.join(tmpdir(), 'paceline-late-'))
  const stages = ['one', 'two', 'three'].map((name) => {
    return { name, policy: 'best_effort' as const, leader: 'alpha', term: 1, works: { alpha: work, beta: work } }
  })
  const late = madeUpRun({ agents: ['alpha', 'beta'], stages })
  const results = await openResults({ out, runId: 'made-up', start: late.start })
  let missed: readonly StageReport[] = []
  for (const decision of late.decisions) {
    const [own, others] = decision.kind === 'release' ? [decision.reports.slice(0, 1), decision.reports.slice(1)] : []
    const known = own === undefined ? {} : { reports: [...own, ...missed], ready: own.map(({ peer }) => peer) }
    missed = others ?? []
    await results.recordDecision({ ...decision, ...known }, { unilateral: false, waitedMs: 1 })
  }
  const summary = await results.finish({ status: 'completed', ending: null, unilateral: false })
  expect(messagesOf(summary.stages[2])).toEqual(["Results don't include beta: too late for the barrier"])
  expect(await rebuildResults(results.dir)).toEqual(summary)
  await rm(out, { recursive: true })
})

it('a plan with its last decision recorded counts as completed, even if the peer died before writing the end', async () => {
  const out = await mkdtemp(path.join(tmpdir(), 'paceline-end-'))
  const results = await openResults({ out, runId: 'made-up', start: run.start })
  const ends: string[] = []
  for (const decision of run.decisions) {
    await results.recordDecision(decision, { unilateral: false, waitedMs: 1 })
    ends.push((await rebuildResults(results.dir)).status)
  }
  expect(ends).toEqual(['running', 'running', 'running', 'running', 'completed'])
  await rm(out, { recursive: true })
})

it('if the folder cannot be written, the error says what to do', async () => {
  const out = await mkdtemp(path.join(tmpdir(), 'paceline-unwritable-'))
  const results = await openResults({ out, runId: 'made-up', start: run.start })
  await results.finish({ status: 'aborted', ending: null, unilateral: false })
  // A folder can't be replaced by a file, not even by root.
  await mkdir(path.join(results.dir, 'report.html'))
  const command = {
    dir: results.dir,
    others: [],
    compare: [],
    window: [],
    baseline: null,
    csv: null,
    record: [],
    join: [],
    junit: null,
    failAbove: null,
    markdown: false,
    out: null,
    json: true,
  }
  const failure = { code: 'RESULTS_UNWRITABLE', exitCode: 1, message: expect.stringMatching(/copy the folder/) }
  await expect(runReport(command)).rejects.toMatchObject(failure)
  await rm(out, { recursive: true })
})

it('a rebuild that fails halfway loses no decisions', async () => {
  const out = await mkdtemp(path.join(tmpdir(), 'paceline-halfway-'))
  const results = await openResults({ out, runId: 'made-up', start: run.start })
  for (const decision of run.decisions) await results.recordDecision(decision, { unilateral: false, waitedMs: 1 })
  const before = await readFile(path.join(results.dir, 'decisions.jsonl'), 'utf8')
  const table = path.join(results.dir, '02_read_results.tsv')
  await rm(table)
  // A folder can't be replaced by a file, not even by root.
  await mkdir(table)
  await expect(rebuildResults(results.dir)).rejects.toMatchObject({ code: 'RESULTS_UNWRITABLE' })
  expect(await readFile(path.join(results.dir, 'decisions.jsonl'), 'utf8')).toBe(before)
  await rm(out, { recursive: true })
})

describe('a result folder', () => {
  let out: string
  let dir: string
  let written: Map<string, string>

  beforeAll(async () => {
    out = await mkdtemp(path.join(tmpdir(), 'paceline-rebuild-'))
    const results = await openResults({ out, runId: 'made-up', start: run.start })
    dir = results.dir
    results.observe({ by: 'alpha', at: STARTED_AT + 10, event: 'leader.elected', name: 'alpha', term: 2, reason: '' })
    for (const decision of run.decisions.slice(0, 3)) {
      await results.recordDecision(decision, { unilateral: false, waitedMs: 1 })
    }
    const undecided = run.decisions[3]
    const [own] = undecided === undefined || undecided.kind === 'start' ? [] : undecided.reports
    if (own !== undefined) results.addUndelivered(own)
    await results.finish({ status: 'quorum_lost', ending: { code: 'other', text: 'alone' }, unilateral: false })
    written = await filesOf(dir)
  })
  afterAll(async () => {
    await rm(out, { recursive: true, force: true })
  })

  it('has all documented files for every agent, including dead ones', () => {
    expect([...written.keys()].filter((name) => !name.endsWith('_report.json'))).toEqual([
      '01_check_results.tsv',
      '02_read_results.tsv',
      '03_again_results.tsv',
      'agents/alpha/01_check_results.tsv',
      'agents/alpha/02_read_results.tsv',
      'agents/alpha/03_again_results.tsv',
      'agents/beta/01_check_results.tsv',
      'agents/gamma/01_check_results.tsv',
      'agents/gamma/02_read_results.tsv',
      'decisions.jsonl',
      'events.tsv',
      'files.json',
      'latency.hlog',
      'latency_over_time.tsv',
      'observed.jsonl',
      'outline.json',
      'perf_log.tsv',
      'perf_log_all.tsv',
      'plan.yaml',
      'private/01_check_beta.txt',
      'summary.json',
    ])
  })

  it('has the columns that tools for sai3-bench read', () => {
    const [head, row, total] = (written.get('02_read_results.tsv') ?? '').split('\n')
    expect(head?.split('\t')).toEqual(
      'operation size_bucket bucket_idx mean_us p50_us p90_us p95_us p99_us max_us avg_bytes ops_per_sec throughput_mibps count'.split(
        ' ',
      ),
    )
    expect(row).toMatch(/^GET\t1B-8KiB\t1\t[\d.]+\t.*\t4096\t200\.00\t0\.78\t400$/)
    expect(total).toMatch(/^GET\tALL\t98\t/)
    const perf = (written.get('perf_log.tsv') ?? '').split('\n')
    expect(perf[0]?.split('\t').slice(0, 12)).toEqual(
      'agent_id timestamp_epoch_ms elapsed_s stage get_ops get_bytes get_iops get_mbps get_mean_us get_p50_us get_p90_us get_p99_us'.split(
        ' ',
      ),
    )
    expect(perf[0]?.split('\t').slice(26, 31)).toEqual(
      'cpu_user_pct cpu_system_pct cpu_iowait_pct errors is_warmup'.split(' '),
    )
    expect(perf).toHaveLength(1 + 6 + 1)
    const all = (written.get('perf_log_all.tsv') ?? '').split('\n')
    expect(all[0]).toBe(perf[0])
    const opsOf = (lines: readonly string[]) =>
      lines.slice(1, -1).reduce((sum, line) => sum + Number(line.split('\t')[31]), 0)
    expect(opsOf(all)).toBe(opsOf(perf))
    expect(new Set(all.slice(1, -1).map((line) => line.split('\t')[0]))).toEqual(new Set(['all']))
  })

  it('names the agents in its results, their waits, the start skew, and the stages not reached', async () => {
    const { stages, notReached, leaders, status } = await readSummary(dir)
    expect({ notReached, status }).toEqual({ notReached: ['never'], status: 'quorum_lost' })
    expect(leaders.map(({ name, fromSequence }) => [name, fromSequence])).toEqual([
      ['beta', 0],
      ['alpha', 2],
    ])
    expect(
      stages.map(({ name, outcome, members, counted, missing }) => ({ name, outcome, members, counted, missing })),
    ).toEqual([
      {
        name: 'check',
        outcome: 'complete',
        members: ['alpha', 'beta', 'gamma'],
        counted: ['alpha', 'beta', 'gamma'],
        missing: [],
      },
      {
        name: 'read',
        outcome: 'degraded',
        members: ['alpha', 'beta', 'gamma'],
        counted: ['alpha', 'gamma'],
        missing: ['beta'],
      },
      { name: 'again', outcome: 'degraded', members: ['alpha', 'gamma'], counted: ['alpha'], missing: ['gamma'] },
    ])
    expect(stages[0]?.startSpreadMs).toBeCloseTo(3, 3)
    expect(stages[0]?.agents.map(({ waitedMs }) => Math.round(waitedMs ?? -1))).toEqual([350, 250, 350])
    expect(messagesOf(stages[1]).join('\n')).toMatch(/beta was lost\nResults don't include beta\ngamma failed: no luck/)
    expect(messagesOf(stages[2])[0]).toMatch(/The run ended before this stage was released/)
  })

  it('is restored exactly if all derived files are missing', async () => {
    for (const name of written.keys()) {
      const isKept = /_report\.json$|^decisions|^plan|^observed|^private/.test(name)
      if (!isKept) await rm(path.join(dir, name))
    }
    await writeFile(
      path.join(dir, 'summary.json'),
      JSON.stringify({ ...JSON.parse(written.get('summary.json') ?? ''), stages: [] }),
    )
    await rebuildResults(dir)
    expect(Object.fromEntries(await filesOf(dir))).toEqual(Object.fromEntries(written))
  })

  it('can be rebuilt without its summary; without its list of files too, the end of the plan is unknown', async () => {
    await rm(path.join(dir, 'summary.json'))
    expect(await rebuildResults(dir)).toEqual(JSON.parse(written.get('summary.json') ?? ''))
    for (const name of ['summary.json', 'files.json']) await rm(path.join(dir, name))
    const summary = await rebuildResults(dir)
    expect(summary).toMatchObject({ run: 'made-up', status: 'running', stages: [{}, {}, { name: 'again' }] })
  })

  it.each([
    { missing: 'agents/gamma/02_read_report.json', named: ['agents/gamma/02_read_report.json'] },
    { missing: 'decisions.jsonl', named: ['decisions.jsonl'] },
    { missing: 'plan.yaml', named: ['plan.yaml'] },
    {
      missing: 'agents',
      named: [
        'agents/alpha/01_check_report.json',
        'agents/beta/01_check_report.json',
        'agents/gamma/01_check_report.json',
        'agents/alpha/02_read_report.json',
        'agents/gamma/02_read_report.json',
        'agents/alpha/03_again_report.json',
      ],
    },
  ])('keeps its results when $missing is missing, and names it', async ({ missing, named }) => {
    const copy = path.join(out, 'copy')
    for (const [name, text] of written) await writeWhole(path.join(copy, name), text)
    await rm(path.join(copy, missing), { recursive: true })
    const before = await filesOf(copy)
    const told: string[] = []
    const summary = await rebuildResults(copy, (files) => told.push(...files))
    expect(told.sort()).toEqual(named.sort())
    expect(summary.stages).toEqual(JSON.parse(written.get('summary.json') ?? '').stages)
    expect(summary.damaged).toEqual(expect.arrayContaining(named.map((file) => ({ file, problem: 'missing' }))))
    expect(await filesOf(copy)).toEqual(before)
    await rm(copy, { recursive: true })
  })

  it('is refused if a newer version wrote it', async () => {
    const copy = path.join(out, 'newer')
    await writeWhole(path.join(copy, 'summary.json'), '{"format":99,"stages":{"new":"shape"}}')
    await expect(rebuildResults(copy)).rejects.toMatchObject({ code: 'RESULTS_NEWER' })
  })

  it('names a report that is damaged', async () => {
    await writeFile(path.join(dir, 'agents/beta/01_check_report.json'), '{"agent":"beta"}')
    const damaged = [{ file: 'agents/beta/01_check_report.json', problem: 'cut short' }]
    expect(await rebuildResults(dir)).toMatchObject({ verdict: 'unfinished', damaged })
  })
})
