/** Plans: YAML text -> checked, ordered stages. */

export { PlanError, type PlanErrorCode, type PlanProblem } from '../language/errors.ts'
export { isNamedLikeTrace } from './ai-loads.ts'
export { describePlan, type PlanDescription, renderPlanDescription } from './describe.ts'
export { outlineOf } from './outline.ts'
export { parsePlan, readablePlan, toPlanSpec } from './parse.ts'
export { readPlanFile } from './read.ts'
export { isRepeat } from './repeats.ts'
export { planOfLog } from './replay.ts'
export { planSchema } from './schema.ts'
export { type Skipped, skippedTypes } from './skip.ts'
export type * from './types.ts'
export { agentsNotice, localPeerNames } from './wanted.ts'
