/**
 * All agents of a history share one parsed plan, which saves a tenth of its time.
 *
 * The engine takes its random choices from the plan's `shownHash`. Here that is always the checksum of the whole text. Otherwise a change
 * in what results hide would give each history other requests, and a seed would no longer repeat the mistake that it once found.
 */

import { createHash } from 'node:crypto'
import * as real from '../../../src/plan/parse.ts'

export * from '../../../src/plan/parse.ts'

let last: ReturnType<typeof real.parsePlan> | null = null

export const parsePlan: typeof real.parsePlan = (text, ...rest) => {
  if (last?.yaml !== text) {
    last = { ...real.parsePlan(text, ...rest), shownHash: createHash('sha256').update(text).digest('hex') }
  }
  return last
}
