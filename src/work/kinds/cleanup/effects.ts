/** What a cleanup does to objects. */

import type { Effects } from '../../inventory/effects.ts'
import type { CleanupWork } from '../../types.ts'

/** Returns what a cleanup does to objects: it deletes those that its work names, and counts them as the plan's own. */
export function effectsOfCleanup(work: CleanupWork): Effects {
  return { cleans: work, owns: work }
}
