/** Findings of commands. A command may report figures, but it needn't. Pure. */

import type { Findings } from '../../findings.ts'

export const custom = {
  mayBeEmpty: (type) => type === 'custom',
} as const satisfies Findings
