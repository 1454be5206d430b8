/** What `import … from 'paceline/cli'` gives: docs/reference/library.md. */

export { type Plan, parsePlan } from '../plan/mod.ts'
export { renderTable } from '../report/mod.ts'
export { type RunSummary, readSummary, type StageSummary } from '../results/mod.ts'
