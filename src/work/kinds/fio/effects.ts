/** What a fio job does to objects. */

import type { Effects } from '../../inventory/effects.ts'
import type { StageWork } from '../../types.ts'

/** Tells whether fio creates a job's files in this work. */
export function isLayout(work: StageWork): boolean {
  return work.type === 'fio' && work.phase === 'layout'
}

/** Returns the effects of a fio job: it may change any file, and writes contents that Paceline can't verify. */
export function effectsOfFio(): Effects {
  return { isUnknown: true, hasOwnContents: true }
}
