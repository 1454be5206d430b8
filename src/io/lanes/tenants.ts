/** Says which credentials the lanes of a stage use. A tenant is made of the entries that have the same `credentials`. Pure. */

import type { LaneWork } from '../../work/lanes/lane-plan.ts'
import { byTenant, isWorkload, urisOf } from '../../work/lanes/lane-plan.ts'
import { placesOf } from '../../work/objects/glob.ts'
import { credentialsIn, signedBy } from '../../work/store-options.ts'
import type { StoreOptions } from '../../work/types.ts'
import type { Job, LaneAssignment } from './jobs.ts'

/** Folders, and the settings with which a stage reaches them. */
interface StoreUse {
  readonly uris: readonly string[]
  readonly options: StoreOptions
}

/**
 * Returns the folders that a stage uses, with the store options and credentials for them. A workload has one such item for each tenant. A
 * prepare or a cleanup has only one, and works in each folder as its owner.
 */
export function storeUsesOf(work: LaneWork): StoreUse[] {
  const options = 'checksum' in work ? { ...work.store, checksum: work.checksum } : (work.store ?? {})
  if (!isWorkload(work)) return [{ uris: [...new Set(urisOf(work))], options }]

  return byTenant(work.ops).map((ops) => ({
    uris: [...new Set(ops.flatMap(placesOf))],
    options: signedBy(options, ops[0]?.credentials),
  }))
}

/** The profile with which a lane works in a folder; null for the agent's usual credentials. */
export function profileOfLane(
  { work }: Pick<Job, 'work'>,
  { ops, numberInTenant = 0 }: LaneAssignment,
  folder: string,
): string | null {
  const [position = 0] = ops
  const options = isWorkload(work) ? signedBy(work.store, work.ops[position]?.credentials) : work.store
  const profiles = credentialsIn(options, folder)
  if (profiles === undefined) return null

  return profiles[numberInTenant % profiles.length] ?? null
}
