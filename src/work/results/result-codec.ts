/** Stage results as compact text to send between peers: JSON, deflated, base64. Received results are checked. */

import { deflateSync, inflateSync } from 'node:zlib'
import { z } from 'zod'
import { IoError, messageOf } from '../../shared/io-errors.ts'
import { RESULT_JSON_BYTES_MAX, RESULT_TEXT_CHARS_MAX } from '../limits.ts'
import { BUCKET_LABELS } from '../objects/sizes.ts'
import { ACTIONS_MAX, actionSchema } from '../timed-command.ts'
import type { StageResult } from '../types.ts'
import { diagnosticsToSend, receivedDiagnostics } from './diagnostics-codec.ts'
import { failingSchema, throttlingSchema } from './failing.ts'
import { readPercentiles } from './histogram.ts'
import { resultSchema } from './result-schema.ts'
import { columnsOf, samplesInColumns } from './sample-cells.ts'
import { outageSchema, PAUSES_MAX, pauseSchema, stallSchema } from './spans.ts'

const stageResult = resultSchema.omit({ warnings: true, limits: true }).extend({
  pauses: z.array(pauseSchema).max(PAUSES_MAX).exactOptional(),
  partialOutages: z.array(outageSchema).max(PAUSES_MAX).exactOptional(),
  stalls: z.array(stallSchema).max(PAUSES_MAX).exactOptional(),
  failing: failingSchema.exactOptional(),
  throttling: throttlingSchema.exactOptional(),
  spansLeftOut: z.number().min(0).exactOptional(),
  /** From format 10 on, these have the samples, and `perf` is empty. */
  perfColumns: z.array(z.string()).max(100).exactOptional(),
  actions: z.array(actionSchema).max(ACTIONS_MAX).exactOptional(),
})

/** The result as text for `decodeResult`. Diagnostics are shortened to what `decodeResult` accepts. */
export function encodeResult(result: StageResult): string {
  const samples = result.perf.length > 0 && { perf: [], perfColumns: columnsOf(result.perf) }
  const sent = { ...result, ...samples, diagnostics: diagnosticsToSend(result), warnings: undefined, limits: undefined }
  return deflateSync(JSON.stringify(sent)).toString('base64')
}

/**
 * Decodes the text of `encodeResult`, and checks the result with its histograms. Throws IoError BAD_RESULT for text that is too long,
 * damaged, or not a result.
 */
export function decodeResult(payload: string): StageResult {
  return checked(() => check(uncheckedResult(payload)))
}

/** Returns the JSON document in the text of `encodeResult`, also with the fields that `decodeResult` drops. Throws if it is damaged. */
export function uncheckedResult(payload: string): unknown {
  return JSON.parse(inflateSync(packed(payload), INFLATE).toString('utf8'))
}

/**
 * Decodes a result like `decodeResult`, but lets `readJson` inflate and parse it. Results of long stages are large, so a node does that
 * in slices.
 */
export async function decodeResultWith(
  payload: string,
  readJson: (deflated: Buffer, bytesMax: number) => Promise<unknown>,
): Promise<StageResult> {
  try {
    return check(await readJson(packed(payload), RESULT_JSON_BYTES_MAX))
  } catch (error) {
    throw unreadable(error)
  }
}

/**
 * Checks an encoded result, and throws what `decodeResult` would throw. It leaves the samples to the checksum of the compressed text,
 * because they take most of the time.
 */
export function checkResult(payload: string): void {
  checked(() => {
    // Results shrink to about a fifth. In one chunk, they needn't be copied together.
    const raw = inflateSync(packed(payload), { ...INFLATE, chunkSize: 1024 + 5 * payload.length })
    check({ ...JSON.parse(raw.toString('utf8')), perfColumns: [] })
  })
}

const INFLATE = { maxOutputLength: RESULT_JSON_BYTES_MAX }

function packed(payload: string): Buffer {
  if (payload.length <= RESULT_TEXT_CHARS_MAX) return Buffer.from(payload, 'base64')
  const length = `it has ${payload.length} characters, the limit is ${RESULT_TEXT_CHARS_MAX}`
  throw new IoError('BAD_RESULT', `Cannot read a result: ${length}`)
}

function check(document: unknown): StageResult {
  const { diagnostics = [], perfColumns, ...result } = stageResult.parse(document)
  const { stats, firstByte = [], endpoints = [], addresses = [] } = result
  if (stats.some(({ bucket, bucketIndex }) => bucket !== BUCKET_LABELS[bucketIndex]))
    throw new Error('bucket and bucketIndex disagree')
  for (const { histogram } of [
    ...stats,
    ...firstByte,
    ...[...endpoints, ...addresses].flatMap((one) => one.times ?? []),
  ])
    readPercentiles(histogram)
  // Samples of earlier formats take the same way, which drops unknown keys, as the schema does elsewhere.
  const columns = perfColumns ?? (result.perf.length > 0 ? columnsOf(result.perf) : [])
  const perf = samplesInColumns(columns)
  return { ...result, perf, ...receivedDiagnostics(diagnostics) }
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
