/** The kinds of stages: their keys, the work of an agent, what they write and delete, and their metrics. */

export { commandKeys } from './custom.ts'
export { execute } from './execute.ts'
export { variablesOf } from './fio.ts'
export { hybrid } from './hybrid.ts'
export * from './keys.ts'
export type * from './kind.ts'
export { isNamedLikeTrace } from './replay.ts'
export { kinds, type StageType, stageTypes } from './table.ts'
export { usedPlaces } from './validation.ts'
export { isStored, placesText } from './work.ts'
