/** Results for people. */

export { slowAgents, slowAgentsNow } from '../results/slow-agents.ts'
export { type ComparedMore, type Comparison, compareRuns, startOf } from './compare.ts'
export { comparisonInMarkdown, judgementLines, renderComparison, shownComparison } from './comparison.ts'
export { reportOf } from './data.ts'
export { type Judgement, judge, verdictOfJudgement } from './judge.ts'
export type * from './now.ts'
export { type PageOptions, renderPage } from './page.ts'
export { type SeriesRow, stageSeries } from './series.ts'
export { renderTable, type TableOptions, textLines } from './text.ts'
export type * from './types.ts'
export { reportPage, writeComparison, writeReport } from './write.ts'
