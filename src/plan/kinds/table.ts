/** All kinds of stages, by the `type` that plans use. How each runs is in src/io/kinds/table.ts. */

import { checkpoint } from './checkpoint/stage.ts'
import { cleanup } from './cleanup/stage.ts'
import { consistency } from './consistency/stage.ts'
import { custom } from './custom/stage.ts'
import { execute } from './execute/stage.ts'
import { fio } from './fio/stage.ts'
import { hybrid } from './hybrid/stage.ts'
import { integrity } from './integrity/stage.ts'
import type { StageKind } from './kind.ts'
import { replayWithTraces as replay } from './kv-cache/stage.ts'
import { prepare } from './prepare/stage.ts'
import { replayCopies } from './replay/copies.ts'
import { validation } from './validation/stage.ts'

const table = {
  validation,
  prepare,
  execute,
  hybrid,
  cleanup,
  custom,
  fio,
  replay,
  replay_copies: replayCopies,
  checkpoint,
  integrity,
  consistency,
}

export type StageType = keyof typeof table
export const kinds: Readonly<Record<StageType, StageKind>> = table
export const stageTypes = Object.keys(table) as StageType[]

/** Kinds that a plan may have if its target is a raw device. The others need a folder there. */
export const WITH_DEVICE: readonly StageType[] = [
  'validation',
  'prepare',
  'execute',
  'hybrid',
  'cleanup',
  'custom',
  'fio',
  'integrity',
]
