/** Plants faults in made-up histories, and compares the events that are found with them. */

import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { type RunEvent, type RunSummary, sentenceOf } from '../../../src/criteria/mod.ts'
import { outlineOfPlan } from '../../../src/results/folder/reader.ts'
import { ResultsSoFar } from '../../../src/results/folder/so-far.ts'
import { History, type HistorySketch, type Plant } from '../histories.ts'
import { STARTED_AT } from '../samples.ts'

const KINDS = { stall: 'pause', errors: 'throttling', dip: 'dip', latency: undefined }

/** Returns the summary that each agent makes from the decisions alone. */
export async function summaryOfHistory(sketch: HistorySketch): Promise<RunSummary> {
  const history = new History(sketch)
  const { start, decisions } = history.run()
  const results = new ResultsSoFar('long', start, await outlineOfPlan(start.spec.yaml, history.names))
  for (const decision of decisions) results.add(decision, false, 0)
  return results.summary({ status: 'completed', ending: null, unilateral: false })
}

/** Writes a result folder with the agents' own files. It is removed after the test. */
export async function folderOfHistory(sketch: HistorySketch): Promise<string> {
  const out = await mkdtemp(path.join(tmpdir(), 'paceline-events-'))
  onTestFinished(() => rm(out, { recursive: true, force: true }))
  return await new History(sketch).writeFolder(out, { keepsAll: true })
}

/** Returns the sentences about rates and latencies that don't hold. */
export function trendsOf({ stages }: RunSummary): string[] {
  return stages.flatMap(({ causes }) =>
    causes.flatMap((one) => (one.code.endsWith('_CHANGED') ? sentenceOf(one).text : [])),
  )
}

/** Expects one event for each plant, and no other. `rowSeconds`: the length of the rows in which they were looked for. */
export function expectPlanted(events: readonly RunEvent[] = [], sketch: HistorySketch, rowSeconds: number): void {
  const plants = (sketch.plants ?? []).filter(({ kind }) => kind !== 'latency').sort((a, b) => a.from - b.from)
  expect(events.map(({ kinds }) => kinds[0])).toEqual(plants.map(({ kind }) => KINDS[kind]))

  for (const [at, plant] of plants.entries()) expectEvent(events[at] as RunEvent, plant, sketch, rowSeconds)
}

function expectEvent(event: RunEvent, plant: Plant, sketch: HistorySketch, rowSeconds: number): void {
  const about = `${plant.kind} at ${plant.from}: ${JSON.stringify(event)}`
  const { agents, opsPerSecond = 100, shape } = sketch
  // A burst beside a dip is a part of it.
  const slackMs = plant.kind === 'dip' ? 1000 * rowSeconds * (shape === 'bursty' ? 4 : 1) : 200
  expect(Math.abs(event.at - STARTED_AT - 1000 * plant.from), about).toBeLessThanOrEqual(slackMs)
  expect(Math.abs(event.fromMs + event.ms - 1000 * plant.until), about).toBeLessThanOrEqual(slackMs)
  expect(event.agentCount, about).toBe(plant.agents?.length ?? agents)

  const usual = agents * opsPerSecond * (shape === 'bursty' ? 0.88 : 1)
  const noise = shape === 'bursty' ? 0.25 : 0.1
  expect(Math.abs(Number(event.before?.opsPerSecond) / usual - 1), about).toBeLessThan(noise)

  // Only a stall of all agents has a known rate without a row of its own.
  const isKnown = plant.until - plant.from >= 2 * rowSeconds || (plant.kind === 'stall' && plant.agents === undefined)
  if (!isKnown && event.during === null) return

  const lost = {
    stall: 1,
    errors: 'share' in plant ? plant.share : 0,
    dip: 'share' in plant ? 1 - plant.share : 0,
    latency: 0,
  }
  const share = 1 - (lost[plant.kind] * (plant.agents?.length ?? agents)) / agents
  expect(Math.abs((event.during?.opsPerSecond ?? Number.NaN) / usual - share), about).toBeLessThan(noise)
}
