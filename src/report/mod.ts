/** Results for people. */

export { slowAgents, slowAgentsNow } from '../results/checks/hosts/rates.ts'
export { describeEnd } from './causes/plan-end.ts'
export { type ComparedMore, compareMany, compareRuns } from './compare/compare.ts'
export { type Judgement, judge, verdictOfJudgement, withJudgement } from './compare/regressions.ts'
export { type MeasuredRun, measuredRun, startOf } from './compare/table/runs.ts'
export { identityOf, onePerRun, type RunIdentity } from './compare/table/same-run.ts'
export { planSettingsOf } from './compare/table/settings.ts'
export { whyUntried } from './compare/tried.ts'
export type { Comparison } from './compare/types.ts'
export {
  comparisonInMarkdown,
  comparisonInTerminal,
  judgementLines,
  renderComparison,
} from './compare/views/comparison-text.ts'
export { measurementsInCsv } from './compare/views/measurements-csv.ts'
export { answersOfRun, type ListedRun, runListLines } from './compare/views/run-list.ts'
export { shownComparison } from './compare/views/shown-comparison.ts'
export { reportOf } from './data.ts'
export { isDiagnosed } from './diagnosis.ts'
export { type PageOptions, renderPage } from './document.ts'
export { shownEvents } from './events.ts'
export { finishedRowLines } from './load/finished-rows.ts'
export { renderPhases } from './load/phases.ts'
export type * from './now.ts'
export { overviewOf } from './overview.ts'
export { recordInJunit } from './record/junit.ts'
export { hasRequests, recordOf } from './record/record.ts'
export { recordInTerminal, recordPage, shownRecord } from './record/shown-record.ts'
export type { AcceptanceRecord, RecordedRun } from './record/types.ts'
export { shownChecks } from './shown-checks.ts'
export { checkLines, renderOverview, renderTable, type TableOptions, textLines } from './terminal-text.ts'
export { type SeriesRow, stageSeries } from './timeline/series.ts'
export type * from './types.ts'
export { describeUnconfirmed } from './unconfirmed.ts'
export { reportPage, writeComparison, writeReport } from './write.ts'
