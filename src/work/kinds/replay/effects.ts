/** What a replay in a folder of its own does to objects. */

import type { Effects } from '../../inventory/effects.ts'
import type { ExecuteWork, StageWork } from '../../types.ts'
import type { CopiesSpec } from './data.ts'

export type CopiesStageWork = ExecuteWork & { readonly replayed: CopiesSpec }

/** Tells whether a workload is a phase of such a replay. It has the type `execute`, because it runs on the lanes of a workload. */
export function isOfCopies(work: StageWork): work is CopiesStageWork {
  return 'replayed' in work && work.replayed !== undefined
}

/** Returns what such a replay does to objects: it only has its own, in a new folder. */
export function effectsOfCopies({ replayed: { base } }: CopiesStageWork): Effects {
  return { fills: [base], changes: [base] }
}

/** Returns the path of the log that a replay of either kind plays. Undefined for other work. */
export function logOf(work: StageWork): string | undefined {
  return 'ops' in work ? (work.loggedOps ?? work.replayed)?.log : undefined
}
