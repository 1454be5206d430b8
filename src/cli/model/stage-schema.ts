/** The fields that an entry of `stages` in summary.json has for every kind of stage. */

import { z } from 'zod'
import {
  classOfOldText,
  ERROR_CLASSES,
  networkSchema,
  nfsSchema,
  reachSchema,
  roomSchema,
  tlsSchema,
  touchSchema,
} from '../../io/mod.ts'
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
      'the `op` of a workload entry; fio has `read`, `write`, `trim`, `sync`, or what an engine without data does',
    ),
  count: number.describe('operations that succeeded'),
  bytes: number.describe('bytes transferred by them'),
  errors: number.describe('failed operations; not in rates, and only in latencies if they had no answer'),
  unanswered: number
    .optional()
    .describe(
      'operations that timed out or still waited at the end, also those that were due and never sent, or in the last edition of a lost process',
    ),
  opsPerSecond: number.describe('`count` / `seconds` of the stage'),
  mibPerSecond: number.describe('MiB/s: `bytes` / 1,048,576 / `seconds`'),
  names: number
    .optional()
    .describe('only of `list` and `versions`: the names that they have found; unknown up to format 6'),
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
  ...times.partial().shape,
})

const spread = z.object({ median: number, lowest: number, highest: number })

const warmup = z.object({ ops: number, bytes: number, errors: number })
const done = z.object({ seconds: number, ops: number, bytes: number })

/** How results were measured. Folders of format 1 may not have these. */
const measured = {
  warmup: warmup.optional().describe('operations during the warm-up; of the results, only perf_log.tsv includes them'),
  latencyFrom: z
    .enum(['start', 'intended_start'])
    .optional()
    .describe('`start`, or `intended_start` with a fixed rate'),
  clockReadNs: number.optional().describe('time to read the clock, ns; part of each latency'),
  lanes: number.optional(),
  jobs: number.optional().describe('jobs that shared the lanes; missing in a stage without jobs'),
  threads: z.enum(['own', 'shared']).optional().describe('whether lanes had their `own` threads or `shared` ones'),
  requestThreads: number.optional().describe('threads that sent the requests; only on object storage'),
  busyShare: number.optional().describe('share of the time that lanes spent in operations'),
  turnShare: number
    .optional()
    .describe('share of the time that lanes waited for their next operation; not part of any latency'),
  laneOpsMin: number.optional().describe('fewest and most operations of a lane'),
  laneOpsMax: number.optional().describe('fewest and most operations of a lane'),
  lagMs: number.optional().describe('longest delay of an operation after its intended start'),
  timedOut: number.optional().describe('operations that took longer than `op_timeout`; they are among the errors'),
  hungMs: number.optional().describe('if every lane still waited long after the end: the shortest of these waits'),
  stalledMs: number.optional().describe('time for which the agent was suspended or got no CPU'),
  firstDone: done.optional().describe('what all lanes had done when the first and the last one ended'),
  lastDone: done.optional().describe('what all lanes had done when the first and the last one ended'),
}

export const agentSchema = z.object({
  name: text,
  status: z.enum(['ok', 'failed']).describe('`ok` or `failed`'),
  reason: text.describe('why it failed'),
  code: text.optional().describe('the [code](troubleshooting.md) of that reason'),
  cause: text.optional().describe('the code of the error behind it, such as `ENOSPC`'),
  late: z.boolean().describe('it finished after the barrier was released'),
  partial: z.boolean().default(false).describe('it was stopped or lost before the end, and no successor continued'),
  startedAt: number.describe("Unix time in ms by the agent's clock"),
  endedAt: number.describe("Unix time in ms by the agent's clock"),
  offsetMs: number.default(0).describe("add this to get the leader's clock"),
  isOffsetUnknown: z
    .boolean()
    .optional()
    .describe("its clock wasn't compared with the leader's, so `offsetMs` is only assumed"),
  seconds: number.describe('measured time, without warm-up, waiting and absences; its own rates are based on it'),
  parts: z
    .array(z.object({ name: text, afterMs: number, ms: number }))
    .optional()
    .describe('for each section of a fio job: when its measured time began after `startedAt`, and how long it was'),
  waitedMs: number
    .nullable()
    .default(null)
    .describe('from the end of its work to the start of the next stage; null if there was none'),
  ops: z.array(figuresSchema),
  warnings: z.array(text).describe('problems that make the results doubtful'),
  errors: z.array(z.object({ message: text, count: number })).describe('an example of each kind of error'),
  lateByMs: number
    .optional()
    .describe('if it came back during the iteration: its last process began this long after `startedAt`'),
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
      'if it was lost, stopped or restarted: the time of each process whose work this row contains, after `startedAt`. Without `isFinal`, that is its last [edition](policies.md#the-work-of-a-lost-process), whose percentiles may be too high by `roundedShare`. With `mayHaveReadHoles`, it was lost before it could search its files for holes',
    ),
  kept: z.array(number).optional().describe('if a prepare has found objects and kept them: how many of each set'),
  retries: number.optional().describe('attempts that failed and were repeated, with those of the warm-up'),
  exitCode: number.nullable().describe('of a custom command'),
  cpu: z
    .object({ host: number.nullable(), process: number.nullable() })
    .describe('CPU use of the host and of the agent, 0 to 1 of all cores'),
  room: roomSchema.optional().describe('the evidence of [client_had_room](checks.md#client_had_room)'),
  reach: reachSchema.optional().describe('the evidence of [reached_storage](checks.md#reached_storage)'),
  touches: z
    .array(touchSchema)
    .optional()
    .describe(
      'which files it used, and how often: the evidence for [reads from a cache](acceptance.md#reads-from-a-cache)',
    ),
  network: networkSchema.optional().describe('the [interface](slow-hosts.md#links) that led to the storage'),
  nfs: nfsSchema.optional().describe('only on NFS: requests, their total ms in the client and on the way, and repeats'),
  tls: tlsSchema.optional().describe('only with [TLS](object-storage.md#tls): what its connections used'),
  hadHugePages: z.boolean().optional().describe('only for large [direct](plan.md#direct-io) blocks on a local disk'),
  endpoints: z.array(endpoint).optional().describe("its share of the stage's `endpoints`"),
  hasEndpointsAlike: z.boolean().optional().describe('each of them got the same mix of operations'),
  addresses: z
    .array(endpoint.extend({ address: text.optional(), request: text.optional() }))
    .optional()
    .describe(
      'the same by `address` and kind of `request`, if a name has several; with warm-up and retries. `connect` has the turns that a dead address missed',
    ),
  limits: z.array(text).default([]).describe('what limited the speed other than the storage'),
  ...measured,
})

/** Operations of one kind that failed, all agents together. */
const failures = z
  .object({
    op: z.string().max(20),
    failed: number,
    /** Operations that succeeded or failed. */
    of: number,
    /** Agents on which some failed. */
    agents: names,
    /** The most frequent first. */
    reasons: names,
    /** The most frequent first. */
    classes: z.array(z.enum(ERROR_CLASSES)).default([]),
    /** Some of them read wrong data. */
    hasWrongData: z.boolean().optional(),
    /** Some of them found no space, or a quota that is used up. */
    isFull: z.boolean().optional(),
  })
  .overwrite((one) => {
    if (one.classes.length > 0) return one
    return {
      ...one,
      classes: one.reasons.length === 0 ? ['other' as const] : [...new Set(one.reasons.map(classOfOldText))],
    }
  })

/** The fields before those of the kinds. */
export const firstFields = {
  sequence: number.describe('position in the plan, from 1'),
  name: text.describe('name of the stage, with the number or the value of its iteration'),
  type: text.default(''),
  policy: z.enum(['all_or_nothing', 'majority', 'best_effort']),
  outcome: z
    .enum(['complete', 'degraded', 'failed', 'aborted'])
    .describe('`complete`, `failed`, `aborted`, or `degraded` if operations failed or work is missing'),
  skipped: text.default('').describe('why this step of a load curve, or this round, was left out; empty if it ran'),
  ioRate: number
    .optional()
    .describe('with `io_rate: auto`: the rate of this step, per agent, in ops/s or in the unit of the search'),
  unilateral: z.boolean().describe('released by this peer alone, without a quorum'),
  leader: text.describe('leader that released it'),
  term: number.describe('term of that leader'),
  members: names.describe('agents that took part'),
  counted: names.describe('agents whose whole work is in the results'),
  partial: names
    .default([])
    .describe(
      'agents that were stopped, lost or restarted during the iteration; the work that they did is in the results',
    ),
  missing: names.describe('members whose work is not in the results'),
  absent: names.default([]).describe('agents that were lost or excluded in an earlier stage'),
  killed: names.optional().describe('agents that `--kill` ended at its barrier'),
  excluded: z
    .array(z.object({ name: text, reason: text, isBackInTime: z.boolean().optional() }))
    .describe(
      'processes that were replaced (with `isBackInTime`), or excluded at its barrier: `dead`, `failed`, `straggler` or `left`',
    ),
  madeUp: names.optional().describe('excluded agents whose share of a prepare or a cleanup the others have finished'),
  returned: names.optional().describe('lost agents that were admitted again during it'),
  seconds: number.describe('measured time of the slowest agent, with its absences; all total rates are based on it'),
  waitedMs: number.describe('time from the first ready agent to the release; not included in other results'),
  startSpreadMs: number
    .nullable()
    .default(null)
    .describe('time between the first and the last start; null for one agent'),
  outages: z
    .array(z.object({ agent: text, from: number, until: number }))
    .default([])
    .describe(
      "agents that were cut off from the others, and when: Unix time in ms by the leader's clock; up to their report",
    ),
  ops: z.array(figuresSchema).describe('results by operation, all agents together'),
  allWorking: z
    .object({ seconds: number, opsPerSecond: number, mibPerSecond: number })
    .optional()
    .describe('if agents finished at different times: the time in which all worked, and their rate in it'),
  fromDevice: number
    .nullable()
    .default(null)
    .describe('share of the data read that came from the storage; null if unknown'),
  toDevice: number
    .nullable()
    .default(null)
    .describe('share of the data written that had reached the storage when the stage ended; null if unknown'),
  toDeviceMax: number
    .optional()
    .describe('the most that `toDevice` can be, if result folders on the same device leave it unknown'),
  fromServer: z
    .record(z.string().max(20), number)
    .optional()
    .describe('only on NFS and SMB: requests to the server for each `stat`, `list` and `setattr`, 0 to 1'),
  endpoints: z
    .array(endpoint)
    .default([])
    .describe(
      'operations and their latencies (µs) by endpoint, if the plan has several; since format 7 without the wait for a lane',
    ),
  firstByte: z
    .array(z.object({ op: z.string().max(20), ...times.shape }))
    .default([])
    .describe('time to first byte of gets and puts on object storage, µs'),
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
  steady: z
    .object({ rounds: number, window: number, isSteady: z.boolean() })
    .nullable()
    .default(null)
    .describe(
      'with `until_steady`, in the last round: rounds so far, how many were compared, whether their rate was steady',
    ),
  repeated: z
    .object({
      runs: number,
      ops: z.array(z.object({ op: z.string().max(20), opsPerSecond: spread, p99Us: spread })),
    })
    .nullable()
    .default(null)
    .describe(
      'with `repeat` or `until_steady`, in the last run: median and range of all runs, or of the rounds compared',
    ),
  expectations: z
    .array(expectationResultSchema)
    .default([])
    .describe('as in `answers`; in the last run if there are several'),
  verified: z
    .object({ reads: number, bytes: number })
    .optional()
    .describe('with `verify`: the reads whose data was compared'),
  ...pauseFields,
  ...commandFields,
}

/** The fields after those of the kinds. */
export const lastFields = {
  agents: z.array(agentSchema),
  metrics: z.array(readingSchema).default([]),
  causes: z.array(iterationCauseSchema).default([]).describe('all that was noticed in it'),
  diagnostics: z
    .array(diagnosticSchema)
    .default([])
    .describe('its `causes` with sentences, and with at most five pauses and five outages'),
  notes: z.array(text).describe('sentences of the diagnostics about failures, missing work and limits'),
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

/** False if the run was aborted in this iteration, or ended without a decision about it. */
export function isReleased({ outcome, causes }: CommonStage): boolean {
  return outcome !== 'aborted' && !causes.some(({ code }) => code === 'NOT_RELEASED')
}

/** Only for format 5. True if the results lack the beginning of the iteration, because no process that began it has reported. */
export function lacksBeginning({ excluded, counted }: CommonStage): boolean {
  return counted.length === 0 && excluded.some(({ isBackInTime }) => isBackInTime !== undefined)
}
