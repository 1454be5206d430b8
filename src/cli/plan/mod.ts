/** Plans: YAML text -> checked, ordered stages. */

export { isNamedLikeTrace } from '../kinds/mod.ts'
export { PlanError, type PlanErrorCode, type PlanProblem } from '../language/errors.ts'
export { describedOutline, describePlan, type PlanDescription, renderPlanDescription } from './describe.ts'
export { isRepeat } from './iterations.ts'
export { planOfLog } from './one-stage.ts'
export { parsePlan, readablePlan, toPlanSpec } from './parse.ts'
export { readPlanFile } from './read.ts'
export { planSchema } from './schema.ts'
export { type Skipped, skippedTypes } from './skip.ts'
export type * from './types.ts'
export { agentsNotice, localPeerNames } from './wanted.ts'
