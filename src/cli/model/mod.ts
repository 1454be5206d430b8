/** The model of results, which plans, result folders and reports share: metrics, diagnostics, answers and the verdict. No I/O. */

export * from './advice.ts'
export * from './answer-schema.ts'
export { SUBMITTER } from './command-fields.ts'
export * from './details.ts'
export * from './diagnostics.ts'
export * from './integrity.ts'
export * from './metrics.ts'
export * from './outline.ts'
export { tenths } from './pause-fields.ts'
export * from './summary-schema.ts'
export * from './verdict.ts'
