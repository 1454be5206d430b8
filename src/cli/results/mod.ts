/** What a run leaves behind: the result folder, written as decisions come in, and read back. */

export {
  type Figures,
  type RunSummary,
  type StageSummary,
  summarySchema,
  type TargetOnStorage,
} from '../model/mod.ts'
export { medianOf } from '../shared/numbers.ts'
export { joinReadings } from './answers.ts'
export { readFailover } from './failover-log.ts'
export { agentFolder, checkWritable, makeFolder, newFolder, safeName, writeWhole } from './files.ts'
export { Journal, readAnyResults as readResults, readAnySummary as readSummary, unpackJournal } from './journal.ts'
export type { Latency } from './latency-log.ts'
export { OBSERVATIONS_MAX, type Observation, observationOf, observationSchema } from './observed.ts'
export { outlineIn } from './old-formats.ts'
export { openResults } from './open.ts'
export type { PerfRow } from './perf-log.ts'
export { type ResultFolder, readDecisions } from './read.ts'
export { readForReport, readPerf } from './read-thinned.ts'
export { rebuildResults, rewindResults } from './rebuild.ts'
export { type DecisionLine, PlanRecord } from './record.ts'
export { ResultsSoFar } from './so-far.ts'
export { loadIn, type Outage, skippedIn } from './stage-report.ts'
export { startSpreadOf } from './start-spread.ts'
export { reasonToStop, type StepRate, stepLoadOf, stepRateOf } from './step-load.ts'
export { describeStorage } from './storage.ts'
export type * from './types.ts'
