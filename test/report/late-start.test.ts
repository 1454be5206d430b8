/** Agents get ready after the barrier has released them. No chart and no interval may count that wait as load. */

import { expect, it } from 'vitest'
import { measuredRun, reportOf } from '../../src/report/mod.ts'
import { totalOfAgentRows } from '../../src/results/folder/migrations/total-rows.ts'
import type { ResultFolder } from '../../src/results/mod.ts'
import { stageTotalOf } from '../../src/results/tables/total-log.ts'
import { madeUpFolder } from './made-up-reports.ts'

const WAIT_MS = 600

/** The same work and the same samples, but the agents begin the stage `read` later. */
function delayed(folder: ResultFolder, delayOf: (agent: string) => number): ResultFolder {
  const stages = folder.summary.stages.map((stage) => {
    if (stage.name !== 'read') return stage
    const agents = stage.agents.map((agent) => ({ ...agent, startedAt: agent.startedAt + delayOf(agent.name) }))
    return { ...stage, agents }
  })
  const perf = folder.perf.map((row) => (row.stage === 'read' ? { ...row, at: row.at + delayOf(row.agent) } : row))
  const summary = { ...folder.summary, stages }
  const rows = Map.groupBy(totalOfAgentRows(summary, perf), ({ sequence }) => sequence)
  return { ...folder, perf, summary, totals: [...rows].map(([sequence, own]) => stageTotalOf(sequence, own)) }
}

function readIn(folder: ResultFolder) {
  const { sequence } = folder.summary.stages.find(({ name }) => name === 'read') ?? {}
  const series = reportOf(folder, { madeBy: '' }).series.find((one) => one.sequence === sequence)
  const step = measuredRun(folder.summary, { totals: folder.totals }).steps.find(({ phase }) => phase === 'read')

  return {
    from: series?.from ?? Number.NaN,
    firstRates: series?.agents.map(({ opsPerSecond }) => opsPerSecond[0] ?? 0) ?? [],
    compared: step?.overTime?.ops ?? [],
    slices: step?.measurements.find(({ name }) => name === 'ops')?.slices ?? [],
  }
}

it.each([1, 3])('charts over time begin when the load of %i agents does', async (agents) => {
  const folder = await madeUpFolder(agents)
  const prompt = readIn(folder)
  const late = readIn(delayed(folder, () => WAIT_MS))

  expect(prompt.firstRates).toHaveLength(agents)
  expect(prompt.compared.length).toBeGreaterThan(2)
  expect(prompt.slices.length).toBeGreaterThan(0)

  expect(late.from).toBeCloseTo(prompt.from + WAIT_MS / 1000, 3)
  for (const [at, rate] of late.firstRates.entries()) expect(rate / (prompt.firstRates[at] ?? 0)).toBeCloseTo(1, 2)
  expect((late.compared[0] ?? 0) / (prompt.compared[0] ?? 0)).toBeCloseTo(1, 2)
  expect(late.slices).toEqual(prompt.slices)
})

it('an agent that begins after the others is missing from the first second, as it was for the storage', async () => {
  const folder = await madeUpFolder(2)
  const prompt = readIn(folder)
  const late = readIn(delayed(folder, (agent) => (agent === folder.summary.agents[1] ? WAIT_MS : 0)))

  expect((late.compared[0] ?? 0) / (prompt.compared[0] ?? 0)).toBeCloseTo(0.7, 1)
  expect(late.slices[0]?.[0]).toBeLessThan(prompt.slices[0]?.[0] ?? 0)
})
