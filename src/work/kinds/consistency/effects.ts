/** What a consistency stage does to objects. */

import type { Effects } from '../../inventory/effects.ts'
import type { ConsistencyWork } from './data.ts'

/** Returns what a consistency stage does to objects: it creates its own below each base. */
export function effectsOfConsistency({ bases }: ConsistencyWork): Effects {
  return { fills: bases }
}
