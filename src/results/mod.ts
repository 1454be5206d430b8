/** What a run leaves behind: the result folder, written as decisions come in, and read back. */

export { describeDamage, type RunSummary, type StageSummary, type TargetOnStorage } from '../criteria/mod.ts'
export { medianOf } from '../shared/numbers.ts'
export {
  culpritsAmong,
  explainsErrors,
  explainsWaits,
  isFailingHost,
  namesCulprit,
  roleOf,
} from './checks/hosts/consequences.ts'
export type { HostSample } from './checks/hosts/load-iterations.ts'
export { chooseSuspects } from './checks/hosts/rates.ts'
export { interferenceIn } from './checks/interference.ts'
export { speedText } from './diagnosis/sentences.ts'
export { bestSpeed, type Speed, type Trial, totalSpeed, trialsIn } from './diagnosis/trials.ts'
export { curveOf, failedIn, isAlongSizes, isLevelKnee, isSize } from './figures/curves.ts'
export { byPart, type Measurement, measurementsOf } from './figures/measurement.ts'
export { joinReadings, linesIn } from './figures/points.ts'
export { trendsSoFar } from './figures/rates/rate-note.ts'
export {
  isRefuted,
  leftOutOf,
  outsideOf,
  overloadIn,
  reasonToStop,
  SAME_RATE,
  type StepRate,
  type StepRun,
  stepLoadOf,
  stepRateOf,
  type Tried,
  wasCarried,
} from './figures/step-load.ts'
export { describeStorage, namesItsDevice } from './figures/target-storage.ts'
export { findingOf } from './finding/finding.ts'
export { isSamePart } from './finding/servers.ts'
export type * from './finding/types.ts'
export { damageCause, damageError, type LateFacts, withDamage, withLateFacts, withUnwritten } from './folder/damage.ts'
export {
  type ComparedLogs,
  compareDecisionLogs,
  type LogComparison,
  OF_COMMAND,
  readLogComparison,
  writeLogComparison,
} from './folder/decision-logs.ts'
export { DeferredFolder } from './folder/deferred-folder.ts'
export { EditionJournal, readEditions, removeEditions, tornEditionFiles } from './folder/editions/edition-journal.ts'
export {
  EditionCursor,
  Editions,
  type ToldEdition,
  toldEditionSchema,
  wholeReport,
} from './folder/editions/editions.ts'
export { LateWork, reportsToJoin } from './folder/editions/join.ts'
export { FILE_LIST, readFileList } from './folder/file-list.ts'
export { agentFolder, checkWritable, makeFolder, newFolder, writeWhole } from './folder/files/atomic-files.ts'
export { untilDiskIsQuiet } from './folder/files/quiet-disk.ts'
export { hasHeir, markOwner, OWN_FILES, type Owner, ownersIn, takeOverFormer, wasTakenOver } from './folder/former.ts'
export { readHeard } from './folder/heard-log.ts'
export { hasResultFiles, inspect } from './folder/inspect.ts'
export {
  Journal,
  readAnyResults as readResults,
  readAnySummary as readSummary,
  unpackJournal,
} from './folder/journal.ts'
export { type Counting, countingOf } from './folder/migrations/counting.ts'
export { planAsItRan } from './folder/migrations/shown.ts'
export { OBSERVATIONS_MAX, type Observation, observationSchema } from './folder/observed.ts'
export { OWNER_ONLY, PLAN, planFileIn, SHOWN_PLAN } from './folder/plan-files.ts'
export { readPerf, readTotals } from './folder/read-logs.ts'
export { type ResultFolder, readDecisions, readObserved } from './folder/reader.ts'
export {
  readInspected,
  rebuildResults,
  rebuildWithLateFacts,
  rewindResults,
} from './folder/rebuild.ts'
export { Recorder } from './folder/recorder.ts'
export { joinServerFiles } from './folder/servers/join-files.ts'
export { type ServerBatch, serverBatchesIn } from './folder/servers/read-servers.ts'
export { type ClockComparison, SERVERS_FILE, type ServerGap, type ServerRecord } from './folder/servers/records.ts'
export { ServerFile } from './folder/servers/server-file.ts'
export { ResultsSoFar } from './folder/so-far.ts'
export { readWholePlan } from './folder/stored-plan.ts'
export { holdsSyncs } from './folder/sync-hold.ts'
export type * from './folder/types.ts'
export { openResults } from './folder/writer.ts'
export { type JudgedRow, type JudgedRun, type JudgedStep, judgeRun } from './record/judge-run.ts'
export { type Requirement, requirementsOf } from './record/requirements.ts'
export {
  attemptsBefore,
  beginsAttempt,
  firstSequenceOf,
  noteOf,
  type Origin,
  type PlanNote,
} from './reports/plan-note.ts'
export { type DecisionLine, PlanRecord } from './reports/plan-record.ts'
export { EDITION_BITS, roundedEdition } from './reports/smaller-reports.ts'
export { loadIn, type Outage, skippedIn, stepIn } from './reports/stage-report.ts'
export type { StepLoad } from './reports/step-load-schema.ts'
export { codesIn, type Decided, inWholeRun, pastOf, withNote } from './resume/course.ts'
export { firstUnreleased, hasEndedCleanly, removalsSeen } from './resume/interrupted.ts'
export { type Past, packPast, withoutFigures } from './resume/past.ts'
export { type ReadAttempt, readAttempt } from './resume/read-attempt.ts'
export { bestVerdictOf, type PlannedWork, standingCauses } from './resume/standing.ts'
export type { Latency } from './tables/latency-log.ts'
export type { PerfRow } from './tables/perf-log.ts'
export { safeName } from './tables/safe-name.ts'
export type { StageTotal } from './tables/total-log.ts'
export { eventsSoFar } from './timeline/events/finder.ts'
export { type Happening, longestIn } from './timeline/events/happenings.ts'
export { happeningsOfProcess } from './timeline/events/of-process.ts'
export { eventsOfRun } from './timeline/events/of-run.ts'
export { BEFORE_EVENT } from './timeline/events/tallies.ts'
export { takenOutIn } from './timeline/excuses.ts'
export { shortenCauses } from './verdict/views.ts'
