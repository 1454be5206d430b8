/** In a plan with tenants, decides whose credentials prepare, lock and clean up each folder. Pure. */

import { oncePer } from '../../shared/once-per.ts'
import { patternsOf } from '../../work/objects/glob.ts'
import { OPERATIONS } from '../../work/operations.ts'
import type { FolderOwner } from '../../work/store-options.ts'
import type { AgentPlace } from '../language/places.ts'
import { basesOf, expandOps } from '../language/storage.ts'
import type { PlanContext, Whole } from './kind.ts'

/** An entry of a workload, in one of its folders. */
interface Use extends FolderOwner {
  /** What the URIs of its objects start with. */
  readonly start: string
  readonly writes: boolean
}

/**
 * Returns each folder of a prepared set or a workload entry, with the credentials that prepare, lock and clean it up. Empty unless at least
 * one set or entry has `credentials` of its own.
 */
export function ownersOf(plan: PlanContext, whole: Whole, place: AgentPlace): FolderOwner[] {
  return hasTenants(whole) ? ownersIn(plan)(whole)(place) : []
}

const entriesOf = ({ entries, mayPut }: Whole) => [...entries, ...mayPut]
const templatesOf = ({ prepared }: Whole) =>
  prepared.flatMap(({ objects, tree }) => [...objects, ...(tree === null ? [] : [tree])])

const hasTenants = oncePer((whole: Whole): boolean =>
  [...templatesOf(whole), ...entriesOf(whole).map(({ op }) => op)].some(({ credentials }) => credentials !== undefined),
)

/** Every stage asks for the same owners. */
const ownersIn = oncePer((plan: PlanContext) =>
  oncePer((whole: Whole) => oncePer((place: AgentPlace) => findOwners(plan, whole, place))),
)

function findOwners(plan: PlanContext, whole: Whole, place: AgentPlace): FolderOwner[] {
  const uses = expandOps(entriesOf(whole), place).flatMap((op) =>
    patternsOf(op).map(({ folder, prefix }) => ({
      folder,
      start: folder + prefix,
      credentials: op.credentials,
      writes: op.weight > 0 && OPERATIONS[op.op].does !== 'read',
    })),
  )
  const prepared = templatesOf(whole).flatMap(({ baseUri, spread, credentials }) =>
    basesOf(baseUri, spread, place).map((folder) => ({ folder, credentials })),
  )

  const folders = new Set([...prepared, ...uses].map(({ folder }) => folder))
  return [...folders].map((folder) => {
    const named = prepared.find((set) => set.folder === folder && set.credentials !== undefined)
    return named ?? { folder, credentials: ownerAmong(usesOf(folder, uses), plan) }
  })
}

/** The entries with exactly this folder. Without any: those that read above or below it, as `data/**` does for `data/small/`. */
function usesOf(folder: string, all: readonly Use[]): Use[] {
  const exact = all.filter((use) => use.folder === folder)
  if (exact.length > 0) return exact

  const near = all.filter((use) => use.folder.startsWith(folder) || folder.startsWith(use.start))
  const readers = near.filter(({ writes }) => !writes)
  return readers.length > 0 ? readers : near
}

/** Undefined for the credentials of the plan. */
function ownerAmong(uses: readonly Use[], plan: PlanContext): FolderOwner['credentials'] {
  const writers = uses.filter(({ writes }) => writes)
  // Readers may lack the right to write, so they are only asked if the plan names nobody else.
  if (writers.length === 0 && plan.settings.store?.credentials !== undefined) return undefined

  const candidates = writers.length > 0 ? writers : uses
  if (candidates.some(({ credentials }) => credentials === undefined)) return undefined
  return candidates[0]?.credentials
}
