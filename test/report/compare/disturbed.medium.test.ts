/** `--fail-above` tells a slower storage from runs that couldn't measure it. */

import { describe, expect, it } from 'vitest'
import { compareMany, comparisonInMarkdown, comparisonInTerminal, shownComparison } from '../../../src/report/mod.ts'
import { sweepsOfRun } from '../../../src/report/study/sweeps.ts'
import { gets, summaryOf } from '../../results/runs.ts'
import { Prng } from '../../sim/prng.ts'
import { disturbedRuns, exitsOf, LAYOUTS, slowerRuns } from './disturbed.ts'
import { type Generated, loggedRun, ONE_STAGE, SWEEP } from './generated.ts'
import { compareRuns } from './two-runs.ts'

const GATE = { failAbove: 0.1 }
const STALLED = { stalled: 9 }
const run = (rate: number, more?: Generated) => loggedRun(Array(10).fill(rate), more)
const calm = (rates: readonly number[], label?: string) => rates.map((rate) => run(rate, { label }))

describe.each(LAYOUTS)('%s', (layout) => {
  it('never exits with 7 if only the client was disturbed, and quotes no change that may be chance', () => {
    const random = new Prng(1)
    const all = Array.from({ length: 50 }, () => compareMany(disturbedRuns(random, layout), GATE))
    expect(new Set(all.map(({ exit }) => exit))).toEqual(new Set([0, 9]))

    for (const { trend, table } of all) {
      const quotes = /\d+ % (faster|slower|better|worse)|(rose|fell) by/.test(trend.text)
      const difference = table.rows[table.leadingRow ?? -1]?.cells.at(-1)?.difference
      if (quotes) expect(difference?.answer, trend.text).toMatch(/better|worse/)
    }
  })

  it('finds a loss of 20 % on a calm client', () => {
    const exits = exitsOf(50, layout, slowerRuns)
    expect(exits.filter((exit) => exit === 7).length).toBeGreaterThanOrEqual(45)
    expect(exits).not.toContain(9)
  })
})

it.each([
  ['a slower run that was stalled', [run(100), run(26, STALLED)], 9],
  ['a stalled run that is as fast', [run(100), run(99, STALLED)], 0],
  ['a stalled baseline', [run(26, STALLED), run(80)], 9],
  ['a slower run on CPUs that others saturated', [run(100), run(70, { busy: Array(10).fill(1) })], 9],
  ['the same for two seconds', [run(100), run(70, { busy: [1, 1, ...Array(8).fill(0.1)] })], 9],
  ['a slower run beside programs that left CPU time', [run(100), run(70, { busy: Array(10).fill(0.8) })], 7],
  [
    'a loss that a stalled run of the baseline would hide',
    [...calm([100, 101], 'a'), run(26, { ...STALLED, label: 'a' }), ...calm([80, 81], 'b')],
    7,
  ],
  [
    'a loss in the calm runs of a group',
    [...calm([100, 101], 'a'), ...calm([80, 81], 'b'), run(26, { ...STALLED, label: 'b' })],
    7,
  ],
  ['a loss in the last calm runs', [...calm([100], 'a'), ...calm([80], 'b'), run(26, { ...STALLED, label: 'b' })], 9],
  ['a stalled first night of many', [run(26, STALLED), ...calm([100, 101, 99, 100, 101])], 0],
  [
    'one calm run among stalled ones',
    [...calm([100, 101], 'a'), ...calm([100], 'b'), ...[20, 21].map((rate) => run(rate, { ...STALLED, label: 'b' }))],
    9,
  ],
])('has the exit code for %s', (_, runs, exit) => {
  expect(compareMany(runs, GATE).exit).toBe(exit)
})

it("doesn't take an agent that saturates its CPUs, or another agent of its host, for other programs", () => {
  const room = { cpus: 2, hostCpus: 2, busy: 1, quota: null, throttled: 0 }
  const runOf = (count: number, process: number) => {
    const summary = summaryOf(ONE_STAGE, [gets(count, 1, { room, cpu: { host: 1, process } })], { agents: ['a', 'b'] })
    const about = { version: '', runtime: '', host: 'one', system: '', cores: 2, cpu: null, memoryBytes: null }
    return { ...summary, machines: ['a', 'b'].map((name) => ({ name, ...about })) }
  }

  expect(compareRuns(runOf(400, 0.45), runOf(100, 0.45), GATE).exit).toBe(7)
  expect(compareRuns(runOf(400, 0.45), runOf(100, 0.2), GATE).exit).toBe(9)
})

it('names the client in the first and the last sentence, also without a gate', () => {
  const runs = [run(100), run(26, STALLED)]
  const lines = comparisonInTerminal(compareMany(runs, GATE)).split('\n')

  expect(lines[0]).toBe("Couldn't measure the storage: the client was disturbed (in B, a was stalled for 9 s).")
  expect(lines.at(-1)).toBe(lines[0])
  expect(compareMany(runs).trend.text).toMatch(/^Slower .*; the client was disturbed in "B"\.$/)
})

it('names each run that must be repeated', () => {
  const { judgement } = compareMany([run(90, { busy: Array(10).fill(1) }), run(26, STALLED)], GATE)
  expect(judgement?.changes[0]?.interference).toEqual([
    'in A, other programs took 90 % of the CPU time of a',
    'in B, a was stalled for 9 s',
  ])
})

it("doesn't quote a p99 of too few operations that may be worse by chance", () => {
  const comparison = compareRuns(summaryOf(ONE_STAGE, [gets(40, 1)]), summaryOf(ONE_STAGE, [gets(40, 3)]), GATE)
  expect(comparison.judgement?.changes).toEqual([])
})

it('says which run the figures of a group leave out', () => {
  const { table, warnings } = compareMany([
    ...calm([100], 'a'),
    ...calm([100], 'b'),
    run(26, { ...STALLED, label: 'b' }),
  ])

  expect(table.rows[0]?.cells[1]?.value).toBe(100)
  expect(warnings.join()).toContain("a was stalled for 9 s, so its group's figures of read leave this run out")
})

it('withholds a p99 of too few operations from people, and lets no loss in it pass', () => {
  const runOf = (ms: number) =>
    summaryOf(ONE_STAGE.replace('execute', 'execute, repeat: 2'), [gets(40, ms), gets(40, ms)])
  const comparison = compareRuns(runOf(111), runOf(777), GATE)

  expect([comparison.exit, comparison.judgement?.changes[0]?.verdict]).toEqual([9, 'few_operations'])
  expect(comparison.table.rows.find(({ metric }) => metric === 'p99')?.cells[1]).toMatchObject({ hasFewOps: true })
  expect(comparisonInTerminal(comparison) + comparisonInMarkdown(comparison)).not.toMatch(/777|600 %/)
  const { x, lines } = shownComparison(comparison).percentiles[0] ?? {}
  expect(lines?.[1]?.points.map((point) => x?.labels?.[point.x])).toEqual(['p50', 'p90', 'p95', 'max'])
})

it('draws no p99 of too few operations in a sweep, of one run or of a comparison', () => {
  const summary = summaryOf(SWEEP, [gets(40), gets(99), gets(100)])

  for (const [sweep] of [sweepsOfRun(summary), compareRuns(summary, summary).drawn.sweeps])
    expect(sweep?.points.slice(0, 3).map(({ figures }) => 'p99' in figures)).toEqual([false, false, true])
})
