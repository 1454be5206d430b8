/** Made-up runs of one plan, one each night. */

import type { RunSummary } from '../../../src/criteria/mod.ts'
import { gets, planOf, summaryOf } from '../../results/runs.ts'

const DAY_MS = 86_400_000

/** The same run, some days later. */
export function later(summary: RunSummary, days: number): RunSummary {
  const stages = summary.stages.map((stage) => ({
    ...stage,
    agents: stage.agents.map((agent) => ({ ...agent, startedAt: agent.startedAt + days * DAY_MS })),
  }))
  return { ...summary, run: `night-${days + 1}`, stages }
}

/** From 2027-01-15 on. Their rates vary by 4 % around 1,000 times `level`. */
export function nights(length: number, level: (at: number) => number): RunSummary[] {
  return Array.from({ length }, (_, at) => {
    const rate = Math.round(1000 * level(at) * (1 + 0.04 * Math.sin(at * at + 1)))
    return later(summaryOf(planOf('name: read, type: execute'), [gets(rate)]), at)
  })
}
