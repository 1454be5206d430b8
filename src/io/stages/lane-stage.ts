/** Runs one prepare, workload or cleanup: sets up its lanes, starts them together, and collects their results. */

import { Accelerators, acceleratorMemory } from '../lanes/accelerators.ts'
import { CONTROL, newBoard, newCounts, rowsOf } from '../lanes/board.ts'
import type { LaneSeat, LaneWork, Listing, ReplayPart } from '../lanes/jobs.ts'
import {
  isOwnOp,
  isWorkload,
  keptFiles,
  laneGroups,
  lanesMax,
  lanesOf,
  needsRequests,
  needsRows,
  planningThreads,
  slotsFor,
  urisOf,
} from '../lanes/lane-plan.ts'
import type { LanePool } from '../lanes/pool.ts'
import { bytesLeftOut } from '../lanes/workload-load.ts'
import { collectionsIn } from '../shared/collections.ts'
import { allowReads, checkAllowed, narrowed, resolveUri } from '../shared/containment.ts'
import { type Diagnostic, diagnostic, withDiagnostics } from '../shared/diagnostics.ts'
import { opEffects } from '../shared/effects.ts'
import { IoError } from '../shared/errors.ts'
import { failResult, plainResult } from '../shared/result.ts'
import { kindOf } from '../shared/schemes.ts'
import type { Share } from '../shared/shares.ts'
import type { Containment, RunOptions, StageContext, StageResult } from '../shared/types.ts'
import { isLocal, isRemote, parseUri } from '../shared/uri.ts'
import { Stores } from '../stores/mod.ts'
import { openRemote, RemoteProbe, type RemoteSettings, readSettings } from '../stores/remote.ts'
import type { Store } from '../stores/types.ts'
import { beginAt } from '../system/begin.ts'
import { now, sleep } from '../system/clock.ts'
import { measureCpu } from '../system/cpu.ts'
import { moduleAdvice, native } from '../system/native.ts'
import { scriptOfCheckpoint } from './checkpoints.ts'
import { type Device, devicesOf } from './devices.ts'
import { dropCache, filesToRead, isRead } from './drop-cache.ts'
import { scriptOfTrace } from './kv-cache.ts'
import { LaneWatch } from './lane-watch.ts'
import { Launched, type LaunchedJob } from './launched.ts'
import { listFor } from './op-listing.ts'
import type { OpLog } from './op-log.ts'
import { type PlanMemory, remember } from './plan-memory.ts'
import { partOf, type Scripted, timedPartOf, workOfLog } from './replay-logs.ts'
import { formsOf, planSources, type SourcePlan } from './sources.ts'
import { cpuLimits, engineLimits } from './warnings.ts'

/** After a pause, lanes learn of their start this long before it, ms. */
const START_AHEAD_MS = 50

let nextJob = 1

export class LaneStage {
  #work: LaneWork
  readonly #context: StageContext
  #containment: Containment
  readonly #pool: LanePool
  readonly #memory: PlanMemory
  readonly #endpoint: string | null
  readonly #opLog: OpLog | null
  #remote: RemoteSettings | null = null
  readonly #warnings: Diagnostic[] = []
  #plan: SourcePlan | null = null
  #replay: ReplayPart | null = null
  #cached: readonly string[] = []
  #measure = (result: StageResult): StageResult => result
  #launched: Launched | null = null
  #refused: unknown = null
  #devices: readonly Device[] | null = null

  constructor(options: {
    readonly work: LaneWork
    readonly context: StageContext
    readonly containment: Containment
    readonly pool: LanePool
    readonly memory: PlanMemory
    /** Endpoint for targets without a host. Null: from the environment. */
    readonly endpoint: string | null
    readonly opLog: OpLog | null
  }) {
    this.#work = options.work
    this.#context = options.context
    this.#containment = options.containment
    this.#pool = options.pool
    this.#memory = options.memory
    this.#endpoint = options.endpoint
    this.#opLog = options.opLog
  }

  /** Sets up the lanes. If the stage can't run, `run` reports why. `closing`: the plan is over. */
  async arm(closing: AbortSignal): Promise<void> {
    try {
      await this.#readLog()
      const unused = urisOf(this.#work).filter((uri) => isRemote(uri) && !this.#memory.places.has(uri))
      this.#judge()
      const work = this.#work
      if (needsRequests(work)) {
        const options = 'checksum' in work ? { ...work.store, checksum: work.checksum } : (work.store ?? {})
        this.#remote = await readSettings(urisOf(work), this.#endpoint, options)
        // The plan may have no validation stage.
        const probe = new RemoteProbe(this.#endpoint, options, closing)
        if (work.type !== 'cleanup') for (const uri of new Set(unused)) await probe.createBucket(uri)
      }
      if (isWorkload(work)) {
        if (work.ops.length === 0) throw new IoError('BAD_WORK', 'This stage has no operations to do')
        if (this.#replay === null) this.#plan = planSources(work, this.#context, this.#memory)
        // Links in a data set may point to other folders of the plan's target.
        const onlyReads = work.ops.every(({ op }) => opEffects[op].does === 'read')
        if (onlyReads) this.#containment = allowReads(this.#containment, this.#context.targets ?? [])
        for (const op of work.ops.filter((one) => !this.#context.agents.some((agent) => isOwnOp(one, { agent })))) {
          const values = { entry: op.name ?? op.op, named: op.agents?.join(', ') ?? '' }
          this.#warnings.push(diagnostic('ENTRY_WITHOUT_AGENTS', values))
        }
        if (work.verify && this.#plan?.sources.some((one, at) => 'isHollow' in one && isRead(work.ops[at]))) {
          this.#warnings.push(diagnostic('HOLLOW_NOT_VERIFIED', {}))
        }
        for (const agent of this.#plan?.lost ?? []) {
          this.#warnings.push(diagnostic('SHARE_UNFINISHED', { agent }))
        }
      }
      if (this.#isIdle) return
      this.#devices = devicesIn(work)
      if (isWorkload(work) && work.dropsCache === true && (this.#plan !== null || this.#cached.length > 0)) {
        const files = this.#plan === null ? this.#cached : filesToRead(work, this.#plan, this.#containment)
        const warning = await dropCache(files, closing)
        if (warning !== null) this.#warnings.push(warning)
      }
      if (this.#plan === null || this.#plan.toList.length === 0) this.#launched = await this.#launch([])
      else await this.#pool.take(1)
    } catch (error) {
      this.#refused = error
    }
  }

  async #readLog(): Promise<void> {
    if (!isWorkload(this.#work)) return
    const { checkpoint, replay } = this.#work
    if (checkpoint !== undefined) {
      return this.#follow(await scriptOfCheckpoint(this.#work, checkpoint, this.#context, this.#memory.gaps))
    }
    if (replay == null) return
    const log = await this.#memory.logs.read(replay, this.#containment)
    if ('requests' in log) {
      for (const uri of this.#work.kvCache?.folders ?? []) checkAllowed(uri, this.#containment)
      return this.#follow(await scriptOfTrace(this.#work, log, this.#context))
    }
    const { agentIndex, agents } = this.#context
    this.#replay = partOf(log, agentIndex, agents.length)
    this.#work = workOfLog(this.#work, log, agents.length)
    this.#warnings.push(...log.warnings)
    const changes = this.#work.ops.some(({ op }) => op === 'put' || op === 'delete')
    if (!changes) this.#containment = allowReads(this.#containment, log.names.bases)
  }

  #follow({ work, log, cached, measure }: Scripted): void {
    const { part, times } = timedPartOf(log)
    this.#work = work
    this.#replay = part
    this.#cached = cached
    this.#measure = (result) => measure(result, times)
    this.#warnings.push(...log.warnings)
  }

  #judge(): void {
    const uris = urisOf(this.#work)
    for (const uri of uris) {
      checkAllowed(uri, this.#containment)
      if (!this.#memory.places.has(uri)) this.#memory.places.set(uri, resolveUri(uri))
    }
    if (this.#work.type !== 'cleanup') return
    if (this.#work.removesFolders === true)
      for (const uri of this.#context.targets ?? []) checkAllowed(uri, this.#containment)
    const own = uris.flatMap((uri) => this.#memory.places.get(uri) ?? [])
    this.#containment = narrowed(this.#containment, own)
    for (const uri of uris) checkAllowed(uri, this.#containment)
  }

  /** Whether all ops of the workload are for other agents. */
  get #isIdle(): boolean {
    return laneGroups(this.#work, this.#context).length === 0
  }

  /** Releases armed lanes that aren't needed. */
  async disarm(): Promise<void> {
    await this.#launched?.cancel()
  }

  async run(options: RunOptions): Promise<StageResult> {
    const everyMs = isWorkload(this.#work) ? (this.#work.checkpoint?.everyMs ?? 0) : 0
    // The previous start was the same on all agents, so this one is too.
    const startAt = everyMs === 0 ? options.startAt : Math.max(options.startAt, this.#memory.lastStart + everyMs)
    this.#memory.lastStart = startAt
    if (startAt > options.startAt) await sleep(startAt - START_AHEAD_MS - now(), options.signal).catch(() => {})
    return await this.#run(options.signal.aborted ? options : { ...options, startAt })
  }

  async #run(options: RunOptions): Promise<StageResult> {
    const cpu = measureCpu()
    let result = plainResult({ startedAt: Math.max(now(), options.startAt), endedAt: now() })
    try {
      if (this.#refused !== null) throw this.#refused
      options.signal.throwIfAborted()
      if (this.#isIdle) return await this.#idle(options)
      const { launched, startAt, announced } = await this.#ready(options)
      const watch = new LaneWatch({
        work: this.#work,
        context: this.#context,
        launched,
        warnings: this.#warnings,
        devices: this.#devices,
      })
      result = await watch.run(announced ? { ...options, startAt, onStarted: () => {} } : { ...options, startAt })
      result = await withAccelerators(this.#measure(result), launched.job, options.signal)
      remember(this.#memory, launched.job, result.status === 'ok')
    } catch (error) {
      await this.disarm()
      const cancelled = options.signal.aborted
      result = { ...result, endedAt: Math.max(now(), result.startedAt) }
      result = failResult(
        result,
        cancelled ? new IoError('CANCELLED', 'The stage was cancelled before it started') : error,
      )
    }
    result = { ...result, cpu: cpu() }
    const unlogged = (await this.#opLog?.flush()) ?? null
    const limits = [...engineLimits(this.#work, result), ...cpuLimits(result), ...runtimeLimits(this.#work)]
    return withDiagnostics(result, [unlogged, ...limits])
  }

  async #idle({ startAt, signal, onStarted }: RunOptions): Promise<StageResult> {
    const startedAt = await beginAt(startAt, signal)
    onStarted?.(startedAt)
    const { work, context } = { work: this.#work, context: this.#context }
    remember(this.#memory, { work, context, sources: this.#plan?.sources ?? [], replay: null, cursors: null }, true)
    return withDiagnostics(plainResult({ startedAt, endedAt: startedAt }), this.#warnings)
  }

  /** Lists objects if necessary. In that case, lanes start after the listing instead of at the common start. */
  async #ready(options: RunOptions): Promise<{ launched: Launched; startAt: number; announced: boolean }> {
    if (this.#launched !== null) return { launched: this.#launched, startAt: options.startAt, announced: false }
    options.onStarted?.(await beginAt(options.startAt, options.signal))
    const listings = await this.#list(options.signal)
    this.#launched = await this.#launch(listings)
    return { launched: this.#launched, startAt: now(), announced: true }
  }

  async #list(signal: AbortSignal): Promise<Listing[]> {
    const toList = this.#plan?.toList ?? []
    const work = this.#work
    if (!isWorkload(work)) return []
    const remote = this.#remote === null ? null : await openRemote(this.#remote)
    const stores = new Stores(this.#containment, remote)
    const onAbort = (): void => stores.cancel()
    signal.addEventListener('abort', onAbort, { once: true })
    try {
      const listings: Listing[] = []
      const open = (base: string): Store => stores.open(base)
      const warn = (found: Diagnostic): void => void this.#warnings.push(found)
      const lister = { work, context: this.#context, containment: this.#containment, signal, open, warn }
      for (const op of toList) listings.push(await listFor(op, lister))
      return listings
    } finally {
      signal.removeEventListener('abort', onAbort)
      stores.close()
    }
  }

  async #launch(listings: readonly Listing[]): Promise<Launched> {
    const groups = laneGroups(this.#work, this.#context)
    const wanted = groups.reduce((sum, { lanes }) => sum + lanes, 0)
    const possible = lanesMax(this.#work)
    if (wanted > possible) this.#warnings.push(diagnostic('FEWER_LANES', { wanted, possible }))
    const lanes = lanesOf(groups, possible)
    const slots = slotsFor(this.#work)
    const rows = rowsOf(isWorkload(this.#work) ? this.#work : {})
    const threads = await this.#pool.take(planningThreads(this.#work, lanes.length))
    const counts = threads.map(() => newCounts(slots, rows.length))
    const seats = lanes.map((lane, index): LaneSeat => {
      return {
        ...lane,
        index,
        rows,
        board: newBoard(slots),
        counts: counts[index % threads.length] as SharedArrayBuffer,
      }
    })
    const pace = isWorkload(this.#work) ? this.#work.pace : undefined
    const shared = {
      kind: 'job',
      id: nextJob++,
      work: this.#work,
      context: this.#context,
      containment: this.#containment,
      lanes: lanes.length,
      threads: threads.length,
      slots,
      usesRows: needsRows(this.#work),
      remote: this.#remote,
      control: new SharedArrayBuffer(4 * CONTROL.LENGTH),
      clock: new SharedArrayBuffer(8 * (1 + lanes.length)),
      cursors: new SharedArrayBuffer(4 * (isWorkload(this.#work) ? 2 * this.#work.ops.length : 2)),
      sources: this.#plan?.sources ?? [],
      forms: isWorkload(this.#work) ? formsOf(this.#work, this.#memory.written) : [],
      listings,
      replay: this.#replay,
      accelerators: pace === undefined ? null : acceleratorMemory(pace, lanes.length),
      consumed: Object.fromEntries(this.#memory.consumed),
      unmade: this.#unmade(),
      kept: keptFiles(this.#work, lanes.length, threads.length),
    } as const
    const work = this.#work
    if (isWorkload(work)) {
      for (const [position, { op, name = op }] of work.ops.entries()) {
        const bytes = bytesLeftOut(shared, work, position)
        if (bytes > 0) this.#warnings.push(diagnostic('FILE_ENDS_LEFT_OUT', { entry: name, bytes }))
      }
    }
    const launched = new Launched(shared, seats, threads, this.#opLog)
    await launched.ready()
    return launched
  }

  #unmade(): Share[][] {
    if (this.#work.type !== 'cleanup') return []
    const collections = collectionsIn(this.#work, this.#context)
    return collections.map((collection) => this.#memory.gaps.of(collection).map(({ share }) => share))
  }
}

/** Adds how busy the accelerators were. An epoch ends when they have computed their last step. */
async function withAccelerators(result: StageResult, job: LaunchedJob, signal: AbortSignal): Promise<StageResult> {
  const { work, accelerators: memory } = job
  if (memory === null || !isWorkload(work) || work.pace === undefined || result.status === 'failed') return result
  const [startAt = 0] = new Float64Array(job.clock)
  const { busy, endedAt } = new Accelerators(memory, work.pace, work).finish(result.endedAt - startAt)
  const accelerators = { count: work.pace.accelerators, busy, needed: work.pace.needed }
  if (work.durationMs !== null) return { ...result, accelerators }
  await sleep(startAt + endedAt - now(), signal).catch(() => {})
  return { ...result, accelerators, endedAt: startAt + endedAt, seconds: endedAt / 1000 }
}

/** Null if some objects aren't files. */
function devicesIn(work: LaneWork): readonly Device[] | null {
  const places = urisOf(work).map(parseUri)
  return places.every(({ scheme }) => isLocal(scheme)) ? devicesOf(places.map(({ path }) => path)) : null
}

function runtimeLimits(work: LaneWork): Diagnostic[] {
  if (native() !== null || !urisOf(work).some((uri) => kindOf(uri) === 'files')) return []
  return [diagnostic('NO_NATIVE_MODULE', { reason: moduleAdvice() })]
}
