/** The model of results, which plans, result folders and reports share: metrics, diagnostics, answers and the verdict. No I/O. */

export * from './advice.ts'
export * from './answer-schema.ts'
export * from './details.ts'
export * from './diagnostics.ts'
export * from './failover.ts'
export * from './metrics.ts'
export * from './outline.ts'
export * from './summary-schema.ts'
export * from './verdict.ts'
