/** What the command of a custom stage does to objects. */

import type { Effects } from '../../inventory/effects.ts'

/** Returns the effects of a custom command, which may do anything to any object. */
export function effectsOfCommand(): Effects {
  return { isUnknown: true }
}
