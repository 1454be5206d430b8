/** The last step of reading a result folder: what was read gets what only the plan of an old folder can give it. */

import { FORMAT } from '../../../criteria/mod.ts'
import { sha256 } from '../../../shared/sha256.ts'
import type { OfFormat } from './layout.ts'
import type { Read } from './private-texts.ts'

/** Loads the migrations that need the parser of plans. */
export const loadPlanMigration = () => import('./plan.ts')

/**
 * Returns what was read from a result folder as it may be shown: with the loads of its iterations, and without private texts or the hash of
 * a plan that has some. `yaml`: the folder's plan that reports use; empty if it can't be read. The files stay as they are.
 */
export async function migrateForShowing<Own extends Read>(read: Own, yaml: string): Promise<Own> {
  const { format, machines, hash } = read.summary
  // Only a report says the format. Results that were made again without one have today's, however old their plan is.
  const isOfToday = format === FORMAT && machines.length > 0
  if (isOfToday && hash === sha256(yaml)) return read

  const { withLoads, withoutPrivateTexts } = await loadPlanMigration()
  return withoutPrivateTexts({ ...read, summary: withLoads(read.summary, yaml) }, yaml)
}

/** Returns a plan that means today what `yaml` meant to the release that has measured this run. */
export async function planAsItRan(yaml: string, run: OfFormat): Promise<string> {
  return run.format === FORMAT ? yaml : (await loadPlanMigration()).withSizesAsItRan(yaml, run)
}
