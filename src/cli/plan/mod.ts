/** Plans: YAML text -> checked, ordered stages. */

export { isNamedLikeTrace } from '../kinds/mod.ts'
export { PlanError, type PlanErrorCode, type PlanProblem } from '../language/errors.ts'
export { type CurveStep, type Expectation, isRepeat, type LoadCurve } from './deprecated.ts'
export { describedOutline, describePlan, type PlanDescription, renderPlanDescription } from './describe.ts'
export { curveName, NEVER, type SteadyRule, type StopRule } from './iterations.ts'
export { planOfLog } from './one-stage.ts'
export { parsePlan, readablePlan, toPlanSpec } from './parse.ts'
export { readPlanFile } from './read.ts'
export { planSchema } from './schema.ts'
export { type Skipped, skippedTypes } from './skip.ts'
export type * from './types.ts'
export { agentsNotice, localPeerNames } from './wanted.ts'
