/** What an integrity stage does to objects. */

import type { Effects } from '../../inventory/effects.ts'
import type { IntegrityWork } from './data.ts'

/** Returns what an integrity stage does to objects: it creates its own below each base, unless it works on a raw device. */
export function effectsOfIntegrity({ bases, device }: IntegrityWork): Effects {
  return { fills: device === undefined ? bases : [] }
}
