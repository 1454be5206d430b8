/** The table of what each type of work does to objects. Plans and the engine both ask it. */

import type { Effects } from '../inventory/effects.ts'
import type { StageWork, Works } from '../types.ts'
import { effectsOfCheckpoint, isCheckpoint } from './checkpoint/effects.ts'
import { effectsOfWorkload } from './execute/effects.ts'
import { effectsOfPrepare } from './prepare/effects.ts'
import { effectsOfCopies, isOfCopies } from './replay/effects.ts'

type EffectsOf<Work> = (work: Work) => Effects

/** A type without a row leaves the plan's objects alone, but may change any listing. */
const EFFECTS: { readonly [Type in keyof Works]?: EffectsOf<Works[Type]> } = {
  // Its markers show which agents share a folder.
  validation: ({ marked = [], store }) => ({ marks: marked.map((folder) => ({ folder, provesTarget: true, store })) }),
  prepare: effectsOfPrepare,
  execute: effectsOfWorkload,
  hybrid: effectsOfWorkload,
  cleanup: (work) => ({ cleans: work, owns: work }),
  custom: () => ({ isUnknown: true }),
  fio: () => ({ isUnknown: true, hasOwnContents: true }),
  // These two create objects of their own below each base.
  integrity: ({ bases, device }) => ({ fills: device === undefined ? bases : [] }),
  consistency: ({ bases }) => ({ fills: bases }),
}

/** Returns what a stage creates, replaces and removes, on any agent. Throws IoError BAD_WORK. */
export function effectsOf(work: StageWork): Effects {
  if (isCheckpoint(work)) return effectsOfCheckpoint(work)
  if (isOfCopies(work)) return effectsOfCopies(work)

  const row = EFFECTS[work.type] as EffectsOf<StageWork> | undefined
  return row?.(work) ?? {}
}
