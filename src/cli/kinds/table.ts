/** All kinds of stages, by the `type` that plans use. How each runs is in src/io/stages/runners.ts. */

import { checkpoint } from './checkpoint.ts'
import { cleanup } from './cleanup.ts'
import { custom } from './custom.ts'
import { execute } from './execute.ts'
import { fio } from './fio.ts'
import { hybrid } from './hybrid.ts'
import { integrity } from './integrity.ts'
import type { StageKind } from './kind.ts'
import { prepare } from './prepare.ts'
import { replay } from './replay.ts'
import { validation } from './validation.ts'

const table = { validation, prepare, execute, hybrid, cleanup, custom, fio, replay, checkpoint, integrity }

export type StageType = keyof typeof table
export const kinds: Readonly<Record<StageType, StageKind>> = table
export const stageTypes = Object.keys(table) as StageType[]
