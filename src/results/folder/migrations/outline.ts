/** Today's parser reads more into an old plan than its release did. This takes that out of the outline again. Pure. */

import { MAKERS, type Outline } from '../../../criteria/mod.ts'
import { decodeReport, ifReadable } from '../../reports/stage-report.ts'
import type { OfFormat } from './layout.ts'
import { reportFormatOf } from './reports.ts'

/** Returns the outline of a parsed plan without the demands that a run of this format didn't have, or kept no evidence for. */
export function migrateOutline(today: Outline, { format }: OfFormat): Outline {
  if (format >= 13 || today.stages.length === 0) return today

  const { madeBy: _madeBy, ...unmade } = today
  const parsed = withMaker(unmade)
  if (format >= 10) return parsed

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

/** Returns a stored outline with the command that has generated its plan. Before format 13, the plan's name said that. */
export function withMaker(stored: Outline): Outline {
  const madeBy = MAKERS.find((command) => command === stored.name)
  if (madeBy === undefined || stored.madeBy !== undefined) return stored

  // In the order of the schema, so that a rebuilt folder has the same bytes.
  const { name, ...rest } = stored
  return { name, madeBy, ...rest }
}
