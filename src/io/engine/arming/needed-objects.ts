/** Before a plan goes on in a new attempt: checks that it has its former servers, and the objects that it still needs. */

import { classOf, IoError } from '../../../shared/io-errors.ts'
import type { Need } from '../../../work/inventory/interruption.ts'
import type { Inventory } from '../../../work/inventory/inventory.ts'
import { knownPutsOf } from '../../../work/inventory/tallies.ts'
import type { ArmingOptions, Resumption, StageContext } from '../../../work/types.ts'
import { listingKey } from '../listings/op-listing.ts'
import { KeptListings } from '../plan/kept-listings.ts'
import type { PlanRuntime } from '../plan/runtime.ts'
import { onServer } from '../targets/target-log.ts'
import { LaneStage } from './lane-stage.ts'

/** Checks that a resumed plan's URIs lead to the same servers as before, without sending a request. Throws IoError OTHER_ENDPOINT. */
export async function checkServers({ servers, later }: Resumption, { endpoint }: PlanRuntime): Promise<void> {
  const [store] = later.flatMap(({ work }) => ('store' in work ? (work.store ?? []) : []))
  const urlsIn = (device: string): string[] => device.split(', ')

  for (const { uri, device } of servers) {
    const [present] = await onServer(uri, endpoint, store)
    if (present === undefined || urlsIn(present.device).some((url) => urlsIn(device).includes(url))) continue

    const advice = 'Give the agents the --endpoint or the environment that they had'
    throw new IoError('OTHER_ENDPOINT', `${uri} was on ${device}, and would now be on ${present.device}. ${advice}`)
  }
}

/**
 * Lists the storage to check that the objects which a resumed plan needs still exist. `context`: of the first stage that will run. Throws
 * IoError, such as OBJECTS_GONE.
 */
export async function checkNeeded(
  needs: readonly Need[],
  context: StageContext,
  runtime: PlanRuntime,
  options: ArmingOptions,
): Promise<void> {
  const inventory = await runtime.inventory.before(context)

  for (const need of needs) {
    const count = await countMissing(need, inventory, new LaneStage(context, runtime), options)
    if (count === 0) continue

    const fault = `${need.wanted.op.uris.join(', ')} lacks at least ${count} of the objects that the plan needs and hasn't removed`
    const advice = 'Check the mounts and the hosts. If the objects are gone, run the plan from its start'
    throw new IoError('OBJECTS_GONE', `${fault}. ${advice}`)
  }
}

async function countMissing(
  { work, wanted, count }: Need,
  inventory: Inventory,
  stage: LaneStage,
  options: ArmingOptions,
): Promise<number> {
  await stage.connect(work, { createsBuckets: false })

  const { context, containment, remote, runtime } = stage
  const putShards = Math.max(1, ...inventory.written.map(({ op }) => op.prefixShards ?? 1))
  const puts = knownPutsOf(inventory, work, context)
  const job = { toList: [wanted], putShards, startsTogether: true, ...puts, work, context, containment, remote }

  try {
    const { warnings, objects } = await new KeptListings(runtime, null).list(job, options)
    if (count !== undefined) return Math.max(0, count - (objects.get(listingKey(wanted, work))?.found ?? 0))

    return Number(warnings.find(({ code }) => code === 'OBJECTS_MISSING')?.values.count ?? 0)
  } catch (error) {
    // A plan may read objects with known names without the right to list them. Its reads then find those that are missing.
    if (('set' in wanted || count !== undefined) && classOf(error) === 'denied') return 0
    throw error
  }
}
