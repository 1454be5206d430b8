/** Findings of a replay. It only counts operations, but its log decides how many there are in each second. Pure. */

import type { Findings } from '../../findings.ts'

export const replay = {
  inputOf: (type) => (type === 'replay' ? 'log' : undefined),
  setsOwnPace: (_, type) => type === 'replay',
} as const satisfies Findings
