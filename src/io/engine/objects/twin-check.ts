/** Finds out whether the twins of a stage are on one storage: see inventory/twins.ts. A stage without twins sends no request. */

import { IoError } from '../../shared/errors.ts'
import { mayMatch } from '../../shared/objects/amounts.ts'
import { type PreparedSet, setsIn } from '../../shared/objects/collections.ts'
import type { ExecuteWork, PrepareWork, StageContext } from '../../shared/types.ts'
import { takesAway } from '../inventory/choices.ts'
import type { Effects } from '../inventory/effects.ts'
import { clashAmong } from '../inventory/foresight.ts'
import { type Inventory, isGone } from '../inventory/inventory.ts'
import { foldersOfTwins, provenWays, twinsAmong, withSameFolders } from '../inventory/twins.ts'
import type { PlanRuntime } from '../runtime.ts'

/** Groups of URIs that are one folder. */
export function sameFoldersOf(
  effects: Effects,
  inventory: Inventory,
  context: StageContext,
  runtime: PlanRuntime,
): Promise<string[][]> {
  const { store } = effects.prepares ?? effects.cleans ?? {}
  return runtime.locks.findSame(foldersOfTwins(inventory, effects, context), store, context, runtime)
}

/** After a prepare. If it has written different twins to one folder, each object may be either, or a mix. */
export function clashOfTwins(work: PrepareWork, inventory: Inventory, sameFolders: string[][]): IoError | null {
  if (sameFolders.length === 0) return null

  const proven = withSameFolders(inventory, sameFolders)
  const widened = (set: PreparedSet): PreparedSet => ({
    ...set,
    baseUris: [...new Set([...provenWays(set, proven), ...set.baseUris])],
  })
  const clash = clashAmong(setsIn(work).map(widened))
  if (clash === undefined) return null

  const fault = `${clash.baseUris.join(' and ')} are one folder, so two sets with different sizes or contents have overwritten each other`
  return new IoError('SAME_OBJECTS', `${fault}. Give each set its own folder`)
}

/** Before a load. If the run has skipped the prepares, the agents don't know that twins are one, and would remove an object twice. */
export async function doubleRemoval(
  { ops, store }: ExecuteWork,
  inventory: Inventory,
  context: StageContext,
  runtime: PlanRuntime,
): Promise<IoError | null> {
  const takers = ops.filter((op) => takesAway(op) && op.weight > 0)
  const lots = takers.length === 0 ? [] : inventory.lots.filter((lot) => !isGone(lot))
  const pairs = twinsAmong(lots, context).filter(([{ set }]) => takers.some((op) => mayMatch(op, set)))
  const folders = new Set(pairs.flat().flatMap(({ set }) => set.baseUris))

  const [same] = await runtime.locks.findSame([...folders], store, context, runtime)
  if (same === undefined) return null

  const fault = `${same.join(' and ')} are one folder, so this stage would remove objects that belong to several sets`
  return new IoError('SAME_OBJECTS', `${fault}. Run the plan with its prepares, or keep only one of the sets`)
}
