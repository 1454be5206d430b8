import { mkdir, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { decodeFromCompressedBase64, type Histogram, HistogramLogReader } from 'hdr-histogram-js'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { readResults, writeWhole } from '../../../src/results/mod.ts'
import { openResults } from '../outlined.ts'
import { madeUpRun, STARTED_AT } from '../samples.ts'

const latencies = Array.from({ length: 4000 }, (_, index) => 1000 + index * 250)
const run = madeUpRun({
  agents: ['alpha', 'beta'],
  skewMs: { beta: 5000 },
  stages: [
    { name: 'check', leader: 'alpha', term: 1, works: { alpha: { seconds: 0.1 }, beta: { seconds: 0.2 } } },
    {
      name: 'read, quickly',
      leader: 'beta',
      term: 2,
      works: { alpha: { seconds: 2, latenciesNs: latencies }, beta: { seconds: 2, latenciesNs: latencies } },
    },
  ],
})

describe('a result folder', () => {
  let out: string
  let dir: string

  beforeAll(async () => {
    out = await mkdtemp(path.join(tmpdir(), 'paceline-results-'))
    const results = await openResults({ out, runId: 'made-up', start: run.start })
    dir = results.dir
    results.observe({ by: 'alpha', at: STARTED_AT + 10, event: 'leader.elected', name: 'beta', term: 2, reason: '' })
    for (const decision of run.decisions) await results.recordDecision(decision, { unilateral: false, waitedMs: 1 })
    await results.finish({ status: 'completed', ending: null, unilateral: false })
  })
  afterAll(async () => {
    await rm(out, { recursive: true, force: true })
  })

  it('is read back as it was written', async () => {
    const { summary, decisions, observed, perf, latencies: read, plan } = await readResults(dir)
    expect(plan).toBe('stages: made up')
    expect(summary.status).toBe('completed')
    expect(decisions.map(({ sequence, kind, leader }) => [sequence, kind, leader])).toEqual([
      [0, 'start', 'alpha'],
      [1, 'release', 'alpha'],
      [2, 'release', 'beta'],
    ])
    expect(observed).toEqual([expect.objectContaining({ event: 'leader.elected', name: 'beta', term: 2 })])
    expect(perf).toHaveLength(4)
    expect(perf[0]).toMatchObject({ agent: 'alpha', stage: 'read, quickly', ops: 2000, second: 1, p99Ns: 9000 })
    expect(read.map(({ sequence, op, agent }) => [sequence, op, agent])).toEqual([
      [2, 'get', 'alpha'],
      [2, 'get', 'beta'],
    ])
  })

  it('keeps a report that is too large to be sent in a file of its own', async () => {
    const results = await openResults({ out, runId: 'large', start: run.start })
    await results.keepOwn('alpha', 2, { payload: '{}', whole: '{"all":"of it"}' })
    const file = path.join(results.dir, 'agents', 'alpha', '02_read_quickly_whole.json')
    expect(await readFile(file, 'utf8')).toBe('{"all":"of it"}')
  })

  it('lists the host of each agent and its clock offset to the leader', async () => {
    const { summary } = await readResults(dir)
    expect(summary.machines.map(({ name, host, cores }) => [name, host, cores])).toEqual([
      ['alpha', 'host-of-alpha', 2],
      ['beta', 'host-of-beta', 2],
    ])
    expect(summary.stages[1]?.agents.map(({ name, offsetMs }) => [name, offsetMs])).toEqual([
      ['alpha', 0],
      ['beta', -5000],
    ])
  })

  it('shows the rows of all agents on one clock', async () => {
    const { perf } = await readResults(dir)
    // The second stage starts a quarter of a second after the first one, which took 0.2 s.
    const started = STARTED_AT + 450
    expect(perf.map(({ agent, at }) => [agent, at - started])).toEqual([
      ['alpha', 1000],
      ['beta', 1000],
      ['alpha', 2000],
      ['beta', 2000],
    ])
  })

  it('writes observed.jsonl again only if there are new events', async () => {
    const results = await openResults({ out, runId: 'quiet', start: run.start })
    const [start, release, last] = run.decisions
    if (start === undefined || release === undefined || last === undefined) throw new Error('a start and two releases')
    const how = { unilateral: false, waitedMs: 1 }
    const written = async () => (await stat(path.join(results.dir, 'observed.jsonl'), { bigint: true })).ino
    await results.recordDecision(start, how)
    const first = await written()
    await results.recordDecision(release, how)
    expect(await written()).toBe(first)
    results.observe({ by: 'alpha', at: STARTED_AT, event: 'peer.left', name: 'beta', term: null, reason: '' })
    await results.recordDecision(last, how)
    expect((await readResults(results.dir)).observed).toHaveLength(1)
  })

  it('has histograms that other HDR tools read', async () => {
    const reader = new HistogramLogReader(await readFile(path.join(dir, 'latency.hlog'), 'utf8'))
    const found: Histogram[] = []
    for (let next = reader.nextIntervalHistogram(); next !== null; next = reader.nextIntervalHistogram()) {
      found.push(next)
    }
    expect(found.map(({ tag, totalCount }) => [tag, totalCount])).toEqual([
      ['2_read_quickly/get/alpha', 4000],
      ['2_read_quickly/get/beta', 4000],
    ])
    const own = (await readResults(dir)).latencies[0]?.histogram ?? ''
    expect(decodeFromCompressedBase64(own, 64).getValueAtPercentile(50)).toBe(found[0]?.getValueAtPercentile(50))
  })

  it.each([
    ['decisions.jsonl', '{"plan":1}\n'],
    ['observed.jsonl', 'no JSON\n'],
    ['perf_log.tsv', 'agent\tops\n'],
    ['latency.hlog', 'Tag=x,1,2,3,HIST\n'],
    ['latency.hlog', 'Tag=1_read/get/%E0%A4%A,1.0,2.0,3.0,SElTVA==\n'],
  ])('names %s if it is damaged', async (name, text) => {
    const file = path.join(dir, name)
    const before = await readFile(file, 'utf8')
    await writeFile(file, text)
    await expect(readResults(dir)).rejects.toMatchObject({
      code: 'RESULTS_DAMAGED',
      message: expect.stringContaining(name),
    })
    await writeFile(file, before)
  })

  it('says what to do if a file cannot be written, even if its parent is not a folder', async () => {
    await expect(writeWhole(path.join(dir, 'plan.yaml', 'below', 'x'), '')).rejects.toMatchObject({
      code: 'RESULTS_UNWRITABLE',
      message: expect.stringContaining('choose another folder with --out'),
    })
  })
})

describe('a disk that is full for a while', () => {
  const how = { unilateral: false, waitedMs: 1 }
  const end = { status: 'completed', ending: null, unilateral: false } as const
  const [start, first, second] = run.decisions
  if (start === undefined || first === undefined || second === undefined) throw new Error('a start and two releases')

  async function filesOf(dir: string): Promise<Record<string, string>> {
    const entries = (await readdir(dir, { recursive: true, withFileTypes: true })).filter((entry) => entry.isFile())
    const names = entries.map((entry) => path.relative(dir, path.join(entry.parentPath, entry.name))).sort()
    return Object.fromEntries(
      await Promise.all(names.map(async (name) => [name, await readFile(path.join(dir, name), 'utf8')])),
    )
  }

  // A folder has the name of the file, so nobody can write the file, not even root.
  it.each(['01_check_results.tsv', 'agents/beta', 'perf_log.tsv', 'latency.hlog', 'summary.json', 'decisions.jsonl'])(
    'loses no results: %s is written with the next decision',
    async (name) => {
      const out = await mkdtemp(path.join(tmpdir(), 'paceline-full-'))
      const [results, undisturbed] = [
        await openResults({ out, runId: 'made-up', start: run.start }),
        await openResults({ out, runId: 'made-up', start: run.start }),
      ]
      const blocked = path.join(results.dir, name)
      if (name === 'agents/beta') await writeWhole(blocked, '')
      else await mkdir(blocked)
      await results.recordDecision(start, how).catch(() => {})
      await expect(results.recordDecision(first, how)).rejects.toMatchObject({ code: 'RESULTS_UNWRITABLE' })
      await rm(blocked, { recursive: true })
      await results.recordDecision(second, how)
      await results.finish(end)
      for (const decision of run.decisions) await undisturbed.recordDecision(decision, how)
      await undisturbed.finish(end)
      expect(await filesOf(results.dir)).toEqual(await filesOf(undisturbed.dir))
      await rm(out, { recursive: true })
    },
  )
})

it('reports that arrive long after their stage are added to it', async () => {
  const out = await mkdtemp(path.join(tmpdir(), 'paceline-later-'))
  const stages = ['one', 'two', 'three', 'four', 'five'].map((name) => {
    const works = { alpha: { seconds: 1, latenciesNs: latencies }, beta: { seconds: 1, latenciesNs: latencies } }
    return { name, policy: 'best_effort' as const, leader: 'alpha', term: 1, works }
  })
  const { start, decisions } = madeUpRun({ agents: ['alpha', 'beta'], stages })
  const results = await openResults({ out, runId: 'later', start })
  const [missed] = decisions.flatMap((one) =>
    one.kind === 'release' && one.sequence === 1 ? one.reports.slice(1) : [],
  )
  if (missed === undefined) throw new Error('beta reported')
  for (const decision of decisions) {
    const change =
      decision.kind !== 'release'
        ? {}
        : decision.sequence === 1
          ? { reports: decision.reports.slice(0, 1) }
          : decision.sequence === 5
            ? { reports: [...decision.reports, missed] }
            : {}
    await results.recordDecision({ ...decision, ...change }, { unilateral: false, waitedMs: 1 })
  }
  const { stages: found } = await results.finish({ status: 'completed', ending: null, unilateral: false })
  const [one, two] = found
  expect(one?.counted).toEqual(['alpha', 'beta'])
  // Both have the same histograms, so their results are the same.
  expect(one?.ops).toEqual(two?.ops)
  expect(one?.agents.map(({ ops }) => ops)).toEqual(two?.agents.map(({ ops }) => ops))
  expect((await readResults(results.dir)).perf.filter(({ stage }) => stage === 'one')).toHaveLength(2)
  await rm(out, { recursive: true })
})
