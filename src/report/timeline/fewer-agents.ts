/** A browser reads the data of a page as one string, which can have 512 MiB at most. So a very large run shows only some of its agents' figures. Pure. */

import { sum, totalRate } from '../../shared/numbers.ts'
import type { AgentFigures, ReportStage } from '../types.ts'

/** Of the figures of single agents, as JSON. The rest is for the timeline, which has a row for every agent. */
const CHARS_MAX = 128 * 1024 * 1024

/**
 * Drops the figures of some agents from each stage, so that all take about `charsMax` characters as JSON. Each stage keeps the same share
 * of its agents: first those that failed or were lost, then the slowest. Null if all fit.
 */
export function withFewerAgents(stages: readonly ReportStage[], charsMax: number = CHARS_MAX): ReportStage[] | null {
  const chars = sum(stages, ({ agents }) => sum(agents, (agent) => JSON.stringify(agent).length))
  if (chars <= charsMax) return null

  return stages.map((stage) => {
    const { agents } = stage
    const count = Math.floor((agents.length * charsMax) / chars)
    const kept = new Set(agents.toSorted((a, b) => rankOf(a) - rankOf(b)).slice(0, count))
    // Charts count pauses and commands from the earliest start.
    const [earliest] = agents.toSorted((a, b) => a.from - b.from)

    return { ...stage, agents: agents.filter((agent) => kept.has(agent) || agent === earliest) }
  })
}

function rankOf({ status, partial, ops }: AgentFigures): number {
  if (status !== 'ok' || partial) return -1
  // An agent that had no turn comes last.
  return ops.length === 0 ? Number.MAX_VALUE : totalRate(ops, ({ opsPerSecond }) => opsPerSecond)
}
