/** An edition is the report that a process would give if it were stopped now. Its final report is its last edition. */

import type { StageReport } from './decisions.ts'

/** Ranks below every serial. */
export const NO_EDITION = -1

/** The serial of a final report that arrives after its process was dropped. Its work counts, but the plan has gone on without it. */
export const LAST_SERIAL = Number.MAX_SAFE_INTEGER

/** Returns the key that names the work of one process in one stage. */
export function workKey({
  sequence,
  peer,
  incarnation,
}: Pick<StageReport, 'sequence' | 'peer' | 'incarnation'>): string {
  return `${sequence} ${peer} ${incarnation ?? ''}`
}

/** Tells whether the report is the final one of its stage, and not an edition of the work so far. */
export function isFinal({ serial }: StageReport): boolean {
  return serial === undefined
}

/** Returns the final reports of the stage `sequence`, without editions. */
export function finalsOf(reports: readonly StageReport[], sequence: number): StageReport[] {
  return reports.filter((report) => report.sequence === sequence && isFinal(report))
}

/**
 * Returns how new a report is: the serial of a partial report (edition), infinity for a final one, or `NO_EDITION` for none. A report
 * replaces those of the same process and stage with a lower rank.
 */
export function rankOf(report: StageReport | undefined): number {
  return report === undefined ? NO_EDITION : (report.serial ?? Number.POSITIVE_INFINITY)
}

/**
 * Returns one report for each process and stage: the final one, or else the partial one (edition) with the highest serial. Among equals,
 * the first counts.
 */
export function newestReports(reports: Iterable<StageReport>): StageReport[] {
  const newest = new Map<string, StageReport>()
  for (const report of reports) {
    const key = workKey(report)
    if (rankOf(report) > rankOf(newest.get(key))) newest.set(key, report)
  }
  return [...newest.values()]
}
