/** What a run leaves behind: the result folder, written as decisions come in, and read back. */

export {
  describeDamage,
  type Figures,
  type RunSummary,
  type StageSummary,
  summarySchema,
  type TargetOnStorage,
} from '../model/mod.ts'
export { medianOf } from '../shared/numbers.ts'
export { joinReadings } from './analysis/answers.ts'
export { type DecisionLine, PlanRecord } from './analysis/record.ts'
export { isKilled, loadIn, type Outage, skippedIn, stepIn } from './analysis/stage-report.ts'
export { startSpreadOf } from './analysis/start-spread.ts'
export {
  isRefuted,
  leftOutOf,
  outsideOf,
  reasonToStop,
  SAME_RATE,
  type StepLoad,
  type StepRate,
  type StepRun,
  stepLoadOf,
  stepRateOf,
  type Tried,
} from './analysis/step-load.ts'
export { describeStorage, namesItsDevice } from './analysis/target-storage.ts'
export { chooseSuspects } from './bottlenecks/compare.ts'
export { speedText } from './bottlenecks/sentences.ts'
export { type HostSample, type Trial, trialsIn } from './bottlenecks/trials.ts'
export { agentFolder, checkWritable, makeFolder, newFolder, safeName, writeWhole } from './folder/atomic-files.ts'
export { damageClaim, damageError, withDamage, withUnwritten } from './folder/damage.ts'
export { EditionJournal, readEditions, removeEditions } from './folder/editions/edition-journal.ts'
export {
  EditionCursor,
  Editions,
  type ToldEdition,
  toldEditionSchema,
  wholeReport,
} from './folder/editions/editions.ts'
export { reportsToJoin } from './folder/editions/join.ts'
export { markOwner, OWN_FILES, type Owner, takeOverFormer, wasTakenOver } from './folder/former.ts'
export { EarlyPosts, readHeard } from './folder/heard-log.ts'
export { inspect } from './folder/inspect.ts'
export {
  Journal,
  readAnyResults as readResults,
  readAnySummary as readSummary,
  unpackJournal,
} from './folder/journal.ts'
export { OBSERVATIONS_MAX, type Observation, observationOf, observationSchema } from './folder/observed.ts'
export { outlineIn } from './folder/old-formats.ts'
export { readForReport, readPerf, readRemains } from './folder/read-thinned.ts'
export { type ResultFolder, readDecisions } from './folder/reader.ts'
export { readInspected, rebuildResults, rebuildWithoutKill, rewindResults } from './folder/rebuild.ts'
export { EDITION_BITS, roundedEdition } from './folder/smaller-reports.ts'
export { ResultsSoFar } from './folder/so-far.ts'
export { openResults } from './folder/writer.ts'
export type { Latency } from './tables/latency-log.ts'
export type { PerfRow } from './tables/perf-log.ts'
export type * from './types.ts'
