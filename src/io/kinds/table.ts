/** How each type of work runs. The kinds of stages that ask for this work are in src/plan/kinds. */

import { isCheckpoint } from '../../work/kinds/checkpoint/effects.ts'
import { isOfCopies } from '../../work/kinds/replay/effects.ts'
import type { StageWork, Works } from '../../work/types.ts'
import type { Runner } from '../engine/plan/runtime.ts'
import { checkpoint } from './checkpoint/runner.ts'
import { cleanupWith } from './cleanup/runner.ts'
import { consistency } from './consistency/runner.ts'
import { removeFolders, removeLeftFolders } from './consistency/stage-folder.ts'
import { copiesWith } from './copies/runner.ts'
import { custom } from './custom/runner.ts'
import { workload } from './execute/runner.ts'
import { removeLeftFiles } from './fio/left-behind.ts'
import { fio } from './fio/runner.ts'
import { integrity } from './integrity/runner.ts'
import { prepare } from './prepare/runner.ts'
import { validation } from './validation/runner.ts'

/** A runner for each type of work. */
type Runners = { readonly [Type in keyof Works]: Runner<Works[Type]> }

const runners: Runners = {
  validation,
  prepare,
  execute: workload,
  hybrid: workload,
  cleanup: cleanupWith([removeLeftFolders, removeLeftFiles]),
  custom,
  fio,
  integrity,
  consistency,
}

const copies = copiesWith(removeFolders)

/** Returns the runner that performs this type of work. */
export function runnerOf(work: StageWork): Runner {
  if (isOfCopies(work)) return copies
  return isCheckpoint(work) ? checkpoint : runners[work.type]
}
