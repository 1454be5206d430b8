/** Arms a workload: lists its objects, drops cached files and makes folders, in the order that the barrier allows, and then launches it. */

import type { Inventory } from '../../../work/inventory/inventory.ts'
import type { Resolved } from '../../../work/inventory/resolve.ts'
import { knownPutsOf } from '../../../work/inventory/tallies.ts'
import { isOwnOp, laneGroups } from '../../../work/lanes/lane-plan.ts'
import { causeOf, withCauses } from '../../../work/results/causes.ts'
import { plainResult } from '../../../work/results/result.ts'
import type { ArmingOptions, ExecuteWork, RunOptions, StageResult, WorkloadOp } from '../../../work/types.ts'
import { pathsToRead } from '../../engine/arming/drop-cache.ts'
import type { LaneStage, SetUp } from '../../engine/arming/lane-stage.ts'
import { type LaneFolder, laneFoldersOf } from '../../engine/listings/lane-folders.ts'
import { deletesIn, foldersFor, type Listed, listingKey } from '../../engine/listings/op-listing.ts'
import { watchListing } from '../../engine/plan/kept-listings.ts'
import type { Armed } from '../../engine/plan/runtime.ts'
import type { Scripted } from '../../engine/scripts/scripts.ts'
import { locksOfListing } from '../../engine/targets/lock-rules.ts'
import { readsCached } from '../../engine/tasks/read-files.ts'
import { inThread } from '../../engine/tasks/run-task.ts'
import type { Listing } from '../../lanes/jobs.ts'
import { announceStart } from '../../system/begin.ts'
import { now, sleep } from '../../system/clock.ts'
import { type LaunchedLoad, launchLoad } from './launched-load.ts'
import { checkListed } from './losses.ts'
import { MissedObjects } from './missed-objects.ts'
import { checkSupply } from './supply.ts'
import { withVersionsBounded } from './versions.ts'
import { dropCached, openWorkload, type Workload } from './workload.ts'

/** After a pause, lanes learn of their start this long before it, ms. */
const START_AHEAD_MS = 50

/**
 * How far the arming has come.
 * - `planned`: only the plan's work is known.
 * - `opened`: it is known what the lanes will work on. An agent without lanes stays here.
 * - `launched`: the lanes wait for their start.
 */
type Progress =
  | { readonly state: 'planned'; readonly work: ExecuteWork }
  | { readonly state: 'opened'; readonly workload: Workload }
  | { readonly state: 'launched'; readonly workload: Workload; readonly load: LaunchedLoad }

/** Gets one workload ready. Steps that must wait for the end of the stage before are returned as `finish`: see `SetUp`. */
export class WorkloadArming {
  readonly #stage: LaneStage
  readonly #inventory: Inventory
  readonly #missed: MissedObjects
  #progress: Progress

  constructor(stage: LaneStage, planned: ExecuteWork, inventory: Inventory) {
    this.#stage = stage
    this.#inventory = inventory
    this.#missed = new MissedObjects(stage, planned, inventory)

    const work = withVersionsBounded(planned, stage.runtime.retention)
    if (work.warmupMs < planned.warmupMs) stage.warnings.push(causeOf('VERSIONS_PREVENT_WARMUP', {}))
    this.#progress = { state: 'planned', work }
  }

  async setUp(script: Scripted | undefined): Promise<SetUp> {
    const isReplayOnPath = this.#work.loggedOps?.directUnit !== undefined
    if (!isReplayOnPath) return await this.#open(script, this.#stage.runtime.closing)

    // Such a replay looks at its files, which other agents may write until the stage before has ended.
    const finish = async (options: ArmingOptions): Promise<Armed['run']> => {
      const next = await this.#open(script, options.signal)
      return 'finish' in next ? await next.finish(options) : next
    }
    return { finish }
  }

  /** Adds the lost and damaged objects to the stage's result, also if it fails before its load because they are gone. */
  withFindings(armed: Armed): Armed {
    return { ...armed, run: async (options) => this.#missed.addTo(await armed.run(options), options) }
  }

  /** Gives the work new times. Lanes that wait for their start have the old ones: it returns how to replace them, or null if there are none. */
  shorten({ durationMs, warmupMs }: ExecuteWork): (() => Promise<SetUp>) | null {
    const work = withVersionsBounded({ ...this.#work, durationMs, warmupMs }, this.#stage.runtime.retention)
    const progress = this.#progress
    if (progress.state === 'planned') {
      this.#progress = { state: 'planned', work }
      return null
    }

    this.#progress = { state: 'opened', workload: { ...progress.workload, work } }
    if (progress.state === 'opened') return null

    const { launched } = progress.load
    return async () => {
      await launched.cancel()
      return await this.#launch(launched.job.listings)
    }
  }

  /** The work with its latest times: `shorten` may change them between two steps. */
  get #work(): ExecuteWork {
    return this.#progress.state === 'planned' ? this.#progress.work : this.#progress.workload.work
  }

  get #workload(): Workload {
    if (this.#progress.state === 'planned') throw new Error("The workload isn't open yet")
    return this.#progress.workload
  }

  /** Whether no agent begins its load while another one still arms, or works on the stage before. */
  get #startsTogether(): boolean {
    return this.#stage.context.agents.length === 1 || this.#inventory.late.length === 0
  }

  /** Whether the cached pages of the objects must be dropped before the start. */
  get #dropsFiles(): boolean {
    const { dropsCache, dropsEachPass, ops } = this.#work
    // Lanes drop the files that they write themselves. But the drop before the start also warns if this host can't do that.
    const isDropped = (op: WorkloadOp): boolean => dropsEachPass === true || readsCached(op)
    return dropsCache === true && ops.some((op) => isDropped(op) && isOwnOp(op, this.#stage.context))
  }

  /** Finds what the lanes work on, and goes on as far as it can before the barrier. */
  async #open(script: Scripted | undefined, signal: AbortSignal): Promise<SetUp> {
    const stage = this.#stage
    const workload = await openWorkload(this.#work, { stage, inventory: this.#inventory, script, signal })
    this.#progress = { state: 'opened', workload }

    const { work } = workload
    const cached = workload.kind === 'script' ? workload.script.cached : []
    if (work.dropsCache === true && cached.length > 0) await dropCached(cached, work, stage, signal)

    // All ops of the workload may be for other agents.
    if (laneGroups(work, stage.context).length === 0) return await this.#setUpIdle(workload)
    if (workload.kind === 'objects') return await this.#setUpOnObjects(workload.resolved)
    return await this.#launch(workload.kind === 'devices' ? workload.devices.listings : [])
  }

  /** An agent without work still checks its puts before the other agents delete them. */
  async #setUpIdle(workload: Workload): Promise<SetUp> {
    const { runtime, context } = this.#stage
    const run: Armed['run'] = async (options) => this.#idle(await this.#whenDue(options))
    const deletes = workload.kind === 'objects' ? deletesIn(workload.resolved) : []
    if (deletes.length === 0) return run

    await runtime.pool.take(1)
    const finish = async ({ signal }: ArmingOptions): Promise<Armed['run']> => {
      this.#missed.forListing(await runtime.inventory.before(context))
      if (this.#startsTogether) await this.#missed.checkBeforeLoad({ absent: [], deletes, wrongSizes: [] }, signal)
      return run
    }
    return { finish }
  }

  async #setUpOnObjects(resolved: Resolved): Promise<SetUp> {
    const { runtime, context, warnings } = this.#stage
    const laneFolders = laneFoldersOf(this.#work, context, resolved.sources)
    const usesStorageFirst = resolved.toList.length > 0 || laneFolders.length > 0 || this.#dropsFiles
    if (!usesStorageFirst) {
      warnings.push(...checkSupply(this.#work, context, resolved, null))
      return await this.#launch([])
    }

    // Other agents may change the names, and fill this host's cache, until the stage before has ended.
    await runtime.pool.take(1)
    const finish = async (options: ArmingOptions): Promise<Armed['run']> => {
      const listed = await this.#list(resolved, options)
      await this.#guardListed(resolved, listed, options.signal)
      if (this.#dropsFiles) await this.#dropFiles(resolved, listed, options.signal)
      if (laneFolders.length > 0) await this.#makeFolders(laneFolders, options.signal)
      return await this.#launch(listed.listings)
    }
    return { finish }
  }

  /** Lists the names that the inventory doesn't know, and checks that the puts of earlier stages are among them. */
  async #list(resolved: Resolved, options: ArmingOptions): Promise<Listed> {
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
    warnings.push(...this.#missed.afterListing(listed), ...checkSupply(work, context, resolved, listed))
    return listed
  }

  /** Checks the consent for the listed objects that this agent would destroy, and takes the locks of those that it uses. */
  async #guardListed({ toList }: Resolved, { objects }: Listed, signal: AbortSignal): Promise<void> {
    const { runtime, context } = this.#stage
    const work = this.#work
    for (const wanted of toList.filter(({ op }) => isOwnOp(op, context))) {
      const listing = objects.get(listingKey(wanted, work))?.listing
      const isPreparedSet = 'set' in wanted
      if (listing === undefined || isPreparedSet) continue

      const folders = foldersFor(wanted, work, objects)
      await checkListed(wanted.op, { listing, ...(folders && { folders }) }, context, runtime)
      const locks = locksOfListing(listing, wanted.op, work, runtime.ownership(context))
      await runtime.locks.takeFor(work, context, signal, locks)
    }
  }

  async #dropFiles({ sources }: Resolved, { listings }: Listed, signal: AbortSignal): Promise<void> {
    const { runtime, context } = this.#stage
    const files = await pathsToRead({ context, sources, listings }, this.#work, runtime)
    await dropCached(files, this.#work, this.#stage, signal)
  }

  async #makeFolders(folders: readonly LaneFolder[], signal: AbortSignal): Promise<void> {
    const { runtime, containment } = this.#stage
    const bases = [...new Set(folders.map(({ base }) => base))]
    const job = { work: this.#work, containment, remote: null }
    const { watched, access } = watchListing(bases, job, signal, runtime.lease)
    const creation = { ...watched, what: "The creation of the lanes' folders" }
    await inThread(runtime.pool, creation, 'makeLaneFolders', folders, access)
  }

  /** Launches the lanes, and returns how to run them. */
  async #launch(listings: readonly Listing[]): Promise<Armed['run']> {
    const workload = this.#workload
    const load = await launchLoad(workload, listings, this.#stage)
    this.#progress = { state: 'launched', workload, load }
    return async (options) => load.run(await this.#whenDue(options), this.#missed)
  }

  /** A script may have to wait for its time. The previous start was the same on all agents, so this one is too. */
  async #whenDue(options: RunOptions): Promise<RunOptions> {
    const { runtime } = this.#stage
    const workload = this.#workload
    const everyMs = workload.kind === 'script' ? (workload.script.everyMs ?? 0) : 0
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
}
