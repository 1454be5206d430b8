/** A measurement knows its load. studies.compute.test.ts compares loops with lists. */

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import { typedLine } from '../../src/cli/commands/load/typed-line.ts'
import { readRuns } from '../../src/cli/commands/read-runs.ts'
import { describedOutline, parsePlan } from '../../src/plan/mod.ts'
import { loadDifferencesOf } from '../../src/report/compare/table/load-differences.ts'
import { studyOf } from '../../src/report/compare/table/study.ts'
import { phaseRows } from '../../src/report/load/phases.ts'
import { compareMany, type MeasuredRun } from '../../src/report/mod.ts'
import { sweepsOfRun } from '../../src/report/study/sweeps.ts'
import { withLoads } from '../../src/results/folder/migrations/plan.ts'
import { samplesOf, unpack } from '../released/results/samples.ts'
import { gets, planOf as planWith, summaryOf } from '../results/runs.ts'
import { BY_DEPTH, runOfLine, type Speed, summaryOfLine } from './studies.ts'
import { planOf } from './translate.ts'

const GET = 's3://bucket get --size 4k'

async function runsOf(label: string, lines: readonly string[], speed?: Speed): Promise<MeasuredRun[]> {
  const runs: MeasuredRun[] = []
  for (const line of lines) runs.push(await runOfLine(line, label, speed))
  return runs
}

const loop = (start: string, flag: string, ...values: readonly (string | number)[]) =>
  values.map((value) => `${start} ${flag} ${value}`)
const namesOf = (runs: readonly MeasuredRun[]) =>
  studyOf(runs, null).steps.flatMap(({ name, newest }) => (newest.main.length > 0 ? name : []))
const verdictOf = (runs: readonly MeasuredRun[]) => compareMany(runs, { failAbove: 0.1 }).judgement?.verdict

describe('the load of a stage', () => {
  it.each([
    ['s3://bucket put:1,get:3 --size 4k', { op: 'get:75,put:25', size: '4KiB', concurrency: '16' }],
    ['s3://bucket put stat --size 1m --once', { op: 'stat', size: '1MiB', concurrency: '16', once: 'true' }],
    [`${GET} --io-rate 50`, { op: 'get', size: '4KiB', concurrency: '16', io_rate: '50' }],
    [
      '/mnt/x randwrite --size 8m --jobs 2 --depth 4 --sync',
      { op: 'randwrite', size: '8MiB', block_size: '4KiB', concurrency: '8', jobs: '2', sync: 'true' },
    ],
    [`${GET} --set headers.x-token=secret`, { op: 'get', size: '4KiB', concurrency: '16', headers: 'x-token' }],
  ])('of the line %s', async (line, load) => {
    const { stages } = describedOutline(await planOf(line), [{ name: 'agent-1' }])
    expect(stages.flatMap(({ iterations }) => iterations).findLast((one) => one.load)?.load).toEqual(load)
  })

  it("of fio has the job's options, but not its folder or its time", () => {
    const job = '[a]\\nrw=randread\\nbs=${BS}\\niodepth=8\\ndirectory=/mnt/x\\nsize=1m\\nruntime=5'
    const plan = parsePlan(`stages: [{ type: fio, env: { BS: 8k }, job: "${job}" }]`)
    const [stage] = describedOutline(plan, [{ name: 'a' }]).stages
    expect(stage?.iterations.at(-1)?.load).toEqual({ rw: 'randread', bs: '8k', iodepth: '8', size: '1m' })
  })
})

describe('the rows of a study', () => {
  it('have the rate of each target, as it was typed', async () => {
    const two = 's3://one s3://two get --size 4k --io-rate'
    expect(namesOf(await runsOf('a', [`${two} 100,200`, `${two} 300`]))).toEqual(['get-100', 'get-200', 'get-300'])
  })

  it('never average different loads, so a loss at one depth fails', async () => {
    const lines = loop(GET, '--concurrency', 1, 8)
    const slower: Speed = (load) => (load.concurrency === '8' ? 10 : 2 * BY_DEPTH(load))
    const runs = [...(await runsOf('before', lines)), ...(await runsOf('after', lines.toReversed(), slower))]

    expect(namesOf(runs)).toEqual(['get-1', 'get-8'])
    expect(verdictOf(runs)).toBe('not_met')
  })

  it.each([
    [
      ['/mnt/x write --size 8m', '/mnt/x write --size 8m --sync'],
      ['write', 'write-true'],
    ],
    [
      ['s3://bucket get:1,put:1 --size 4k', 's3://bucket get:9,put:1 --size 4k'],
      ['mixed-get:50,put:50', 'mixed-get:90,put:10'],
    ],
    [['s3://bucket get:1,put:1 get:9,put:1 --size 4k'], ['mixed-get:50,put:50', 'mixed-get:90,put:10']],
    [['s3://bucket get get --size 4k'], ['get', 'get2']],
    [[`${GET} --duration 5s`, `${GET} --duration 9s`], ['get']],
  ])('of %j are %j', async (lines, names) => {
    expect(namesOf(await runsOf('a', lines))).toEqual(names)
  })

  it('compare a part that only differs between the groups, and name it', async () => {
    const one = await runsOf('one', ['/mnt/x randread --size 8m --jobs 1 --depth 1,8'])
    const four = await runsOf('four', loop('/mnt/x randread --size 8m --jobs 4', '--depth', 1, 8))
    const { steps, groups } = studyOf([...one, ...four], null)

    expect(namesOf([...one, ...four])).toEqual(['randread-1', 'randread-8'])
    expect(loadDifferencesOf(steps, groups)).toMatchObject({
      parts: [{ part: 'jobs', values: ['1', '4'] }],
      formerLoad: null,
    })
  })

  it('say what two bare numbers are', async () => {
    const { steps } = studyOf(await runsOf('a', ['/mnt/x randread --size 8m --jobs 1,2 --depth 1,8']), null)
    expect(steps.at(-1)).toMatchObject({
      name: 'randread-2-8',
      title: 'randread, 2 jobs, depth 8',
      words: '4 KiB random reads at depth 8 in 2 jobs',
    })
  })
})

describe('loops under one label', () => {
  const night = ['s3://bucket put --size 4k', GET]

  it('have a column for each night, in either order of the loops', async () => {
    for (const lines of [[...night, ...night], night.flatMap((line) => [line, line])]) {
      const runs = await runsOf('nightly', lines)
      expect(compareMany(runs).table.columns.map((column) => column.runs.length)).toEqual([2, 2])
      expect(verdictOf(runs)).toBe('passed')
    }
  })

  it('fail if any line of the last night got slower', async () => {
    const slowPuts: Speed = (load) => (load.op === 'put' ? 10 : BY_DEPTH(load))
    expect(verdictOf([...(await runsOf('nightly', night)), ...(await runsOf('nightly', night, slowPuts))])).toBe(
      'not_met',
    )
  })

  it.each([
    ['each load was measured only once', night],
    ['stage put is missing', [...night, GET]],
    ['stage put is missing', [...Array(2).fill('s3://bucket put get --size 4k'), GET]],
    ['the newest run has no load that an older run has', [GET, GET, 's3://bucket stat']],
  ])("aren't judged if %s", async (reason, lines) => {
    expect(compareMany(await runsOf('nightly', lines), { failAbove: 0.1 }).judgement?.unjudged?.join()).toContain(
      reason,
    )
  })
})

describe('a folder of 0.8.0', () => {
  it('had a job for each lane, and the comparison names the flag for that', async ({ onTestFinished }) => {
    const dir = mkdtempSync(path.join(tmpdir(), 'paceline-test-'))
    onTestFinished(() => rmSync(dir, { recursive: true }))
    unpack(samplesOf('078be1d3').line ?? {}, dir)
    const { runs: old } = await readRuns([dir], 1)

    const differencesTo = async (flags: string) => {
      const lines = loop(`/mnt/x read --size 8m --agents 2 ${flags}`, '--concurrency', 1, 4)
      const { steps, groups } = studyOf([...old, ...(await runsOf('new', lines))], null)
      expect(steps.filter(({ inRuns }) => inRuns.size === 2).map(({ name }) => name)).toEqual(['read-1', 'read-4'])
      return loadDifferencesOf(steps, groups)
    }
    expect(await differencesTo('')).toMatchObject({ parts: [{ part: 'jobs' }], formerLoad: '--depth 1' })
    expect(await differencesTo('--depth 1')).toEqual({ parts: [], formerLoad: null })

    const nightly: MeasuredRun[] = old.map((run) => ({ ...run, about: { ...run.about, label: 'nightly' } }))
    nightly.push(...(await runsOf('nightly', ['/mnt/x read --size 8m --agents 2 --concurrency 1,4'])))
    expect(compareMany(nightly).trend.text).toContain('--depth 1')
  })

  it('gets curves and repeats from the stages of its line', async () => {
    const { summary, yaml } = await summaryOfLine('s3://bucket put get --size 4k --concurrency 1,8 --repeat 2')
    const stages = summary.outline.stages.map(({ sweep: _, ...stage }) => ({
      ...stage,
      iterations: stage.iterations.map(({ load: _, ...one }) => one),
    }))
    const old = withLoads(
      { ...summary, format: 8, outline: { ...summary.outline, stages } },
      yaml.replace(/ +sweep: .*\n/g, ''),
    )

    expect(sweepsOfRun(old)).toEqual(sweepsOfRun(summary))
    expect(sweepsOfRun(old).map(({ phase, load, points }) => [phase, load, points.length])).toEqual([
      ['put', '4 KiB puts from 1 agent', 2],
      ['get', '4 KiB gets from 1 agent', 2],
    ])
  })
})

it('stages that differ in one part of their load get a curve', () => {
  const stages = ['low', 'middle', 'high'].map((name, at) => `name: ${name}, type: execute, concurrency: ${4 ** at}`)
  const [sweep] = sweepsOfRun(summaryOf(planWith(...stages), [gets(10), gets(20), gets(30)]))
  expect(sweep?.axes.map(({ key, values }) => [key, values.map(({ amount }) => amount)])).toEqual([
    ['concurrency', [1, 4, 16]],
  ])
})

it("a line's table has one curve after another, and the median of repeats", async () => {
  const { summary } = await summaryOfLine('s3://bucket put stat --size 1m,4k --repeat 3')
  const rows = phaseRows(summary)

  expect(rows.map(({ name, load }) => `${name} | ${load}`)).toEqual([
    'put | 4 KiB x 16',
    'put | 1 MiB x 16',
    'stat 4KiB | x 16',
    'stat 1MiB | x 16',
  ])
  expect(rows.map(({ notes }) => notes[0]?.text)).toEqual(Array(4).fill(expect.stringMatching(/^median of 3 runs/)))
})

it.each([
  ['load /mnt/x read --size 4k', 'paceline load /mnt/x read --size 4k'],
  [
    'load s3://b get --set headers.x-team=p4ss --set=part_size=8MiB',
    'paceline load s3://b get --set headers.x-team=... --set=part_size=8MiB',
  ],
  ['load s3://b get --set=tags.team=p4ss', 'paceline load s3://b get --set=tags.team=...'],
  ['load /x get --during p4ss --during=p4ss', 'paceline load /x get --during ... --during=...'],
  ['load /x get --before-each p4ss --before-each=p4ss', 'paceline load /x get --before-each ... --before-each=...'],
  ['load az://a/c?sig=p4ss get --endpoint=http://me:p4ss@gw:1', 'paceline load az://a/c get --endpoint=http://gw:1'],
])('results keep "%s" without its secrets', (typed, kept) => {
  expect(typedLine(typed.split(' '))).toBe(kept)
})
