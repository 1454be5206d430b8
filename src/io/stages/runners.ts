/** How each type of work runs. The kinds of stages that ask for this work are in src/cli/kinds. */

import type { StageWork, Works } from '../shared/types.ts'
import { cleanup } from './cleanup.ts'
import { custom } from './custom.ts'
import { fio } from './fio.ts'
import { integrity } from './integrity.ts'
import { prepare } from './prepare.ts'
import type { Runner } from './runtime.ts'
import { validation } from './validation.ts'
import { workload } from './workload.ts'

type Runners = { readonly [Type in keyof Works]: Runner<Works[Type]> }

const runners: Runners = { validation, prepare, execute: workload, hybrid: workload, cleanup, custom, fio, integrity }

export function runnerOf({ type }: StageWork): Runner {
  return runners[type]
}
