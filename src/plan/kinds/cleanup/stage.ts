/** Cleanup stages delete the objects that the plan's prepare names, and those that the run has put. */

import { z } from 'zod'
import { devicePath } from '../../../shared/system/paths.ts'
import { isRemote } from '../../../shared/uri.ts'
import { S3_SINGLE_PUT_BYTES_MAX } from '../../../work/limits.ts'
import type { Claim } from '../../../work/objects/ownership.ts'
import type { CleanupWork, SizeSpec } from '../../../work/types.ts'
import type { AgentPlace, Place } from '../../language/places.ts'
import { flag, path, wrongValueMessage } from '../../language/schema-values.ts'
import { basesOf, type PrepareTemplate } from '../../language/storage.ts'
import { lanes, threads, uncounted } from '../keys.ts'
import { type PlanContext, type Scene, stageKind, type Whole } from '../kind.ts'
import { secondsOfSets } from '../slow-storage.ts'
import {
  isStored,
  lanesOf,
  lanesText,
  markedSetsOf,
  opIn,
  ownedStoreOf,
  placesText,
  putUrisOf,
  setsOf,
  storeOf,
  threadsOf,
  urisOf,
} from '../work.ts'

const FOLDERS_MAX = 1000

export const cleanup = stageKind({
  about:
    "Deletes the plan's prepared objects, even if they existed before the run, and the objects that this run has put.",
  keys: {
    concurrency: lanes,
    threads,
    remove_folders: z
      .union([flag(), z.array(path()).max(FOLDERS_MAX)], {
        error: ({ input }) => wrongValueMessage('true, false or a list of folders', input),
      })
      .prefault(false)
      .describe(
        "Also remove the objects' folders and the target folder, if they are empty. If you give a list of folders, those are removed instead of the target folder.",
      ),
    data_sets: z
      .array(path())
      .max(FOLDERS_MAX)
      .prefault([])
      .describe(
        'Also delete the objects that prepare stages with "keep: true" left in these folders; see plans.md#data-sets.',
      ),
    expected_objects: uncounted,
  },
  completion: 'tasks_done',
  isMadeUp: true,
  ends: 'when all objects are deleted, however long that takes',
  read(written) {
    const work = (on: Scene): CleanupWork => ({
      ...cleanupOf(on, written.concurrency),
      ...markedSetsOf(on, temporaryOf(on.whole)),
      ...dataSetsOf(written.data_sets, on.place),
      ...leftBehindOf(on),
      ...threadsOf(on, written.threads),
      ...(written.remove_folders ? { removesFolders: true } : {}),
      ...(Array.isArray(written.remove_folders) && {
        topFolders: written.remove_folders.flatMap((folder) => basesOf(folder, null, on.place)),
      }),
    })
    return { metrics: [], parts: [{ work }], cleans: true }
  },
  needs({ removesFolders, topFolders, leftBehind, dataSets = [] }, { target, endpoints }) {
    const targets = topFolders ?? endpoints ?? (target === null ? [] : [target])
    return { folders: [...(removesFolders === true ? targets : (leftBehind?.bases ?? [])), ...dataSets] }
  },
  describe: (work) => `deletes prepared and put objects, ${lanesText(work)}`,
  estimate: (work, agents) => secondsOfSets(work, agents, false),
  effects({ iterations, cleanupRun }) {
    const works = iterations.flat().map(({ work }) => work)
    const sets = works.flatMap(({ objects, trees }) => [...objects, ...trees])
    const prepared = sets.flatMap(({ baseUris }) => baseUris).filter(isStored)
    const puts = works.flatMap(({ putUris }) => putUris).filter(isStored)
    const whose = cleanupRun === undefined ? 'this run puts' : `run ${cleanupRun} has put`
    const left = works.flatMap(placesLeftBehind)
    const kept = works.flatMap(({ dataSets = [] }) => dataSets)
    const deleted = [
      ...(kept.length === 0 ? [] : [`the kept objects in ${placesText(kept)}`]),
      ...(left.length === 0 ? [] : [`what an earlier run has left in ${placesText(left)}`]),
      ...(puts.length === 0 ? [] : [`what ${whose} into ${placesText(puts)}`]),
      ...(prepared.length === 0
        ? []
        : [`the prepared objects in ${placesText(prepared)}, even if they were there before`]),
    ]
    if (deleted.length === 0) return {}
    const versions = [...prepared, ...puts, ...kept].some(isRemote) ? ' It deletes all their versions.' : ''
    const folders = works.some(({ removesFolders }) => removesFolders)
      ? ' It removes their folders if they are empty.'
      : ''
    return { sentences: [`The cleanup deletes ${deleted.join(', and ')}.${versions}${folders}`] }
  },
})

/** The prepares whose objects a cleanup deletes. A stage keeps all its sets, or none. */
function temporaryOf({ prepared }: Whole): PrepareTemplate[] {
  return prepared.filter(({ objects }) => !objects.some(({ set }) => set.isKept === true))
}

/** All endpoints lead to one set, so the first is enough. */
function dataSetsOf(folders: readonly string[], place: Place): Pick<CleanupWork, 'dataSets'> {
  if (folders.length === 0) return {}
  return { dataSets: folders.flatMap((folder) => basesOf(folder, null, place).slice(0, 1)) }
}

/**
 * Returns the data that a cleanup stage and `--cleanup-run` delete on one agent: the plan's prepared objects and the prefixes of its puts,
 * also those of skipped stages. Data sets that a prepare stage keeps (`keep`) are left out.
 */
export function claimOf(plan: PlanContext, whole: Whole, place: AgentPlace): Claim {
  const putShards = Math.max(1, ...whole.puts.map(({ op }) => op.prefixShards ?? 1))
  return {
    ...setsOf(temporaryOf(whole), place),
    putUris: allPutUris(whole, place),
    ...(whole.mayPut.length > 0 && { deepPutUris: urisOf(whole.mayPut, place) }),
    putsAreLiteral: true,
    ...(putShards > 1 ? { putShards } : {}),
    sharing: plan.settings.sharing,
  }
}

/** Returns the folders in which this cleanup deletes what an earlier run has left, according to the plan's `left_behind`. */
export function placesLeftBehind({ leftBehind }: CleanupWork): string[] {
  const { bases = [], folders = [], files = [] } = leftBehind ?? {}
  return [...bases.flatMap((base) => folders.map((folder) => base + folder)), ...files.map(({ folder }) => folder)]
}

function leftBehindOf({ plan, place }: Scene): Pick<CleanupWork, 'leftBehind'> {
  const { leftBehind } = plan
  if (leftBehind === undefined) return {}

  const hasFolders = leftBehind.folders.length > 0 && devicePath(place.target ?? '') === null
  const bases = hasFolders ? urisOf([{ ...opIn('', 'put', 0), path: '' }], place) : []
  return { leftBehind: { ...leftBehind, ...storeOf(plan), bases } }
}

function allPutUris(whole: Whole, place: Place): string[] {
  return [...putUrisOf(whole, place), ...urisOf(whole.mayPut, place)]
}

function uploadsOf(plan: PlanContext, whole: Whole): Pick<CleanupWork, 'uploadsBy'> {
  const needsParts = (size: SizeSpec | null, partBytes?: number | null): boolean => {
    const largest = size?.kind === 'fixed' ? size.bytes : (size?.max ?? 0)
    return largest > S3_SINGLE_PUT_BYTES_MAX || (partBytes ?? plan.settings.store?.partBytes) !== undefined
  }

  const sets = whole.prepared.flatMap(({ objects, tree }) => [...objects.map(({ set }) => set), tree])
  const usesParts =
    // The plan doesn't say how these are put.
    whole.mayPut.length > 0 ||
    whole.entries.some(({ op }) => op.op === 'put' && needsParts(op.size, op.partBytes)) ||
    sets.some((set) => set !== null && needsParts(set.size))
  if (!usesParts) return {}

  return { uploadsBy: whole.cleansEarlierRun ? 'an earlier run' : 'this run' }
}

/**
 * Builds one agent's work for deleting the plan's prepared and put objects. `ownLanes`: the stage's `concurrency`. A resumed plan also uses
 * this to delete what its interrupted stage has put, even if it has no cleanup stage.
 */
export function cleanupOf(on: Pick<Scene, 'plan' | 'whole' | 'place' | 'steps'>, ownLanes?: number): CleanupWork {
  const { plan, whole, place } = on
  const modes = [plan.prepare, ...whole.prepared].map((prepare) => prepare?.written.cleanup_mode ?? 'tolerant')
  const putSharers = place.members.sharersOf(place, 'puts', (at) => allPutUris(whole, at))
  return {
    type: 'cleanup',
    ...ownedStoreOf(on),
    ...claimOf(plan, whole, place),
    ...(plan.endpointsShared && { isShared: true }),
    ...(putSharers === undefined ? {} : { putSharers }),
    ...(plan.settings.checksPuts === false && { checksPuts: false }),
    ...uploadsOf(plan, whole),
    concurrency: lanesOf(on, ownLanes),
    opTimeoutMs: on.plan.settings.opTimeoutMs,
    mode: modes.find((mode) => mode !== 'tolerant') ?? 'tolerant',
  }
}
