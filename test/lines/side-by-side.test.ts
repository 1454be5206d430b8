/** The screen and the page of lines with a neighbour, or with several targets. */

import { expect, it } from 'vitest'
import type { RunSummary } from '../../src/criteria/mod.ts'
import { phaseRows } from '../../src/report/load/phases.ts'
import { overviewOf, renderPhases } from '../../src/report/mod.ts'
import { listedLoads } from '../../src/report/page/charts/listed-loads.ts'
import { usualFigure } from '../../src/report/page/charts/sweep-view.ts'
import { shownSweeps } from '../../src/report/study/chart-figures.ts'
import { sweepsOfRun } from '../../src/report/study/sweeps.ts'
import { summaryOfLine } from './studies.ts'

const BESIDE = 's3://bucket get --size 4k --io-rate 100 --beside put'

it('the chart of a line with a neighbour opens with the p99', async () => {
  const { summary } = await summaryOfLine(BESIDE)
  const figures = shownSweeps(sweepsOfRun(summary)).map(
    (sweep) => usualFigure(sweep, { axis: 0, isByRate: false }).metric,
  )
  expect(figures).toEqual(['p99'])
})

it.each([1, 2])(
  "with %i agents, the screen says whose rate a neighbour's name has, if that matters",
  async (agents) => {
    const { summary } = await summaryOfLine(`s3://bucket get --size 4k --agents ${agents} --beside 'put --io-rate 5'`)
    const text = renderPhases(summary, overviewOf(summary), {})
    expect(text.includes("The rate in a neighbour's name is that of each agent")).toBe(agents > 1)
  },
)

it('a row only names a size that its cell has rounded', async () => {
  const { summary } = await summaryOfLine('s3://bucket get --size 4KiB,1MB,1536KiB')
  expect(phaseRows(summary).map(({ name }) => name)).toEqual(['get', 'get 1MB', 'get'])
})

it('a line with several targets that has measured nothing says nothing about them', async () => {
  const { summary } = await summaryOfLine('s3://one s3://two get --size 4k')
  const storage = ['s3://one/', 's3://two/'].map((uri) => ({ uri, agents: ['agent-1'] }))
  const failed = { ...summary, answers: [], stages: [], storage } as unknown as RunSummary

  const text = renderPhases(failed, { ...overviewOf({ ...failed, storage: [] }), facts: [] }, {})
  expect(text).not.toMatch(/undefined|The report lists|The first row/)
})

it('a picture of several loads names their agents once, unless they differ', () => {
  expect(listedLoads(['gets from 2 agents', 'puts from 2 agents beside stat'])).toBe(
    'gets, puts beside stat; each from 2 agents',
  )
  expect(listedLoads(['gets from 1 agent', 'gets from 2 agents'])).toBe('gets from 1 agent, gets from 2 agents')
})
