/** Today's parser reads more into an old plan than its release did. This takes that out of the outline again. Pure. */

import type { Outline } from '../../../criteria/mod.ts'
import { decodeReport, ifReadable } from '../../reports/stage-report.ts'
import type { OfFormat } from './layout.ts'
import { reportFormatOf } from './reports.ts'

/** Returns the outline of a parsed plan without the demands that a run of this format didn't have, or kept no evidence for. */
export function migrateOutline(parsed: Outline, { format }: OfFormat): Outline {
  if (format >= 10 || parsed.stages.length === 0) return parsed

  const { mustVerify, removal: _, ...outline } = parsed
  // In formats 1 and 2, `stop_when` only ended a curve. It was no limit that a run could miss.
  const stages = format < 3 ? parsed.stages.map(({ limit: _limit, ...stage }) => stage) : parsed.stages
  return { ...outline, stages, ...(format >= 6 && mustVerify && { mustVerify }) }
}

/** The same for a folder without a summary. `payload`: any of its reports, which says the format. */
export function migrateOutlineByReport(parsed: Outline, payload = ''): Outline {
  const report = ifReadable(decodeReport, payload)
  return report ? migrateOutline(parsed, { format: reportFormatOf(report, payload) }) : parsed
}
