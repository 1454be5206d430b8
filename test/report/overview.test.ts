/** The tables, sentences and charts that the terminal, the page and Markdown share. */

import { describe, expect, it } from 'vitest'
import type { RunSummary, StageSummary } from '../../src/criteria/mod.ts'
import { renderOverview, renderTable, reportOf } from '../../src/report/mod.ts'
import { overviewOf, storageLines } from '../../src/report/overview.ts'
import type { ShownAnswer } from '../../src/report/shown.ts'
import { conclude } from '../../src/results/verdict/conclude.ts'
import { resultOfLoads } from '../results/loads.ts'
import { cleanRun, type Iteration, slowHostRun, stagedRun, troubledRun } from './made-up-reports.ts'
import { warningsIn } from './said.ts'
import { usualChart } from './usual-chart.ts'

const rates = (...all: readonly number[]): Iteration[] => all.map((perSecond) => ({ perSecond }))

function answerOf(...run: Parameters<typeof stagedRun>): ShownAnswer {
  const [answer] = overviewOf(stagedRun(...run).summary).answers
  if (answer === undefined) throw new Error('no answer')
  return answer
}

function changed(summary: RunSummary, change: (stage: StageSummary) => Partial<StageSummary>): RunSummary {
  return { ...summary, stages: summary.stages.map((stage) => ({ ...stage, ...change(stage) })) }
}

it('names each pair of TLS version and cipher once, and none without TLS', () => {
  const { summary } = stagedRun('repeat: 2', rates(100, 100), ['a', 'b'])
  const newer = { version: 'TLSv1.3', cipher: 'NEW' }
  const older = { version: 'TLSv1.2', cipher: 'OLD' }
  const secured = changed(summary, ({ agents }) => ({
    agents: agents.map((agent, at) => ({ ...agent, tls: at === 0 ? [newer] : [older, newer] })),
  }))

  expect(overviewOf(secured).facts).toContain('Connections used TLSv1.2 with OLD, TLSv1.3 with NEW')
  expect(overviewOf(summary).facts.join()).not.toContain('Connections')
})

it('the terminal has no row and no line for each of 1,000 agents', () => {
  const overview = overviewOf(stagedRun('repeat: 2', rates(100, 100)).summary)
  const names = Array.from({ length: 1000 }, (_, at) => `node${at}`)
  const rows = names.map((text) => ({ cells: [{ text }] }))
  const tables = [{ title: 'Agents that were away', columns: [{ title: 'agent' }], rows }]
  const text = renderOverview({ ...overview, tables, facts: [...names, 'the last fact'] }, {})

  expect(text.match(/node\d/g)?.length).toBeLessThan(100)
  expect(text).toMatch(/960 more rows.*961 more lines.*the last fact/s)
})

describe('a load curve', () => {
  type Step = readonly [perSecond: number, medianUs: number, ...agents: string[]]
  const meaningOf = (...steps: readonly Step[]): string | undefined => {
    const iterations = steps.map(([perSecond, medianUs, ...left]) => ({
      perSecond,
      medianUs,
      agents: left.length > 0 ? left : ['a', 'b', 'c'],
    }))
    const keys = `steps: { concurrency: [${steps.map((_, at) => at + 1)}] }`
    return answerOf(keys, iterations, ['a', 'b', 'c']).sentences.at(-1)?.text
  }

  it('has its knee where the rate is nearly at its highest, and the latency has hardly risen', () => {
    expect(meaningOf([100, 10], [200, 10], [390, 11], [400, 20], [400, 40])).toMatch(/^knee at concurrency 3/)
  })

  it('has none while the last step is the best, or if a step lacks an agent', () => {
    const open = /^best at concurrency \d/
    expect(meaningOf([100, 10], [200, 11], [400, 10])).toMatch(open)
    expect(meaningOf([100, 10], [110, 15], [400, 16])).toMatch(open)
    expect(meaningOf([100, 10], [200, 10], [250, 10, 'a', 'b'], [400, 10, 'a', 'b'])).toBeUndefined()
    expect(meaningOf([200, 10], [100, 20])).toBe('best at concurrency 1')
  })
})

describe('steady state', () => {
  it('has a band around the mean of the last rounds', () => {
    const { chart, figures } = answerOf('until_steady: { window: 3, at_most: 4 }', rates(300, 200, 204, 196))
    expect(figures[0]?.text).toBe('200 ops/s')
    expect(chart?.lines[0]?.points.map(({ y }) => y)).toEqual([300, 200, 204, 196])
    expect(chart?.band).toMatchObject({ from: 1, to: 3, low: 180, high: 220 })
  })

  it('says why it was not reached', () => {
    const { sentences, tone } = answerOf('until_steady: { window: 3, at_most: 3 }', rates(88, 112, 100))
    expect(sentences[0]?.text).toContain('not steady after 3 rounds: range 24 %, allowed 20 %')
    expect(tone).toBe('warning')
  })
})

it('a metric that no report knows shows in the terminal, on the page and in Markdown', () => {
  const folder = stagedRun('repeat: 2', rates(100, 100))
  const reading = { name: 'warmth', op: null, value: 42, unit: '%' as const }
  const answers = folder.summary.answers.map((answer) => ({
    ...answer,
    main: ['warmth', ...answer.main],
    points: answer.points.map((point) => ({ ...point, metrics: [...point.metrics, reading] })),
  }))
  const summary = { ...changed(folder.summary, ({ metrics }) => ({ metrics: [...metrics, reading] })), answers }
  expect(renderTable(summary)).toMatch(/read \| warmth 42 %[\s\S]* warmth .*\n +1 .* 42 % /)
  const { overview, markdown } = reportOf({ ...folder, summary }, { madeBy: '' })
  expect(overview.answers[0]?.figures[0]).toMatchObject({ value: '42 %', label: 'warmth' })
  expect(markdown).toContain('**read: warmth 42 %')
})

it('a run that was killed says so, and a live one does not', () => {
  const { summary } = stagedRun('repeat: 3', rates(100))
  expect(renderTable(summary)).toContain("The run didn't end")
  expect(overviewOf(summary).verdict.text).toBe('unfinished')
  expect(overviewOf(summary, true)).toMatchObject({ verdict: { text: 'running' }, checks: [], remarks: [] })
})

it('a run of one agent never counts its agents in the plural, or as a share', () => {
  const folder = stagedRun('duration: 10s', [{ perSecond: 5, result: { warmup: { ops: 0, bytes: 0, errors: 1 } } }])
  expect(renderTable(folder.summary)).toContain('degraded: 1 operation failed during the warm-up | 1 agent |')
  expect(JSON.stringify(reportOf(folder, { madeBy: '' }))).not.toMatch(/1 agents|1 of 1|1 hosts/)
})

it('nothing is wider than 80 columns', async () => {
  const curve = stagedRun(
    'steps: { concurrency: [1, 2, 4] }, expect: { p99_below: 1ms }',
    [100_000, 390_000, 400_000].map((perSecond, at) => ({ perSecond, medianUs: 500 * 4 ** at })),
  )
  const troubled = changed((await troubledRun()).summary, ({ name }) => ({
    name: `${name}-with-a-very-long-name-indeed`,
  }))
  for (const summary of [curve.summary, troubled]) {
    expect(
      renderTable(summary, { width: 80 })
        .split('\n')
        .filter(({ length }) => length > 80),
    ).toEqual([])
    // Terminals of containers and CI systems often say that they have no columns.
    expect(renderTable(summary, { width: 0 })).toBe(renderTable(summary))
  }
})

it('named parts of a workload have their own rows, unless one did all the work', async () => {
  const { summary } = await cleanRun()
  const tableOf = (...names: readonly string[]): string =>
    renderTable(changed(summary, ({ ops }) => ({ jobs: names.map((name) => ({ name, seconds: 1, ops })) })))
  expect(tableOf('data', 'log')).toMatch(/^ +log: get +[\d,]+ +0 +51,900/m)
  expect(tableOf('data')).toBe(renderTable(summary))
})

describe('steps', () => {
  it('with two settings have a column for each, and one chart with a line for each value of the second', () => {
    const run = ['steps: { io_rate: [500, 900], concurrency: [1, 2] }', rates(100, 200, 300, 400)] as const
    const { table } = answerOf(...run)
    const [chart] = reportOf(stagedRun(...run), { madeBy: '' }).sweeps.map(usualChart)
    expect(table?.columns.slice(0, 2).map(({ title }) => title)).toEqual(['io_rate', 'concurrency'])
    expect(table?.rows).toHaveLength(4)
    expect(chart?.x).toEqual({ title: 'reached IOPS', unit: 'ops/s' })
    expect(chart?.lines.map(({ label, points }) => [label, ...points.map(({ x }) => x)])).toEqual([
      ['depth 1', 100, 200],
      ['depth 2', 300, 400],
    ])
  })

  it('that are repeated have one row each, with the median', () => {
    const { table } = answerOf('steps: { concurrency: [1, 2] }, repeat: 3', rates(100, 110, 900, 200, 210, 220))
    const rate = table?.columns.findIndex(({ title }) => title === 'ops/s') ?? -1
    expect(table?.rows.map(({ cells }) => [0, 1, rate].map((at) => cells[at]?.text).join())).toEqual([
      '1,3 runs,110',
      '2,3 runs,210',
    ])
  })
})

it('a command of `during` has the rate and the p99 before and after it', () => {
  const { perf = [] } = resultOfLoads(10, [{ op: 'get', perSecond: 100, medianUs: 100, bytes: 1 }])
  const samples = perf.map((sample) => ({
    ...sample,
    ...(sample.second > 4 ? { ops: 20, p99Ns: 9e6 } : { ops: 100, p99Ns: 1e6 }),
  }))
  const actions = [{ name: 'snapshot', atMs: 4000, ms: 50, exitCode: 0, reason: '' }]
  const keys = 'duration: 10s, during: [{ at: 4s, name: snapshot, command: "true", on: a }]'
  const { summary } = stagedRun(keys, [{ perSecond: 52, result: { perf: samples, actions } }])
  expect(renderTable(summary, { width: 80 })).toMatch(/snapshot .*4.00 s .* 100 +20 +1.00 ms +9.00 ms$/m)
})

it('the answer of an audit is one line, and its examples are never cut', async () => {
  const { summary } = await cleanRun()
  const object = 's3://bucket/failover/integrity/agent-1/lane-0/object-17'
  const example = {
    kind: 'lost' as const,
    object,
    offset: 512,
    expected: 7,
    found: 6,
    detail: 'version 6',
    writer: 'agent-1',
  }
  const examples = [{ ...example, acknowledgedAt: '2027-01-15T08:00:09.000Z', isTimeExact: true }]
  const counts = { acknowledged: 900, unknown: 0, lost: 1, corrupt: 0, stale: 0, staleMsMax: 0, unchecked: 0 }
  const more = { lostWrites: 0, lostFrom: null, lostUntil: null, diverged: 0, endpoints: 1 }
  const audited = changed(summary, ({ name }) =>
    name === 'read' ? { integrity: { ...counts, ...more, reason: '', examples, unfinished: [] } } : {},
  )
  const run = conclude(audited)
  expect(renderTable(run)).toMatch(
    /\n +read .*\n +900 acknowledged writes: 1 object lost, none corrupt, no stale read. Longest pause unknown.\n/,
  )
  expect(renderTable(run)).toMatch(/lost +s3:\S+ +512 +7 +version 6 +agent-1 +2027-01-15T08:00:09.000Z/)
  expect(renderTable(run, { width: 80 })).toContain(object)
})

it('says each warning once, the message first and the stages after it', async () => {
  expect(warningsIn(overviewOf((await slowHostRun()).summary))).toEqual([
    'host-5 was 35 to 36 % slower than the median agent (stages read, mixed)',
    '15 of 16 agents (all but host-1) were stalled for 2.3 to 3.7 s (suspended or starved of CPU) (stage read)',
  ])
})

it('names lost agents, even if they are many', () => {
  const { summary } = stagedRun('duration: 10s', [{ perSecond: 5, agents: [...'abcdef'] }], [...'abcdefghij'])
  expect(warningsIn(overviewOf(summary))[0]).toContain('g, h, i, j were lost')
})

it("the storage line doesn't say direct:// if a load was buffered", async () => {
  const { summary: run } = await cleanRun()
  const mount = { fileSystem: 'ext4', device: '/dev/sda', mountPoint: '/mnt', createdBy: null }
  const storage = [{ ...mount, uri: 'direct:///mnt/x/', agents: [...run.agents] }]
  const causes = [{ code: 'DIRECT_NOT_USED', values: {}, agents: [] }]
  const stages = run.stages.map((stage) => ({ ...stage, causes }))

  expect(storageLines({ ...run, storage })).toEqual([expect.stringMatching(/^direct:\/\/\/mnt\/x\/ is on/)])
  expect(storageLines({ ...run, storage, stages })).toEqual([expect.stringMatching(/^\/mnt\/x\/ is on/)])
})
