/** What an agent has found out about the objects that a cleanup should have deleted. Pure. */

import type { CauseRows } from './cause-row.ts'

const leftOver = { severity: 'warning', effect: 'degraded', checks: ['cleaned_up'], result: 'broken' } as const

export const CLEANUP_CAUSES = {
  OBJECTS_NOT_DELETED: { ...leftOver, text: 'Could not delete {objects}' },
  OBJECTS_LEFT: {
    ...leftOver,
    when: 'The run could not remove {count} of its objects, lock files or folders from {folder}: {examples}',
    text: 'Could not remove {examples}{total} from {folder}{why}',
    // `count` may be a text, such as "at least 10000".
    phrases: ({ count, reason }: { count: number | string; reason?: string }) => ({
      total: count === 1 ? '' : ` (${count} in all)`,
      why: reason === undefined ? '' : `: ${reason}`,
    }),
  },
  CLEANUP_UNCHECKED: {
    severity: 'warning',
    checks: ['cleaned_up'],
    result: 'unchecked',
    verdict: 'doubtful',
    text: 'Objects may be left, because the listing after the cleanup failed: {reason}',
  },
  LISTING_LAGS: {
    severity: 'warning',
    checks: ['cleaned_up'],
    result: 'unchecked',
    verdict: 'doubtful',
    when: "Objects may be left, because the cleanup didn't know all names, and [the bucket's listing lags](../guide/plans.md#listings-that-lag) by over {seconds} s",
    text: 'Objects may be left in {folder}, because its listing lags by over {seconds} s',
    advice: 'Run the cleanup again with a longer op_timeout, so that it waits longer for the listing',
  },
  LISTING_UNTESTED: {
    severity: 'warning',
    checks: ['cleaned_up'],
    result: 'unchecked',
    verdict: 'doubtful',
    when: "The cleanup couldn't test whether [the bucket's listing lags](../guide/plans.md#listings-that-lag), for example because it may not put objects",
    text: "The cleanup has deleted what {folder} lists, but couldn't test whether that listing lags: {reason}",
  },
  DELETES_UNSURE: {
    severity: 'warning',
    when: 'Without permission to list, Paceline also counts deletes of objects that were already gone',
    text: "The count of deletes may be too high: the credentials can't list, so objects that were already gone count too",
  },
  FOLDER_NOT_REMOVED: { ...leftOver, text: 'Could not remove the empty folder {folder}: {reason}' },
  UPLOADS_LEFT: { ...leftOver, text: 'Unfinished uploads may be left: {reason}' },
  VERSIONS_LEFT: { ...leftOver, text: 'Old versions may be left: {reason}' },
} as const satisfies CauseRows
