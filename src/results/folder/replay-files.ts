/** Reads the raw data of a result folder that has no journal. journal.ts does the same for one that has. */

import type { StartDecision } from '../../barrier/mod.ts'
import type { Progress } from '../../shared/progress.ts'
import { type AgentReport, readReports } from './agent-report.ts'
import type { Inspected } from './inspect.ts'
import { decisionOf, stageReport } from './restored.ts'
import type { ResultsSoFar } from './so-far.ts'
import type { ResultsFolder } from './writer.ts'

/** Passes a folder's decisions and reports to `results`, one stage after another, because those of a long run don't fit into memory. */
export async function replayFiles(
  results: ResultsFolder | ResultsSoFar,
  dir: string,
  { reports, lines }: Pick<Inspected, 'reports' | 'lines'>,
  start: StartDecision,
  progress?: Progress,
): Promise<void> {
  const last = lines.at(-1)?.sequence ?? 0
  let late: readonly AgentReport[] = []
  for (const line of lines) {
    progress?.('Making the results again', line.sequence / lines.length)
    const own = await readReports(dir, reports.get(line.sequence) ?? [])
    const delivered = own.filter(({ undelivered }) => !undelivered)
    // The decision after the one that an agent was late for contains its report.
    const isHeld = (report: AgentReport) => report.late && line.sequence < last
    const here = [...late, ...delivered.filter((report) => !isHeld(report))]
    late = delivered.filter(isHeld)
    // An agent that sends a late report may be late for this barrier too.
    const ready = here.filter((report) => !report.late).map(({ agent }) => agent)
    const decision = line.sequence === 0 ? start : decisionOf(line, here, ready)
    await results.add(decision, line.unilateral === true, line.waitedMs ?? 0)
    for (const report of own) if (report.undelivered) results.addUndelivered(stageReport(report))
  }
  for (const [sequence, files] of reports) {
    if (sequence <= last) continue
    for (const report of await readReports(dir, files)) results.addUndelivered(stageReport(report))
  }
}
