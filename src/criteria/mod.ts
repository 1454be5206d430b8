/** What runs are judged by, for plans, result folders and reports: metrics, causes, checks, answers and the verdict. No I/O. */

export * from './advice.ts'
export * from './answer-schema.ts'
export * from './attempt-schema.ts'
export * from './bottlenecks.ts'
export * from './bounds.ts'
export type { Doubt, NextStep } from './causes/bottlenecks.ts'
export { type Cause, type Sentence, withAdvice, withPhrases } from './causes/cause.ts'
export * from './causes/limits.ts'
export { isRoutinePutCheck } from './causes/puts.ts'
export * from './causes/table.ts'
export { type TrendWords, trendInWords } from './causes/trends.ts'
export { describeDamage } from './causes/work.ts'
export * from './check-schema.ts'
export * from './checks.ts'
export { SUBMITTER } from './command-fields.ts'
export * from './event-fields.ts'
export type { Facts, Reports } from './findings.ts'
export { firstExpected, headlineOf, isLarge, isMeasurement, speedOf } from './headline.ts'
export { FINDINGS, joinFindings, KIND_FILES, type KindValues } from './kinds/table.ts'
export * from './load.ts'
export * from './metrics.ts'
export * from './outline.ts'
export { isNeighbourBelowRate, ofLoads, ofMainLoad, wasBuffered } from './own-loads.ts'
export { endsDisturbed, interruptionsOf } from './pause-bounds.ts'
export { type PossiblePause, roundedSeconds } from './pause-fields.ts'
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
