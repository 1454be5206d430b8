/** What markers must prove before and after one stage. Its receipt brings the answers to the inventories of all agents. */

import { IoError, messageOf } from '../../../shared/io-errors.ts'
import { asFolder } from '../../../shared/uri.ts'
import { takesAway } from '../../../work/inventory/choices.ts'
import { marksOf } from '../../../work/inventory/common-folders.ts'
import type { Effects } from '../../../work/inventory/effects.ts'
import { clashAmong } from '../../../work/inventory/foresight.ts'
import { type Inventory, isGone, type ObjectRange } from '../../../work/inventory/inventory.ts'
import { foldersOfTwins, provenUris, twinsAmong, withSameFolders } from '../../../work/inventory/twins.ts'
import { mayMatch } from '../../../work/objects/amounts.ts'
import { type PreparedSet, setsIn } from '../../../work/objects/collections.ts'
import { type AgentCause, causeOf, describeAgentCause, withCauses } from '../../../work/results/causes.ts'
import { failResult } from '../../../work/results/result.ts'
import type { ExecuteWork, PrepareWork, StageContext, StageResult, StoreOptions } from '../../../work/types.ts'
import type { Markers } from './markers.ts'

interface Comparison {
  /** Groups of URIs that are one folder. */
  readonly sameFolders: string[][]
  /** There are twins, and no marker has told anything about them. */
  readonly hasUnknownTwins: boolean
  readonly warnings: readonly AgentCause[]
}

const NO_TWINS: Comparison = { sameFolders: [], hasUnknownTwins: false, warnings: [] }

export interface ProvingStage {
  readonly effects: Effects
  readonly inventory: Inventory
  readonly context: StageContext
  readonly markers: Markers
}

/**
 * Uses markers to find out which folders of twins (sets that have the same object names under different URIs: see inventory/twins.ts) are
 * really one folder. A stage without twins sends no request, and neither does a call with `mayTry` false.
 */
export async function compareTwins(stage: ProvingStage, mayTry = true): Promise<Comparison> {
  const { effects, inventory, context } = stage
  const folders = foldersOfTwins(inventory, effects, context)
  if (!mayTry) return { ...NO_TWINS, hasUnknownTwins: folders.length > 0 }

  return await compare(folders, (effects.prepares ?? effects.cleans)?.store, stage)
}

/**
 * Looks for markers after a stage, and adds to its result which agents share this agent's storage and which URIs are one folder. It fails a
 * prepare whose sets have overwritten each other. `mayTry`: false if the stage has failed or was cancelled, or if the agents can't tell
 * each other the answer.
 */
export async function withProofs(
  result: StageResult,
  stage: ProvingStage,
  { seesLocks, mayTry }: { readonly seesLocks: boolean; readonly mayTry: boolean },
): Promise<StageResult> {
  const { effects, inventory, context, markers } = stage
  const sees = mayTry ? await markers.findNeighbours(marksOf(inventory, effects, context), context) : []
  const { sameFolders, hasUnknownTwins, warnings } = effects.prepares ? await compareTwins(stage, mayTry) : NO_TWINS
  const proof = {
    ...(seesLocks && { seesLocks }),
    ...(sees.length > 0 && { sees }),
    ...(sameFolders.length > 0 && { sameFolders }),
    ...(hasUnknownTwins && { hasUnknownTwins }),
  }

  const warned = withCauses(result, warnings)
  const clash = effects.prepares && clashOfTwins(effects.prepares, inventory, sameFolders)
  const judged = clash ? failResult(warned, clash) : warned
  return Object.keys(proof).length === 0 ? judged : { ...judged, forInventory: { ...result.forInventory, ...proof } }
}

async function compare(
  folders: readonly string[],
  store: StoreOptions | undefined,
  { context, markers }: ProvingStage,
): Promise<Comparison> {
  // Each stage then uses the same markers, and words its warning alike.
  const sorted = folders.toSorted()
  try {
    return { ...NO_TWINS, sameFolders: await markers.findSame(sorted, store, context) }
  } catch (error) {
    const values = { folders: sorted.slice(0, 2).join(' and '), reason: messageOf(error).replace(/\.$/, '') }
    return { sameFolders: [], hasUnknownTwins: true, warnings: [causeOf('SETS_NOT_COMPARED', values)] }
  }
}

/** After a prepare. If it has written different twins to one folder, each object may be either, or a mix. */
function clashOfTwins(work: PrepareWork, inventory: Inventory, sameFolders: string[][]): IoError | null {
  if (sameFolders.length === 0) return null

  const proven = withSameFolders(inventory, sameFolders)
  const widened = (set: PreparedSet): PreparedSet => ({
    ...set,
    baseUris: [...new Set([...provenUris(set, proven), ...set.baseUris])],
  })
  const clash = clashAmong(setsIn(work).map(widened))
  if (clash === undefined) return null

  const fault = `${clash.baseUris.join(' and ')} are one folder, so two sets with different sizes or contents have overwritten each other`
  return new IoError('SAME_OBJECTS', `${fault}. Give each set its own folder`)
}

/** The URIs of the one folder that both ranges are proven to be in. None without that proof. */
function commonUris([one, other]: readonly [ObjectRange, ObjectRange], inventory: Inventory): string[] {
  const others = provenUris(other.set, inventory)
  return provenUris(one.set, inventory).filter((uri) => others.includes(uri))
}

/**
 * Checks before a load whether it would remove objects that belong to several sets, because their URIs are one folder. Returns an IoError
 * SAME_OBJECTS if so, or if markers can't tell; null otherwise. If no prepare has proved that such twins are one, the agents would remove
 * an object twice, or read one that is gone.
 */
export async function findDoubleRemoval({ ops, store }: ExecuteWork, stage: ProvingStage): Promise<IoError | null> {
  const { inventory, context } = stage
  const takers = ops.filter((op) => takesAway(op) && op.weight > 0)
  const ranges = takers.length === 0 ? [] : inventory.ranges.filter((range) => !isGone(range))
  const pairs = twinsAmong(ranges, context).filter(([{ set }]) => takers.some((op) => mayMatch(op, set)))
  const folders = [...new Set(pairs.flat().flatMap(({ set }) => set.baseUris.map(asFolder)))]

  const { sameFolders, warnings } = await compare(folders, store, stage)
  const [warning] = warnings
  // An endpoint may be down on purpose. That doesn't matter if a prepare has found the folders apart.
  if (warning !== undefined && !folders.every((folder) => inventory.comparedFolders.includes(folder))) {
    const fault = 'This stage may remove objects that belong to several sets'
    return new IoError('SAME_OBJECTS', `${fault}. ${describeAgentCause(warning)}`)
  }

  // Large twins stay two sets even after a prepare has proved that they have one folder.
  const proven = withSameFolders(inventory, sameFolders)
  const same = pairs.map((pair) => commonUris(pair, proven)).find((uris) => uris.length > 0)
  if (same === undefined) return null

  const fault = `${same.join(' and ')} are one folder, so this stage would remove objects that belong to several sets`
  const advice = 'Give each set its own folder, or keep only one of them'
  return new IoError('SAME_OBJECTS', `${fault}. ${advice}`)
}
