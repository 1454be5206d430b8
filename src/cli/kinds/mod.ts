/** The kinds of stages: their keys, the work of an agent, what they write and delete, and their metrics. */

export { claimOf } from './cleanup/stage.ts'
export { commandKeys } from './custom/stage.ts'
export { execute } from './execute/stage.ts'
export { variablesOf } from './fio/stage.ts'
export { hybrid } from './hybrid/stage.ts'
export { joinRuns, type PastRun, verifyRun } from './integrity/verify.ts'
export * from './keys.ts'
export type * from './kind.ts'
export { isNamedLikeTrace } from './kv-cache/stage.ts'
export { kinds, type StageType, stageTypes } from './table.ts'
export { usedPlaces } from './validation/stage.ts'
export { isStored, placesText } from './work.ts'
