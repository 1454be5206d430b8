/** The fields that an entry of `stages` in summary.json has for every kind of stage. */

import { z } from 'zod'
import { DELAY_KINDS } from '../shared/deeds.ts'
import { ERROR_CLASSES } from '../shared/io-errors.ts'
import { cacheEvidenceSchema, networkSchema, nfsSchema, roomSchema, tlsSchema } from '../work/results/evidence.ts'
import { touchSchema } from '../work/touches.ts'
import { diagnosticSchema, expectationResultSchema, readingSchema } from './answer-schema.ts'
import { iterationCauseSchema } from './check-schema.ts'
import { commandFields } from './command-fields.ts'
import { pauseFields } from './pause-fields.ts'
import { timelineFields } from './timeline-fields.ts'

const number = z.number()
const text = z.string().max(100_000)
const names = z.array(text)

export const figuresSchema = z.object({
  op: z
    .string()
    .max(20)
    .describe(
      "name of the operation. fio jobs have `read`, `write`, `trim` and `sync`. Metadata engines differ: fio's `filestat`, for example, gives `stat`",
    ),
  count: number.describe('operations that succeeded'),
  bytes: number.describe('bytes that the successful operations transferred'),
  errors: number.describe(
    'failed operations. Rates exclude them. Latencies include only the failures that got no response (see `unanswered`)',
  ),
  unanswered: number
    .optional()
    .describe(
      'operations that timed out, or were still waiting when the stage ended or their agent was lost. This includes operations that were due but never sent',
    ),
  opsPerSecond: number.describe('`count` / `seconds` of the stage'),
  mibPerSecond: number.describe('MiB/s: `bytes` / 1,048,576 / `seconds`'),
  timeShare: number
    .optional()
    .describe(
      'only in a fio job with a verify pass: the share of `seconds` in which these operations ran. Both rates refer to that time',
    ),
  names: number.optional().describe('number of names that `list` or `versions` found'),
  namesPerSecond: number.optional().describe('`names` / `seconds`'),
  namesPerListing: number.optional().describe('`names` / `count`'),
  meanUs: number.describe('exact mean latency'),
  minUs: number.describe('latencies, with three significant digits'),
  p50Us: number.describe('latencies, with three significant digits'),
  p90Us: number.describe('latencies, with three significant digits'),
  p95Us: number.describe('latencies, with three significant digits'),
  p99Us: number.describe('latencies, with three significant digits'),
  p999Us: number.describe('latencies, with three significant digits'),
  maxUs: number.describe('latencies, with three significant digits'),
})

const times = z.object({ meanUs: number, p50Us: number, p90Us: number, p99Us: number, maxUs: number })

const endpoint = z.object({
  uri: text,
  ops: number,
  bytes: number,
  errors: number,
  retries: number.optional(),
  minUs: number.optional(),
  ...times.partial().shape,
})

const spread = z.object({ median: number, lowest: number, highest: number })

const warmup = z.object({ ops: number, bytes: number, errors: number })
const done = z.object({ seconds: number, ops: number, bytes: number })

/** How results were measured. Folders of format 1 may not have these. */
const measured = {
  warmup: warmup.optional().describe('operations during the warm-up. They are counted only here and in perf_log.tsv'),
  latencyFrom: z
    .enum(['start', 'intended_start'])
    .optional()
    .describe('where latencies begin: at the `start`, or with a fixed rate at the `intended_start`'),
  clockReadNs: number.optional().describe('time needed to read the clock, which each latency includes'),
  lanes: number.optional(),
  jobs: number
    .optional()
    .describe(
      "number of [jobs](../guide/load.md#jobs-and-queue-depth), like fio's `numjobs`; missing in a stage without jobs",
    ),
  loads: z
    .array(
      z.object({
        name: text,
        lanes: number,
        jobs: number.optional(),
        latencyFrom: z.enum(['start', 'intended_start']),
      }),
    )
    .optional()
    .describe(
      '`lanes`, `jobs` and `latencyFrom` of each load of this agent; only in a stage with [several loads](../guide/results.md#several-loads)',
    ),
  threads: z.enum(['own', 'shared']).optional().describe('whether lanes had their `own` threads or `shared` ones'),
  requestThreads: number.optional().describe('threads that sent the requests; only on object storage'),
  busyShare: number.optional().describe('fraction of the time that lanes spent in operations'),
  turnShare: number
    .optional()
    .describe(
      'fraction of the time that lanes waited for Paceline to issue their next operation; not part of any latency',
    ),
  syncMs: number.optional().describe('with `sync: end`, the mean time that a lane waited for its last sync'),
  openingMs: number.optional().describe('the mean time that a lane spent opening or creating files'),
  laneOpsMin: number.optional().describe('lowest and highest number of operations of any lane'),
  laneOpsMax: number.optional().describe('lowest and highest number of operations of any lane'),
  lagMs: number.optional().describe('longest delay of an operation after its intended start'),
  timedOut: number.optional().describe('operations that took longer than `op_timeout`; they are among the errors'),
  hungMs: number
    .optional()
    .describe(
      "how long all lanes were stuck simultaneously; present only if they overran the stage's planned end by 1 s or more",
    ),
  stalledMs: number.optional().describe('time for which the agent was suspended or got no CPU'),
  firstDone: done
    .optional()
    .describe("the agent's totals when its first lane finished, and when its last lane finished"),
  lastDone: done
    .optional()
    .describe("the agent's totals when its first lane finished, and when its last lane finished"),
}

export const agentSchema = z.object({
  name: text,
  status: z.enum(['ok', 'failed']).describe('`ok` or `failed`'),
  reason: text.describe('why the agent failed'),
  code: text.optional().describe("the [error code](troubleshooting.md) of the agent's failure"),
  cause: text.optional().describe('the code of the underlying error, such as `ENOSPC`'),
  reply: z
    .object({ status: number, code: text })
    .optional()
    .describe('the HTTP `status` and the `code` with which object storage answered, if that made the agent fail'),
  late: z.boolean().describe('true if the agent finished after the barrier was released'),
  partial: z
    .boolean()
    .default(false)
    .describe('true if the agent was stopped or lost before the end, and no new process continued its work'),
  startedAt: number.describe("Unix time in ms by the agent's clock"),
  endedAt: number.describe("Unix time in ms by the agent's clock"),
  offsetMs: number.default(0).describe("add this to the agent's times to get the leader's clock"),
  offsetErrorMs: number
    .optional()
    .describe('the most by which `offsetMs` can be wrong: half a round trip to the leader, plus drift'),
  isOffsetUnknown: z
    .boolean()
    .optional()
    .describe("true if the agent's clock wasn't compared with the leader's, so `offsetMs` is a guess"),
  seconds: number.describe(
    "the agent's measured time, without warm-up, waiting and downtime. Its rates are based on this time",
  ),
  parts: z
    .array(z.object({ name: text, afterMs: number, ms: number }))
    .optional()
    .describe('for each fio section, when its measurement began (relative to `startedAt`) and how long it lasted'),
  waitedMs: number
    .nullable()
    .default(null)
    .describe(
      "time from the end of the agent's work to the release: getting ready, any planned delay, and its barrier wait; null without a release",
    ),
  ops: z.array(figuresSchema),
  warnings: z.array(text).describe('problems that make the results doubtful'),
  errors: z.array(z.object({ message: text, count: number })).describe('an example of each kind of error'),
  lateByMs: number
    .optional()
    .describe(
      "if the agent rejoined during the iteration, the time from the iteration's start to the agent's latest return",
    ),
  processes: z
    .array(
      z.object({
        fromMs: number,
        untilMs: number,
        isFinal: z.boolean(),
        roundedShare: number.optional(),
        mayHaveReadHoles: z.boolean().optional(),
      }),
    )
    .optional()
    .describe(
      'the periods in which a lost, stopped or restarted agent was working, relative to `startedAt`. Each restart adds an item\n  - `isFinal`: false if the period only has [partial results](../guide/lost-agents.md#the-work-of-a-lost-process)',
    ),
  kept: z
    .array(number)
    .optional()
    .describe('how many existing objects a prepare stage reused, for each set that it prepares'),
  retries: number.optional().describe('attempts that failed and were retried, including the warm-up'),
  exitCode: number.nullable().describe('exit code of a custom command'),
  cpu: z
    .object({ host: number.nullable(), process: number.nullable() })
    .describe('CPU use of the host and of the agent, 0 to 1 of all cores'),
  room: roomSchema
    .optional()
    .describe('the measurements behind the check [client_had_room](../guide/results.md#client_had_room)'),
  reach: cacheEvidenceSchema
    .optional()
    .describe('the measurements behind the check [reached_storage](../guide/results.md#reached_storage)'),
  touches: z
    .array(touchSchema)
    .optional()
    .describe(
      'which files the agent used, and how often. Acceptance records use this to detect [reads from a cache](../guide/acceptance.md#reads-from-a-cache)',
    ),
  network: networkSchema
    .optional()
    .describe(
      'the [network interface](../guide/limit.md#links) that led to the storage; for several, their total, and each one in `links`',
    ),
  nfs: nfsSchema
    .optional()
    .describe('the number of NFS requests and retransmissions, and their total queue and round-trip times'),
  tls: tlsSchema
    .optional()
    .describe(
      "the [TLS](../guide/object-storage.md#tls-and-certificates) versions and ciphers of the agent's connections",
    ),
  hadHugePages: z
    .boolean()
    .optional()
    .describe(
      'whether the buffers were in huge pages; present only for [direct I/O](../guide/files.md#direct-io) with large blocks on a local disk',
    ),
  endpoints: z.array(endpoint).optional().describe("the agent's own figures for each endpoint"),
  hasEndpointsAlike: z.boolean().optional().describe('true if all endpoints got the same mix of operations'),
  addresses: z
    .array(endpoint.extend({ address: text.optional(), request: text.optional() }))
    .optional()
    .describe(
      'request statistics for each IP address, if a server name resolves to several. They include warm-up and retries',
    ),
  limits: z.array(text).default([]).describe('messages about bottlenecks other than the storage'),
  ...measured,
})

/** Operations of one kind that failed, all agents together. */
const failures = z.object({
  op: z.string().max(20),
  failed: number,
  /** Operations that succeeded or failed. */
  of: number,
  /** Agents on which some failed. */
  agents: names,
  /** The most frequent first. */
  reasons: names,
  /** The most frequent first. */
  classes: z.array(z.enum(ERROR_CLASSES)),
  /** Some of them read wrong data. */
  hasWrongData: z.boolean().optional(),
  /** Some of them found no space, or a quota that is used up. */
  isFull: z.boolean().optional(),
})

/** The fields before those of the kinds. */
export const firstFields = {
  sequence: number.describe('position in the plan, from 1'),
  name: text.describe("name of the stage, plus the iteration's number or step value"),
  type: text.default(''),
  policy: z.enum(['all_or_nothing', 'majority', 'best_effort']),
  outcome: z
    .enum(['complete', 'degraded', 'failed', 'aborted'])
    .describe('`complete`, `failed`, `aborted`, or `degraded` if operations failed or work is missing'),
  skipped: text
    .default('')
    .describe('why this step of a load curve, or this round of `until_steady`, was skipped; empty if it ran'),
  ioRate: number
    .optional()
    .describe(
      "the rate per agent that `io_rate: auto` chose for this step, in ops/s or in the unit of the plan's `io_rate`",
    ),
  unilateral: z.boolean().describe('true if this peer passed the barrier alone, without a quorum'),
  leader: text.describe('name of the coordinating agent that released the barrier after this iteration'),
  term: number.describe('sequence number of the election that chose `leader`'),
  members: names.describe('agents that took part'),
  counted: names.describe('agents whose whole work is in the results'),
  partial: names
    .default([])
    .describe(
      'agents that were stopped, lost or restarted during the iteration; the work that they did is in the results',
    ),
  missing: names.describe('agents that took part, but whose work is not in the results'),
  absent: names.default([]).describe('agents that were lost or excluded in an earlier stage'),
  killed: names.optional().describe('agents killed by `--kill` at the end of this iteration'),
  delayed: z
    .array(z.object({ agent: text, kind: z.enum(DELAY_KINDS), ms: number }))
    .optional()
    .describe(
      'each `agent` that `--slow`, `--freeze` or `--cut` delayed at the end of this iteration, with the `kind` of the fault and its length in `ms`',
    ),
  excluded: z
    .array(
      z.object({
        name: text,
        reason: text,
        isBackInTime: z.boolean().optional(),
        hasEnded: z.boolean().optional(),
        silentMs: number.optional(),
        isRefusing: z.boolean().optional(),
      }),
    )
    .describe(
      'agents excluded at the end of this iteration, with the reason `dead`, `failed`, `straggler` or `left`. For a restarted agent, `isBackInTime` says whether it returned within `rejoin`. A `dead` agent has `hasEnded` if its process ended, or `silentMs` if it only gave no answer for that long, with `isRefusing` if its host refused connections',
    ),
  madeUp: names.optional().describe('excluded agents whose prepare or cleanup work the other agents finished'),
  returned: names.optional().describe('lost agents that rejoined during the iteration'),
  seconds: number.describe(
    'measured time of the slowest agent, including any downtime before it rejoined. All total rates are based on this time',
  ),
  waitedMs: number.describe(
    'the barrier wait: from when the first agent was ready until the release; not included in other results',
  ),
  waitedFor: text.optional().describe('the agent that came last to the barrier, if the others waited for it'),
  startSpreadMs: number
    .nullable()
    .default(null)
    .describe("time between the first and the last agent's start; null for one agent"),
  startSpreadErrorMs: number
    .nullable()
    .optional()
    .describe(
      "the [uncertainty](../guide/results.md#agents-in-step) of `startSpreadMs`, because clock offsets aren't exact; null if an agent's clock wasn't compared",
    ),
  outages: z
    .array(z.object({ agent: text, from: number, until: number }))
    .default([])
    .describe(
      "periods in which an agent couldn't reach the other agents. Times are Unix time in ms on the leader's clock",
    ),
  silences: z
    .array(z.object({ agent: text, from: number, until: number }))
    .optional()
    .describe(
      "periods of over 5 s in which an agent didn't answer the leader, on the same clock; missing if there were none",
    ),
  ops: z.array(figuresSchema).describe('results by operation, all agents together'),
  allWorking: z
    .object({ seconds: number, opsPerSecond: number, mibPerSecond: number })
    .optional()
    .describe(
      'the duration and total rate while all agents were working; only present if they finished at different times',
    ),
  fromDevice: number
    .nullable()
    .default(null)
    .describe('fraction of the data read that came from the storage; null if unknown'),
  toDevice: number
    .nullable()
    .default(null)
    .describe('fraction of the data written that had reached the storage when the stage ended; null if unknown'),
  toDeviceMax: number
    .optional()
    .describe(
      'if Paceline writes its result files to the tested device, `toDevice` may be null. `toDeviceMax` then gives an upper bound for that fraction',
    ),
  fromServer: z
    .record(z.string().max(20), number)
    .optional()
    .describe('fraction of the `stat`, `list` and `setattr` operations that reached the server; only on NFS and SMB'),
  endpoints: z
    .array(endpoint)
    .default([])
    .describe(
      'operations and latencies (µs) for each endpoint, if there are several. These latencies exclude the wait for a lane',
    ),
  firstByte: z
    .array(z.object({ op: z.string().max(20), ...times.shape }))
    .default([])
    .describe('time to first byte of gets and puts on object storage, µs'),
  hasExpired: z
    .literal(true)
    .optional()
    .describe('true if there were failures, and expired credentials explain them all'),
  wasRejected: z
    .literal(true)
    .optional()
    .describe(
      "true if there were failures, and in all of them the storage rejected the credentials, but didn't say that they had expired",
    ),
  failures: z
    .array(failures)
    .default([])
    .describe(
      'operations that failed, with their `reasons` and `classes`, the most frequent first. A class is `busy`, `denied`, `missing`, `unreachable`, `no_answer`, `wrong_data` or `other`',
    ),
  jobs: z
    .array(z.object({ name: text, seconds: number, ops: z.array(figuresSchema) }))
    .default([])
    .describe('results by named workload entry, or by section of a fio job'),
  loads: z
    .array(
      z.object({
        name: text,
        seconds: number,
        entries: names,
        ops: z.array(figuresSchema),
        metrics: z.array(readingSchema),
        isNeighbour: z.boolean().optional(),
      }),
    )
    .optional()
    .describe(
      'results by load, if the stage has [several](../guide/results.md#several-loads). `entries` are the names of its workload entries. A load with `isNeighbour` is in `ops`, but not in the `metrics` of the stage',
    ),
  steady: z
    .object({ rounds: number, window: number, isSteady: z.boolean() })
    .nullable()
    .default(null)
    .describe(
      'in the last round of `until_steady`, how many rounds ran, how many of the latest were examined (`window`), and whether the rate was steady',
    ),
  repeated: z
    .object({
      runs: number,
      ops: z.array(z.object({ op: z.string().max(20), opsPerSecond: spread, p99Us: spread })),
    })
    .nullable()
    .default(null)
    .describe(
      "median and range of the rate and p99 over all repeats, or over the final rounds (`window`) of `until_steady`. Only a stage's last iteration has this field",
    ),
  expectations: z
    .array(expectationResultSchema)
    .optional()
    .describe('only in folders up to format 12; read `answers[].expectations`'),
  verified: z.object({ reads: number, bytes: number }).optional().describe('the reads and bytes that `verify` checked'),
  ...pauseFields,
  ...commandFields,
}

/** The fields after those of the kinds. */
export const lastFields = {
  agents: z.array(agentSchema),
  metrics: z.array(readingSchema).default([]),
  causes: z
    .array(iterationCauseSchema)
    .default([])
    .describe('everything that Paceline [noticed](causes.md) in this iteration'),
  diagnostics: z
    .array(diagnosticSchema)
    .default([])
    .describe('the `causes` with their messages, limited to five pauses and five outages'),
  notes: z.array(text).optional().describe('only in folders up to format 12; read `diagnostics`'),
  ...timelineFields,
}

export type CommonStage = z.infer<z.ZodObject<typeof firstFields & typeof lastFields>>
export type Figures = z.infer<typeof figuresSchema>
export type OpFailures = z.infer<typeof failures>

/** Agents that were lost in an iteration, and each time came back within `rejoin`. */
export function backInTime({ excluded, returned = [] }: CommonStage): string[] {
  return returned.filter((name) => {
    const losses = excluded.filter((one) => one.name === name)
    return losses.length > 0 && losses.every(({ isBackInTime }) => isBackInTime === true)
  })
}

/**
 * Tells whether the agents have passed the barrier after an iteration. False if the run was aborted in it, or ended without a decision
 * about it.
 */
export function isReleased({ outcome, causes }: CommonStage): boolean {
  return outcome !== 'aborted' && !causes.some(({ code }) => code === 'NOT_RELEASED')
}

/**
 * Tells whether the results lack the beginning of an iteration, because no process that began it has reported. Only for result folders of
 * format 5.
 */
export function lacksBeginning({ excluded, counted }: CommonStage): boolean {
  return counted.length === 0 && excluded.some(({ isBackInTime }) => isBackInTime !== undefined)
}
