/** What each operation does to the storage. The announcement of a run and the check for `--allow` both use this table. */

import type { OpName } from './types.ts'

interface OpEffect {
  /** `create`: it makes objects under names of the run, which a cleanup deletes. `change`: it works on existing ones. */
  readonly does: 'read' | 'create' | 'change'
  /** What it does to an existing object that can't be undone, as in "The workload deletes objects in …". */
  readonly destroys?: string
}

export const opEffects: Readonly<Record<OpName, OpEffect>> = {
  get: { does: 'read' },
  stat: { does: 'read' },
  list: { does: 'read' },
  versions: { does: 'read' },
  put: { does: 'create' },
  copy: { does: 'create' },
  delete: { does: 'change', destroys: 'deletes' },
  tag: { does: 'change', destroys: 'replaces the tags of' },
}
