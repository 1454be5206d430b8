/** What `paceline/io` exports: the released names, and those that docs/library.md describes. */

export { describeJobs, jobGroups, jobNames, jobWrites } from './fio/groups.ts'
export { isJobFile, jobVariables } from './fio/job-file.ts'
export type { AiWork, CheckpointSpec, KvCacheSpec, PaceSpec } from './shared/ai-loads.ts'
export { cacheNote, meanBytes, treeFiles } from './shared/amounts.ts'
export { allowPlan, resolveContainment } from './shared/containment.ts'
export { IO_ERROR_CODES, IoError, type IoErrorCode } from './shared/errors.ts'
export { patternsOf } from './shared/glob.ts'
export { decodeHistogram, encodeHistogram, highestAt, lowestAt, valueAtPercentile } from './shared/histogram.ts'
export { BIN_BOUNDS_NS, binsByOp } from './shared/latency-bins.ts'
export { QUIET_AFTER_START_MS } from './shared/limits.ts'
export type { GroupSample, MeasuredOp, OpName, PerfSample } from './shared/measuring.ts'
export { failResult, plainResult } from './shared/result.ts'
export { decodeResult, encodeResult, readResult } from './shared/result-codec.ts'
export type {
  AiResults,
  DeviceTraffic,
  EndpointTotals,
  Failure,
  FirstByte,
  Measuring,
  OpStats,
  TargetStorage,
  Times,
} from './shared/result-schema.ts'
export { BUCKET_LABELS } from './shared/sizes.ts'
export { addEndpoints, addFirstBytes, mergeStats, type Summary, summarize, summarizeTimes } from './shared/stats.ts'
export type { OnStores, OpOptions, StoreOptions } from './shared/store-options.ts'
export { decoderFor } from './shared/text.ts'
export type {
  ArmedStage,
  CleanupWork,
  Containment,
  CustomWork,
  DataSpec,
  Engine,
  ErrorLimitSpec,
  ExecuteWork,
  FioWork,
  LatencyBins,
  ObjectSet,
  PathSelection,
  PrepareWork,
  RateSpec,
  ReplaySpec,
  RetrySpec,
  RunOptions,
  SharingMode,
  SizeSpec,
  StageContext,
  StageProgress,
  StageResult,
  StageWork,
  TreeSpec,
  ValidationWork,
  WorkloadOp,
} from './shared/types.ts'
export { isRemote, uriFault } from './shared/uri.ts'
export { createEngine } from './stages/engine.ts'
export { isKvTrace } from './stages/kv-trace.ts'
export type { EngineOptions } from './stages/runtime.ts'
export { impliedAws, impliedClouds, storeNeeds } from './stores/remote.ts'
export { now, sleep } from './system/clock.ts'
