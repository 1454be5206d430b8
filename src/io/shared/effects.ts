/** What each operation does to the storage. The announcement of a run and the check for `--allow` both use this table. */

import type { OpName } from './types.ts'

interface OpEffect {
  /** `create`: it makes objects under names of the run, which a cleanup deletes. `change`: it works on existing ones. */
  readonly does: 'read' | 'create' | 'change'
  /** What it does to an existing object that can't be undone, as in "The workload deletes objects in …". */
  readonly destroys?: string
  /** Object storage can't do it. */
  readonly needsFiles?: boolean
}

export const opEffects: Readonly<Record<OpName, OpEffect>> = {
  get: { does: 'read' },
  stat: { does: 'read' },
  list: { does: 'read' },
  versions: { does: 'read' },
  read: { does: 'read' },
  mkdir: { does: 'create', needsFiles: true },
  // It only removes empty folders that a mkdir of the same run has made.
  rmdir: { does: 'change', needsFiles: true },
  write: { does: 'change', destroys: 'overwrites blocks of', needsFiles: true },
  rename: { does: 'change', destroys: 'renames', needsFiles: true },
  setattr: { does: 'change', destroys: 'changes the times of', needsFiles: true },
  put: { does: 'create' },
  copy: { does: 'create' },
  delete: { does: 'change', destroys: 'deletes' },
  tag: { does: 'change', destroys: 'replaces the tags of' },
}
