/** What `import … from 'paceline'` gives. */

export * from './cli/launch/local/run-plan.ts'
export * from './mesh/group/mod.ts'
export { PlanError, type PlanProblem } from './plan/language/errors.ts'
