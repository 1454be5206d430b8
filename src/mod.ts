/** What `import … from 'paceline'` gives. */

export { PlanError, type PlanProblem } from './cli/language/errors.ts'
export * from './cli/launch/local/run-plan.ts'
export * from './mesh/group/mod.ts'
