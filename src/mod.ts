/** What `import … from 'paceline'` gives. */

export * from './cli/commands/run-plan.ts'
export { PlanError, type PlanProblem } from './cli/language/errors.ts'
export * from './mesh/group/mod.ts'
