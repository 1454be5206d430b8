/** What the stages of one plan share on an agent, and what a kind of stage must provide to run. */

import { orElse } from '../../../shared/io-errors.ts'
import type { Topic } from '../../../work/channel/topic.ts'
import type { Effects } from '../../../work/inventory/effects.ts'
import type { Need } from '../../../work/inventory/interruption.ts'
import type { Inventory } from '../../../work/inventory/inventory.ts'
import { effectsOf } from '../../../work/kinds/effects.ts'
import { placesOf } from '../../../work/objects/glob.ts'
import { type Claim, type Owners, Ownership } from '../../../work/objects/ownership.ts'
import type { Removed } from '../../../work/results/result.ts'
import type {
  CleanupWork,
  Containment,
  PastStage,
  StageContext,
  StageResult,
  StageWork,
  StoreOptions,
} from '../../../work/types.ts'
import { OpLog } from '../../lanes/op-log.ts'
import { keepCredentialsUntil } from '../../stores/http/kept-credentials.ts'
import { now, sleep } from '../../system/clock.ts'
import { checkLoss, type Loss } from '../../system/containment.ts'
import type { Lease } from '../../system/lease.ts'
import type { Channel } from '../channel/channel.ts'
import { Handover } from '../channel/handover.ts'
import { watchResultFolders } from '../meters/devices.ts'
import type { Gate } from '../running/gate.ts'
import { Markers } from '../same-storage/markers.ts'
import { KnownMounts } from '../targets/known-mounts.ts'
import type { LockRules } from '../targets/lock-rules.ts'
import { Locks } from '../targets/locks.ts'
import { MissingMounts } from '../targets/missing-mounts.ts'
import { PlanDevices } from '../targets/plan-devices.ts'
import { Retention } from '../targets/retention.ts'
import { SignedFiles } from '../targets/signed-files.ts'
import { TargetLog } from '../targets/target-log.ts'
import { newPool } from '../tasks/run-task.ts'
import { Attendance } from './attendance.ts'
import { InventoryKeeper, type InventoryOptions } from './inventory-keeper.ts'
import { KeptListings } from './kept-listings.ts'
import { StageVariants } from './stage-variants.ts'

/** What a kind gets to run a stage. */
export interface Stage<Work extends StageWork = StageWork> {
  /** With only the agents that work. */
  readonly context: StageContext
  readonly runtime: PlanRuntime
  /** The objects at the start of the stage. */
  readonly inventory: Inventory
  readonly gate: Gate<Work>
}

export interface Runner<Work extends StageWork = StageWork> extends LockRules<Work> {
  /** Whether the stage also works on the objects of lost agents. Only then does its context have `heirOf`. */
  readonly inherits?: boolean
  /** Does slow preparations when the plan starts. The first stage is armed when they are done. */
  prepareAhead?(work: Work, runtime: PlanRuntime): Promise<unknown>
  /** Throws if the work is impossible. Called by a validation stage. */
  check?(work: Work, context: StageContext, runtime: PlanRuntime): void | Promise<void>
  /**
   * What the stage would destroy although the plan doesn't own it; nothing if it only uses the plan's own names. The stage is
   * then only armed with `--allow` for these places. `isAhead`: a validation stage asks, before the plan has changed anything.
   */
  losses(
    work: Work,
    context: StageContext,
    runtime: PlanRuntime,
    isAhead: boolean,
  ): Iterable<Loss> | AsyncIterable<Loss>
  /** Folders that must answer before the stage is armed, and how long they may take, ms. */
  needsAnswer?(work: Work): { readonly uris: readonly string[]; readonly ms: number | undefined }
  /** URIs that the stage uses beside the plan's targets. Results say what they are stored on. */
  targets?(work: Work, runtime: PlanRuntime, context: StageContext): readonly string[]
  /**
   * Restores, for an agent that comes back, what the stage has left beside the inventory. Called for each earlier stage, in order. `later`:
   * the works after it, up to the one that is being armed. If it throws, that one fails.
   */
  recall?(past: PastStage<Work>, runtime: PlanRuntime, later: readonly StageWork[]): void | Promise<void>
  /** Notes, in a resumed plan, that an earlier attempt may have begun this stage. It must not use the storage. */
  noteInterrupted?(work: Work, context: StageContext, runtime: PlanRuntime): void
  /** Returns, for a resumed plan, the objects of earlier stages that this stage reads, if the inventory doesn't count them. */
  needs?(work: Work, context: StageContext, runtime: PlanRuntime): readonly Need[]
  /** The work of a process that enters the running stage. Null, the default: it has none, and recalls the stage as unfinished. */
  takeUp?(work: Work, lateByMs: number): Work | null
  /**
   * The work of an agent that has missed the common start, which `run` then gets as `Start.shortened`. Null if too little is left; `work`
   * itself, the default, if it has no duration.
   */
  timeLeft?(work: Work, missedMs: number): Work | null
  /** How long after the stage's start its load begins, ms; by default 0. The other agents' states have arrived: see `Engine.loadAfterMs`. */
  loadAfterMs?(work: Work, context: StageContext, runtime: PlanRuntime): number
  /** How long the stage waits for a target's mount that has gone, ms. Null: it runs without the mount, and writes nothing there. */
  mountWaitMs?(work: Work, lateByMs?: number): number | null
  /**
   * For a stage that only looks ahead: returns its work without the places that a later command of the plan may still mount. Default: the
   * stage is refused if one of its places isn't mounted.
   */
  beforeMounts?(work: Work, isUnmounted: (uri: string) => boolean, runtime: PlanRuntime): StageWork
  /** Gets ready, waits at `stage.gate`, and does this agent's share of the work. An error that it throws fails the stage. */
  run(work: Work, stage: Stage<Work>): Promise<StageResult>
}

/** Folders, and the settings that reach them. */
export interface ListedFolders {
  readonly bases: readonly string[]
  readonly store?: StoreOptions | undefined
}

/** What one kind keeps from stage to stage. See `PlanRuntime.stateOf`. */
export interface KindState {
  /** Deletes the data whose names only this kind knows. Called by a cleanup stage. */
  remove?(signal: AbortSignal, context: StageContext): Removed | Promise<Removed>
  /** Returns the folders below which `remove` finds its data by a listing. The cleanup first waits until that listing has caught up. */
  onlyListed?(): readonly ListedFolders[]
  /** Frees what the kind holds. Called when the plan is over. */
  close?(): Promise<void>
}

interface Cleaning {
  readonly work: CleanupWork
  readonly agent: string
  readonly runtime: PlanRuntime
  readonly signal: AbortSignal
}

/** Deletes what a kind has left in an earlier run. */
export type RemoveLeft = (left: NonNullable<CleanupWork['leftBehind']>, cleaning: Cleaning) => Promise<Removed>

/** The path for a log with this name among the agent's results; its folder exists. Null if no results are written here. */
export type LogFile = (name: string) => Promise<string | null>

/** What an agent tells the engine about its plan. */
export interface EngineOptions extends InventoryOptions {
  /** The stages that will surely run. If they need lanes, the engine starts their thread before the first stage is armed. */
  readonly works: readonly StageWork[]
  /** S3 endpoint for `s3:` targets without a host. Null: from the environment and `~/.aws`. */
  readonly endpoint: string | null
  /** A new file for a log of every operation (TSV, zstd); its name may be given later. Null: no log. */
  readonly opLog: string | Promise<string | null> | null
  /** Gives the paths for the logs of fio. */
  readonly logFile: LogFile
  /** Where the agent writes during the stages. The counters of those devices then include those writes. */
  readonly resultFolders: readonly string[]
  /** Connects the stages with those of the other agents. */
  readonly channel: Channel
  /** Whether another process may take this one's place, and must then recognize its volumes. */
  readonly mayBeReplaced: boolean
  /** The leader's permission to use the storage. No operation begins after its end. */
  readonly lease: Lease
}

/** Holds what the stages of one plan share on an agent, and checks that a stage is allowed to destroy what it would. */
export class PlanRuntime {
  /** The places that this node may use, and whether it may destroy foreign data there. */
  readonly containment: Containment
  readonly options: EngineOptions
  readonly endpoint: string | null
  readonly channel: Channel
  readonly handover: Handover
  readonly lease: Lease
  readonly knownMounts: KnownMounts
  readonly targetLog: TargetLog
  /** They stand in for the targets of a plan that names none. */
  readonly targetsOfGroups: readonly string[]
  readonly opLog: OpLog | null
  readonly runnerOf: (work: StageWork) => Runner
  /** Aborted when the plan is over. */
  readonly closing: AbortSignal
  readonly locks: Locks
  readonly markers: Markers
  readonly devices: PlanDevices
  readonly inventory: InventoryKeeper
  readonly variants: StageVariants
  readonly listings: KeptListings
  readonly retention = new Retention((work) => this.effectsOf(work).cleans !== undefined)
  /** A counter of unfinished multipart uploads, in shared memory: see `StorageAccess`. */
  readonly openUploads: Int32Array = new Int32Array(new SharedArrayBuffer(4))
  /** A date in shared memory: see `StorageAccess`. */
  readonly expiry: Float64Array = new Float64Array(new SharedArrayBuffer(8)).fill(Number.POSITIVE_INFINITY)
  /** When this process began the plan, by the engine's clock, ms. */
  readonly begunAt: number = now()
  readonly pool = newPool()
  readonly mounts = new MissingMounts()
  readonly attendance = new Attendance()
  /** Where each folder of the plan was, links resolved, when a stage first used it. */
  readonly places = new Map<string, string>()
  /** When the previous workload was to start, by the engine's clock, ms. */
  lastStart = 0
  /** Logs and files in which the check for losses has found nothing foreign. The plan's own stages may fill them afterwards. */
  readonly harmless = new Set<string>()
  /** What each kind keeps from stage to stage, by its class: see `stateOf`. */
  readonly states = new Map<unknown, KindState>()
  /** What the plan's stages own, without repetitions. */
  readonly #claims = new Map<string, Claim>()
  readonly #markResultFolders: (result: StageResult) => StageResult

  constructor(
    containment: Containment,
    options: EngineOptions,
    runnerOf: PlanRuntime['runnerOf'],
    closing: AbortSignal,
    handedOver: readonly Topic[],
  ) {
    this.containment = containment
    this.options = options
    this.endpoint = options.endpoint
    this.channel = options.channel
    this.handover = new Handover(this.channel, { now, sleep }, handedOver)
    this.knownMounts = new KnownMounts(this.channel, undefined, options.mayBeReplaced)
    this.targetLog = new TargetLog(this.mounts, this.knownMounts)
    this.targetsOfGroups = targetsOfGroups(options.works)
    this.#markResultFolders = watchResultFolders(options.resultFolders)
    this.devices = new PlanDevices(containment, this.channel)
    this.variants = new StageVariants(this.channel.id)
    this.inventory = new InventoryKeeper(this, options)
    this.opLog = options.opLog === null ? null : new OpLog(options.opLog)
    this.lease = options.lease
    this.runnerOf = runnerOf
    this.closing = closing
    keepCredentialsUntil(closing)
    const signed = new SignedFiles(this, (base) => this.retention.keeps(base), this.channel.id)
    this.locks = new Locks(signed, runnerOf, options.stages)
    this.markers = new Markers(signed)

    this.listings = new KeptListings(this, { stages: options.stages, ...options.surroundings })

    this.retention.expect(options.works)
    for (const work of options.works) this.claim(work)
  }

  /** Returns what a stage does to objects. Invalid work has no effects: its stage reports that when it is armed, and does nothing. */
  effectsOf(work: StageWork): Effects {
    return orElse(() => effectsOf(work), {})
  }

  /** What the plan owns: the data of the stages in `EngineOptions.works`, and of all others that were checked for consent so far. */
  ownership(owners: Owners): Ownership {
    return new Ownership([...this.#claims.values()], owners)
  }

  /** Makes the data of a stage the plan's own. */
  claim(work: StageWork): void {
    const claim = this.effectsOf(work).owns
    if (claim !== undefined) this.#claims.set(JSON.stringify(claim), claim)
  }

  /** Adds this host's raw devices and mounts to a result, and what it knows about its result folders and its locks. */
  withHostFacts(result: StageResult, { isFinal }: { readonly isFinal: boolean }): StageResult {
    return {
      ...this.#markResultFolders(result),
      ...this.devices.forResult(),
      ...this.knownMounts.forResult(isFinal),
      ...(this.locks.wasExposed && { wasExposed: true }),
    }
  }

  /** Returns the plan's only instance of this class, and creates it at the first call. */
  stateOf<State extends object>(State: new (runtime: PlanRuntime) => State): State {
    return this.states.getOrInsertComputed(State, () => new State(this)) as State
  }

  /**
   * Checks that the node allows all that a stage would destroy. It is the one check for everything that can destroy. Throws IoError
   * NOT_ALLOWED, with the flags that would allow the stage. `isAhead`: see `Runner.losses`.
   */
  async checkConsent(work: StageWork, context: StageContext, isAhead: boolean): Promise<void> {
    // An operator who names places with --allow has given consent for all of them.
    if (this.containment.isDefault !== true) return
    this.claim(work)
    for await (const loss of this.runnerOf(work).losses(work, context, this, isAhead)) checkLoss(loss, this.containment)
  }
}

/**
 * Returns the URIs of each lane group's first op, without repetitions. A plan without a target may have one place for each group, as
 * `paceline load` with several targets has.
 */
export function targetsOfGroups(works: readonly StageWork[]): string[] {
  const ops = works.flatMap((work) =>
    'ops' in work ? work.ops.filter(({ laneGroup }) => laneGroup !== undefined) : [],
  )
  const byGroup = Map.groupBy(ops, ({ laneGroup }) => laneGroup)
  return [...new Set([...byGroup.values()].flatMap((own) => own.slice(0, 1).flatMap(placesOf)))]
}
