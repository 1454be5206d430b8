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

export { createEngine, createEngine as createAgentEngine } from './create-engine.ts'
export { Channel } from './engine/channel/channel.ts'
export { LoadStart, NOT_BEGUN, runAction, runAtOnce, withCommands } from './engine/commands/during.ts'
export { checkOwnFile } from './engine/listings/own-files.ts'
export type { ReleasedStage } from './engine/plan/inventory-keeper.ts'
export { beforeLoad, withAmendedEditions, withEditions } from './engine/running/editor.ts'
export { onStageClock } from './engine/running/late-start.ts'
export { type DescribedAgent, haveStorageOf } from './engine/same-storage/descriptions.ts'
export { checkMounted } from './engine/targets/missing-mounts.ts'
export { describeFolder, workingFolder } from './kinds/fio/folder.ts'
export { unreadLedgers, verifyLedgers } from './kinds/integrity/verify.ts'
export { isApart, isOnOwnStorage } from './kinds/integrity/visibility.ts'
export { isKvTrace } from './kinds/kv-cache/trace.ts'
export { describeDevice, lookAtDevice, numberOf } from './stores/device/device.ts'
export { checkUnclaimed, checkWritable } from './stores/device/hold.ts'
export { directUnitIn } from './stores/direct.ts'
export { CHANGES_OF_FILES, unsupportedOps } from './stores/mounted-buckets.ts'
export { sizeOfObject } from './stores/object-size.ts'
export { impliedClouds, serversOf } from './stores/remote.ts'
export { lacksBucket } from './stores/s3/place.ts'
export { untilAnswering } from './system/answering.ts'
export { now, sleep } from './system/clock.ts'
export { allowPlan, resolveContainment } from './system/containment.ts'
export { userEnvironment } from './system/environment.ts'
export { Lease } from './system/lease.ts'
export { native } from './system/native.ts'
