/** What the command of a custom stage does to objects. */

import type { Effects } from '../../inventory/effects.ts'

/** A command may do anything to any object. */
export function effectsOfCommand(): Effects {
  return { isUnknown: true }
}
