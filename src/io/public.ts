/** What `paceline/io` exports: the released names, and those that docs/reference/library.md describes. */

export { type AiResults, type AiWork, createEngine, type EngineOptions } from './deprecated.ts'
export { describeJobs, jobGroups, jobNames, jobWrites } from './kinds/fio/groups.ts'
export { isJobFile, jobVariables } from './kinds/fio/job-file.ts'
export { isKvTrace } from './kinds/kv-cache/trace.ts'
export { allowPlan, resolveContainment } from './shared/containment.ts'
export { IO_ERROR_CODES, IoError, type IoErrorCode } from './shared/errors.ts'
export type { PaceSpec } from './shared/kinds/accelerators.ts'
export type { CheckpointSpec } from './shared/kinds/checkpoint.ts'
export type { KvCacheSpec } from './shared/kinds/kv-cache.ts'
export { QUIET_AFTER_START_MS } from './shared/limits.ts'
export { cacheNote, meanBytes, treeFiles } from './shared/objects/amounts.ts'
export { patternsOf } from './shared/objects/glob.ts'
export { BUCKET_LABELS } from './shared/objects/sizes.ts'
export type { MeasuredOp, OpName } from './shared/operations.ts'
export { decodeHistogram, encodeHistogram, highestAt, lowestAt, valueAtPercentile } from './shared/results/histogram.ts'
export { BIN_BOUNDS_NS, binsByOp } from './shared/results/latency-bins.ts'
export type { GroupSample, PerfSample } from './shared/results/measuring.ts'
export { failResult, plainResult } from './shared/results/result.ts'
export { decodeResult, encodeResult, readResult } from './shared/results/result-codec.ts'
export type {
  DeviceTraffic,
  EndpointTotals,
  Failure,
  FirstByte,
  Measuring,
  OpStats,
  TargetStorage,
  Times,
} from './shared/results/result-schema.ts'
export {
  addEndpoints,
  addFirstBytes,
  mergeStats,
  type Summary,
  summarize,
  summarizeTimes,
} from './shared/results/stats.ts'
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
export { impliedAws, impliedClouds, storeNeeds } from './stores/remote.ts'
export { now, sleep } from './system/clock.ts'
