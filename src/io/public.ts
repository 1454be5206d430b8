/** What `paceline/io` exports: the released names, and those that docs/reference/library.md describes. */

export { IO_ERROR_CODES, IoError, type IoErrorCode } from '../shared/io-errors.ts'
export { decoderFor } from '../shared/system/text-files.ts'
export { isRemote, uriFault } from '../shared/uri.ts'
export type { PaceSpec } from '../work/kinds/accelerators/data.ts'
export type { CheckpointSpec } from '../work/kinds/checkpoint/data.ts'
export { describeJobs, jobGroups, jobNames, jobWrites } from '../work/kinds/fio/groups.ts'
export { isJobFile, jobVariables } from '../work/kinds/fio/job-file.ts'
export type { KvCacheSpec } from '../work/kinds/kv-cache/data.ts'
export { QUIET_AFTER_START_MS } from '../work/limits.ts'
export { cacheNote, meanBytes, treeFiles } from '../work/objects/amounts.ts'
export { patternsOf } from '../work/objects/glob.ts'
export { BUCKET_LABELS } from '../work/objects/sizes.ts'
export type { MeasuredOp, OpName } from '../work/operations.ts'
export { decodeHistogram, encodeHistogram, highestAt, lowestAt, valueAtPercentile } from '../work/results/histogram.ts'
export { BIN_BOUNDS_NS, binsByOp } from '../work/results/latency-bins.ts'
export type { GroupSample, PerfSample } from '../work/results/measuring.ts'
export { failResult, plainResult } from '../work/results/result.ts'
export { decodeResult, encodeResult } from '../work/results/result-codec.ts'
export type {
  DeviceTraffic,
  EndpointTotals,
  Failure,
  FirstByte,
  Measuring,
  OpStats,
  TargetStorage,
  Times,
} from '../work/results/result-schema.ts'
export {
  addEndpoints,
  addFirstBytes,
  mergeStats,
  type Summary,
  summarize,
  summarizeTimes,
} from '../work/results/stats.ts'
export { storeNeeds } from '../work/services.ts'
export type { OnStores, OpOptions, StoreOptions } from '../work/store-options.ts'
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
} from '../work/types.ts'
export { type AiResults, type AiWork, createEngine, type EngineOptions } from './deprecated.ts'
export { isKvTrace } from './kinds/kv-cache/trace.ts'
export { readResult } from './read-result.ts'
export { impliedAws, impliedClouds } from './stores/remote.ts'
export { now, sleep } from './system/clock.ts'
export { allowPlan, resolveContainment } from './system/containment.ts'
