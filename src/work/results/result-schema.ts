/** The result of a stage on one agent. The schema checks results that arrive from other agents, and gives the types. */

import { z } from 'zod'
import { ERROR_CLASSES } from '../../shared/io-errors.ts'
import { KIND_RESULTS } from '../kinds/table.ts'
import { OUTPUT_BYTES_MAX, PERF_SAMPLES_MAX } from '../limits.ts'
import { MEASURED_OPS } from '../operations.ts'
import { TOUCHES_MAX, touchSchema } from '../touches.ts'
import { knownValues } from './cause-row.ts'
import {
  cacheEvidenceSchema,
  mountSchema,
  networkSchema,
  nfsSchema,
  requestsSchema,
  roomSchema,
  tlsSchema,
} from './evidence.ts'
import { LOAD_NAME_CHARS_MAX, LOADS_READ_MAX } from './load-samples.ts'
import { isPerfSample } from './measuring.ts'
import { putCheckSchema } from './put-check.ts'
import { amount, count, type Data, histogram, share, text } from './result-values.ts'
import type { PerfSample } from './rows.ts'
import { quotaSchema, soFarSchema } from './so-far.ts'

/** Maximum number of warnings and limits in one result, and the length of each of their values. */
export const WARNINGS_MAX = 64
export const LIMITS_MAX = 16
export const NOTE_CHARS_MAX = 1000
export const FAILURES_MAX = 64
/** Operations times size buckets, or times sections of a fio job. */
const STATS_MAX = 4000

/** `totalNs`: the sum of all latencies, for an exact mean. */
const times = z.object({ totalNs: z.number().min(0), histogram })

const opStats = times.extend({
  op: z.enum(MEASURED_OPS),
  /** Section of a fio job, or the name of a workload entry. */
  job: text(1000).exactOptional(),
  /** Only in a stage with several loads, and from format 11. */
  load: text(LOAD_NAME_CHARS_MAX).exactOptional(),
  /** Label as sai3-bench prints it: "zero", "1B-8KiB", "8KiB-64KiB", ... */
  bucket: text(32),
  bucketIndex: count,
  count,
  bytes: count,
  errors: count,
  /** Operations that timed out or still waited at the end. The latencies have their waits. Missing if there are none. */
  unanswered: count.exactOptional(),
  /** Only of listings: the names that the successes have found. Missing up to format 6. */
  names: count.exactOptional(),
  /** Exact, if they are known better than from the histogram. */
  minNs: amount.exactOptional(),
  maxNs: amount.exactOptional(),
  /** Measured time of this job or load, if it differs from the stage's. */
  seconds: amount.exactOptional(),
  /** Only if these operations have a pass of their own, as fio's verify reads do: its times after the start. Their rate refers to it. */
  pass: z.object({ fromMs: amount, ms: amount }).exactOptional(),
})

/** With a fixed rate, latencies count from the intended start, so that they include waiting for slow operations before. */
const latencyFrom = z.enum(['start', 'intended_start'])

const measuring = z.object({
  latencyFrom,
  /** Time to read the clock, ns: included in every latency. 0 if nothing was measured. */
  clockReadNs: amount,
  lanes: count,
  /** Only in a stage with jobs, and from format 9. */
  jobs: count.exactOptional(),
  /** What each load of this agent has of them. Only in a stage with several loads, and from format 11. */
  loads: z
    .array(z.object({ name: text(LOAD_NAME_CHARS_MAX), lanes: count, jobs: count.exactOptional(), latencyFrom }))
    .max(LOADS_READ_MAX)
    .exactOptional(),
  /** Whether each lane had its own thread, or several shared one: on S3, and in a ring. Missing in format 1. */
  threads: z.enum(['own', 'shared']).exactOptional(),
  /** Threads that sent the requests. Only on object storage. */
  requestThreads: count.exactOptional(),
  /** Share of the lanes' time spent in operations. The engine itself used the rest. */
  busyShare: share,
  /** Share of the lanes' time spent waiting for their next operation. Not part of any latency. Missing in format 1. */
  turnShare: share.exactOptional(),
  /** How long a lane has waited for its last sync, on average, ms. Only with `sync: end`. */
  syncMs: amount.exactOptional(),
  /** How long a lane has opened or created files, on average, ms. */
  openingMs: amount.exactOptional(),
  /** Operations of the slowest and of the fastest lane. */
  laneOpsMin: count,
  laneOpsMax: count,
  /** Longest delay of an operation after its intended start, ms. 0 without a fixed rate. */
  lagMs: amount,
  /** Operations that took longer than allowed. They are included in the errors. */
  timedOut: count,
  /** If every lane still waited long after the stage's time: the shortest of these waits, ms. */
  hungMs: amount.exactOptional(),
  /** How long this agent was stalled (suspended or starved of CPU), ms. */
  stalledMs: amount,
  /** What all lanes had done when the first one ended. After that, some lanes had nothing to do. */
  firstDone: z.object({ ops: count, bytes: count }),
})

/** `ops` and `bytes` don't include errors. Older results have no `times`. */
const endpointTotals = z.object({
  uri: text(5000),
  /** Only in `addresses`: one of several addresses of the server `uri`, and the kind of request, or `connect`. */
  address: text(100).exactOptional(),
  request: text(32).exactOptional(),
  ops: count,
  bytes: count,
  errors: count,
  /** Only in `endpoints`: attempts that failed and were repeated. Missing if there were none. */
  retries: count.exactOptional(),
  times: times.exactOptional(),
})

const firstByte = times.extend({ op: z.enum(['get', 'put']) })

const traffic = z.object({
  /** Bytes, for all programs of the host. `id` is the same for all agents of a host. Only NFS and SMB mounts have `requests`. Lustre and BeeGFS have no entry. */
  devices: z
    .array(z.object({ id: text(5000), read: count, written: count, requests: requestsSchema.exactOptional() }))
    .max(256),
  /** Bytes that this agent itself has read from devices. Null if the system doesn't say. */
  ownRead: count.nullable(),
  /** Its result folder is on one of the devices, which count those writes too. */
  hasResults: z.literal(true).exactOptional(),
})

/** How a host has set up its access to a target. A key is missing if the system didn't say. */
export const hostSettingsSchema = z.object({
  mountOptions: text(2000).optional(),
  scheduler: text(256).optional(),
  /** Of the disks below an LVM volume or a RAID. */
  diskSchedulers: text(256).optional(),
  readAhead: text(256).optional(),
  writeCache: text(256).optional(),
})

const targetStorage = z.object({
  uri: text(5000),
  /** `ext4`, `nfs4`, …, or `S3`. */
  fileSystem: text(100),
  /** `/dev/sda1`, `server:/export` for network file systems, or the URL of an S3 server. */
  device: text(5000),
  mountPoint: text(5000),
  /** The folder didn't exist before this stage. */
  created: z.boolean(),
  /** Only on files and devices, and from format 8. */
  settings: hostSettingsSchema.optional(),
})

/** `name`: as the plan has it. */
const seenDevice = z.object({ name: text(5000), identity: text(5000), signatures: z.array(text(1000)).max(1000) })

/** The error response of object storage. */
const reply = z.object({ status: count, code: text(64) }).exactOptional()

/** `reason`: "does not exist (ENOENT)", without the object's name. Results of formats 1 and 2 have no `code`. */
const failure = z.object({
  op: text(32),
  reason: text(1000),
  code: text(64).exactOptional(),
  class: z.enum(ERROR_CLASSES).exactOptional(),
  reply,
  /** The first object that had wrong data. */
  object: text(1000).exactOptional(),
  /**
   * Only for wrong data that `verify` has found. The plan has `written` the object, or `prepared` it. Paceline has `recognized` its
   * own contents next to the wrong byte, or the writer is `unknown`. Up to format 7, an object that a prepare had kept was `prepared` too.
   */
  origin: z.enum(['written', 'prepared', 'recognized', 'unknown']).exactOptional(),
  count,
})

const values = z.record(z.string(), z.union([text(NOTE_CHARS_MAX), z.number()]))
const diagnostic = z.object({
  code: text(64),
  values: z.record(text(64), z.unknown()).transform(knownValues).pipe(values),
})

/** The prepared objects of one set that a log may put or delete. */
const loggedChange = z.object({
  op: z.enum(['put', 'delete']),
  /** A position in `setsIn`. */
  set: count,
  /** The numbers from `first` to before `end`. They may take in objects that the log doesn't name. */
  ranges: z.array(z.object({ first: count, end: count })),
  /** How many the log names. */
  objects: count,
  /** The sizes of its puts. */
  min: amount,
  max: amount,
})

export interface LoggedChange extends Data<typeof loggedChange> {}

/** The blocks that one entry has written in some prepared files, or on its device. See `Trail` in the inventory. */
const reached = z.object({
  entry: count,
  /** See `keyOfFiles`. */
  key: text(64),
  /** Positions among those files. */
  files: z.object({ first: count, step: count.min(1), count }),
  runs: z.array(z.tuple([count, count.min(1), count])),
  isPartial: z.boolean(),
  isSure: z.boolean(),
  incarnation: count,
})

export interface Reached extends Data<typeof reached> {}

/** What only this agent knows about the plan's objects. No figure depends on it. */
const forInventory = z.object({
  /** Each object that `taken` counts was deleted. A lane may have failed, or taken one just before its time was up. */
  hasDeletedAllTaken: z.boolean().exactOptional(),
  /** For each set of a prepare that has kept objects: how many. */
  kept: z.array(count).exactOptional(),
  /** It has read the lock files that the first agent has written. */
  seesLocks: z.boolean().exactOptional(),
  /** The agents whose markers it has found. */
  sees: z.array(text(1000)).exactOptional(),
  /** Of a validation: the raw devices of the plan. Equal IDs prove that two are one. */
  deviceIds: z
    .array(z.object({ name: text(5000), id: text(5000) }))
    .max(STATS_MAX)
    .exactOptional(),
  /** Groups of URIs that its marker has proved to be one folder. */
  sameFolders: z.array(z.array(text(10_000))).exactOptional(),
  /** It has prepared sets whose folders may be one, and no marker has told. */
  hasUnknownTwins: z.boolean().exactOptional(),
  /** For each entry of a workload with puts or deletes: the objects that it has put or deleted. */
  totals: z.array(count).max(STATS_MAX).exactOptional(),
  /** Only with `tracksWrites`. */
  reached: z.array(reached).exactOptional(),
  /** Of a replay. `puts`: it may rewrite any object, through another mount. */
  log: z.object({ puts: z.boolean(), changes: z.array(loggedChange) }).exactOptional(),
})

/** The last pass of an agent that has helped to finish the shares of lost agents. */
const madeUp = z.object({
  lost: z.array(text(1000)),
  /** Those of them for whose whole share this agent's storage is the place. A cleanup looks for the objects of all. */
  reached: z.array(text(1000)),
  /** How many agents have divided the work. */
  helpers: count,
  isDone: z.boolean(),
  /** Of this agent's part. */
  objectsToDo: count.exactOptional(),
})

export const resultSchema = z.object({
  ...KIND_RESULTS,
  status: z.enum(['ok', 'failed']),
  /** Why it failed, for people; empty when ok. */
  reason: text(4000),
  code: text(64),
  /** The code of the error behind `code`, such as `ENOSPC`, if there is one. */
  cause: text(64).exactOptional(),
  reply,
  /** When the work began and ended, by this agent's clock, ms. Waiting at barriers isn't included. */
  startedAt: amount,
  endedAt: amount,
  /** Only in an edition: the stage was still running. */
  soFar: soFarSchema.exactOptional(),
  /** Only with a fixed rate or count, in a stage that may be released without an agent. */
  quota: quotaSchema.exactOptional(),
  /** Only for a process that entered the running stage: it began its work this long after `startedAt`. */
  lateByMs: amount.exactOptional(),
  /** Only if its load went on after the planned duration: for how long. */
  extendedMs: amount.exactOptional(),
  /** Measured time in seconds, without the warm-up. */
  seconds: amount,
  stats: z.array(opStats).max(STATS_MAX),
  /** Only if the plan has several endpoints. */
  endpoints: z.array(endpointTotals).max(256).exactOptional(),
  /** All `endpoints` got the same mix of operations, so their latencies can be compared. */
  hasEndpointsAlike: z.boolean().exactOptional(),
  /** Only if the name of a server has several addresses. */
  addresses: z.array(endpointTotals).max(256).exactOptional(),
  /** Only on object storage. */
  firstByte: z.array(firstByte).max(2).exactOptional(),
  /** Only with `verify`: measured reads whose data was compared and right, and their bytes. */
  verified: z.object({ reads: count, bytes: count }).exactOptional(),
  /** Only of a cleanup after puts, or if a workload has confirmed a lost or damaged object. From format 12. */
  putCheck: putCheckSchema.exactOptional(),
  /** The plan has lost a lock or couldn't write it, so another run may have deleted or replaced its objects. */
  wasExposed: z.literal(true).exactOptional(),
  /** Only if throttling is a result: the requests that object storage has answered, with retries, parts and the warm-up. */
  requests: z.object({ answered: count, throttled: count }).exactOptional(),
  /** Only with deletes: how many objects each op has taken, so that all agents know which ones are gone. */
  taken: z.array(count).max(STATS_MAX).exactOptional(),
  forInventory: forInventory.exactOptional(),
  /** Only of a prepare: the objects of the agent's own share that it has neither found nor created. */
  objectsToDo: count.exactOptional(),
  madeUp: madeUp.exactOptional(),
  /** Only on raw devices: what the agent found, so that a process that replaces this one notices another disk under the same name. */
  rawDevices: z.array(seenDevice).max(STATS_MAX).exactOptional(),
  /** The mounts of all folders that the plan has used, if no earlier result has them. */
  mounts: z.array(mountSchema).max(64).exactOptional(),
  /** Missing if the devices of the workload's files are unknown. */
  traffic: traffic.exactOptional(),
  /** Missing unless the connections to the storage are known. */
  network: networkSchema.exactOptional(),
  nfs: nfsSchema.exactOptional(),
  /** Only if lanes have connected with TLS, and from format 8. */
  tls: tlsSchema.exactOptional(),
  /** Only for large direct blocks on a local disk, and from format 9. */
  hadHugePages: z.boolean().exactOptional(),
  /** Only stages that measure have these two. Missing in formats 1 to 3. */
  reach: cacheEvidenceSchema.exactOptional(),
  /** Only on files, and from format 7. */
  touches: z.array(touchSchema).max(TOUCHES_MAX).exactOptional(),
  room: roomSchema.exactOptional(),
  warmup: z.object({ ops: count, bytes: count, errors: count }),
  perf: z.array(z.custom<PerfSample>(isPerfSample, 'is not a sample')).max(PERF_SAMPLES_MAX),
  /** Objects that were created, found, deleted, and not found. */
  objects: z.object({ created: count, existed: count, deleted: count, missing: count }),
  /** Retries by the client of an object storage, and those that the plan asks for. Each operation is still counted once. */
  repeated: count,
  firstLaneDoneSeconds: amount,
  lastLaneDoneSeconds: amount,
  measuring,
  /** CPU use of the host and of this process, as a share of all cores. Null if the system doesn't report it. */
  cpu: z.object({ host: share.nullable(), process: share.nullable() }),
  /** The most frequent errors, with their counts. */
  errorSamples: z.array(z.object({ message: text(1000), count })).max(64),
  /** Why operations failed, the most frequent reason first. Results of format 1 don't say. */
  failures: z.array(failure).max(FAILURES_MAX).default([]),
  /** What readers of the results must know. Add to it with `withCauses`. Missing if there is nothing. */
  diagnostics: z
    .array(diagnostic)
    .max(WARNINGS_MAX + LIMITS_MAX)
    .exactOptional(),
  /** The agent's values of metrics that have no field of their own, by the names in src/criteria/metrics.ts. */
  metrics: z.record(text(64), z.number()).exactOptional(),
  /** The sentences of the diagnostics that aren't limits. They and `limits` are made from the codes, and aren't sent. */
  warnings: z.array(text(NOTE_CHARS_MAX)).max(WARNINGS_MAX),
  /** Reasons other than the storage that limited the speed. The results are complete, but may show this host. */
  limits: z.array(text(NOTE_CHARS_MAX)).max(LIMITS_MAX),
  /** Targets that no earlier stage of the plan has described. */
  storage: z.array(targetStorage).max(64).default([]),
  /** The last 64 KiB of a custom command's output. */
  output: text(OUTPUT_BYTES_MAX),
  exitCode: z.number().int().nullable(),
})

/** Statistics of one op in one size bucket, of one agent or several. Latencies are in nanoseconds. */
export interface OpStats extends Data<typeof opStats> {}
/** Latencies, with two significant digits. */
export interface Times extends Data<typeof times> {}
/** From the start of a get, or from sending the last chunk of a put, to the start of the answer. */
export interface FirstByte extends Data<typeof firstByte> {}
/** Measured operations through one endpoint. */
export interface EndpointTotals extends Data<typeof endpointTotals> {}
/** What a target is stored on. Texts are empty if the system doesn't say. */
export interface TargetStorage extends Data<typeof targetStorage> {}
export interface SeenDevice extends Data<typeof seenDevice> {}
/** What devices did while a stage was measured. */
export interface DeviceTraffic extends Data<typeof traffic> {}
/** Operations of one kind that failed for the same reason, those of the warm-up included. */
export interface Failure extends Data<typeof failure> {}
/** How the results were measured, and how busy the engine was. */
export interface Measuring extends Data<typeof measuring> {}
export interface CommonResults extends Data<typeof resultSchema> {}
