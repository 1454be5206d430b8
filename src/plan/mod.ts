/** Plans: YAML text -> checked, ordered stages. */

export { withBeforeEach } from './before-each.ts'
export {
  announcePlan,
  describedOutline,
  describePlan,
  type PlanDescription,
  renderPlanDescription,
  tenantsOf,
} from './describe.ts'
export { formerObjectsOf } from './former-sizes.ts'
export { planInFolder } from './in-folder.ts'
export { planSchema } from './keys/schema.ts'
export { isDueAt, type Kill, readKill } from './kills.ts'
export { isNamedLikeTrace } from './kinds/mod.ts'
export { PlanError, type PlanErrorCode, type PlanProblem } from './language/errors.ts'
export { expandRanges, wordsOfList } from './language/ranges.ts'
export { rateMax } from './language/schema-values.ts'
export { NO_FILE } from './language/source.ts'
export { parsePlan, readablePlan, toPlanSpec, withAgents, withAnyAgents, withLeftBehind } from './parse.ts'
export { planOfText, readPlanFile, readPlanText } from './read.ts'
export { requestSettingsOf } from './requests.ts'
export { NEVER, SEARCH_GAP, type SteadyRule, type StopRule } from './stages/iterations.ts'
export { planOfLog } from './stages/one-stage.ts'
export { type Skipped, skippedTypes } from './stages/skip.ts'
export { TURNS_MAX, TYPICAL_TURNS } from './stages/turns.ts'
export { type TimeNeeded, timeNeeded } from './time-needed.ts'
export type * from './types.ts'
export { agentsNotice, hasRejoin, localPeerNames, SEVERAL_AGENTS, severalAgents } from './wanted.ts'
export { unfetchedRowsNotice } from './wide-rows.ts'
