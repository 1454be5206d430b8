/** With more than 12 agents, each folder has the editions of only a few. This collects those of several folders. */

import type { StageReport } from '../../../barrier/mod.ts'
import { decodeReport, ifReadable } from '../../reports/stage-report.ts'
import { readReports } from '../agent-report.ts'
import { ResultsError } from '../errors.ts'
import { type Inspected, inspect } from '../inspect.ts'
import { JOURNAL, reportsInJournal } from '../journal.ts'
import { restoredFrom } from '../rebuild.ts'
import { stageReport } from '../restored.ts'
import { readEditions } from './edition-journal.ts'
import { keyOf } from './editions.ts'

/**
 * Returns the newest report of each process that the result folders `others` have of the stages that `dir` has no decision about. It only
 * reads. Throws ResultsError, also if a folder is from another run.
 */
export async function reportsToJoin(dir: string, others: readonly string[]): Promise<StageReport[]> {
  const own = await inspect(dir)
  const { start } = restoredFrom(dir, own).init
  const decided = own.lines.at(-1)?.sequence ?? 0

  const newest = new Map<string, { readonly report: StageReport; readonly at: number }>()
  for (const other of others) {
    const found = await inspect(other)
    if (found.lines.length === 0) {
      const message = `${other} lacks the start of its plan, so its run is unknown. It is damaged, or its agent was killed early: join the others without it`
      throw new ResultsError('RESULTS_OF_OTHER_RUN', message, { exitCode: 2 })
    }
    if (identityOf(found) !== identityOf(own)) {
      const message = `${other} is not from the same run as ${dir}: name only folders that the agents of one run have written`
      throw new ResultsError('RESULTS_OF_OTHER_RUN', message, { exitCode: 2 })
    }

    for (const report of [...(await reportsAfter(other, found, decided)), ...(await readEditions(other, start))]) {
      const result = ifReadable(decodeReport, report.payload)?.result
      const at = result?.soFar?.at ?? Number.POSITIVE_INFINITY
      if (result !== undefined && at > (newest.get(keyOf(report))?.at ?? 0)) newest.set(keyOf(report), { report, at })
    }
  }
  return [...newest.values()].map(({ report }) => report)
}

/** All peers write the same line for the start of a plan, with its time to a fraction of a millisecond. */
function identityOf({ lines: [start] }: Inspected): string {
  return JSON.stringify([start?.hash, start?.startAt, start?.members])
}

/** A peer that has ended its plan, or has got one more decision, keeps these reports in the place of editions. */
async function reportsAfter(dir: string, found: Inspected, sequence: number): Promise<StageReport[]> {
  const files = [...found.reports].flatMap(([about, names]) => (about > sequence ? names : []))
  const hasWholeJournal = found.hasJournal && !found.lost.some(({ file }) => file === JOURNAL)
  const inJournal = hasWholeJournal ? await reportsInJournal(dir, sequence) : []
  return [...(await readReports(dir, files)), ...inJournal].map(stageReport)
}
