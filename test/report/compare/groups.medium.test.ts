/** Runs become groups by their labels and settings, and the first sentence says which is the best. */

import { describe, expect, it } from 'vitest'
import type { RunSummary } from '../../../src/criteria/mod.ts'
import { comparedKeysOf } from '../../../src/plan/compared/keys.ts'
import {
  compareMany,
  comparisonInMarkdown,
  comparisonInTerminal,
  type MeasuredRun,
  measuredRun,
  measurementsInCsv,
  shownComparison,
} from '../../../src/report/mod.ts'
import { columnsOf } from '../../../src/shared/width.ts'
import { gets, MS, planOf, summaryOf } from '../../results/runs.ts'
import { statsOf } from '../../results/samples.ts'
import { type Generated, generatedRun, loggedRun, ONE_STAGE, SWEEP } from './generated.ts'
import { compareRuns } from './two-runs.ts'

/** Three runs that vary by 1 %. */
function thrice(label: string | undefined, rate: number, more: Generated = {}): MeasuredRun[] {
  return [1, 1.01, 0.99].map((factor) => generatedRun({ label, rate: rate * factor, ...more }))
}

function mounted(mountOptions?: string): Generated {
  const target = {
    agents: ['a'],
    uri: 'file:///mnt/',
    fileSystem: 'xfs',
    device: '/dev/sdb',
    mountPoint: '/mnt',
    createdBy: null,
  }
  return { summary: { storage: [{ ...target, settings: { mountOptions } }] } }
}

const steady = (rate: number, more?: Generated): MeasuredRun => loggedRun(Array(10).fill(rate), more)
const sentenceOf = (...runs: MeasuredRun[][]): string | undefined => compareMany(runs.flat()).trend.text
const namesOf = (...runs: MeasuredRun[][]): string[] | undefined =>
  compareMany(runs.flat()).table.columns.map(({ name }) => name)
const verdictOf = (runs: MeasuredRun[][], baseline: string | null = null): string | undefined =>
  compareMany(runs.flat(), { baseline, failAbove: 0.1 }).judgement?.verdict

describe('groups', () => {
  it('are named by what differs, if they have no label', () => {
    const depths = [4, 16].map((depth) => thrice(undefined, 100, { plan: `${ONE_STAGE}concurrency: ${depth}` }))
    expect(namesOf(...depths)).toEqual(['concurrency=4', 'concurrency=16'])
    expect(
      namesOf(thrice(undefined, 100, mounted('rw,relatime')), thrice(undefined, 90, mounted('rw,noatime'))),
    ).toEqual(['relatime', 'noatime'])
  })

  it('leave out of their names what only other groups set', () => {
    const groups = ['concurrency: 4', 'verify: true', ''].map((key) =>
      thrice(undefined, 100, { plan: ONE_STAGE + key }),
    )
    expect(namesOf(...groups)).toEqual(['concurrency=4', 'verify=true', 'concurrency=not set'])
  })

  it('have no winner if most of them ran different loads', () => {
    const groups = ['a', 'a', 'b', 'c', 'd'].map((stage, at) =>
      thrice(`group${at}`, 100 * (at + 1), {
        plan: ONE_STAGE.replace('name: read', `name: ${stage}, shift: ${stage.charCodeAt(0)}`),
      }),
    )
    expect(sentenceOf(...groups)).toMatch(/^No group wins: most ran different loads/)
    expect(sentenceOf(...groups.slice(0, 3))).toMatch(/^"group1" is 100 % faster .*; none is surely the best/)
  })

  it("aren't divided by unknown settings, generated folders or the names of clients", () => {
    const planFor = (id: string): string =>
      ONE_STAGE.replace('x/', `x/paceline-load-${id}/`).replace(
        'distributed: {',
        `distributed: { agents: [{ id: a, address: "h${id}:1" }],`,
      )
    const runs = [
      generatedRun({ plan: planFor('0123abcd'), ...mounted() }),
      generatedRun({ plan: planFor('4567abcd'), ...mounted('rw') }),
    ]
    expect(compareMany(runs).table).toMatchObject({ of: 'runs', settings: [] })
  })

  it("don't differ by the port of a mount", () => {
    const runs = ['rw,port=20450,hard', 'rw,port=20636,hard', 'rw,hard'].map((one) => generatedRun(mounted(one)))
    expect(compareMany(runs).table).toMatchObject({ of: 'runs', settings: [] })
  })

  it('get a note if the settings differ within a label', () => {
    const { warnings } = compareMany([
      ...thrice('a', 100, mounted('rw,nconnect=1')),
      ...thrice('a', 100, mounted('rw,nconnect=8')),
    ])
    expect(warnings).toEqual(['the settings differ within the label a: mount_options (nconnect=1, nconnect=8)'])
  })

  it('begin with the baseline, which must exist', () => {
    const runs = [...thrice('a', 100), ...thrice('b', 200)]
    expect(compareMany(runs, { baseline: 'b' }).table.rows[0]?.cells[1]?.difference?.change).toBeCloseTo(-0.5)
    expect(() => compareMany(runs, { baseline: 'c' })).toThrow('no run has the label "c". Choose one of "a", "b"')
  })

  it('show no secret of a plan', () => {
    const plans = ['hunter2', 'swordfish'].map((word) =>
      planOf(
        'name: read, type: execute',
        `name: login, type: custom, command: mount, args: [-p, ${word}], env: { PW: ${word} }`,
      ),
    )
    const keys = comparedKeysOf(plans.map((yaml) => ({ yaml, agents: [] })))
    const runs = plans.map((plan, at) => {
      const run = generatedRun({ plan })
      return { ...run, settings: { ...run.settings, plan: keys[at] ?? null } }
    })
    expect(namesOf(runs)?.[0]).toContain('<private 2>')
    expect(JSON.stringify(compareMany(runs)) + measurementsInCsv(runs)).not.toMatch(/hunter2|swordfish/)
  })
})

describe('a row', () => {
  it.each([
    [[102, 103, 101], 'same'],
    [[110, 111, 109], 'better'],
    [[95, 96, 94], 'worse'],
    [[80, 100, 125], 'unknown'],
  ])('with %j against 100 is %s', (rates, answer) => {
    const { table } = compareMany([...thrice('a', 100), ...rates.map((rate) => generatedRun({ label: 'b', rate }))])
    expect(table.rows[0]?.cells[1]?.difference).toMatchObject({ answer, source: 'runs' })
  })

  it('takes the scatter of a group for a single run, however steady that is', () => {
    const { table } = compareMany([
      ...[90, 100, 110].map((rate) => steady(rate, { label: 'a' })),
      steady(85, { label: 'b' }),
    ])
    expect(table.rows[0]?.cells[1]?.difference?.answer).toBe('unknown')
  })

  it("says that seconds can't see how runs vary", () => {
    expect(comparisonInTerminal(compareMany([steady(100), steady(80)]))).toMatch(
      /seconds of single runs.*\nTo tell more, run .* 3 times/,
    )
  })

  it.each([
    ['s', 's', 's'],
    ['get', 'read', 'get/read'],
  ])('joins the gets of stage %s with the reads of stage %s', (first, second, stage) => {
    const reads = gets(0, 1, { stats: [statsOf('read', Array(30).fill(MS))] })
    const { table, judgement } = compareRuns(
      summaryOf(planOf(`name: ${first}, type: execute`), [gets(100)]),
      summaryOf(planOf(`name: ${second}, type: execute`), [reads]),
      { failAbove: 0.1 },
    )
    expect(table.rows[0]).toMatchObject({ stage, op: 'get/read', cells: [{ value: 100 }, { value: 30 }] })
    expect(judgement).not.toHaveProperty('unjudged')
  })

  it('that one group lacks is named, and the groups are not the same', () => {
    const { warnings, trend } = compareMany([
      ...thrice('a', 100, { plan: SWEEP }),
      ...thrice('b', 100, { plan: SWEEP.replace(', 32', '') }),
    ])
    expect(warnings).toEqual(['stage read-32 is only in a'])
    expect(trend.text).toMatch(/^No clear winner.*not all groups have results of 4 KiB gets at depth 32/)
  })
})

describe('the first sentence', () => {
  it('gives a very large change as a factor', () => {
    expect(sentenceOf(thrice('a', 10), thrice('b', 400))).toMatch(/^"b" is 40 times faster than "a"/)
  })

  it('names the fastest group, its lead, and what got worse', () => {
    expect(sentenceOf(thrice('a', 100), thrice('b', 150, { latency: 2 }), thrice('c', 70))).toMatch(
      /^"b" is 50 % faster than "a" .*, but 100 % higher in the p99 .*; none is surely the best .*; "c" fell behind "a"\.$/,
    )
  })

  it('names no winner among two equal leaders, or if each group wins a step', () => {
    expect(sentenceOf(thrice('a', 100), thrice('b', 151), thrice('c', 150))).toMatch(
      /^"b" is 51 % faster .*; none is surely the best of 3 groups\.$/,
    )

    const rate = (step: string): number => (step === 'read-2' ? 70 : 140)
    expect(sentenceOf(thrice('a', 100, { plan: SWEEP }), thrice('b', 0, { plan: SWEEP, rate }))).toMatch(
      /^"b" is 30 % slower .* at depth 2, but 40 % faster in .* and 1 more\.$/,
    )
  })

  it('lets the p99 choose the winner only if the rates are known', () => {
    const unsteady = [50, 80, 120].map((rate) => generatedRun({ label: 'b', rate, latency: 0.5 }))
    const bestWith = (runs: MeasuredRun[]) => compareMany([...thrice('a', 100), ...runs]).table.best
    expect([bestWith(unsteady), bestWith(thrice('b', 100, { latency: 0.5 }))]).toEqual([null, 1])
  })

  it('only says "the same" if every row is', () => {
    expect(sentenceOf(thrice('a', 100), thrice('b', 101))).toMatch(/^"a" and "b" are the same/)
    expect(
      sentenceOf(
        thrice('a', 100),
        [1, 2, 0.5].map((latency) => generatedRun({ label: 'b', latency })),
      ),
    ).toMatch(/^No clear winner: can't tell for the p99/)
  })

  it.each<Partial<RunSummary>>([
    { verdict: 'failed' },
    { verdict: 'data_lost' },
    { verdict: 'unfinished', status: 'aborted' },
  ])('lets no run win that is %j', (summary) => {
    const comparison = compareMany([
      ...thrice('a', 100),
      ...thrice('b', 130),
      generatedRun({ label: 'c', rate: 900, summary }),
    ])
    expect(comparison.trend.text).toMatch(/^"b" is 30 % faster than "a" .*; "c" failed or didn't finish\.$/)
    expect(comparisonInTerminal(comparison)).toMatch(/900 ✗\n.*can't tell\n/)
    expect(sentenceOf([steady(100), steady(900, { summary })])).not.toMatch(/faster|No change/i)
  })

  it('leaves a stopped run out of its group, and marks the group', () => {
    const stopped = generatedRun({ label: 'b', rate: 1, summary: { status: 'aborted', verdict: 'unfinished' } })
    expect(sentenceOf(thrice('a', 100), thrice('b', 130), [stopped])).toMatch(
      /^"b" is 30 % faster .*"b" are doubtful\.$/,
    )
  })

  it('gives the range of one group that varies widely', () => {
    expect(sentenceOf([19, 36, 10, 74, 25].map((rate) => steady(rate)))).toMatch(
      /vary widely.* from 10 \(C\) to 74 ops\/s \(D\).*label them/,
    )
  })

  it('covers every step of one group', () => {
    const rate = (step: string): number => (step === 'read-8' ? 40 : 100)
    expect(sentenceOf([generatedRun({ plan: SWEEP }), generatedRun({ plan: SWEEP, rate })])).toMatch(
      /^Slower in the newest run.*depth 8 fell by 60 %/,
    )
  })

  it('keeps the trend when a setting of the hosts changes, and names that', () => {
    expect(
      sentenceOf(thrice(undefined, 100, mounted('rw,nconnect=8')), thrice(undefined, 70, mounted('rw,nconnect=1'))),
    ).toMatch(/^Slower since .*fell by 30 %.*the mount options changed from "nconnect=8" to "nconnect=1"/)
  })
})

describe('--fail-above', () => {
  it('judges the group of the newest run against the baseline', () => {
    expect(verdictOf([thrice('a', 100), thrice('b', 60), thrice('c', 100)])).toBe('passed')
    expect(verdictOf([thrice('a', 100), thrice('b', 130), thrice('c', 100)], 'b')).toBe('not_met')
  })

  it('judges the newest run of the baseline against its oldest, and fails if there is only one', () => {
    const runs = [steady(100, { label: 'a' }), steady(10, { label: 'b' })]
    expect(verdictOf([runs, [steady(80, { label: 'a' })]])).toBe('not_met')
    expect(verdictOf([runs, [steady(99, { label: 'a' })]])).toBe('passed')
    expect(verdictOf([runs], 'b')).toBe('failed')
  })

  it("can't measure half the rate if its interval includes 0, and no view quotes that change", () => {
    const comparison = compareMany([loggedRun([2, 2, 90, 90, 16]), steady(20)], { failAbove: 0.1 })

    expect([comparison.exit, comparison.table.rows[0]?.cells[1]?.difference?.answer]).toEqual([9, 'unknown'])
    expect(comparison.trend.text).toMatch(/^Couldn't measure the storage: the rate of .* varies too much\.$/)
    expect(comparisonInTerminal(comparison)).not.toContain('50 %')
    expect(sentenceOf([loggedRun([2, 2, 90, 90, 16]), steady(20)])).toMatch(/^No clear change[^%]*$/)
  })

  it('keeps a limit below 5 %, and the sentence says so', () => {
    const runs = [steady(100), steady(97)]
    expect(sentenceOf(runs)).toMatch(/^No change/)
    expect(compareMany(runs, { failAbove: 0.02 }).trend.text).toMatch(
      /^Worse by more than the limit of 2 %.* fell by 3 %/,
    )
  })
})

describe('the views', () => {
  it('show eight groups with long names in 80 columns', () => {
    const runs = Array.from({ length: 8 }, (_, at) =>
      thrice(`a rather long 名前 of setting-${at}`, 111 * (at + 1)),
    ).flat()
    const lines = comparisonInTerminal(compareMany(runs), { width: 80 }).split('\n')

    expect(lines.filter((line) => columnsOf(line) > 80 || line.includes('…'))).toEqual([])
    expect(
      lines
        .filter((line) => line.includes('IOPS'))
        .join()
        .match(/\d+/g)
        ?.join(),
    ).toBe('111,222,333,444,555,666,777,888')
  })

  it('keep a label as text', () => {
    const runs = [...thrice('a', 100), ...thrice('=1+1,"@team"|<b>\n\x1b[2J', 200)]
    const comparison = compareMany(runs)

    expect(comparisonInTerminal(comparison, { width: 80 })).not.toContain('\x1b')
    expect(comparisonInMarkdown(comparison).replace(/^```text\n[\s\S]*?^```$|`[^`\n]+`/gm, '')).not.toMatch(/team|<b>/)
    expect(measurementsInCsv(runs)).toContain(`,"'=1+1,""@team""|<b>`)
  })

  it('name the page by the labels', () => {
    expect(shownComparison(compareMany([...thrice('old', 100), ...thrice('new', 90)])).title).toBe(
      'Comparison of old, new',
    )
    expect(shownComparison(compareMany(thrice('nightly', 100))).title).toBe('Comparison of 3 runs of nightly')
  })
})

it('fails a mix whose total is worse, although each of its operations varies too much to tell', () => {
  const runsOf = (label: string, total: number): MeasuredRun[] =>
    [0.3, 0.5, 0.7].map((share, at) => {
      const reads = Math.round(share * total)
      const stats = [statsOf('get', Array(reads).fill(MS)), statsOf('put', Array(total + at - reads).fill(MS))]
      return measuredRun({ ...summaryOf(ONE_STAGE, [gets(0, 1, { stats })]), label, verdict: 'passed' })
    })

  const { changes = [] } =
    compareMany([...runsOf('old', 100), ...runsOf('new', 70)], { failAbove: 0.1 }).judgement ?? {}
  expect(new Set(changes.filter(({ verdict }) => verdict === 'worse').map(({ op }) => op))).toEqual(new Set(['all']))
})
