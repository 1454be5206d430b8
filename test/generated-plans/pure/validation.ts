/** A validation creates the folders that the plan writes to, and fails if one that it only reads is missing then. */

import type { PlanStage } from '../../../src/plan/mod.ts'
import { IoError } from '../../../src/shared/io-errors.ts'
import { type Case, isBucket } from '../case.ts'
import { belowTarget } from '../names.ts'
import type { StoredObject } from '../storage.ts'

/** Throws IoError. */
export function checkFolders(
  { site }: Case,
  planned: PlanStage,
  members: readonly string[],
  objects: readonly StoredObject[],
): void {
  if (isBucket(site) || planned.validates !== true) return

  for (const agent of members) {
    const work = planned.workFor(agent, members)
    const targets = work.type === 'validation' ? work.targets : []
    const paths = [
      '',
      ...targets.filter(({ writes }) => writes).map(({ uri }) => belowTarget(uri)),
      ...objects.map(({ name }) => name),
    ]

    const missing = targets.find((target) => !paths.some((path) => path.startsWith(belowTarget(target.uri))))
    if (missing !== undefined) throw new IoError('NOT_REACHABLE', `The validation doesn't find ${missing.uri}`)
  }
}
