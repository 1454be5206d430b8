/** Made-up runs of real lines. Each figure follows from the load, so equal loads have equal figures however they were run. */

import type { Load, RunSummary } from '../../src/criteria/mod.ts'
import { comparedKeysOf } from '../../src/plan/compared/keys.ts'
import { describedOutline } from '../../src/plan/mod.ts'
import { type MeasuredRun, measuredRun } from '../../src/report/mod.ts'
import { ResultsSoFar } from '../../src/results/mod.ts'
import { parseSize } from '../../src/shared/quantities.ts'
import { plainResult } from '../../src/work/results/result.ts'
import { madeUpRun, statsOf, type Work } from '../results/samples.ts'
import { planOf } from './translate.ts'

/** Operations per second of one agent. */
export type Speed = (load: Load) => number

export const BY_DEPTH: Speed = ({ concurrency }) => 20 + 10 * Number(concurrency)

/** `text`: all after "paceline load". */
export async function summaryOfLine(text: string, speed = BY_DEPTH): Promise<{ summary: RunSummary; yaml: string }> {
  const plan = await planOf(text)
  const count = Math.max(...(/--agents (\S+)/.exec(text)?.[1] ?? '1').split(',').map(Number))
  const agents = Array.from({ length: count }, (_, at) => `agent-${at + 1}`)
  const members = agents.map((name) => ({ name }))
  const outline = describedOutline(plan, members)

  const stages = outline.stages.flatMap(({ iterations }) =>
    iterations.map(({ name, load, sequence }) => {
      const working = plan.stages[sequence - 1]?.agents ?? count
      const works = agents.map((agent, at) => [agent, at < working ? workOf(load, speed) : { seconds: 1 }])
      return { name, leader: 'agent-1', term: 1, works: Object.fromEntries(works) }
    }),
  )
  const { start, decisions } = madeUpRun({ agents, yaml: plan.yaml, stages })
  const results = new ResultsSoFar('made-up', start, outline)
  for (const decision of decisions) results.add(decision, false, 0)

  const summary = results.summary({ status: 'completed', ending: null, unilateral: false })
  return { summary: { ...summary, line: `paceline load ${text}` }, yaml: plan.yaml }
}

export async function runOfLine(text: string, label: string, speed = BY_DEPTH): Promise<MeasuredRun> {
  const { summary, yaml } = await summaryOfLine(text, speed)
  return measuredRun(
    { ...summary, label, verdict: 'passed' },
    { plan: comparedKeysOf([{ yaml, agents: summary.agents }])[0] },
  )
}

function workOf(load: Load | undefined, speed: Speed): Work {
  if (load === undefined) return { seconds: 1 }

  const stats = (load.op ?? '').split(',').map((entry) => {
    const op = entry.replace(/^rand|:.*/g, '') as 'get'
    const done = statsOf(op, Array(speed(load)).fill(1e6))
    const bytes = /get|put|read|write/.test(op) ? (parseSize(load.block_size ?? load.size ?? '') ?? 0) : 0
    return { ...done, bytes: bytes * done.count }
  })
  const jobs = load.jobs === 'auto' ? 1 : Number(load.jobs) || undefined
  const measuring = {
    ...plainResult({ startedAt: 0, endedAt: 0 }).measuring,
    lanes: Number(load.concurrency),
    ...(jobs && { jobs }),
  }
  return { seconds: 1, result: { stats, measuring } }
}
