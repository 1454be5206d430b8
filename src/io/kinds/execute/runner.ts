/** Runs workloads: operations that lanes choose, and those of a log or a script. */

import { IoError, isOverload } from '../../../shared/io-errors.ts'
import { leavesTrail } from '../../../work/inventory/blocks/trails.ts'
import { takesAway } from '../../../work/inventory/choices.ts'
import type { Inventory } from '../../../work/inventory/inventory.ts'
import { type Resolved, resolve } from '../../../work/inventory/resolve.ts'
import { writesOnce } from '../../../work/inventory/rewrites.ts'
import type { Source } from '../../../work/inventory/sources.ts'
import { knownPutsOf } from '../../../work/inventory/tallies.ts'
import { isOwnOp, laneGroups, urisOf } from '../../../work/lanes/lane-plan.ts'
import { namesFolders } from '../../../work/objects/folder-paths.ts'
import { isOnRawDevice } from '../../../work/objects/raw-devices.ts'
import { OPERATIONS } from '../../../work/operations.ts'
import { causeOf, withCauses } from '../../../work/results/causes.ts'
import { isUnderWay } from '../../../work/results/editions.ts'
import { failResult, plainResult } from '../../../work/results/result.ts'
import type { LoggedChange } from '../../../work/results/result-schema.ts'
import type { ArmingOptions, ExecuteWork, RunOptions, StageResult, WorkloadOp } from '../../../work/types.ts'
import { dropForWorkload, isRead, pathsToRead } from '../../engine/arming/drop-cache.ts'
import { LaneStage, onLanes, type SetUp } from '../../engine/arming/lane-stage.ts'
import { watchTouches } from '../../engine/arming/touch-watch.ts'
import { type LaneFolder, laneFoldersOf } from '../../engine/listings/lane-folders.ts'
import { deletesIn, foldersFor, listingKey } from '../../engine/listings/op-listing.ts'
import { type Halfway, progressIn } from '../../engine/meters/backlog.ts'
import { type CacheEvidenceWatch, watchCacheEvidence } from '../../engine/meters/cache-evidence.ts'
import { headSum, totalsOf, workedSeconds } from '../../engine/meters/gauge.ts'
import { jobNotes } from '../../engine/meters/job-depth.ts'
import { watchDirectReads } from '../../engine/meters/own-caches.ts'
import { type WriteLayout, withReached } from '../../engine/meters/reached-blocks.ts'
import {
  engineLimits,
  errorShareFault,
  loadWarnings,
  pacedGroups,
  waitOfLanes,
  withWait,
} from '../../engine/meters/warnings.ts'
import { watchListing } from '../../engine/plan/kept-listings.ts'
import type { Armed, Runner } from '../../engine/plan/runtime.ts'
import { withAmendedEditions } from '../../engine/running/editor.ts'
import { forTimeLeft } from '../../engine/running/late-start.ts'
import { partOf, type Scripted, timedPartOf, workOfLog } from '../../engine/scripts/scripts.ts'
import { locksOfListing, locksOfWorkload } from '../../engine/targets/lock-rules.ts'
import { areFew } from '../../engine/tasks/few-objects.ts'
import { readsCached } from '../../engine/tasks/read-files.ts'
import { compute, inThread } from '../../engine/tasks/run-task.ts'
import { takenBy } from '../../lanes/counters/allowances.ts'
import { HEAD } from '../../lanes/counters/board.ts'
import { newEntryTotals } from '../../lanes/counters/entry-totals.ts'
import { newPutProgress } from '../../lanes/counters/put-progress.ts'
import { newWriteProgress } from '../../lanes/counters/write-progress.ts'
import type { Listing, ReplayPart } from '../../lanes/jobs.ts'
import { checkLanes } from '../../lanes/lane-limit.ts'
import type { Launched, LaunchedJob } from '../../lanes/launched.ts'
import { newCursors } from '../../lanes/load/piles.ts'
import { announceStart } from '../../system/begin.ts'
import { now, sleep } from '../../system/clock.ts'
import { allowReads } from '../../system/containment.ts'
import { untilComputed, withAccelerators } from '../accelerators/measure.ts'
import { acceleratorMemory } from '../accelerators/pace.ts'
import { asBuffered, filesRead, whyLogIsBuffered } from '../replay/buffered-log.ts'
import { ReplayLogs } from '../replay/log-cache.ts'
import { loggedChanges } from '../replay/logged-changes.ts'
import { emptyListings } from './empty-listings.ts'
import { withEndWarnings } from './ends.ts'
import { newGatewayLoads } from './least-connections.ts'
import { loadPathOf } from './load-path.ts'
import { checkListed, lossesOfWorkload } from './losses.ts'
import { MissedObjects } from './missed-objects.ts'
import { checkDeviceOps, type DeviceLoad, loadOnDevices } from './on-devices.ts'
import { jobsOfAgent, reopenNotes } from './open-files.ts'
import { checkOps, needsObjectStorage } from './possible-ops.ts'
import { quotaOf } from './quota.ts'
import { stripeNotes } from './stripes.ts'
import { checkSupply, withCounts } from './supply.ts'
import { noteOnVersions, withVersionsBounded } from './versions.ts'
import { writesOf } from './writes.ts'

/** After a pause, lanes learn of their start this long before it, ms. */
const START_AHEAD_MS = 50

export const workload: Runner<ExecuteWork> = {
  ...onLanes,
  ahead({ replay }, runtime) {
    // Errors are reported when the stage needs the log: an earlier stage may still write it.
    if (replay != null)
      runtime
        .stateOf(ReplayLogs)
        .read(replay, runtime.containment)
        .catch(() => {})
    return runtime.pool.take(1)
  },
  check(work, context, runtime) {
    checkDeviceOps(work, context, runtime)
    checkLanes(work, context)
    if (work.ops.some((op) => needsObjectStorage(op) || namesFolders(op))) checkOps(work)
  },
  losses: lossesOfWorkload,
  locks: locksOfWorkload,
  readsShared: ({ pathSelection, isEpoch, shift, ops }) =>
    (pathSelection !== 'exclusive' || isEpoch === true || shift !== undefined) &&
    ops.some(({ op }) => !OPERATIONS[op].makesNames && op !== 'rmdir'),
  recall({ startAt }, runtime) {
    runtime.lastStart = startAt
  },
  takeUp(work, lateByMs) {
    const { durationMs, opsMax, versionedOpsMax, replay, isEpoch, pace, ops } = work
    // Nobody knows how far the former process has come, or which objects it has taken away.
    const hasOrder =
      (opsMax ?? versionedOpsMax) !== undefined || replay != null || isEpoch === true || pace !== undefined
    return durationMs === null || hasOrder || ops.some(takesAway)
      ? null
      : forTimeLeft({ ...work, durationMs }, lateByMs)
  },
  timeLeft(work, missedMs) {
    const { durationMs } = work
    return durationMs === null ? work : forTimeLeft({ ...work, durationMs }, missedMs)
  },
  arm: (work, context, runtime, inventory) => armWorkload(work, new LaneStage(context, runtime), inventory),
}

/**
 * Gets a workload ready to start: it finds its objects, connects to the storage and launches the lanes. `script`: for a kind that chooses
 * all operations before the start.
 */
export async function armWorkload(
  work: ExecuteWork,
  stage: LaneStage,
  inventory: Inventory,
  script?: () => Promise<Scripted>,
): Promise<Armed> {
  const load = new Workload(stage, work, inventory)
  const armed = await stage.arm(async () => load.setUp(await script?.()))

  const shorten = async (left: ExecuteWork): Promise<Armed> => {
    const relaunch = load.shorten(left)
    return load.withFindings(relaunch === null ? armed : await stage.arm(relaunch))
  }
  return { ...load.withFindings(armed), shorten }
}

class Workload {
  readonly #stage: LaneStage
  readonly #inventory: Inventory
  /** A log or a trace fills in its operations. */
  #work: ExecuteWork
  /** Lanes either choose objects from sources, or replay. */
  #sources: readonly Source[] = []
  /** Null on raw devices, and for a replay. */
  #resolved: Resolved | null = null
  #replay: ReplayPart | null = null
  #loggedChanges: LoggedChange[] = []
  #script: Scripted | null = null
  #devices: DeviceLoad | null = null
  /** This agent's operations, if the stage is an epoch. */
  #epochLength = 0
  #writeLayouts: readonly WriteLayout[] = []
  #measure = (result: StageResult): StageResult => result
  #judgeReads: ReturnType<typeof watchDirectReads> = () => null
  #cacheEvidence: CacheEvidenceWatch | undefined
  #addTouches = (result: StageResult): StageResult => result
  #launched: Launched | null = null
  readonly #missed: MissedObjects

  constructor(stage: LaneStage, work: ExecuteWork, inventory: Inventory) {
    this.#inventory = inventory
    this.#stage = stage
    this.#missed = new MissedObjects(stage, work, inventory)
    this.#work = withVersionsBounded(work, stage.runtime.retention)
    if (this.#work.warmupMs < work.warmupMs) stage.warnings.push(causeOf('VERSIONS_PREVENT_WARMUP', {}))
  }

  async setUp(script: Scripted | undefined): Promise<SetUp> {
    if (this.#work.replay?.directUnit === undefined) return await this.#setUp(script, this.#stage.runtime.closing)

    // A replay on a path looks at its files, which other agents may write until the stage before has ended.
    const finish = async (options: ArmingOptions): Promise<Armed['run']> => {
      const next = await this.#setUp(script, options.signal)
      return 'finish' in next ? await next.finish(options) : next
    }
    return { finish }
  }

  async #setUp(script: Scripted | undefined, signal: AbortSignal): Promise<SetUp> {
    if (script === undefined) await this.#readLog(signal)
    else this.#follow(script)
    if (this.#work.ops.some(isOnRawDevice)) await this.#useDevices()
    const [stage, work] = [this.#stage, this.#work]
    const { context, runtime, warnings } = stage
    // Only the agents that perform an op need its device.
    const used =
      this.#devices === null ? work : { ...work, ops: work.ops.filter((op) => isOwnOp(op, context) && op.weight > 0) }
    await stage.connect(used, { createsBuckets: true })
    if (work.ops.length === 0) throw new IoError('BAD_WORK', 'This stage has no operations to do')
    const resolved = this.#devices === null && this.#replay === null ? await this.#resolve() : null
    this.#resolved = resolved
    this.#sources = (resolved ?? this.#devices)?.sources ?? []
    // Links in a data set may point to other folders of the plan's target.
    const onlyReads = work.ops.every(({ op }) => OPERATIONS[op].does === 'read')
    if (onlyReads) stage.containment = allowReads(stage.containment, context.targets ?? [])
    // In turns, the entries of other members have their time too.
    const members =
      context.turnOf === undefined ? context.agents : stage.runtime.attendance.membersOf(context.sequence).began
    for (const op of work.ops.filter((one) => !members.some((agent) => isOwnOp(one, { agent })))) {
      warnings.push(causeOf('ENTRY_WITHOUT_AGENTS', { entry: op.name ?? op.op, named: op.agents?.join(', ') ?? '' }))
    }
    if (
      work.verify &&
      resolved?.sources.some((one, at) => one.kind === 'objects' && one.isSparse && isRead(work.ops[at]))
    ) {
      warnings.push(causeOf('HOLLOW_NOT_VERIFIED', {}))
    }
    warnings.push(...(resolved?.warnings ?? []))
    for (const agent of resolved?.unfinished ?? []) warnings.push(causeOf('SHARE_UNFINISHED', { agent }))
    const cached = this.#script?.cached ?? []
    if (work.dropsCache === true && cached.length > 0) await this.#drop(cached, signal)
    // All ops of the workload may be for other agents.
    if (laneGroups(work, context).length === 0)
      return await this.#setUpIdle(resolved === null ? [] : deletesIn(resolved))
    const laneFolders = laneFoldersOf(work, context, this.#sources)
    if (resolved === null || (resolved.toList.length === 0 && laneFolders.length === 0 && !this.#dropsFiles)) {
      if (resolved !== null) warnings.push(...checkSupply(work, context, resolved, null))
      const launched = await this.#launch(this.#devices?.listings ?? [])
      return async (options) => this.#run(launched, await this.#whenDue(options))
    }
    await runtime.pool.take(1)
    return { finish: (options) => this.#listAndLaunch(resolved, laneFolders, options) }
  }

  /** Adds the lost and damaged objects to the stage's result, also if it fails before its load because they are gone. */
  withFindings(armed: Armed): Armed {
    return { ...armed, run: async (options) => this.#missed.addTo(await armed.run(options), options) }
  }

  /** Lanes that wait for their start have the old times. Returns how to replace them, or null if there are none. */
  shorten({ durationMs, warmupMs }: ExecuteWork): (() => Promise<SetUp>) | null {
    this.#work = withVersionsBounded({ ...this.#work, durationMs, warmupMs }, this.#stage.runtime.retention)
    const waiting = this.#launched
    if (waiting === null) return null

    return async () => {
      await waiting.cancel()
      const launched = await this.#launch(waiting.job.listings)
      return async (options) => this.#run(launched, await this.#whenDue(options))
    }
  }

  async #resolve(): Promise<Resolved> {
    const { context, runtime } = this.#stage
    const inventory = this.#inventory
    const work = this.#work
    checkOps(work)
    return areFew(inventory, work) && work.ops.every(({ blocks }) => blocks === undefined)
      ? resolve(inventory, work, context)
      : await compute(runtime, 'resolve', inventory, work, context)
  }

  /** Other agents may change the names, and fill this host's cache, until the stage before has ended, so this can't be done ahead. */
  async #listAndLaunch(
    resolved: Resolved,
    laneFolders: readonly LaneFolder[],
    options: ArmingOptions,
  ): Promise<Armed['run']> {
    const { warnings, runtime, context, containment, remote } = this.#stage
    const { toList, putShards } = resolved
    const work = this.#work
    const startsTogether = this.#startsTogether
    // Only the reports say how much the other agents have put.
    const inventory = await runtime.inventory.before(context)
    const puts = { ...knownPutsOf(inventory, work, context), ...this.#missed.forListing(inventory) }
    const job = { toList, putShards, startsTogether, ...puts, work, context, containment, remote }
    const listed = await runtime.listings.list(job, options)
    options.onAllListed?.()
    if (startsTogether) await this.#missed.checkBeforeLoad(listed, options.signal)
    warnings.push(...listed.warnings, ...checkSupply(work, context, resolved, listed))

    for (const wanted of toList.filter(({ op }) => isOwnOp(op, context))) {
      const { op } = wanted
      const all = listed.objects.get(listingKey(wanted, work))?.listing
      if (all === undefined) continue
      const folders = foldersFor(wanted, work, listed.objects)
      if ('set' in wanted) continue

      await checkListed(op, { listing: all, ...(folders && { folders }) }, context, runtime)
      const locks = locksOfListing(all, op, work, runtime.ownership(context))
      await runtime.locks.takeFor(work, context, options.signal, locks)
    }

    if (this.#dropsFiles) {
      const load = { context, sources: this.#sources, listings: listed.listings }
      await this.#drop(await pathsToRead(load, work, runtime), options.signal)
    }

    if (laneFolders.length > 0) await this.#makeFolders(laneFolders, options.signal)
    const launched = await this.#launch(listed.listings)
    return async (options) => this.#run(launched, await this.#whenDue(options))
  }

  /** An agent without work still checks its puts before the other agents delete them. */
  async #setUpIdle(deletes: readonly WorkloadOp[]): Promise<SetUp> {
    const { runtime, context } = this.#stage
    const run: Armed['run'] = async (options) => this.#idle(await this.#whenDue(options))
    if (deletes.length === 0) return run

    await runtime.pool.take(1)
    const finish = async ({ signal }: ArmingOptions): Promise<Armed['run']> => {
      this.#missed.forListing(await runtime.inventory.before(context))
      if (this.#startsTogether) await this.#missed.checkBeforeLoad({ absent: [], deletes, wrongSizes: [] }, signal)
      return run
    }
    return { finish }
  }

  get #startsTogether(): boolean {
    const { context } = this.#stage
    return context.agents.length === 1 || this.#inventory.late.length === 0
  }

  get #dropsFiles(): boolean {
    const { dropsCache, dropsEachPass, ops } = this.#work
    // Lanes drop the files that they write themselves. But the drop before the start also warns if this host can't do that.
    const isDropped = (op: WorkloadOp): boolean => dropsEachPass === true || readsCached(op)
    return dropsCache === true && ops.some((op) => isDropped(op) && isOwnOp(op, this.#stage.context))
  }

  async #drop(files: Iterable<string>, signal: AbortSignal): Promise<void> {
    const warning = await dropForWorkload(files, this.#work, signal)
    if (warning !== null) this.#stage.warnings.push(warning)
  }

  async #makeFolders(folders: readonly LaneFolder[], signal: AbortSignal): Promise<void> {
    const { runtime, containment } = this.#stage
    const bases = [...new Set(folders.map(({ base }) => base))]
    const { watched, access } = watchListing(
      bases,
      { work: this.#work, containment, remote: null },
      signal,
      runtime.lease,
    )
    await inThread(
      runtime.pool,
      { ...watched, what: "The creation of the lanes' folders" },
      'makeLaneFolders',
      folders,
      access,
    )
  }

  async #useDevices(): Promise<void> {
    const stage = this.#stage
    this.#devices = await loadOnDevices(this.#work, stage.context, stage.runtime, this.#inventory)
    this.#work = this.#devices.work
    stage.containment = this.#devices.containment
    stage.warnings.push(...this.#devices.warnings)
  }

  async #readLog(signal: AbortSignal): Promise<void> {
    const [stage, work] = [this.#stage, this.#work]
    const { context, runtime } = stage
    if (work.replay == null) return
    const read = await runtime.stateOf(ReplayLogs).read(work.replay, stage.containment, work)
    if ('arrivals' in read) return this.#follow(await read.script(work, stage))

    const part = partOf(read, context.agentIndex, context.agents.length)
    const notDirect = await whyLogIsBuffered(part, work, signal)
    const log = notDirect === null ? read : asBuffered(read)
    this.#replay = { ...part, log }
    this.#work = workOfLog(work, log, context.agents.length)
    if (notDirect !== null) {
      // Like any load that can't use direct I/O in its path, it syncs its puts, and begins with an empty cache.
      stage.warnings.push(causeOf('DIRECT_NOT_USED', notDirect))
      this.#work = { ...this.#work, syncsScripted: true, dropsCache: true }
      await this.#drop(filesRead(part), signal)
    }
    this.#loggedChanges = await loggedChanges(log, work)
    stage.warnings.push(...log.warnings)
    const changes = this.#work.ops.some(({ op }) => op === 'put' || op === 'delete')
    if (!changes) stage.containment = allowReads(stage.containment, log.names.bases)
  }

  #follow(script: Scripted): void {
    const { work, log, measure } = script
    const { part, times } = timedPartOf(log)
    this.#work = work
    this.#replay = part
    this.#script = script
    this.#measure = (result) => measure(result, times)
    this.#stage.warnings.push(...log.warnings)
  }

  /** A script may have to wait for its time. The previous start was the same on all agents, so this one is too. */
  async #whenDue(options: RunOptions): Promise<RunOptions> {
    const { runtime } = this.#stage
    const everyMs = this.#script?.everyMs ?? 0
    const startAt = everyMs === 0 ? options.startAt : Math.max(options.startAt, runtime.lastStart + everyMs)
    runtime.lastStart = startAt
    if (startAt === options.startAt) return options
    options.onDelayed?.()
    await sleep(startAt - START_AHEAD_MS - now(), options.signal)
    return { ...options, startAt }
  }

  async #idle(options: RunOptions): Promise<StageResult> {
    const startedAt = await announceStart(options)
    return withCauses(plainResult({ startedAt, endedAt: startedAt }), this.#stage.warnings)
  }

  async #launch(listings: readonly Listing[]): Promise<Launched> {
    const [stage, work] = [this.#stage, this.#work]
    const { runtime, context } = stage
    const sources = this.#sources
    if (work.isEpoch === true && sources.length > 0) await this.#measureEpoch(sources, listings)

    // Nothing drops the files of a log.
    const isDropped =
      work.dropsCache === true &&
      work.replay == null &&
      !stage.warnings.some(({ code }) => code === 'CACHE_NOT_DROPPED')
    const load = { context, sources, listings, replay: this.#replay }
    if (this.#devices === null) this.#addTouches = await watchTouches(load, work, isDropped, runtime)
    stage.warnings.push(...stripeNotes(load, work))
    if (work.ops.some((op) => leavesTrail(op, work)))
      this.#writeLayouts = await compute(runtime, 'writeLayouts', load, work)

    await stage.expect(await writesOf(work, load))
    const jobs = jobsOfAgent(load, work)
    const ownParts = (lanes: number): Partial<LaunchedJob> => ({
      variant: writesOnce(work) ? runtime.variants.of(context) : this.#script?.variant,
      cursors: newCursors(work.ops.length, lanes),
      gateways: newGatewayLoads(work),
      entryTotals: newEntryTotals(work.ops.length),
      putProgress: newPutProgress(work, lanes),
      writeProgress: newWriteProgress(work, Math.min(lanes, jobs?.most ?? lanes)),
      sources,
      readsMixedFiles: (this.#resolved ?? this.#devices)?.readsMixedFiles === true,
      listings,
      epochLength: work.isEpoch === true ? this.#epochLength : undefined,
      replay: this.#replay,
      accelerators: work.pace === undefined ? null : acceleratorMemory(work.pace, lanes),
    })
    const launched = await stage.launch(work, ownParts, jobs)
    this.#launched = launched
    stage.warnings.push(...reopenNotes(launched.job, work))
    this.#judgeReads = watchDirectReads(urisOf(work))
    this.#cacheEvidence = watchCacheEvidence(loadPathOf(work, launched.job), stage.runtime.mounts)
    return launched
  }

  async #measureEpoch(sources: readonly Source[], listings: readonly Listing[]): Promise<void> {
    const { runtime, context, warnings } = this.#stage
    const job = { context, sources, listings, lanes: 1 }
    const { length, leftOut } = await compute(runtime, 'measureEpoch', job, this.#work)
    this.#epochLength = length

    for (const [position, { op, name = op }] of this.#work.ops.entries()) {
      const bytes = leftOut[position] ?? 0
      if (bytes > 0) warnings.push(causeOf('FILE_ENDS_LEFT_OUT', { entry: name, bytes }))
    }
  }

  async #run(launched: Launched, options: RunOptions): Promise<StageResult> {
    const [work, { job }] = [this.#work, launched]
    let halves: readonly Halfway[] = []
    const onHalfway = (leftMs: number): void => {
      halves = pacedGroups(launched).map(({ boards }) => ({ ...progressIn(boards), leftMs }))
    }
    const rules = {
      done: progressOf(work, launched, this.#epochLength),
      load: work,
      cacheEvidence: this.#cacheEvidence,
      onHalfway,
    }
    const lost = this.#devices?.lost
    lost?.throwIfAborted()
    const signal = lost === undefined ? options.signal : AbortSignal.any([options.signal, lost])
    this.#stage.runtime.listings.release(job.context.sequence)

    const complete = (watched: StageResult): StageResult => this.#complete(watched, launched, halves, options)
    const result = complete(
      await this.#stage.watch(launched, withAmendedEditions({ ...options, signal }, complete), rules),
    )
    await untilComputed(result, options.signal)
    if (this.#resolved !== null) await this.#missed.afterLoad(launched, options)
    return withReached(withEndWarnings(result, work, job), this.#writeLayouts, work, job)
  }

  /** Adds what only a workload knows, to the final result and to each edition. */
  #complete(watched: StageResult, launched: Launched, halves: readonly Halfway[], options: RunOptions): StageResult {
    const work = this.#work
    const { job, boards } = launched
    const lost = this.#devices?.lost
    // Only the log knows whether a replay reads. Paceline doesn't know the contents of its objects, so it verifies none.
    const hasReplayedReads = work.replay != null && watched.stats.some(({ op }) => op === 'get')
    const verifies = work.verify && (hasReplayedReads || work.ops.some((op) => isOwnOp(op, job.context) && isRead(op)))
    const verified = { reads: headSum(boards, HEAD.VERIFIED), bytes: headSum(boards, HEAD.VERIFIED_BYTES) }
    let result = withCauses({ ...watched, ...(verifies ? { verified } : {}) }, loadWarnings(launched, watched, halves))
    result = withWait(result, waitOfLanes(launched, result))
    if (work.throttling !== undefined) {
      const requests = { answered: headSum(boards, HEAD.ANSWERS), throttled: headSum(boards, HEAD.THROTTLED_ANSWERS) }
      result = { ...result, requests }
    }
    const tooMany = errorShareFault(result, work.errorShareMax, work.throttling?.isLimited === false)
    const isOverloaded = work.mayOverload === true && result.failures.every((one) => isOverload(one.class))
    // A part of a load may have more errors than the whole. Then, as after faults and overloads, the results of all agents decide.
    const isJudgedLater = isUnderWay(result) || options.hasFaults?.() === true || isOverloaded
    // A stage that allows no error at all lacks work after one.
    if (tooMany !== null && isJudgedLater && work.errorShareMax) {
      // Results judge by this value, so 0.25 must not become 0.3. Only the noise of the multiplication goes.
      const percent = Number((100 * work.errorShareMax).toPrecision(12))
      result = withCauses(result, [causeOf('ERROR_SHARE_EXCEEDED', { percent })])
    } else if (tooMany !== null) result = failResult(result, new IoError('TOO_MANY_ERRORS', tooMany))
    if (lost?.aborted === true) result = failResult({ ...result, status: 'ok' }, lost.reason)
    result = withAccelerators(this.#measure(this.#addTouches(result)), work, job)
    if (this.#resolved !== null) result = withCounts(result, work, job)
    if (work.replay != null) {
      // A trace only uses names of its own.
      const puts = this.#script === null && work.ops.some(({ op }) => op === 'put')
      result = { ...result, forInventory: { log: { puts, changes: this.#loggedChanges } } }
    }
    result = { ...result, ...quotaOf(work, job) }
    const limits = this.#script?.isBurst ? [] : engineLimits(work, result, workedSeconds(boards, result.endedAt))
    const versions = noteOnVersions(work, takenBy(launched.assignments))
    return withCauses(result, [
      ...limits,
      ...emptyListings(result, work, job),
      versions,
      ...jobNotes(work, launched, result),
      this.#judgeReads(result),
    ])
  }
}

/** The share of the stage that is done after some seconds, 0..1. Null if it has no end. */
function progressOf(
  work: ExecuteWork,
  { job, boards, assignments }: Launched,
  epochLength: number,
): (seconds: number) => number | null {
  const { durationMs, warmupMs, opsMax, isEpoch } = work
  return (seconds) => {
    const byTime = durationMs === null ? 0 : (seconds * 1000) / (durationMs + warmupMs)
    if (job.replay !== null || isEpoch === true) {
      const { ops, errors } = totalsOf(boards)
      const length = job.replay === null ? epochLength : job.replay.own.byteLength / 4
      return length === 0 ? 1 : Math.min(1, Math.max(byTime, (ops + errors) / length))
    }
    const taken = opsMax === null ? 0 : takenBy(assignments) / opsMax
    const measuredMs = seconds * 1000 - warmupMs
    const byOps = taken === 0 || measuredMs <= 0 ? 0 : (seconds * 1000) / (warmupMs + measuredMs / taken)
    return durationMs === null && opsMax === null ? null : Math.min(1, Math.max(byTime, byOps))
  }
}
