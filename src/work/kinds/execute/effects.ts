/** What a workload does to objects. Pure. */

import type { Changes } from '../../inventory/changes.ts'
import type { Effects } from '../../inventory/effects.ts'
import { patternsOf, placesOf } from '../../objects/glob.ts'
import { effectOf, OPERATIONS } from '../../operations.ts'
import type { ExecuteWork } from '../../types.ts'
import { TRACED_FOLDERS } from '../table.ts'

/** Returns what a workload does to objects: it works on those that its entries choose or its log names. Throws IoError BAD_WORK. */
export function effectsOfWorkload(work: ExecuteWork): Effects {
  return { ...claimsOfWorkload(work), loads: work }
}

/**
 * Returns the data that a workload owns, and the folders that it fills or changes. It owns the prepared objects that it knows of, and what
 * its operations or its trace create. Throws IoError BAD_WORK.
 */
export function claimsOfWorkload(work: ExecuteWork): Pick<Effects, 'owns' | 'fills' | 'changes'> {
  const { ops, prepared, trees, sharing } = work
  const patterns = ops.filter(({ op }) => OPERATIONS[op].does === 'create').flatMap((op) => patternsOf(op))
  const traced = TRACED_FOLDERS.flatMap((foldersOf) => foldersOf(work))
  const putUris = [...patterns.map(({ folder, prefix }) => folder + prefix), ...traced]

  return {
    owns: { objects: prepared, trees, sharing, putUris, putsAreLiteral: true },
    fills: putUris.map((uri) => uri.slice(0, uri.lastIndexOf('/') + 1)),
    changes: changesOfWorkload(work),
  }
}

/** Also for the entries of other agents. */
function changesOfWorkload({ ops, loggedOps, sharing, prepared, trees }: ExecuteWork): Changes {
  // A log may name any object.
  if (loggedOps != null) return null

  const folders = ops.filter((op) => !['read', 'rewrite', 'annotate'].includes(effectOf(op))).flatMap(placesOf)

  // The path `data/d1_3/` may mean `data/AGENT/d1_3/` or `data/size-4KiB/d1_3/`.
  const bases = [...prepared, ...trees]
    .filter(({ subfolder }) => sharing === 'isolated' || subfolder !== undefined)
    .flatMap(({ baseUris }) => baseUris)
  return [...folders, ...bases.filter((base) => folders.some((folder) => folder.startsWith(base)))]
}
