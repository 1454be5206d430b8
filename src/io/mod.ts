/**
 * The storage load engine. It does the work of one stage at a time, on files (with or without O_DIRECT), on object storage, or on nothing,
 * and measures every operation in nanoseconds. It doesn't know the plan's YAML or the messages between agents.
 *
 * ```ts
 * const engine = createEngine(resolveContainment(['file:///tmp/paceline'], false))
 * const stage = await engine.arm(work, context)
 * const result = await stage.run({ startAt: now(), signal: AbortSignal.timeout(60_000) })
 * await engine.close()
 * ```
 */

export { describeJobs, jobGroups, jobNames, jobWrites } from './fio/groups.ts'
export { isJobFile, JobLineError, jobVariables } from './fio/job-file.ts'
export { type Integrity, integrityOf } from './integrity/audit.ts'
export { verifyLedgers } from './integrity/verify.ts'
export type * from './shared/ai-loads.ts'
export { cacheNote, meanBytes, treeFiles } from './shared/amounts.ts'
export { allowPlan, resolveContainment } from './shared/containment.ts'
export {
  type Diagnostic,
  type DiagnosticRule,
  type DiagnosticValues,
  describeDiagnostic,
  fillIn,
  IO_DIAGNOSTICS,
  knownValues,
  type ValuesOf,
} from './shared/diagnostics.ts'
export { opEffects } from './shared/effects.ts'
export { IO_ERROR_CODES, IoError, type IoErrorCode } from './shared/errors.ts'
export * from './shared/failover.ts'
export { patternsOf } from './shared/glob.ts'
export { decodeHistogram, encodeHistogram, highestAt, lowestAt, valueAtPercentile } from './shared/histogram.ts'
export { BIN_BOUNDS_NS, binsByOp } from './shared/latency-bins.ts'
export { QUIET_AFTER_START_MS } from './shared/limits.ts'
export { type Pause, type Waiting, waitingSchema } from './shared/pauses.ts'
export { failResult, plainResult } from './shared/result.ts'
export { decodeResult, encodeResult, readResult } from './shared/result-codec.ts'
export {
  type Feature,
  kindOf,
  listSchemes,
  localPath,
  SCHEMES,
  type ServiceTraits,
  type StorageKind,
  schemeOf,
  schemesWith,
  serviceOf,
  supports,
} from './shared/schemes.ts'
export { BUCKET_LABELS } from './shared/sizes.ts'
export { addEndpoints, addFirstBytes, mergeStats, type Summary, summarize, summarizeTimes } from './shared/stats.ts'
export { decoderFor, readText } from './shared/text.ts'
export type * from './shared/types.ts'
export { isRemote, uriFault } from './shared/uri.ts'
export { type ActionOptions, runAction } from './stages/actions.ts'
export { createEngine } from './stages/engine.ts'
export { isKvTrace } from './stages/kv-trace.ts'
export type { EngineOptions } from './stages/runtime.ts'
export { impliedAws, impliedClouds, storeNeeds } from './stores/remote.ts'
export { untilAnswering } from './system/answering.ts'
export { now, sleep } from './system/clock.ts'
