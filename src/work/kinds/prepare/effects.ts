/** What a prepare does to objects. */

import type { Effects } from '../../inventory/effects.ts'
import { changedFolders } from '../../lanes/lane-plan.ts'
import type { PrepareWork } from '../../types.ts'

/** Returns what a prepare does to objects: it creates its sets and trees, which makes them the plan's own. */
export function effectsOfPrepare(work: PrepareWork): Effects {
  const { objects, trees, sharing } = work
  const folders = changedFolders(work)
  return { prepares: work, owns: { objects, trees, sharing, putUris: [] }, fills: folders, changes: folders }
}

/** Tells whether a prepare just assumes that its objects exist, and so neither looks for them nor writes any. */
export function assumesObjects({ skipVerification, forceOverwrite }: PrepareWork): boolean {
  return skipVerification && !forceOverwrite
}
