/** What all stages on lanes do: they check their folders, set up their lanes, and start them together. */

import { kindOf, localPath } from '../../../shared/schemes.ts'
import { ownLimits } from '../../../shared/system/process-limits.ts'
import { Scope } from '../../../shared/system/scope.ts'
import { isRemote } from '../../../shared/uri.ts'
import { getsFillers } from '../../../work/lanes/fillers.ts'
import {
  changedFolders,
  interfacesOf,
  type LaneWork,
  laneGroups,
  needsQueues,
  needsRequests,
  slotsFor,
  urisOf,
} from '../../../work/lanes/lane-plan.ts'
import { loadNamesOf } from '../../../work/lanes/stage-loads.ts'
import { threadsFor } from '../../../work/lanes/thread-count.ts'
import { patienceOf, SILENCE_MS } from '../../../work/progress.ts'
import { type AgentCause, causeOf, withCauses } from '../../../work/results/causes.ts'
import type { Containment, RunOptions, StageContext, StageResult } from '../../../work/types.ts'
import { lanesOf } from '../../lanes/assignments.ts'
import { boardBytes, CONTROL, newBoard, newCounts, rowsOf } from '../../lanes/counters/board.ts'
import { type AgentJobs, keptFiles, laneLimit } from '../../lanes/lane-limit.ts'
import { Launched, type LaunchedJob } from '../../lanes/launched.ts'
import { ringsOf } from '../../lanes/rings.ts'
import { storeUsesOf } from '../../lanes/tenants.ts'
import { sourcesFor } from '../../stores/interfaces.ts'
import { fuseFoldersOf } from '../../stores/mounted-buckets.ts'
import { connectionWarnings, type RemoteSettings, settingsFor } from '../../stores/remote.ts'
import { RemoteProbe } from '../../stores/remote-probe.ts'
import { now } from '../../system/clock.ts'
import { checkAllowed, checkOutsideDev, resolveUri } from '../../system/containment.ts'
import { usableCpus, usableMemory } from '../../system/cpu.ts'
import { moduleAdvice, native } from '../../system/native.ts'
import { openFilesMax } from '../../system/open-files.ts'
import { type Device, devicesOf } from '../meters/devices.ts'
import type { PlanRuntime, Runner } from '../plan/runtime.ts'
import { beforeLoad, withAmendedEditions } from '../running/editor.ts'
import { checkMounted } from '../targets/missing-mounts.ts'
import { LaneWatch, type WatchRules } from './lane-watch.ts'
import { SpaceWatch, type Writes } from './space-watch.ts'

/** The parts of a runner that are the same for all kinds on lanes. */
export const onLanes = {
  needsAnswer: (work) => ({ uris: urisOf(work), ms: patienceOf(work).silenceMs }),
  prepareAhead: (_, { pool }) => pool.take(1),
  losses: () => [],
} satisfies Partial<Runner<LaneWork>>

let nextJob = 1

/**
 * Takes a stage that runs on lanes through these steps: `connect`, `expect` and `launch` while it is armed, and `begin`, `watch` and `end`
 * from its start. Hold it with `await using`, which ends lanes that haven't started.
 */
export class LaneStage {
  readonly context: StageContext
  readonly runtime: PlanRuntime
  readonly warnings: AgentCause[] = []
  containment: Containment
  /** Null if nothing is on object storage. */
  remote: RemoteSettings | null = null
  /** Null if some objects aren't files. */
  #devices: readonly Device[] | null = null
  #launched: Launched | null = null
  /** Null if the stage takes no space, or nobody knows how much is free. */
  #space: SpaceWatch | null = null

  constructor(context: StageContext, runtime: PlanRuntime) {
    this.context = context
    this.runtime = runtime
    this.containment = runtime.containment
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#launched?.cancel()
  }

  /** Call it with the options of the start. Until `watch`, editions then say that nothing was done. Throws if the stage was cancelled. */
  begin({ draft, signal }: RunOptions): void {
    draft?.show(beforeLoad)
    signal.throwIfAborted()
  }

  /** Waits until the operation log has the rows of the lanes, and returns the stage's result, with a warning if the log lacks some. */
  async end(result: StageResult): Promise<StageResult> {
    return withCauses(result, [(await this.runtime.opLog?.flush()) ?? null])
  }

  /** Checks that the folders of the work are allowed, and finds their devices or credentials. Throws IoError. */
  async connect(work: LaneWork, { createsBuckets }: { readonly createsBuckets: boolean }): Promise<void> {
    const { places, closing } = this.runtime
    const uris = [...new Set(urisOf(work))]
    const newUris = uris.filter((uri) => !places.has(uri))
    for (const uri of uris) checkAllowed(uri, this.containment)
    // The arming has checked the mounts of the plan's folders, but a replayed log may name others.
    checkMounted(newUris, this.containment.safeguards)
    for (const uri of new Set(changedFolders(work))) checkOutsideDev(uri)
    for (const uri of newUris) places.set(uri, resolveUri(uri))
    const paths = uris.flatMap((uri) => localPath(uri) ?? [])
    this.#devices = paths.length === uris.length ? devicesOf(paths) : null
    if (!needsRequests(work)) return

    const settings: RemoteSettings[] = []
    const uses = storeUsesOf(work)
    for (const use of uses) {
      settings.push(await settingsFor(use.uris, this.runtime, use.options))
      this.warnings.push(...(await connectionWarnings(use.uris, this.runtime, use.options)))
    }
    const names = interfacesOf(work)
    const sources = names && (await sourcesFor({ names, uses, access: this.runtime, ms: SILENCE_MS }))
    this.remote = settings.flat().map((one) => ({ ...one, access: { ...one.access, sources } }))

    // The plan may have no validation stage.
    const probe = new RemoteProbe(this.runtime, work.store ?? {}, closing)
    if (createsBuckets) for (const uri of newUris.filter(isRemote)) await probe.createBucket(uri)
  }

  /** Says what the lanes will add to their file systems, so that they leave the reserve there. Call it before `launch`. */
  async expect(writes: Writes): Promise<void> {
    this.#space = await SpaceWatch.arm(writes, this.context, this.containment.safeguards, this.runtime.closing)
  }

  /** Gives the lanes their job, so that they only wait for the start. `partsOfKind` returns the parts of the job that only some kinds have. */
  async launch(
    work: LaneWork,
    partsOfKind: (lanes: number) => Partial<LaunchedJob> = () => ({}),
    jobs?: AgentJobs,
  ): Promise<Launched> {
    const { pool, opLog } = this.runtime
    const groups = laneGroups(work, this.context)
    const wanted = groups.reduce((sum, { lanes }) => sum + lanes, 0)
    const agents = this.context.agents.length
    const { most: possible, reason } = laneLimit(work, jobs, openFilesMax(), agents)
    if (wanted > possible) this.warnings.push(causeOf('FEWER_LANES', { wanted, possible, reason }))
    if (native() === null && urisOf(work).some((uri) => kindOf(uri) === 'files')) {
      this.warnings.push(causeOf('NO_NATIVE_MODULE', { reason: moduleAdvice() }))
    }
    const lanes = lanesOf(work, this.context, possible, jobs?.perGroup)
    const slots = slotsFor(work)
    const loadNames = loadNamesOf(work, this.context)
    const rows = rowsOf('ops' in work ? work : {}, loadNames)
    const host = { cpus: usableCpus(), memoryBytes: usableMemory(), addressBytes: ownLimits().addressBytes }
    const threads = await pool.take(threadsFor(work, lanes.length, this.context, host))
    const loads = [...new Set(loadNames.values())]
    const loadOfEntry = Object.fromEntries([...loadNames].map(([position, name]) => [position, loads.indexOf(name)]))
    const counts = threads.map(() => newCounts(slots, rows.length, Math.max(1, loads.length)))
    const board = newBoard(slots, lanes.length)
    const assignments = lanes.map((lane, index) => ({
      ...lane,
      index,
      rows,
      loads,
      load: loadOfEntry[lane.ops[0] ?? 0],
      board,
      boardAt: index * boardBytes(slots),
      counts: counts[index % threads.length] as SharedArrayBuffer,
    }))
    const job: LaunchedJob = {
      id: nextJob++,
      work,
      context: this.context,
      containment: this.containment,
      lanes: lanes.length,
      threads: threads.length,
      slots,
      loadOfEntry,
      usesQueues: needsQueues(work),
      remote: this.remote,
      control: new SharedArrayBuffer(CONTROL.LENGTH * Int32Array.BYTES_PER_ELEMENT),
      lease: this.runtime.lease.end,
      spaceLease: this.#space?.lease,
      clock: new SharedArrayBuffer(2 * Float64Array.BYTES_PER_ELEMENT),
      cursors: new SharedArrayBuffer(2 * Int32Array.BYTES_PER_ELEMENT),
      sources: [],
      listings: [],
      logPart: null,
      accelerators: null,
      leftovers: [],
      kept: {
        ...keptFiles(work, { lanes: lanes.length, threads: threads.length, jobs }, openFilesMax(), agents),
        rings: ringsOf(work, lanes),
        hasFillers: getsFillers(work, this.context, host.cpus),
        hugePages: !('hugePages' in work) || work.hugePages,
        isOnFuse: fuseFoldersOf(changedFolders(work)).length > 0,
      },
      ...partsOfKind(lanes.length),
    }
    const launched = new Launched(job, assignments, threads, opLog)
    await launched.ready()
    this.#launched = launched
    return launched
  }

  /** Starts the lanes, and resolves when they have ended. Throws IoError NO_SPACE if their writes don't fit. */
  async watch(launched: Launched, options: RunOptions, rules: WatchRules): Promise<StageResult> {
    const space = this.#space
    const warned = (result: StageResult): StageResult =>
      withCauses(space?.describeIn(result, launched) ?? result, this.warnings)

    if (space !== null) await space.admit(options.signal)
    using running = new Scope()
    space?.follow(launched, Math.max(options.startAt, now()), running.signal)
    return warned(await new LaneWatch(launched, this.#devices, rules).run(withAmendedEditions(options, warned)))
  }
}
