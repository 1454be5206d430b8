/** Streams the finest rows over time that a result folder has, each with its iteration and its beginning. It writes nothing. */

import type { RunSummary, StageSummary } from '../../criteria/mod.ts'
import { isPerfLogHead, type PerfRow, perfRowReader } from '../tables/perf-log.ts'
import { linesIn, type OnShare, sizeOf, throwDamaged } from './files/reading.ts'
import { nameReaderOf } from './migrations/layout.ts'
import { totalOfAgentRows } from './migrations/total-rows.ts'

export const PERF_LOG = 'perf_log.tsv'
export const TOTAL_LOG = 'perf_log_all.tsv'

/** The times in a log are rounded to this, ms. */
const SAME_START_MS = 2

/** Yields the rows of each agent, some at a time and in the order of their file. Throws ResultsError. */
export function agentRowsIn(dir: string, summary: RunSummary, onShare?: OnShare): AsyncGenerator<PerfRow[]> {
  return rowsIn(dir, PERF_LOG, summary, onShare)
}

/** Yields the rows of all agents together in the same way. If the folder has no log of them, they are added up. Throws ResultsError. */
export async function* totalRowsIn(dir: string, summary: RunSummary, onShare?: OnShare): AsyncGenerator<PerfRow[]> {
  if ((await sizeOf(dir, TOTAL_LOG)) > 0) yield* rowsIn(dir, TOTAL_LOG, summary, onShare)
  else yield totalOfAgentRows(summary, (await Array.fromAsync(agentRowsIn(dir, summary, onShare))).flat())
}

async function* rowsIn(dir: string, name: string, summary: RunSummary, onShare?: OnShare): AsyncGenerator<PerfRow[]> {
  const byName = Map.groupBy(summary.stages, (stage) => stage.name)
  const lastOfAgent = new Map<string, PerfRow>()
  let read: ReturnType<typeof perfRowReader> | undefined

  for await (const lines of linesIn(dir, name, onShare)) {
    if (read === undefined) {
      const head = lines.shift() ?? ''
      if (!isPerfLogHead(head)) throwDamaged(dir, name, 'it is not a performance log')
      read = perfRowReader(head, nameReaderOf(summary, head))
    }

    const rows: PerfRow[] = []
    for (const line of lines) {
      const row = read(line) ?? throwDamaged(dir, name, 'a row is not complete')
      const last = lastOfAgent.get(row.agent)
      const goesOn = last?.stage === row.stage && Math.abs(startOf(last) - startOf(row)) <= SAME_START_MS
      const sequence = goesOn ? last.sequence : nearestStage(byName.get(row.stage) ?? [], startOf(row))?.sequence
      if (sequence === undefined) continue

      row.sequence = sequence
      row.from = last?.sequence === sequence ? Math.min(last.second, row.second) : 0
      lastOfAgent.set(row.agent, row)
      rows.push(row)
    }
    yield rows
  }
}

function startOf({ at, second }: PerfRow): number {
  return at - 1000 * second
}

/** Two stages can have the same name. A row belongs to the one in which an agent started closest to the row's own start. */
function nearestStage(stages: readonly StageSummary[], startAt: number): StageSummary | undefined {
  if (stages.length < 2) return stages[0]

  const distanceOf = ({ agents }: StageSummary): number =>
    Math.min(...agents.map(({ startedAt, offsetMs }) => Math.abs(startedAt + offsetMs - startAt)))
  return stages.reduce((nearest, stage) => (distanceOf(stage) < distanceOf(nearest) ? stage : nearest))
}
