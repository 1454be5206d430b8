/** Stage results as compact text to send between peers: JSON, deflated, base64. Received results are checked. */

import { setImmediate } from 'node:timers/promises'
import { deflateSync, inflate, inflateSync } from 'node:zlib'
import { z } from 'zod'
import { describeDiagnostic, knownValues } from './diagnostics.ts'
import { IoError, messageOf } from './errors.ts'
import { ACTIONS_MAX, actionSchema, auditedSchema, ledgerSchema } from './failover.ts'
import { readPercentiles } from './histogram.ts'
import { OUTPUT_BYTES_MAX, PERF_SAMPLES_MAX, RESULT_JSON_BYTES_MAX, RESULT_TEXT_CHARS_MAX } from './limits.ts'
import { PAUSES_MAX, pauseSchema } from './pauses.ts'
import { isPerfSample } from './perf-check.ts'
import { BUCKET_LABELS } from './sizes.ts'
import { OP_ORDER } from './stats.ts'
import type { PerfSample, StageResult } from './types.ts'

/** Maximum number of warnings and limits in one result, and the length of each. */
const WARNINGS_MAX = 64
const LIMITS_MAX = 16
const NOTE_CHARS_MAX = 1000

/** Devices of one stage. */
const DEVICES_MAX = 256

/** Operations times size buckets, or times sections of a fio job. */
const STATS_MAX = 4000

const amount = z.number().min(0).max(Number.MAX_SAFE_INTEGER)
const count = amount.int()
const text = (max: number): z.ZodString => z.string().max(max)
const part = z.number().min(0).max(1)
const share = part.nullable()

const times = { totalNs: z.number().min(0), histogram: text(1_000_000) }

const opStats = z
  .object({
    op: z.enum(OP_ORDER),
    job: text(1000).exactOptional(),
    bucket: text(32),
    bucketIndex: z
      .number()
      .int()
      .min(0)
      .max(BUCKET_LABELS.length - 1),
    count,
    bytes: count,
    errors: count,
    totalNs: z.number().min(0),
    histogram: text(1_000_000),
    minNs: amount.exactOptional(),
    maxNs: amount.exactOptional(),
    seconds: amount.exactOptional(),
  })
  .refine((stats) => stats.bucket === BUCKET_LABELS[stats.bucketIndex], 'bucket and bucketIndex disagree')

const measuring = z.object({
  latencyFrom: z.enum(['start', 'intended_start']),
  clockReadNs: amount,
  lanes: count,
  /** Results of format 1 have neither this nor `turnShare`. */
  threads: z.enum(['own', 'shared']).exactOptional(),
  busyShare: z.number().min(0).max(1),
  turnShare: z.number().min(0).max(1).exactOptional(),
  laneOpsMin: count,
  laneOpsMax: count,
  lagMs: amount,
  timedOut: count,
  stalledMs: amount,
  firstDone: z.object({ ops: count, bytes: count }),
})

const stageResult = z.object({
  status: z.enum(['ok', 'failed']),
  reason: text(4000),
  code: text(64),
  cause: text(64).exactOptional(),
  startedAt: amount,
  endedAt: amount,
  seconds: amount,
  stats: z.array(opStats).max(STATS_MAX),
  endpoints: z
    .array(
      z.object({ uri: text(5000), ops: count, bytes: count, errors: count, times: z.object(times).exactOptional() }),
    )
    .max(256)
    .exactOptional(),
  firstByte: z
    .array(z.object({ op: z.enum(['get', 'put']), ...times }))
    .max(2)
    .exactOptional(),
  traffic: z
    .object({
      devices: z.array(z.object({ id: text(5000), read: count, written: count })).max(DEVICES_MAX),
      ownRead: count.nullable(),
    })
    .exactOptional(),
  verified: z.object({ reads: count, bytes: count }).exactOptional(),
  warmup: z.object({ ops: count, bytes: count, errors: count }),
  perf: z.array(z.custom<PerfSample>(isPerfSample, 'is not a sample')).max(PERF_SAMPLES_MAX),
  objects: z.object({ created: count, existed: count, deleted: count, missing: count }),
  repeated: count,
  firstLaneDoneSeconds: amount,
  lastLaneDoneSeconds: amount,
  measuring,
  cpu: z.object({ host: share, process: share }),
  errorSamples: z.array(z.object({ message: text(1000), count })).max(64),
  /** Results of format 1 don't have it. */
  failures: z
    .array(z.object({ op: text(32), reason: text(1000), code: text(64).exactOptional(), count }))
    .max(64)
    .default([]),
  diagnostics: z
    .array(
      z.object({
        code: text(64),
        values: z
          .record(text(64), z.unknown())
          .transform(knownValues)
          .pipe(z.record(z.string(), z.union([text(NOTE_CHARS_MAX), z.number()]))),
      }),
    )
    .max(WARNINGS_MAX + LIMITS_MAX)
    .exactOptional(),
  metrics: z.record(text(64), z.number()).exactOptional(),
  warnings: z.array(text(NOTE_CHARS_MAX)).max(WARNINGS_MAX),
  limits: z.array(text(NOTE_CHARS_MAX)).max(LIMITS_MAX),
  storage: z
    .array(
      z.object({
        uri: text(5000),
        fileSystem: text(100),
        device: text(5000),
        mountPoint: text(5000),
        created: z.boolean(),
      }),
    )
    .max(64)
    .default([]),
  output: text(OUTPUT_BYTES_MAX),
  exitCode: z.number().int().nullable(),
  checkpoint: z
    .object({
      op: z.enum(['put', 'get']),
      ranks: count,
      slowest: z.object({ rank: count, seconds: amount }).nullable(),
    })
    .exactOptional(),
  accelerators: z.object({ count, busy: share, needed: part }).exactOptional(),
  kvCache: z.object({ requests: count, blocks: count, memoryHits: count, histogram: text(1_000_000) }).exactOptional(),
  pauses: z.array(pauseSchema).max(PAUSES_MAX).exactOptional(),
  actions: z.array(actionSchema).max(ACTIONS_MAX).exactOptional(),
  ledgers: z.array(ledgerSchema).exactOptional(),
  audit: z.array(auditedSchema).exactOptional(),
  fioJson: text(RESULT_JSON_BYTES_MAX).exactOptional(),
})

/** The result as text for `decodeResult`. Warnings are shortened to what `decodeResult` accepts. */
export function encodeResult(result: StageResult): string {
  const warnings = fitted(result.warnings, WARNINGS_MAX)
  const limits = fitted(result.limits, LIMITS_MAX)
  // A diagnostic whose sentence was shortened or left out would pass the limits too. Its sentence stands for it.
  const kept = new Set([...warnings, ...limits])
  const diagnostics = result.diagnostics?.filter((one) => kept.has(describeDiagnostic(one)))
  return deflateSync(JSON.stringify({ ...result, diagnostics, warnings, limits })).toString('base64')
}

/** If there are too many notes, the last one says how many are missing. */
function fitted(notes: readonly string[], max: number): string[] {
  const kept = notes.length <= max ? notes : notes.slice(0, max - 1)
  const texts = kept.map((note) => (note.length <= NOTE_CHARS_MAX ? note : `${note.slice(0, NOTE_CHARS_MAX - 1)}…`))
  return kept.length === notes.length ? texts : [...texts, `and ${notes.length - kept.length} more`]
}

/** Throws IoError BAD_RESULT for text that is too long, damaged, or not a result. Histograms are checked too. */
export function decodeResult(payload: string): StageResult {
  return checked(() => check(JSON.parse(inflateSync(packed(payload), INFLATE).toString('utf8'))))
}

/** The same in several turns, of which the first is on another thread: results of long stages are large. */
export async function readResult(payload: string): Promise<StageResult> {
  const raw = await new Promise<Buffer>((resolve, reject) => {
    inflate(
      checked(() => packed(payload)),
      INFLATE,
      (error, bytes) => (error === null ? resolve(bytes) : reject(unreadable(error))),
    )
  })
  const document: unknown = checked(() => JSON.parse(raw.toString('utf8')))
  await setImmediate()
  return checked(() => check(document))
}

const INFLATE = { maxOutputLength: RESULT_JSON_BYTES_MAX }

function packed(payload: string): Buffer {
  if (payload.length <= RESULT_TEXT_CHARS_MAX) return Buffer.from(payload, 'base64')
  const length = `it has ${payload.length} characters, the limit is ${RESULT_TEXT_CHARS_MAX}`
  throw new IoError('BAD_RESULT', `Cannot read a result: ${length}`)
}

function check(document: unknown): StageResult {
  const result = stageResult.parse(document)
  const { stats, firstByte = [], endpoints = [] } = result
  for (const { histogram } of [...stats, ...firstByte, ...endpoints.flatMap((one) => one.times ?? [])])
    readPercentiles(histogram)
  if (result.kvCache !== undefined) readPercentiles(result.kvCache.histogram)
  return result
}

function checked<T>(read: () => T): T {
  try {
    return read()
  } catch (error) {
    throw unreadable(error)
  }
}

function unreadable(error: unknown): IoError {
  if (error instanceof IoError) return error
  return new IoError('BAD_RESULT', `Cannot read a result: ${messageOf(error)}`, { cause: error })
}
