/** Finds the limit in the table of file systems that breaks a promise on healthy storage. Pure. */

import { FILE_SYSTEM_KINDS, fileSystemKind } from '../../../shared/file-systems.ts'
import { findOption } from '../../../shared/mount-table.ts'
import type { PromiseName } from '../../../work/kinds/consistency/data.ts'
import { fillIn } from '../../../work/results/cause-row.ts'

export interface MountFacts {
  readonly fileSystem: string
  /** As the kernel shows them: `lookupcache=pos`, not `positive`. An SMB mount also has its host's `LookupCacheEnabled=1`. */
  readonly options: readonly string[]
}

const LIMITS = new Map(FILE_SYSTEM_KINDS.flatMap(({ limits = {} }) => Object.entries(limits)))

/** The values that a known limit adds to the cause of a promise. */
export interface LimitValues {
  readonly knownLimit?: string | undefined
  readonly mountOption?: string | undefined
}

/**
 * Finds a known limit of these mounts that breaks a promise even on healthy storage, such as appends on NFS. Returns its key and the mount
 * option behind it, or an empty object.
 * `isMiss`: the fault in question is that a reader finds no file. `isBroken`: a round has broken the promise, so limits that only explain a
 * failure count too.
 */
export function knownLimitOf(
  promise: PromiseName,
  mounts: readonly MountFacts[],
  isMiss: boolean,
  isBroken = false,
): LimitValues {
  for (const [knownLimit, row] of LIMITS) {
    if (!row.promises.includes(promise) || (row.isAboutMisses && !isMiss)) continue
    if (row.onlyExplains && !isBroken) continue

    for (const { fileSystem, options } of mounts) {
      if (fileSystemKind(fileSystem).limits?.[knownLimit] !== row) continue
      if (findOption(options, row.unless) !== undefined) continue

      const mountOption = findOption(options, row.with)
      if (row.with === undefined || mountOption !== undefined) return { knownLimit, mountOption }
    }
  }
  return {}
}

/**
 * Returns the sentence that explains a file system's known limit, in a list. The list is empty if there is no limit, or if it is one of a
 * later release.
 */
export function describeKnownLimit({ knownLimit = '', mountOption = '' }: LimitValues): string[] {
  const row = LIMITS.get(knownLimit)
  return row === undefined ? [] : [fillIn(row.text, { option: mountOption })]
}
