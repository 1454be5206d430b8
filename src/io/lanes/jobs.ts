/**
 * What the engine and its lane threads call each other with. For each stage, the engine sends a `Job` to each thread (`ThreadCalls`), and
 * gets `ThreadFacts` back (`EngineCalls`). The other types are parts of these two. A `Job` has nothing to do with the `jobs` of a plan.
 */

import type { Acknowledged, OrphanLane } from '../../work/inventory/acknowledged.ts'
import type { Leftovers, Source } from '../../work/inventory/sources.ts'
import type { Growth } from '../../work/lanes/growth.ts'
import type { JobPosition } from '../../work/lanes/job-positions.ts'
import type { LaneWork } from '../../work/lanes/lane-plan.ts'
import type { SetShare } from '../../work/objects/selection.ts'
import type { AgentCause } from '../../work/results/causes.ts'
import type { TlsUse } from '../../work/results/evidence.ts'
import type { ReadBack } from '../../work/results/put-check.ts'
import type { Containment, Failure, StageContext } from '../../work/types.ts'
import type { Ends } from '../stores/http/connections.ts'
import type { Access } from '../stores/http/endpoint.ts'
import type { LookUp } from '../stores/look-up.ts'
import type { DeviceFile } from '../stores/operation.ts'
import type { Identity, RemoteSettings } from '../stores/remote.ts'
import type { SharedLease } from '../system/lease.ts'
import type { LaneSizes } from '../system/queue.ts'
import type { SharedSchedule } from '../system/schedule.ts'
import type { ThreadLine } from '../system/thread-line.ts'
import type { Allowance } from './counters/allowances.ts'
import type { BoardMemory } from './counters/board.ts'
import type { CountedEndpoint, CountedFirstByte } from './counters/details.ts'
import type { PutProgress } from './counters/put-progress.ts'
import type { WriteProgress } from './counters/write-progress.ts'

/** Names that a listing found, in shared memory: their paths below a base, as UTF-8, one after another. */
export interface Listing {
  readonly bases: readonly string[]
  readonly count: number
  readonly text: SharedArrayBuffer
  /** `count + 1` offsets into `text`. */
  readonly offsets: SharedArrayBuffer
  /** Index into `bases` of each name. */
  readonly baseOf: SharedArrayBuffer
  /** Float64: bytes of each object. Only if lanes need them; -1 if they have to ask. */
  readonly sizes?: SharedArrayBuffer
  /** Set if its one file is a region of a raw device. */
  readonly region?: DeviceFile
  /** It has only the share that this agent works on. Default: all agents have the same listing. */
  readonly isDealt?: boolean
  /** Lanes that use each name once spread over its folders: see load/piles.ts. At most one listing of an entry has this. */
  readonly isSpread?: boolean
  /** Somebody else may have written some of its objects, so any variant is right. Default: no. */
  readonly mayBeForeign?: boolean
}

/** The operations of a log in order of time, in shared memory. */
export interface ReplayLog {
  readonly count: number
  /** Uint8: index in OPS. */
  readonly ops: SharedArrayBuffer
  /** Uint32: index in `names`. */
  readonly nameOf: SharedArrayBuffer
  /** Float64: bytes that were transferred. */
  readonly bytes: SharedArrayBuffer
  /** Float64: the size of the object before the operation; -1 if that is unknown. */
  readonly sizes: SharedArrayBuffer
  /** Float64: ms after the first one. */
  readonly starts: SharedArrayBuffer
  /** Uint32: operations on the same object that must have ended before: all for a write, else the writes. */
  readonly after: SharedArrayBuffer
  /** Uint32: the agent that does the operation has this number, modulo the number of agents. */
  readonly shares: SharedArrayBuffer
  readonly names: Listing
  /** Only in a captured log. Its `sizes`, `starts` and `after` are empty. */
  readonly calls?: Calls
  /** What the log has, but can't be repeated. */
  readonly warnings: readonly AgentCause[]
}

/** What the operations of a captured log have besides those of others, by their positions. All arrays are in shared memory. */
export interface Calls {
  /** Index in CALLS, and the bits of HOW. */
  readonly kinds: Uint8Array
  readonly how: Uint16Array
  /** The place of the open file among those of a copy; -1 for a call by name. */
  readonly handles: Int32Array
  readonly offsets: Float64Array
  /** For a rename or a link: the index of the new name. */
  readonly targets: Uint32Array
  /** The time before the call, ms. It counts from the end of the lane's last call, or from the end of all waits if `followsWaits` is 1. */
  readonly pauses: Float64Array
  readonly followsWaits: Uint8Array
  /** The calls of other tracks that must have ended before: `waits`, from `firstWaits[position]` to `firstWaits[position + 1]`. */
  readonly firstWaits: Uint32Array
  readonly waits: Uint32Array
  /** A track has the calls of threads that ran one after another. A lane plays it, for one copy. */
  readonly trackOf: Uint32Array
  /** The position of each track's first call, and of the next call in the same track; -1 after the last one. */
  readonly firsts: Int32Array
  readonly nexts: Int32Array
  /** The places for open files that each copy needs. */
  readonly handleCount: number
}

/** How an agent takes part in playing copies of a log. Each copy has its objects in a folder with its number, from 1. */
export interface Copies {
  /** Of all agents. */
  readonly count: number
  readonly agentIndex: number
  readonly agents: number
  /** Uint8, for each round and object: 1 once a change of it has failed. See kinds/replay/rounds.ts. */
  readonly unsure: SharedArrayBuffer
  readonly growths: readonly Growth[]
}

/** One agent's part of a log, in one stage. */
export interface LogPart {
  readonly log: ReplayLog
  /** Uint32: positions of its operations. */
  readonly own: SharedArrayBuffer
  /** The number of its operations, in all copies. */
  readonly count: number
  /** Default: the log is played once, and its objects are where it says. */
  readonly copies?: Copies
  /** Int32, two for each round and object: operations and writes that have ended. In a captured log, one for each lane: how far it is. */
  readonly ended: SharedArrayBuffer
  /** Float64, for each operation: its start and end in ms since the start, and whether it got an answer. Null for logs that users bring. */
  readonly times: SharedArrayBuffer | null
}

/** What one lane does in a stage, and where it counts. */
export interface LaneAssignment extends BoardMemory {
  /** Undefined without a limit of operations. */
  readonly allowance?: Allowance | undefined
  /** Position among the lanes of the stage. */
  readonly index: number
  /** Positions of the ops that this lane performs in a workload. */
  readonly ops: readonly number[]
  /** Its position among the lanes that perform the same ops (its lane group), and their number. They share the schedule. */
  readonly peers: { readonly index: number; readonly count: number }
  readonly inJob: JobPosition
  /** Missing without a fixed rate. */
  readonly schedule?: SharedSchedule | undefined
  /** Its number among the lanes of its tenant on all agents, which use the tenant's profiles in turn. */
  readonly numberInTenant?: number
}

/** Memory that the operation log shares with a thread. */
export interface OpLogLink {
  /** BigInt64 [0]: number of rows so far, of all lanes and stages of the plan. */
  readonly counter: SharedArrayBuffer
  /** Int32 [0]: chunks of rows that this thread has sent and that haven't been written yet. */
  readonly pending: SharedArrayBuffer
}

/** Memory that all threads of a stage share. Each stage gets its own, so no count outlives it. */
export interface GatewayLoads {
  readonly hosts: readonly string[]
  /** For each host: its operations under way. */
  readonly active: Int32Array
  /** For each host: the value of `tickets` after its last operation began. */
  readonly lastTicket: Int32Array
  /** [0]: operations that have begun. It may wrap around. */
  readonly tickets: Int32Array
}

/** A stage of this process that has chosen its own names for its puts. */
export interface ScriptPuts {
  readonly sequence: number
  /** The `laneTag` in all its names. */
  readonly tag: string
  /** Credentials that see them; null for the agent's usual ones. */
  readonly profile: string | null
  readonly log: ReplayLog
  /** See `LogPart`. */
  readonly times: SharedArrayBuffer
  /** A workload has deleted since, and may have taken them. */
  readonly mayBeDeleted: boolean
}

/** What the lanes of a cleanup need to find all puts of the agent, whatever the listings show. */
export interface PutRoll {
  readonly acknowledged: Acknowledged
  /** See `RollCall`. */
  readonly memory: Int32Array
  readonly orphans: readonly OrphanLane[]
  /** See `OrphanCall`. */
  readonly orphanMemory: Int32Array
  readonly scripts: readonly ScriptPuts[]
  /** See `ScriptCall`. */
  readonly scriptMemory: Int32Array
  /** False with `check_puts: false`: the agent's own puts are only deleted. */
  readonly checks: boolean
  /** With the credentials of the writers, which may differ from those of the cleanup. */
  readonly remote: RemoteSettings | null
  readonly lease: SharedLease
  /** The sample has confirmed a wrong size or content already, so the lanes needn't wait for another one. */
  readonly hasDamaged: boolean
}

/** What became of the puts that a listing has lacked. */
export interface Unlisted {
  /** What was read back, such as the confirmed faults. */
  readonly reads: ReadBack[]
  /** They exist. */
  foundByName: number
  /** They had to exist, and weren't found. */
  unlisted: number
}

/** What the lanes of a thread have found out about written objects. */
export interface PutNotes extends Unlisted {
  /** The URIs of the first objects that gets found missing, or of a wrong size. */
  readonly suspects: string[]
  /** All lanes of a cleanup have come to the end of their listings. */
  hasListedAll: boolean
}

/** What lanes on files may use. */
export interface KeptFiles extends Omit<LaneSizes, 'lanes' | 'handles' | 'schedules'> {
  /** Folders that each lane keeps open while it runs its load: a power of two. */
  readonly laneFolders: number
  /** Folders that JavaScript keeps open, for all lanes together. */
  readonly folders: number
  /** Files that all jobs together keep open. Their lanes only borrow one at a time. */
  readonly filesOfJobs: number
}

/** What one thread gets for one stage. */
export interface Job {
  readonly id: number
  readonly work: LaneWork
  readonly context: StageContext
  readonly containment: Containment
  /** Lanes of the whole stage. */
  readonly lanes: number
  /** Threads that plan the whole stage. A lane belongs to thread `index % threads`. */
  readonly threads: number
  /** The lanes of this thread. */
  readonly assignments: readonly LaneAssignment[]
  /** How many combinations of operation and size a board can count. */
  readonly slots: number
  /** By the position of an entry: the `load` of the lanes that perform it. Empty in a stage with one load. */
  readonly loadOfEntry: Readonly<Record<number, number>>
  /** True if threads of the C module work on files. */
  readonly usesQueues: boolean
  /** Null if nothing is on object storage. */
  readonly remote: RemoteSettings | null
  /** CONTROL positions, Int32. */
  readonly control: SharedArrayBuffer
  /** See `Lease.end`. Default: the lanes need none. */
  readonly lease?: Float64Array
  /** See `SPACE_LEASE`. Default: the lanes take no space, or nobody knows how much is free. */
  readonly spaceLease?: Float64Array | undefined
  /** Float64, by the engine's clock, ms. [0]: the start. [1]: see stop-time.ts. */
  readonly clock: SharedArrayBuffer
  /** Int32 counters from which lanes take the next objects: [op] in a workload, else [0]. Prepares and cleanups add their own. */
  readonly cursors: SharedArrayBuffer
  /** In shared memory, for each op of a workload: see counters/entry-totals.ts. */
  readonly entryTotals?: BigInt64Array
  /** Undefined unless a workload puts. */
  readonly putProgress?: PutProgress | undefined
  /** Undefined unless a cleanup checks the agent's puts. */
  readonly putRoll?: PutRoll | undefined
  readonly writeProgress?: WriteProgress | undefined
  /** Only with `least_connections`. */
  readonly gateways?: GatewayLoads | undefined
  /** What a prepare creates. */
  readonly shares?: readonly SetShare[]
  /** In shared memory, for each set of a prepare: see counters/entry-totals.ts. */
  readonly keptCounts?: BigInt64Array
  /** A prepare syncs each file that has data. Default: no. */
  readonly syncsFiles?: boolean
  /** In a prepare, even a large file has only one writer. Default: no. */
  readonly writesInOrder?: boolean
  /** For each op of a workload: where its objects come from. */
  readonly sources: readonly Source[]
  /** Wrong data in its files may be the plan's own doing. */
  readonly readsMixedFiles?: boolean
  /** The only variant that the stage writes, or that its script reads. Default: each rewrite gets another one. */
  readonly variant?: number | undefined
  readonly listings: readonly Listing[]
  /** This agent's operations, if the stage is an epoch. */
  readonly epochLength?: number | undefined
  /** The operations that a log or a script gives this agent. Null if its lanes choose them. */
  readonly logPart: LogPart | null
  /** Null if no accelerators set the pace. */
  readonly accelerators: SharedArrayBuffer | null
  /** For a cleanup: one for each of its collections. */
  readonly leftovers: readonly Leftovers[]
  readonly kept: KeptFiles
  /** Null if operations aren't logged. */
  readonly opLog: OpLogLink | null
}

/** The objects from which the lanes of one agent choose. */
export type LoadObjects = Pick<Job, 'context' | 'sources' | 'listings'>
/** The same, or the log that they follow. */
export type LoadFiles = LoadObjects & Pick<Job, 'logPart'>

/** What a thread offers to the engine. */
export type ThreadCalls = {
  ping(): void
  /** `name` is one of `TASKS`. */
  runTask(name: string, args: readonly unknown[]): unknown
  runJob(job: Job): Promise<ThreadFacts>
  stopJob(id: number): void
}

/** What the engine offers to a thread. `id` is that of the thread's job. */
export type EngineCalls = {
  /** Look-ups of host names are shared by all threads. */
  lookUp(host: string): Promise<LookUp>
  /** A renewal would block the thread with the lanes, and that time would be in the latency of all its requests. */
  renewAccess(identity: Identity): Promise<Access>
  /** The lanes only wait for their start. */
  onReady(id: number): void
  onError(id: number, error: ErrorCount): void
  onNews(id: number, facts: ThreadFacts): void
  /** Rows for the operation log. */
  onRows(id: number, text: string): void
}

/** A thread's connection to the engine. */
export type EngineLine = ThreadLine<EngineCalls>

export interface ErrorCount extends Failure {
  readonly key: string
  /** With the name of the first object. */
  readonly message: string
}

/** What a thread knows beside its shared counters. It sends all of it once a second, and when it is done. */
export interface ThreadFacts {
  /** Totals of this thread. They replace the errors sent before. */
  readonly errors: readonly ErrorCount[]
  readonly diagnostics: readonly AgentCause[]
  /** Share of the time in which the thread was busy, 0..1. 0 if it sends no requests, null if unknown. */
  readonly busy: number | null
  readonly endpoints: readonly CountedEndpoint[]
  readonly addresses: readonly CountedEndpoint[]
  readonly connections: readonly Ends[]
  readonly tls: readonly TlsUse[]
  /** Only known at the end: see huge-pages.ts. */
  readonly hasHugeBuffers?: boolean
  readonly firstByte: readonly CountedFirstByte[]
  /** Only at the end. */
  readonly putNotes?: PutNotes
  /** Set if the stage must fail. The code is that of an IoError or a system error. */
  readonly failure: { readonly code: string; readonly message: string } | null
}

/** When a stage starts, by the clock of a lane thread. Filled in at the start, after the lanes have been created. */
export interface Timing {
  /** This thread's clock (`performance.now()`) when the stage starts, ms. */
  startAt: number
  /** Add it to this thread's clock to get the engine's, ms. */
  toEngineClock: number
}
