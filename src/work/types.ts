/** Data of the storage engine: the work of a stage, and its results. */

import type { Attempt } from './attempts.ts'
import type { FioWork, KindWork, KindWorks, LeftBehind } from './kinds/table.ts'
import type { MachineSample } from './machines/sample.ts'
import type { SkewSpec } from './objects/skew.ts'
import type { OpName } from './operations.ts'
import type { NotDirect } from './paths.ts'
import type { TimeLimits } from './progress.ts'
import type { RateSpec } from './rates.ts'
import type { Failing, Throttling } from './results/failing.ts'
import type { LatencyBins } from './results/latency-bins.ts'
import type { Progress } from './results/progress.ts'
import type { CommonResults } from './results/result-schema.ts'
import type { Row } from './results/rows.ts'
import type { DraftOf, EditionOf } from './results/so-far.ts'
import type { Outage, Pause, Stall } from './results/spans.ts'
import type { Safeguards } from './safeguards.ts'
import type { OnInterfaces, OnStores, OpOptions } from './store-options.ts'
import type { Action } from './timed-command.ts'

export type { FioWork } from './kinds/table.ts'
export type { MeasuredOp, OpName } from './operations.ts'
export type { RateSpec } from './rates.ts'
export type { CacheEvidence, CpuRoom, MissingMount } from './results/evidence.ts'
export type { LatencyBins } from './results/latency-bins.ts'
export type * from './results/result-schema.ts'
export type { GroupSample, PerfSample } from './results/rows.ts'
export type * from './store-options.ts'

/** Object sizes in bytes. */
export type SizeSpec =
  | SizeDistribution
  /** At least two choices. `min` and `max` are those of all together. */
  | { readonly kind: 'weighted'; readonly choices: readonly SizeChoice[]; readonly min: number; readonly max: number }

export interface SizeChoice {
  readonly size: SizeDistribution
  /** The share of the objects that get this size, above 0. The shares of all choices add up to 1. */
  readonly share: number
}

export type SizeDistribution =
  | { readonly kind: 'fixed'; readonly bytes: number }
  | { readonly kind: 'uniform'; readonly min: number; readonly max: number }
  /** Each doubling is equally likely. `min` is at least 1. */
  | { readonly kind: 'log_uniform'; readonly min: number; readonly max: number }
  | {
      readonly kind: 'lognormal'
      readonly mean: number
      readonly stdDev: number
      readonly min: number
      readonly max: number
    }

/** The contents of objects. Random data is incompressible and unique unless a factor is above 1. */
export interface DataSpec {
  readonly fill: 'random' | 'zero'
  readonly dedupFactor: number
  readonly compressFactor: number
}

/** How agents share the objects of a prepare (`tree_creation_mode` of sai3-bench). */
export type SharingMode = 'isolated' | 'coordinator' | 'concurrent'

/** Which objects an agent's workload uses (`path_selection` of sai3-bench). */
export type PathSelection = 'random' | 'partitioned' | 'exclusive' | 'weighted'

/** Objects that a prepare creates. */
interface Prepared {
  /** One base, or one per endpoint: objects are spread over them in turn, by their numbers. */
  readonly baseUris: readonly string[]
  readonly size: SizeSpec
  readonly data: DataSpec
  /** Sparse files: they get their size without being written. Default: no. */
  readonly isSparse?: boolean
  /** With `isSparse`: their blocks are allocated, if the file system can do that. Default: no. */
  readonly isReserved?: boolean
  /** They are in a data set (objects/data-sets.ts), so the plan's cleanups leave them. Default: no. */
  readonly isKept?: boolean
  /** The stage doesn't choose from it: its objects don't exist at that time, or are for another step. Default: no. */
  readonly isRepeat?: boolean
  /** The folder below each base that has the objects, such as `size-4KiB/`. Paths match them as if they were in the base. Default: none. */
  readonly subfolder?: string
  /** Agents that see the same objects there, including this one. Default: all. */
  readonly sharers?: readonly string[]
}

/** One `ensure_objects` entry: `count` objects called `<baseUri>prepared-<8 digits>.dat`. */
export interface ObjectSet extends Prepared {
  readonly count: number
  /** `key_prefix_shards`: objects are spread over this many folders. 1: none. */
  readonly prefixShards: number
}

/** `directory_structure`: `width` folders in each folder, `depth` levels, and `filesPerDir` files in the lowest folders or in all. */
export interface TreeSpec extends Prepared {
  readonly width: number
  readonly depth: number
  readonly filesPerDir: number
  readonly distribution: 'bottom' | 'all'
  readonly dirMask: string
  readonly fileMask: string
}

/** The part of a raw device that stands for a file, in bytes. */
export interface DeviceRegion {
  readonly offset: number
  /** Its length. Null: up to the end of the device. */
  readonly bytes: number | null
  /** The offset at which a region without `bytes` ends. On a smaller device, it ends after the last whole MiB. */
  readonly endMax?: number
}

export interface DeviceUse extends DeviceRegion {
  /** Agents that divide its blocks among them, including this one. Default: all. */
  readonly sharers?: readonly string[]
  /** The plan says that all hosts reach the same device. Default: no. */
  readonly isShared?: boolean
}

export interface WorkloadOp {
  readonly op: OpName
  /** How often it is chosen, relative to the other entries. 0: it isn't performed. */
  readonly weight: number
  /** Absolute URIs, one per endpoint. Each may end with a folder (`/`) or have wildcards (`*`, `?`). */
  readonly uris: readonly string[]
  /** The end of each URI that may have wildcards; what comes before it is taken literally. If omitted: the whole URI. */
  readonly pattern?: string
  /** The sizes of a put's objects. Null for other operations. */
  readonly size: SizeSpec | null
  readonly data: DataSpec
  /** Most lanes that perform this op at the same time. Null: no limit. */
  readonly concurrency: number | null
  /** The bytes that a get reads, at a random offset that is a multiple of this size. Null: the whole object. */
  readonly rangeBytes: number | null
  /** Part size of a put, or of a get in ranges. Null: one request per object, up to the service's limit for puts. */
  readonly partBytes: number | null
  readonly options?: OpOptions
  /** Profiles of its tenant, which has lanes of its own. Default: those of the plan. */
  readonly credentials?: readonly string[]
  /**
   * The name of its group of lanes: entries with the same name share lanes and jobs that no other entry uses. Default: the group of all
   * entries without a name.
   */
  readonly laneGroup?: string
  /** It belongs to the stage's neighbour. All such entries have the same `name`, `concurrency` and `rate`, and share those lanes and that rate. */
  readonly isNeighbour?: true
  /** Its place is a path, but its load can't use direct I/O on this host. */
  readonly notDirect?: NotDirect
  /** How many objects a delete removes with one request. */
  readonly batch?: number
  /** How many times a put writes each object. */
  readonly versions?: number
  /** A put or write ends when the device has its data. `end`: each lane waits for that once, after its last write. Default: no. */
  readonly syncs?: boolean | 'end'
  /** Bytes of a read or write. Default: 4 KiB. */
  readonly blockBytes?: number
  /** Bytes of each system call in a put or a get of a whole file. Default: up to 1 MiB. */
  readonly callBytes?: number
  /** The order of the blocks. Default: random. */
  readonly order?: 'random' | 'sequential' | 'interleaved'
  /** A read only uses the blocks that earlier stages with `tracksWrites` have written. Default: all. */
  readonly blocks?: 'written'
  /** The distribution by which some objects are chosen more often; with read and write, some blocks. Default: all equally often. */
  readonly skew?: SkewSpec
  /** Its path is outside /dev, but leads to a block device on the agent's host. The plan sets it; see objects/raw-devices.ts. */
  readonly leadsToDevice?: true
  /** The part of a raw device that a read or write uses, and who shares it. Default: all of it. */
  readonly device?: DeviceUse
  /** Each lane creates its objects or folders in a folder of its own. Default: no. */
  readonly hasLaneFolders?: boolean
  /** The name of its row in the results. Default: one row for all ops of a kind. */
  readonly name?: string
  /** The agents that perform it. Default: all. */
  readonly agents?: readonly string[]
  /** The agents that see the same listed objects, including this one. They divide them. Default: all. */
  readonly sharers?: readonly string[]
  /** The rate of its own lanes. Default: it has none, and shares the lanes and the rate of the stage. */
  readonly rate?: RateSpec
  /** The number of folders over which a put spreads its objects. Default: 1, none. */
  readonly prefixShards?: number
}

/** Errors that end or slow down a workload on an agent. Those of the warm-up count too. */
export interface ErrorLimitSpec {
  /** The number of errors after which the stage fails. Null: no limit. */
  readonly total: number | null
  /** The rate of errors above which a lane pauses for `backoffMs` after each error. Null: it never does. */
  readonly perSecond: number | null
  /** The time over which that rate is measured. */
  readonly windowMs: number
  readonly backoffMs: number
}

/** Failed operations are repeated. Pauses between attempts count as latency. */
export interface RetrySpec {
  /** Number of attempts after the first one. */
  readonly max: number
  /** The pause before the first retry. */
  readonly firstMs: number
  /** The factor by which each pause is longer than the previous one. */
  readonly factor: number
  readonly longestMs: number
  /** The share, 0..1, by which pauses are at most made shorter or longer, at random. */
  readonly jitter: number
}

export interface ValidationWork extends TimeLimits, OnStores {
  readonly type: 'validation'
  /** All folders that the plan uses, whether it writes there, and the sizes of its ranges and blocks. */
  readonly targets: readonly {
    readonly uri: string
    readonly writes: boolean
    /** The profiles of a tenant. A folder is listed once for each tenant. Default: those of the plan. */
    readonly credentials?: readonly string[]
    readonly ranges?: readonly number[]
    readonly blocks?: readonly number[]
  }[]
  /** A folder below each of this agent's targets, in which markers may show that agents with different targets have one storage. */
  readonly marked?: readonly string[]
  /** Maximum that the plan stores at any time, in bytes, for the check of free space. 0: unknown. */
  readonly bytesNeeded: number
  /** Where these bytes go: objects to prepare, which may exist already, and other data. If omitted, each writable target needs all. */
  readonly space?: Pick<PrepareWork, 'objects' | 'trees' | 'sharing'> & {
    readonly others: readonly { readonly uris: readonly string[]; readonly bytes: number }[]
  }
  /** The commands that this agent runs in the plan. */
  readonly commands: readonly string[]
  /** Agents that the plan's commands of `during` name. */
  readonly agents?: readonly string[]
  /** fio jobs of the plan. */
  readonly jobs?: readonly FioWork[]
  /** Operation logs that the plan repeats. */
  readonly logs?: readonly string[]
  /** All stages of the plan. */
  readonly works?: readonly StageWork[]
  /** A command of the plan may still mount what its stages need, so a missing mount is no failure yet. Default: no. */
  readonly mayMountLater?: boolean
  /** Don't wait for a sign that other agents have the same storage. Default: no. */
  readonly isAlone?: boolean
}

export interface PrepareWork extends TimeLimits, OnStores, OnInterfaces {
  readonly type: 'prepare'
  readonly objects: readonly ObjectSet[]
  readonly trees: readonly TreeSpec[]
  readonly sharing: SharingMode
  readonly concurrency: number
  /** Assume that all objects exist. Otherwise the prepare checks their sizes, and keeps those that are right. */
  readonly skipVerification: boolean
  readonly forceOverwrite: boolean
  readonly strategy: 'sequential' | 'parallel'
  /** Pause after the work, ms. Not included in the results. */
  readonly postDelayMs: number
  /** The buffers of direct I/O ask for huge pages. Default: yes. */
  readonly hugePages?: boolean
  /** The checksum that S3 puts are sent with. If omitted: as the environment says. */
  readonly checksum?: 'crc32' | 'md5' | 'none'
}

/** The log from which a workload takes its operations, in place of entries. Only agents can read it, so plans don't know what it does. */
export interface LoggedOps {
  /** Path of an operation log on this host. */
  readonly log: string
  /** The factor by which the replay is faster than the log: 2 is twice as fast. Null: as fast as possible. */
  readonly speed: number | null
  /** Another place for the objects. Null: where they were. */
  readonly target: string | null
  /** The folder in the log that `target` replaces. Null: the folder that all objects have in common. */
  readonly from: string | null
  /** The size of the puts whose size the log lacks. Default: such a log is refused. */
  readonly putBytes?: number
  /** Only if `target` is written as a path: what the sizes of direct reads must be multiples of there. 0: it has no direct I/O. */
  readonly directUnit?: number
}

export interface ExecuteWork extends TimeLimits, KindWork, OnStores, OnInterfaces {
  readonly type: 'execute' | 'hybrid'
  readonly ops: readonly WorkloadOp[]
  readonly concurrency: number
  /**
   * The number of jobs that the lanes form, each with its own files and one position. `auto`: one for each file of the agent. Default: no
   * jobs.
   */
  readonly jobs?: number | 'auto'
  /** The most files that each job uses. Default: no limit. */
  readonly filesPerJob?: number
  /** This agent has no jobs, but others may have `auto`. So it must take its share of the files as they do. Default: no. */
  readonly sharesAsJobs?: boolean
  /** How long the load runs after its warm-up. Null if it has no time limit, as a hybrid stage that ends after `opsMax`. */
  readonly durationMs: number | null
  /** The operations of this agent after which a hybrid stage ends, without those of the warm-up. Null: no limit. */
  readonly opsMax: number | null
  /** A limit like `opsMax` that only applies if the stage puts into a bucket that may keep versions. */
  readonly versionedOpsMax?: number
  /** The result says which blocks the sequential and interleaved writes have reached. Default: no. */
  readonly tracksWrites?: boolean
  /** The stage fails before its start if a write would meet a listed file that Paceline hasn't made. Default: no. */
  readonly onlyOwnFiles?: boolean
  readonly warmupMs: number
  readonly rate: RateSpec
  /** An offset in the list of agents: each works on the share of the agent this many places after it. Default: shares don't matter. */
  readonly shift?: number
  readonly pathSelection: PathSelection
  /** Share of operations outside the agent's own partition, for `partitioned` and `weighted`. Default: 0.3. */
  readonly partitionOverlap?: number
  /** The objects of the plan's prepare stages: patterns that match them need no listing. */
  readonly prepared: readonly ObjectSet[]
  readonly trees: readonly TreeSpec[]
  readonly sharing: SharingMode
  /** The plan says that all agents reach the same storage. Default: unknown. */
  readonly isShared?: boolean
  readonly endpointStrategy: 'round_robin' | 'least_connections'
  /** Endpoints whose operations are counted separately. Default: none. */
  readonly endpoints?: readonly string[]
  /** Gets and stats also choose objects that their own lane has put during the stage, if their pattern matches. */
  readonly dynamicPutPool?: boolean
  /** The buffers of direct I/O ask for huge pages. Default: yes. */
  readonly hugePages?: boolean
  /** Compare the data that gets return with what was written. */
  readonly verify: boolean
  /** False: the storage may discard what is put. Default: it must have it. */
  readonly checksPuts?: false
  /** The errors that end or slow down the load. Default: errors are only counted. */
  readonly errorLimits?: ErrorLimitSpec | null
  /** How failed operations are repeated. Default: they aren't. */
  readonly retries?: RetrySpec | null
  /** The share of failed operations, 0..1, above which the stage has failed. By default no share fails it. */
  readonly errorShareMax?: number
  /** Throttling is a result, so the answers of object storage are counted. Unless it `isLimited`, `errorShareMax` leaves its errors out. */
  readonly throttling?: { readonly isLimited: boolean }
  /** A search may overload the storage. So timeouts and "busy" answers above `errorShareMax` only give the cause ERROR_SHARE_EXCEEDED. */
  readonly mayOverload?: boolean
  /** Lanes on object storage connect before the start. A busy server may need a whole short step to accept hundreds of them. */
  readonly connectsAhead?: boolean
  readonly perfLogIntervalMs: number
  /** The checksum that S3 puts are sent with. If omitted: as the environment says. */
  readonly checksum?: 'crc32' | 'md5' | 'none'
  /** After the load, repeat operations that have failed, to see whether they work again. Default: no. */
  readonly takesLastLook?: boolean
  /** Drop the cached pages of the files before the start. Default: no. */
  readonly dropsCache?: boolean
  /** Each job also drops the cached pages of a file before each pass over it. Default: no. */
  readonly dropsEachPass?: boolean
  /** The agents read each object once, in an order that differs from stage to stage. */
  readonly isEpoch?: boolean
  /** The stage is meant to do its whole epoch or `opsMax`, and `durationMs` only limits its time. Default: no. */
  readonly hasTimeLimit?: boolean
  /** The puts of a script are synced before they count as done. The kind that makes the script sets this. Default: no. */
  readonly syncsScripted?: boolean
  /** Repeat a log instead of choosing from `ops`. Default: null. */
  readonly loggedOps?: LoggedOps | null
}

export interface CleanupWork extends TimeLimits, OnStores {
  readonly type: 'cleanup'
  /** The prepared sets to delete. Only these, those of `trees`, and what the run's own puts wrote to `putUris` are deleted. */
  readonly objects: readonly ObjectSet[]
  readonly trees: readonly TreeSpec[]
  readonly putUris: readonly string[]
  /** True if `putUris` are taken literally. If omitted, they may have wildcards like the URIs of the puts. */
  readonly putsAreLiteral?: boolean
  /** The number of folders over which puts are spread (`key_prefix_shards`). Default: none. */
  readonly putShards?: number
  /** Those of `putUris` below which a stage chooses subfolders itself. Default: none. */
  readonly deepPutUris?: readonly string[]
  /** The run that may have begun multipart uploads of these objects. Default: none. */
  readonly uploadsBy?: 'this run' | 'an earlier run'
  /** The only stages whose puts are deleted, each named by `stageMark`. The folders of other puts stay. Default: all. */
  readonly onlyStages?: readonly string[]
  /** Agents that put into the same folders, including this one. Default: all. */
  readonly putSharers?: readonly string[]
  /** Agents that have put in this plan. Each deletes its own objects, also if it isn't among `putSharers`. The engine sets it. */
  readonly putWriters?: readonly string[]
  /** See `ExecuteWork`. */
  readonly checksPuts?: false
  /** The plan says that all agents reach the same storage. Default: unknown. */
  readonly isShared?: boolean
  /** Also remove the folders of the objects, up to the targets and with them, if they are empty. */
  readonly removesFolders?: boolean
  /** The folders up to which `removesFolders` goes. Default: the agent's targets. */
  readonly topFolders?: readonly string[]
  /** Folders of data sets, which are deleted too. Default: none. */
  readonly dataSets?: readonly string[]
  /** What an earlier run has left beyond its plan, which is deleted too. Its folders are below each of `bases`. */
  readonly leftBehind?: LeftBehind & OnStores & { readonly bases: readonly string[] }
  readonly sharing: SharingMode
  readonly concurrency: number
  readonly mode: 'strict' | 'tolerant' | 'best_effort'
}

export interface CustomWork {
  readonly type: 'custom'
  readonly command: string
  readonly args: readonly string[]
  readonly env: Readonly<Record<string, string>>
  readonly timeoutMs: number | null
}

/** Work by its `type`. New types go into `KindWorks`. */
export interface Works extends KindWorks {
  validation: ValidationWork
  prepare: PrepareWork
  execute: ExecuteWork
  hybrid: ExecuteWork
  cleanup: CleanupWork
  custom: CustomWork
}

export type StageWork = Works[keyof Works]

/** Which agent does the work, and its share of it. */
export interface StageContext {
  /** The ID of the run. */
  readonly run: string
  /** The number of the plan in its run. */
  readonly plan: number
  /** The name of the stage. */
  readonly stage: string
  /** The number of this iteration in the plan, from 1. */
  readonly sequence: number
  /** This agent's name and its position in `agents`: the members of this stage, in the same order on every member. */
  readonly agent: string
  readonly agentIndex: number
  readonly agents: readonly string[]
  /**
   * The number of this process: 0 for the first of this name in the plan, then 1, 2, ... Each is a new writer, with object names of its
   * own, so no two processes may get the same number. Default: 0.
   */
  readonly incarnation?: number
  /** The `incarnation` of each member's present process, by name. For a PastStage: when it began. Default for a missing name: 0. */
  readonly incarnations?: Readonly<Record<string, number>>
  /**
   * Only for a process that enters a running stage: the time from the start of its load until the `startAt` of `run`, ms. `agents` are
   * then those that began the stage, and `recall` gets the stages before it. The engine shortens warm-up and duration, and starts
   * no command of `during` whose time has passed. Times in progress and result stay on the stage's clock, so `startedAt` is this
   * much before the real start; `seconds` is what was measured. A prepare, an audit and a cleanup are done again. Work that can't be
   * taken up in the middle (commands, fio, replays, epochs, deletes) ends at once with an empty result. The result has `lateByMs` too.
   * Set it even if it is 0: the predecessor may have begun the stage. Only arm with it once the other agents hear this process.
   */
  readonly lateByMs?: number
  /** How many of `agents` work: the first ones, which share the work among them. Default: all. */
  readonly working?: number
  /** The only agent that works in this step, as if there were no others. Default: see `working`. */
  readonly turnOf?: string
  /** How many of the working agents share this host, including this one. Default: 1. */
  readonly agentsOnHost?: number
  /** All agents that the plan has lost or excluded. Default: none. */
  readonly gone?: readonly string[]
  /** Lost agents whose own objects this one also cleans up. Default: none. */
  readonly heirOf?: readonly string[]
  /** Who finishes the shares of lost agents in a prepare or a cleanup. Only set for an agent that has done its own share, and now helps. */
  readonly makeUp?: MakeUpCrew
  /** Members that were late or failed in the stage before this one, and continue nevertheless. Default: none. */
  readonly unfinished?: readonly string[]
  /** The barrier may let other agents go on while this one still works. Default: no. */
  readonly mayFallBehind?: boolean
  /** The ID of the run is random, so no earlier run has put objects with the same names. Default: unknown. */
  readonly isNewRun?: boolean
  /** Only in a resumed plan: its attempts, the last of which runs this stage. */
  readonly attempts?: readonly Attempt[]
  /** Seed for choosing objects: the same on all members and in each run of the plan. Sizes and prepared contents only depend on names. */
  readonly seed: number
  /** URIs at which this agent's paths begin. Results say what they are stored on. */
  readonly targets?: readonly string[]
}

export interface MakeUpCrew {
  /** The agents among which the work was divided at first. The next two are some of them, in the same order. */
  readonly began: readonly string[]
  /** The agents whose shares are unfinished. */
  readonly lost: readonly string[]
  /** The agents that divide those shares among them. */
  readonly helpers: readonly string[]
  /** All lost agents had reported that they were done, so their objects only need a check. */
  readonly hadFinished: boolean
}

export interface StageResult extends CommonResults {
  /** The times in which no operation of one kind succeeded. Missing if the stage doesn't look for pauses. */
  readonly pauses?: readonly Pause[]
  /** The operations that hung while others went on. Missing if the stage doesn't look for them. */
  readonly partialOutages?: readonly Outage[]
  /** The times that may hide a pause, because the agent stood still or tried nothing in them. Missing if there are none. */
  readonly stalls?: readonly Stall[]
  /** When operations failed. Missing if none did, or if the stage doesn't look for pauses. */
  readonly failing?: Failing
  /** When requests were throttled and retried. Missing if none was, and up to format 10. */
  readonly throttling?: Throttling
  /** How many pauses, outages and bursts these lists had no room for. Missing if they have all. */
  readonly spansLeftOut?: number
  /** The commands of `during` that name this agent. */
  readonly actions?: readonly Action[]
}

/** Progress of a running stage, at most every 200 ms. */
export interface StageProgress extends Progress {
  /** The latencies of each operation since the end of the warm-up. */
  readonly latencies?: readonly LatencyBins[] | undefined
  /** What was done since the last report. Missing if the stage makes no rows over time. */
  readonly row?: Row | undefined
  /** What the host has done since the last report that had this field, up to `ageSeconds` ago. */
  readonly host?: { readonly sample: MachineSample; readonly ageSeconds: number } | undefined
}

/** What the operator of this node allows. */
export interface Containment {
  /** The URI prefixes that plans may use, already resolved. */
  readonly allow: readonly string[]
  readonly allowExec: boolean
  /** `--insecure`: requests and their credentials may go to object storage whose certificate isn't checked. */
  readonly insecure?: boolean
  /** `--proxy`: requests to object storage go through the proxy that the environment names. */
  readonly proxy?: boolean
  /** `--vm-identity`: requests to object storage use the identity of this cloud machine or pod. */
  readonly vmIdentity?: boolean
  /** `allow` only contains the folders of this plan, as they were when it first used them. */
  readonly ownOnly?: boolean
  /** The operator has named nothing with `--allow`, so a plan may only destroy what it owns. */
  readonly isDefault?: boolean
  /** Only without `--allow`: the places of a plan for which its user has started this node. They are in `allow` too. */
  readonly planPlaces?: readonly string[]
  /** The folder in which a user has started the run on this machine. It allows nothing, but relative paths of jobs begin there. */
  readonly currentFolder?: string
  /** What the plan spares within those places. Default: as in a plan that says nothing. */
  readonly safeguards?: Safeguards
}

export interface RunOptions {
  /** Start time by this agent's clock, ms; see `clock.ts`. If it has passed, the stage starts at once. */
  readonly startAt: number
  /** The plan's clock minus this agent's, ms. Findings are dated by the plan's clock, because they join those of all agents. Default: 0. */
  readonly offsetMs?: number
  readonly signal: AbortSignal
  /** The other agents have begun at `startAt`. A load with a duration then only gets the time that is left, and its result has `lateByMs`. */
  readonly hasMissedStart?: boolean
  /** How late a missed start may be without giving the shorter load a `lateByMs`, so that it doesn't count as an absence. Default: 0. */
  readonly excusedMs?: number
  readonly onStarted?: (at: number) => void
  /** Called before the start if the load begins later than the stage, as after a listing. Progress counts from the load. */
  readonly onDelayed?: () => void
  /**
   * Asked after the load: whether the stage has commands of `during`, or an agent has come back in it. Only the results of all agents
   * then show which errors count against `max_error_share`.
   */
  readonly hasFaults?: () => boolean
  readonly onProgress?: (progress: StageProgress) => void
  /** Gets the result so far once a second, and at once after wrong data. An error that it throws is ignored. */
  readonly onEdition?: (edition: EditionOf<StageResult>) => void
  /** Gets every sample once, also those that the result of a long stage joins. Each comes when the next interval or the load has ended. */
  readonly onSample?: ((sample: Row) => void) | undefined
  /** Where the engine's own parts say what the editions contain. The engine sets it if there is an `onEdition`. */
  readonly draft?: DraftOf<StageResult> | undefined
  /** Time between progress reports, ms. The first one comes after 200 ms, which is also the default. fio reports once per second. */
  readonly progressIntervalMs?: number
}

export interface ArmingOptions {
  readonly signal: AbortSignal
  /** Gets the number of names that were listed so far. */
  readonly onListed?: (count: number) => void
  /** Gets a folder while the agent waits there for another run's lock, which nobody renews, and then null. */
  readonly onLocked?: (folder: string | null) => void
  /** Called when the listing has ended. Cached files may still have to be dropped. */
  readonly onAllListed?: () => void
}

/**
 * Starts at `startAt` and runs to the end. It doesn't reject if the stage fails: then the result has the status `failed` and everything
 * measured until then. After an abort signal it ends within a second, with the status `failed` and the code `CANCELLED`.
 */
export type Run = (options: RunOptions) => Promise<StageResult>

/** A stage that waits at its gate: its lanes may be running, but no storage has been used yet, except to drop cached files. */
export interface ArmedStage {
  /**
   * Lets it do what must wait until the stage before has ended on all agents, such as a listing. Without this call, `run` begins with that.
   * False if the stage has failed; `run` then says why.
   */
  finishArming(options: ArmingOptions): Promise<boolean>
  readonly run: Run
}

/** An iteration that ran before this process took the place of a lost one. */
export interface PastStage<Work extends StageWork = StageWork> {
  readonly work: Work
  /** Its context, with the members of that time. `agentIndex` is -1 if this agent was away. */
  readonly context: StageContext
  /** When it was to start, by the engine's clock, ms. */
  readonly startAt: number
  /** A former process of this agent has finished it without a failure. */
  readonly isFinished: boolean
  /** Returns the result that a former process of this agent has reported, or null if there is none. Decoding takes time. */
  ownResult(): StageResult | null
}

/** What the reports of an interrupted workload say about its deletes. */
export interface Removals {
  /** Whether the reports show deletes. `unknown`: no report shows any, but some work is in no report. */
  readonly seen: 'some' | 'none' | 'unknown'
  /** `taken` of the agents with a final report. Null if the stage lacked agents, and so divided its objects in another way. */
  readonly taken: readonly { readonly agent: string; readonly counts: readonly number[] }[] | null
}

/** What a new attempt checks before its first stage. */
export interface Resumption {
  /** The stages that are left, in order. */
  readonly later: readonly Pick<PastStage, 'work' | 'context'>[]
  /** The plan's validation, which is run again. Null if the plan has had none so far. */
  readonly validation: ValidationWork | null
  /** Where this agent's targets on object storage were. */
  readonly servers: readonly { readonly uri: string; readonly device: string }[]
  /** The mounts on which this agent's folders were. */
  readonly mounts: NonNullable<StageResult['mounts']>
  /** This agent was on the same host then. */
  readonly isSameHost: boolean
  readonly removals: Removals
  /** What a cleanup of the whole plan would do, even if it has none. */
  readonly cleanup: CleanupWork
}

export type RestoreStep = (signal: AbortSignal) => Promise<void>

/** Lock files and markers in one folder that an agent couldn't remove at the end of its plan. */
export interface LeftFiles {
  readonly folder: string
  readonly names: readonly string[]
  readonly reason: string
}

/** Runs the stages of one plan. Its lanes are kept from stage to stage. */
export interface Engine {
  /** Gets a stage ready, so that only its start is missing. It replaces a stage that was armed and not run. */
  arm(work: StageWork, context: StageContext): Promise<ArmedStage>
  /** Returns the result of the plan's last stage, with a count of the puts that no cleanup has looked for. Call it after that stage. */
  countPuts(work: StageWork, context: StageContext, result: StageResult, signal: AbortSignal): Promise<StageResult>
  /** Ends the engine's threads, and releases its locks and devices. `onRelease` is called when it begins to remove its lock files. */
  close(onRelease?: (left: Promise<readonly LeftFiles[]>) => void): Promise<void>
  /** Tells the engine of an agent that comes back which stages ran before. The next `arm` first learns what they have left. */
  recall(stages: readonly PastStage[]): void
  /** Checks ahead that `--allow` covers these stages. If it doesn't, every stage fails with NOT_ALLOWED. Call it before the first `arm`. */
  checkAllowed(stages: Resumption['later']): void
  /**
   * Checks that a resumed plan can go on, and resolves to the steps that restore its objects. They must run in order before the first stage
   * that is left is armed. Call it after `recall`, with that stage's context. It and the steps throw IoError if the plan can't go on.
   */
  checkResumed(resumption: Resumption, context: StageContext, signal: AbortSignal): Promise<RestoreStep[]>
  /**
   * For an agent that comes back: how long after the start of the running stage its load began, ms. Infinite if it hasn't yet. That
   * time doesn't count for `lateByMs`. Only ask once the other agents hear this process.
   */
  loadAfterMs(work: StageWork, context: StageContext): Promise<number>
}
