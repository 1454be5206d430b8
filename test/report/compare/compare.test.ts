import { expect, it } from 'vitest'
import { comparisonInTerminal, shownComparison } from '../../../src/report/mod.ts'
import { causeOf, withCauses } from '../../../src/work/results/causes.ts'
import type { StageResult } from '../../../src/work/types.ts'
import { ResultsSoFar } from '../../results/outlined.ts'
import { gets, planOf, summaryOf as summaryOfPlan } from '../../results/runs.ts'
import { madeUpRun } from '../../results/samples.ts'
import { compareRuns } from './two-runs.ts'

function summaryOf(seconds: number, ...names: readonly string[]) {
  const latenciesNs = Array.from({ length: 1000 }, () => 1000)
  const stages = names.map((name, at) => {
    return { name, leader: 'alpha', term: 1, works: { alpha: { seconds: seconds * (at + 1), latenciesNs } } }
  })
  const { start, decisions } = madeUpRun({ agents: ['alpha'], stages })
  const results = new ResultsSoFar('made-up', start)
  for (const decision of decisions) results.add(decision, false, 0)
  return results.summary({ status: 'completed', ending: null, unilateral: false })
}

it('compares two runs, and says what keeps them from being comparable', () => {
  const comparison = compareRuns(summaryOf(2, 'read', 'mixed'), summaryOf(4, 'read', 'other'))
  expect(comparison.table.rows[0]).toMatchObject({
    ...{ stage: 'read', op: 'get', metric: 'ops' },
    cells: [{ value: 500 }, { value: 250, difference: { change: -0.5 } }],
  })
  expect(comparison.warnings.join('\n')).toMatch(
    /mixed is only in A \(made-up plan 1\)\n.*other is only in B \(made-up plan 1\)/,
  )
  const text = comparisonInTerminal(comparison)
  expect(text).toMatch(/^ +read +get +IOPS +500.* 250.* -50 % +worse$/m)
  // Rows of zeros are omitted.
  expect(text).not.toContain('Errors')
})

it('shows the trend of several runs, and what changed in the plan', () => {
  const [a, b, c] = [summaryOf(2, 'read'), summaryOf(4, 'read'), summaryOf(1, 'read')]
  const plans = [
    'concurrency: 4\nstages: [{ name: read, duration: 5s }]',
    'stages: [{ name: new }, { name: read, duration: 9s }]\nconcurrency: 4',
  ] as const
  const comparison = compareRuns(a, c, { between: [b], plans })
  expect(comparison.table.settings).toEqual([
    { key: 'stages[read].duration', values: ['5s', '9s'] },
    { key: 'stages[new].name', values: ['not set', 'new'] },
  ])
  expect(comparison.table.rows[0]).toMatchObject({ name: 'IOPS', unit: 'ops/s' })
  expect(comparison.table.rows[0]?.cells[1]?.value).toBe(1000)
  expect(comparisonInTerminal(comparison)).toContain('stages[read].duration: 5s | 9s')
})

it('compares stages with the same name in their order', () => {
  const { table, warnings } = compareRuns(summaryOf(2, 'execute', 'execute'), summaryOf(4, 'execute', 'execute'))
  const rates = table.rows
    .filter(({ metric }) => metric === 'ops')
    .map(({ stage, cells }) => [stage, ...cells.map((cell) => cell?.value)])
  expect(rates).toEqual([
    ['execute', 500, 250],
    ['execute (2)', 250, 125],
  ])
  expect(warnings).toEqual([])
})

it('says a doubt of several runs once, and judges no set-up stage', () => {
  const plan = planOf('name: clean, type: cleanup', 'name: read, type: execute, repeat: 2')
  const limited = (count: number, percent: number) => {
    const { result, ...work } = gets(count)
    const { warnings, limits, diagnostics } = withCauses<Pick<StageResult, 'warnings' | 'limits' | 'diagnostics'>>(
      { warnings: [], limits: [] },
      [causeOf('LANES_IDLE', { percent })],
    )
    return { ...work, result: { ...result, warnings, limits, diagnostics: diagnostics ?? [] } }
  }
  const comparison = compareRuns(
    summaryOfPlan(plan, [gets(100), limited(10, 40), limited(500, 40)]),
    summaryOfPlan(plan, [gets(10), limited(20, 50), limited(900, 50)]),
  )
  expect(comparison.warnings).toEqual([expect.stringMatching(/^A, B: a: Paceline was the limit.* 40 to 50 %/)])
  const [setUp, read] = shownComparison(comparison).grid.rows.filter(({ figure }) => figure === 'IOPS')
  expect([setUp?.cells[1]?.answer, read?.cells[1]?.answer]).toEqual(['not judged', "can't tell"])
})

it('names the steps of two settings as the run does', () => {
  const plan = planOf('name: grid, type: execute, steps: { block_size: [4KiB, 8KiB], concurrency: [1, 2] }').replace(
    'op: get',
    'op: read',
  )
  const summary = summaryOfPlan(plan, [gets(10), gets(10), gets(10), gets(10)])
  const names = [...new Set(compareRuns(summary, summary).table.rows.map(({ stage }) => stage))]
  expect(names).toEqual(summary.stages.map(({ name }) => name))
})
