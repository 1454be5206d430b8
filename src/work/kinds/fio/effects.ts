/** What a fio job does to objects. */

import type { Effects } from '../../inventory/effects.ts'

/** Returns the effects of a fio job: it may change any file, and writes contents that Paceline can't verify. */
export function effectsOfFio(): Effects {
  return { isUnknown: true, hasOwnContents: true }
}
