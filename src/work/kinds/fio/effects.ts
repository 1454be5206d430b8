/** What a fio job does to objects. */

import type { StageWork } from '../../types.ts'

/** Tells whether fio creates a job's files in this work. */
export function isLayout(work: StageWork): boolean {
  return work.type === 'fio' && work.phase === 'layout'
}
