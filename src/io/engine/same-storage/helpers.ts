/** Whether the helpers of a make-up reach the storage of the lost agents. */

import { IoError } from '../../../shared/io-errors.ts'
import { kindOf } from '../../../shared/schemes.ts'
import { isCommon, neighboursOf } from '../../../work/inventory/common-folders.ts'
import type { Crew, Inventory } from '../../../work/inventory/inventory.ts'
import { sharersIn } from '../../../work/inventory/places.ts'
import { sharesOfMakers } from '../../../work/inventory/preparing.ts'
import { assumesObjects } from '../../../work/kinds/prepare/effects.ts'
import { collectionOf, type PreparedSet, setsIn } from '../../../work/objects/collections.ts'
import type { MakeUpCrew, PrepareWork } from '../../../work/types.ts'
import type { StorageAccess } from '../../stores/remote.ts'
import { openSmallFiles } from '../../stores/small-files.ts'
import { within } from '../../system/clock.ts'
import { closing } from '../../system/disposables.ts'

/** If the storage doesn't answer in this time, the lanes find out why, ms. */
const LOOK_MS = 10_000

/**
 * Returns the lost agents whose share of a prepare this agent can finish: those that see the same objects as this agent in every set. Empty
 * if each agent has objects of its own (`isolated`).
 */
export function reachedBy(work: PrepareWork, { lost }: MakeUpCrew): string[] {
  if (work.sharing === 'isolated') return []
  return lost.filter((agent) => setsIn(work).every(({ sharers }) => sharers?.includes(agent) ?? true))
}

interface Sample {
  readonly maker: string
  readonly base: string
  readonly path: string
}

/**
 * Returns one prepared object of each other agent that helps to finish a lost agent's prepare, so that this agent can look for it. It only
 * takes helpers near this agent in the list, and none that is known to share its storage. Empty if the prepare just assumes that the
 * objects exist. Pure.
 */
export function samplesOfHelpers(inventory: Inventory, work: PrepareWork, crew: Crew): Sample[] {
  if (assumesObjects(work) || crew.agents.every((agent) => inventory.seeingLocks.includes(agent))) return []

  const sets = setsIn(work)
  return neighboursOf(crew).flatMap((maker) => {
    const [share] = sharesOfMakers([maker], inventory, work, crew)
    if (share === undefined) return []

    const set = sets[share.index] as PreparedSet
    if (isCommon(set, sharersIn(crew, work.sharing, set.sharers), inventory)) return []

    const collection = collectionOf(set)
    const number = share.first + (share.count - 1) * share.step
    const base = collection.bases[collection.baseOf(number)] as string
    return kindOf(base) === 'nothing' ? [] : { maker, base, path: collection.pathOf(number) }
  })
}

/**
 * Checks that the agents which finish a lost agent's prepare share one storage: it looks for an object that each other helper has prepared,
 * and throws IoError NOT_SHARED if one is missing. An error or a timeout passes. One URI may lead to another storage on each host, and the
 * lost share would then be created where no later cleanup expects it.
 */
export async function checkOneStorage(
  inventory: Inventory,
  work: PrepareWork,
  crew: Crew,
  access: StorageAccess,
): Promise<void> {
  const findMissing = async (): Promise<Sample | null> => {
    for (const sample of samplesOfHelpers(inventory, work, crew)) {
      using files = closing(await openSmallFiles(sample.base, access, work.store))
      if (await files.lacks(sample.path)) return sample
    }
    return null
  }

  // An error proves nothing: the credentials may only allow writes.
  const missing = await within(LOOK_MS, findMissing()).catch(() => null)
  if (missing === null) return

  const { maker, base } = missing
  throw new IoError(
    'NOT_SHARED',
    `the objects of ${maker} aren't in ${base} here, so each host seems to have its own storage`,
  )
}
