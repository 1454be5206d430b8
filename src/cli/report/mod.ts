/** Results for people. */

export { slowAgents } from '../results/slow-agents.ts'
export { partsOf, shownAnswer } from './answers.ts'
export { type Comparison, compareRuns, curvesOf, startOf } from './compare.ts'
export { comparisonInMarkdown, judgementLines, renderComparison, shownComparison } from './comparison.ts'
export { type ReportOptions, reportOf } from './data.ts'
export { type Judgement, judge, verdictOfJudgement } from './judge.ts'
export type * from './now.ts'
export { type PageOptions, renderPage } from './page.ts'
export { isUsual } from './tables.ts'
export { renderTable, type TableOptions, textLines } from './text.ts'
export type * from './types.ts'
export { reportPage, writeComparison, writeReport } from './write.ts'
