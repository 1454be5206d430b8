/** Formats 1 and 2 have no log of all agents together. Pure. */

import type { RunSummary } from '../../../criteria/mod.ts'
import { totalRows } from '../../../work/results/row-cuts.ts'
import { ALL_AGENTS, type PerfRow } from '../../tables/perf-log.ts'

/** Returns the rows that perf_log_all.tsv would have, from those of perf_log.tsv. */
export function totalOfAgentRows({ stages }: RunSummary, perf: readonly PerfRow[]): PerfRow[] {
  const bySequence = Map.groupBy(perf, ({ sequence }) => sequence)
  return stages.flatMap(({ sequence, name, missing }) => {
    const figured = (bySequence.get(sequence) ?? []).filter(({ agent }) => !missing.includes(agent))
    const agents = [...Map.groupBy(figured, ({ agent }) => agent).values()]
    const starts = agents.map(([first]) => (first?.at ?? 0) - 1000 * (first?.second ?? 0))
    const startAt = Math.min(...starts)

    const tracks = agents.map((samples, at) => ({ start: ((starts[at] ?? 0) - startAt) / 1000, samples }))
    const about = { agent: ALL_AGENTS, stage: name, sequence }
    return [...totalRows(tracks)].map((row) => ({ ...row, ...about, at: Math.round(startAt + 1000 * row.second) }))
  })
}
