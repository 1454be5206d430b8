/** Results for people. */

export { slowAgents } from '../results/slow-agents.ts'
export { type Comparison, compareRuns, startOf } from './compare.ts'
export { comparisonInMarkdown } from './compare-markdown.ts'
export { judgementLines, renderComparison } from './compare-text.ts'
export { readablePlan, reportOf } from './data.ts'
export { type Judgement, judge, verdictOfJudgement } from './judge.ts'
export type * from './now.ts'
export { type PageOptions, renderPage } from './page.ts'
export { renderTable, type TableOptions } from './table.ts'
export type * from './types.ts'
export { reportPage, writeComparison, writeReport } from './write.ts'
