/** Brings summary.json of any format into today's form. A stored verdict, count or percentile never changes here. */

import { z } from 'zod'
import { FORMAT, type RunSummary } from '../../../criteria/mod.ts'
import { ResultsError } from '../errors.ts'
import { withCausesOfDiagnostics, withChecksAdded, withChecksExplained, withFirstVerdict } from './causes.ts'
import { withMissingFields } from './first-formats.ts'
import { loadPlanMigration } from './shown.ts'

const FORMAT_FIELD = z.object({ format: z.number() })
/** The format doesn't tell: an old folder that an earlier release has written again has format 5, and causes. */
const HAS_CAUSES = z.object({ stages: z.array(z.object({ causes: z.array(z.unknown()) })) })

/** Throws ResultsError if a newer release has written this summary.json, which is in `dir`. */
export function refuseNewerFormat(dir: string, written: unknown): void {
  const { format = FORMAT } = FORMAT_FIELD.safeParse(written).data ?? {}
  if (format <= FORMAT) return
  throw new ResultsError('RESULTS_NEWER', `${dir} was written by a newer version of Paceline: update to open it`)
}

/** Tells whether a summary has no checks, although its format has them. */
export function hasLostChecks({ format, checks }: RunSummary): boolean {
  return format > 3 && checks.length === 0
}

/**
 * Returns a stored summary with the fields that its format lacks. `written`: summary.json before it was checked. `readPlan` reads the
 * folder's plan, which only formats 1 and 2 need.
 */
export async function migrateSummary(
  summary: RunSummary,
  written: unknown,
  readPlan: () => Promise<string>,
): Promise<RunSummary> {
  // A later release has written it again, with all fields.
  if (summary.isJudgedLater) return summary

  if (summary.format < 3) {
    const { outlineAsItRan } = await loadPlanMigration()
    return withFirstVerdict(withMissingFields(summary, written, outlineAsItRan(await readPlan(), summary)))
  }
  if (summary.format === 3) return withChecksAdded(summary)
  if (summary.format === 4) return withChecksExplained(summary)
  return HAS_CAUSES.safeParse(written).success ? summary : withCausesOfDiagnostics(summary)
}

/** Marks a summary that today's rules have made from reports of this `format`. It keeps that format, which says how the run counted. */
export function markFormat(summary: RunSummary, format: RunSummary['format']): RunSummary {
  return format === FORMAT ? summary : { ...summary, format, isJudgedLater: true }
}
