/** The model of results, which plans, result folders and reports share: metrics, diagnostics, answers and the verdict. No I/O. */

export { FINDINGS, joinFindings, KIND_FILES, type KindValues } from '../kinds/findings.ts'
export * from './advice.ts'
export * from './answer-schema.ts'
export * from './bottlenecks.ts'
export * from './causes.ts'
export * from './check-schema.ts'
export * from './checks.ts'
export { SUBMITTER } from './command-fields.ts'
export * from './diagnostics.ts'
export type { Facts, Reports } from './findings.ts'
export { firstExpected, headlineOf, isMeasurement, speedOf } from './headline.ts'
export * from './limit-causes.ts'
export * from './metrics.ts'
export * from './outline.ts'
export { tenths } from './pause-fields.ts'
export { type CauseRule, type Rule, resultOf } from './rules.ts'
export {
  agentSchema,
  backInTime,
  type Figures,
  figuresSchema,
  isReleased,
  lacksBeginning,
  type OpFailures,
} from './stage-schema.ts'
export * from './summary-schema.ts'
export * from './timeline-fields.ts'
export * from './verdict.ts'
