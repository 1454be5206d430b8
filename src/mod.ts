/** What `import … from 'paceline'` gives. */

export * from './cli/commands/run-plan.ts'
export * from './cli/group/mod.ts'
export { PlanError, type PlanProblem } from './cli/language/errors.ts'
