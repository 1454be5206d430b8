/** What a cleanup does to objects. */

import type { Effects } from '../../inventory/effects.ts'
import type { CleanupWork } from '../../types.ts'

/** A cleanup deletes the objects that its work names, and counts them as the plan's own. */
export function effectsOfCleanup(work: CleanupWork): Effects {
  return { cleans: work, owns: work }
}
