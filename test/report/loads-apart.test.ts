/** Different loads have rows of their own, and each row has the depth that one agent can have in flight. */

import { describe, expect, it } from 'vitest'
import type { RunSummary } from '../../src/criteria/mod.ts'
import { describedOutline, parsePlan } from '../../src/plan/mod.ts'
import { measuredSteps } from '../../src/report/compare/table/steps.ts'
import { targetsIn } from '../../src/report/load/targets.ts'
import { compareMany, measuredRun, overviewOf, renderPhases, renderTable } from '../../src/report/mod.ts'
import { loadsInWords } from '../../src/report/study/sweeps.ts'
import { withLoads } from '../../src/results/folder/migrations/plan.ts'
import { measurementsOf } from '../../src/results/mod.ts'
import { plainResult } from '../../src/work/results/result.ts'
import { MS, summaryOf } from '../results/runs.ts'
import { statsOf, type Work } from '../results/samples.ts'

const { measuring } = plainResult({ startedAt: 0, endedAt: 1 })

function planWith(workload: readonly string[], keys = 'duration: 1s'): string {
  return `target: s3://bucket/\nconcurrency: 8\nstages: [{ name: read, type: execute, ${keys}, workload: [${workload}] }]`
}

interface MadeUpLoad {
  readonly name: string
  readonly count: number
  readonly ms: number
  readonly errors?: number
}

/** One second of gets. Each load is one entry with its name, on 8 lanes. */
function workOf(loads: readonly MadeUpLoad[], { knowsLoads = true } = {}): Work {
  const stats = loads.map(({ name, count, ms, errors = 0 }) => ({
    ...statsOf('get', Array(count).fill(ms * MS)),
    errors,
    job: name,
    seconds: 1,
    ...(knowsLoads && { load: name }),
  }))
  const lanes = loads.map(({ name }) => ({ name, lanes: 8, latencyFrom: 'start' as const }))
  return {
    seconds: 1,
    result: { stats, measuring: { ...measuring, lanes: 8 * loads.length, ...(knowsLoads && { loads: lanes }) } },
  }
}

/** As a release before format 11 wrote it. */
function asOfFormat(format: 9 | 10, summary: RunSummary, lacking: readonly string[] = []): RunSummary {
  const without = (key: string, value: unknown): unknown => (['depths', ...lacking].includes(key) ? undefined : value)
  return { ...summary, format, outline: JSON.parse(JSON.stringify(summary.outline, without)) }
}

const rowsOf = (summary: RunSummary): string[][] =>
  overviewOf(summary).headlines.map(({ name, load, figure, p99 }) => [
    name,
    load.replace(/.* x/, 'x'),
    `${figure?.text}`,
    p99,
  ])
const notesOf = (summary: RunSummary): string[][] =>
  overviewOf(summary).headlines.map(({ notes }) => notes.map(({ text }) => text))

describe('a load beside a neighbour', () => {
  const ENTRIES = [
    "{ name: shop, op: get, path: 'shop/*', lane_group: a, concurrency: 2 }",
    "{ name: backup, op: get, path: 'backup/*', lane_group: b }",
  ]
  const SHOP = { name: 'shop', count: 10, ms: 100 }
  const BACKUP = { name: 'backup', count: 990, ms: 2 }
  const ROWS = [
    // Ten operations have no p99.
    ['read: shop', 'x 2', '10 ops/s', ''],
    ['read: backup', 'x 8', '990 ops/s', '2.00 ms'],
  ]

  it('has its own row, and the file keeps the total', () => {
    const summary = summaryOf(planWith(ENTRIES), [workOf([BACKUP, SHOP])])

    expect(rowsOf(summary)).toEqual(ROWS)
    expect(renderPhases(summary, overviewOf(summary), {})).toMatch(
      /^read: shop .* x 2 +10(\.0)? .* 100 ms +- +-$.*^read: backup/ms,
    )
    expect(summary.stages[0]?.ops).toMatchObject([{ count: 1000 }])
  })

  it('has the median and the range of its own runs', () => {
    const runs = [10, 30, 20].map((count) => workOf([{ ...SHOP, count }, BACKUP]))
    const summary = summaryOf(planWith(ENTRIES, 'duration: 1s, repeat: 3'), runs)

    expect(rowsOf(summary)[0]?.[2]).toBe('20 ops/s')
    expect(notesOf(summary).flat()).toContain('shop: median of 3 runs, from 10 to 30 ops/s')
  })

  it('names the latency whose range it gives', () => {
    const runs = [100, 300].map((ms) => workOf([{ ...SHOP, ms }, BACKUP]))
    const summary = summaryOf(planWith(ENTRIES, 'duration: 1s, repeat: 2, expect: { p99_below: 1s }'), runs)

    expect(notesOf(summary).flat()).toContain('shop p99: median of 2 runs, from 100 ms to 300 ms')
  })

  it('has neither the operations nor the lanes of a neighbour in a comparison or its CSV file', () => {
    const yaml = planWith([
      "{ name: shop, op: get, path: 'shop/*' }",
      '{ neighbour: true, op: put, path: b/, size: 1KiB }',
    ])
    const work = workOf([SHOP, { ...BACKUP, name: 'neighbour' }])
    const stats = work.result?.stats?.map((one) => (one.job === 'shop' ? one : { ...one, op: 'put' as const })) ?? []
    const steps = measuredSteps(summaryOf(yaml, [{ ...work, result: { ...work.result, stats } }]))

    expect(steps[0]).toMatchObject({ entry: null, concurrency: 8 })
    expect(steps.map(({ entry, operations }) => `${entry} ${[...operations.keys()]}`).sort()).toEqual([
      'neighbour put',
      'null get',
      'shop get',
    ])
  })

  it('is not blamed for the failures of the other', () => {
    const summary = summaryOf(planWith(ENTRIES), [workOf([{ ...SHOP, errors: 10 }, BACKUP])])
    expect(notesOf(summary)).toEqual([['these figures leave out 10 failed operations (50 %)'], []])
  })

  it('has its own row in an older folder if its entries have names', () => {
    const yaml = planWith(ENTRIES)
    const old = asOfFormat(10, summaryOf(yaml, [workOf([SHOP, BACKUP], { knowsLoads: false })]))
    expect(rowsOf(withLoads(old, yaml))).toEqual(ROWS)
  })

  it('is said to be blended if an older folder has no figures for it', () => {
    const yaml = planWith(ENTRIES.map((entry) => entry.replace(/name: \w+, /, '')))
    const old = asOfFormat(10, summaryOf(yaml, [workOf([SHOP, BACKUP], { knowsLoads: false })]))
    expect(renderTable(withLoads(old, yaml))).toContain('these figures blend 2 different loads')
  })
})

describe('the depth of a load', () => {
  const depthsOf = (yaml: string): number[][] | undefined =>
    describedOutline(parsePlan(yaml), [{ name: 'a' }]).stages[0]?.iterations[0]?.depths?.map(({ ops, requests }) => [
      ops,
      requests,
    ])
  const onTargets = (count: number): string[] =>
    Array.from({ length: count }, (_, at) => `{ op: get, path: 's3://b${at}/data/*', lane_group: t${at} }`)
  const PARTS = 'part_size: 5MiB, part_concurrency: 4'

  it.each<readonly [string, readonly string[], number[][] | undefined]>([
    ['one entry', ["{ op: get, path: 'a/*' }"], undefined],
    ['a mix', ["{ op: get, path: 'a/*', concurrency: 1 }", "{ op: stat, path: 'a/*' }"], undefined],
    ['four targets', onTargets(4), [[32, 32]]],
    [
      'limited entries',
      ["{ op: get, path: 'a/*', concurrency: 1 }", "{ op: stat, path: 'a/*', concurrency: 2 }"],
      [[3, 3]],
    ],
    ['a rate of its own', ["{ op: get, path: 'a/*', io_rate: 5, concurrency: 64 }"], [[64, 64]]],
    ['ranges of objects of any size', [`{ op: get, path: 'a/*', ${PARTS} }`], [[8, 32]]],
    ['objects of two parts', [`{ op: put, path: a/, size: 6MiB, ${PARTS} }`], [[8, 16]]],
    ['objects of one part', [`{ op: put, path: a/, size: 1MiB, ${PARTS} }`], undefined],
    ['parts in a mix', [`{ op: get, path: 'a/*', concurrency: 2, ${PARTS} }`, "{ op: stat, path: 'a/*' }"], [[8, 14]]],
  ])('with %s', (_, workload, depths) => {
    expect(depthsOf(planWith(workload))).toEqual(depths)
  })

  it('is that of the agents that have its role', () => {
    const yaml = planWith([
      `{ name: reader, op: get, path: 'a/*', agents: [b], ${PARTS} }`,
      '{ name: writer, op: put, path: a/, size: 1KiB, agents: [c], concurrency: 2 }',
    ])
    const members = ['a', 'b', 'c'].map((name) => ({ name }))

    expect(describedOutline(parsePlan(yaml), members).stages[0]?.iterations[0]?.depths).toEqual([
      { load: 'reader', entries: ['reader'], ops: 8, requests: 32 },
      { load: 'writer', entries: ['writer'], ops: 2, requests: 2, isElsewhere: true },
    ])

    const summary = summaryOf(yaml, [gets(10)], { agents: ['a', 'b', 'c'] })
    expect(loadsInWords(summary).get(1)).toContain('at depth 8 (32 requests)')
  })

  it('is that of all further loads together from the ninth on', () => {
    const tenants = Array.from({ length: 10 }, (_, at) => `{ op: get, path: 'd${at}/*', io_rate: 5, concurrency: 1 }`)
    expect(depthsOf(planWith(tenants))?.map(([ops]) => ops)).toEqual([1, 1, 1, 1, 1, 1, 1, 1, 2])
  })

  const gets = (count: number): Work => ({ seconds: 1, result: { stats: [statsOf('get', Array(count).fill(MS))] } })
  const sweep = (targets: number, depths: readonly number[]) => {
    const yaml = planWith(onTargets(targets), `duration: 1s, steps: { concurrency: [${depths}] }`)
    return {
      yaml,
      summary: summaryOf(
        yaml,
        depths.map((depth) => gets(10 * targets * depth)),
      ),
    }
  }
  const labelled = (label: string, summary: RunSummary) => measuredRun({ ...summary, label }, {})
  const headlinesIn = (...runs: Parameters<typeof compareMany>[0]) =>
    compareMany(runs).table.rows.filter(({ role }) => role === 'headline')

  it('matches the steps of a comparison, so four buckets at depth 4 stand beside one at depth 16', () => {
    const [one, four] = [sweep(1, [4, 16]), sweep(4, [1, 4])]
    const rows = headlinesIn(labelled('one', one.summary), labelled('four', four.summary))

    expect(rows.map(({ cells }) => cells.map((cell) => cell?.value))).toEqual([
      [40, 40],
      [160, 160],
    ])
  })

  it("doesn't make a comparison warn about the rows of single targets", () => {
    const named = onTargets(2).map((entry, at) => entry.replace('{', `{ name: b${at},`))
    const stats = ['b0', 'b1'].map((job) => ({ ...statsOf('get', Array(10).fill(MS)), job, seconds: 1 }))
    const two = summaryOf(planWith(named), [{ seconds: 1, result: { stats } }])
    const one = summaryOf(planWith(onTargets(1)), [gets(10)])
    const { table, warnings } = compareMany([labelled('one', one), labelled('two', two)])

    expect(JSON.stringify(table)).toContain('b1')
    expect(warnings.join()).not.toContain('only in')
  })

  it('comes from the plan of an older folder, which so still serves as a baseline', () => {
    const { yaml, summary } = sweep(4, [1, 4])
    const runs = [withLoads(asOfFormat(10, summary), yaml), summary].map((one, at) => labelled(`run ${at}`, one))

    expect(headlinesIn(...runs).map(({ cells }) => cells.map((cell) => cell?.value))).toEqual([
      [40, 40],
      [160, 160],
    ])
    expect(compareMany(runs).trend.text).not.toContain('the loads differ')
  })
})

it.each([9, 10] as const)(
  'a folder of format %i with mixed block sizes gets its shares from its plan, and matches a new run',
  (format) => {
    const entryOf = (size: string, weight: number): string =>
      `{ op: read, path: 'a/*', block_size: ${size}, weight: ${weight} }`
    const yaml = planWith([entryOf('4KiB', 70), entryOf('64KiB', 30)]).replace('s3://bucket/', 'file:///b/')
    const now = summaryOf(yaml, [{ seconds: 1, result: { stats: [statsOf('read', Array(100).fill(MS))] } }])
    const old = asOfFormat(format, now, ['block_shares'])
    const against = (baseline: RunSummary) =>
      compareMany(
        [baseline, now].map((one, at) => measuredRun({ ...one, label: `run ${at}` }, {})),
        { failAbove: 0.1 },
      )

    expect(against(old).trend.text).toContain('the loads differ')
    expect(withLoads(old, yaml).outline).toEqual(now.outline)
    expect(against(withLoads(old, yaml)).trend.text).not.toContain('the loads differ')
    expect(against(withLoads(old, yaml)).judgement).toEqual({ limit: 0.1, verdict: 'passed', changes: [] })
  },
)

it('finds the targets of a load in the outline, whatever its entries are called', () => {
  const entry = (name: string, group: string): string => `{ name: ${name}, op: get, path: "a/*", lane_group: ${group} }`
  const plan = planWith([entry('one', '/mnt/b'), entry('two', '/mnt/a'), entry('three', '/mnt/a')])
  const work = workOf(
    [
      { name: 'one', count: 10, ms: 1 },
      { name: 'two', count: 20, ms: 1 },
      { name: 'three', count: 30, ms: 1 },
    ],
    { knowsLoads: false },
  )

  const targets = measurementsOf(summaryOf(plan, [work])).flatMap(targetsIn)

  expect(targets.map(({ name, metrics }) => [name, metrics.find((one) => one.name === 'ops')?.value])).toEqual([
    ['/mnt/a', 50],
    ['/mnt/b', 10],
  ])
})
