/** What `import … from 'paceline'` gives: docs/reference/library.md. */

export {
  RunError,
  type RunEvent,
  type RunPlanOptions,
  type RunProgress,
  type RunResult,
  runPlan,
} from './cli/launch/local/run-plan.ts'
export { GroupError, type GroupErrorCode } from './mesh/group/errors.ts'
export { joinGroup } from './mesh/group/group.ts'
export type { Group, GroupOptions, LostMember, Meeting } from './mesh/group/types.ts'
export { PlanError, type PlanProblem } from './plan/language/errors.ts'
