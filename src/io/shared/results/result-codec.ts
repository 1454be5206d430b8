/** Stage results as compact text to send between peers: JSON, deflated, base64. Received results are checked. */

import { setImmediate } from 'node:timers/promises'
import { deflateSync, inflate, inflateSync } from 'node:zlib'
import { z } from 'zod'
import { IoError, messageOf } from '../errors.ts'
import { auditedSchema, ledgerSchema } from '../integrity.ts'
import { RESULT_JSON_BYTES_MAX, RESULT_TEXT_CHARS_MAX } from '../limits.ts'
import { BUCKET_LABELS } from '../objects/sizes.ts'
import { ACTIONS_MAX, actionSchema } from '../timed-command.ts'
import type { StageResult } from '../types.ts'
import { describeDiagnostic } from './diagnostics.ts'
import { readPercentiles } from './histogram.ts'
import { PAUSES_MAX, pauseSchema } from './pauses.ts'
import { LIMITS_MAX, NOTE_CHARS_MAX, resultSchema, WARNINGS_MAX } from './result-schema.ts'

const stageResult = resultSchema.extend({
  pauses: z.array(pauseSchema).max(PAUSES_MAX).exactOptional(),
  actions: z.array(actionSchema).max(ACTIONS_MAX).exactOptional(),
  ledgers: z.array(ledgerSchema).exactOptional(),
  audit: z.array(auditedSchema).exactOptional(),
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
  if (stats.some(({ bucket, bucketIndex }) => bucket !== BUCKET_LABELS[bucketIndex]))
    throw new Error('bucket and bucketIndex disagree')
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
