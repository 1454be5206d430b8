/**
 * Use plans and results from code: check a plan before submitting it, and read the results of a run.
 *
 * ```ts
 * const plan = parsePlan(text, 'plan.yaml')
 * console.log(renderTable(await readSummary('results/my-run-1-20260101T000000Z')))
 * ```
 */

export * from './plan/mod.ts'
export * from './report/mod.ts'
export { CURVE_STEPS } from './report/types.ts'
export * from './results/mod.ts'
