/** What an agent has found out about the free space of its file systems. Pure. */

import type { CauseRows } from './cause-row.ts'

export const SPACE_CAUSES = {
  SPACE_ENDS_LOAD: {
    severity: 'warning',
    effect: 'degraded',
    checks: ['complete'],
    result: 'broken',
    shown: 'below_row',
    voidsLimits: 'space',
    merge: {
      same: ['folder', 'kept'],
      total: (all) => ({ ...all[0], seconds: Math.max(...all.map(({ seconds }) => Number(seconds))) }),
    },
    when: 'A timed write [ended early](../guide/files.md#timed-writes), after {seconds} of {duration} s, to leave {kept} free in {folder}',
    text: 'The load ended early, after {seconds} of {duration} s, to leave {kept} of free space in {folder}',
    brief: 'ended early, to keep space free',
    advice: 'Free some space, write less, or lower keep_free',
  },
  // Only in results up to format 11.
  SPACE_MAY_RUN_OUT: {
    severity: 'warning',
    shown: 'for_run',
    when: 'An older Paceline version found that {uri} had {free} free, while the plan might write up to {needed}',
    text: '{uri} has {free} of free space, but the plan may need {needed} by the end of its timed writes',
  },
  SPACE_UNKNOWN: { severity: 'note', text: 'Could not read the free space of {uri}: {reason}' },
} as const satisfies CauseRows
