/** The finished iterations of a resumed plan, and the text in which they travel to its agents. Pure. */

import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib'
import { z } from 'zod'
import { KIND_FILES, summarySchema } from '../../criteria/mod.ts'
import { sum } from '../../shared/numbers.ts'
import { postSchema } from '../../work/kinds/topics.ts'
import { causeOf, withCauses } from '../../work/results/causes.ts'
import { mountSchema } from '../../work/results/evidence.ts'
import { decodeResult, encodeResult } from '../../work/results/result-codec.ts'
import { decisionLineSchema } from '../reports/plan-record.ts'

/** Agents unpack the past on their main thread, and keep it in memory. */
const PAYLOAD_CHARS_MAX = 64 * 1024 * 1024
const UNPACKED_BYTES_MAX = 3 * PAYLOAD_CHARS_MAX
/** Reports repeat each other, so a large window gains more than a high quality. */
const BROTLI = { params: { [constants.BROTLI_PARAM_QUALITY]: 5, [constants.BROTLI_PARAM_LGWIN]: 24 } }

const reportSchema = z.object({
  peer: z.string(),
  name: z.string(),
  sequence: z.number().int().min(1),
  status: z.enum(['ok', 'failed']),
  payload: z.string(),
  serial: z.number().optional(),
})

const pastSchema = z.object({
  /** From sequence 1 on. `ready` has names. */
  releases: z.array(z.object({ line: decisionLineSchema, ready: z.array(z.string()), reports: z.array(reportSchema) })),
  /** States of the channel that no report contains, such as what a cleanup may remove after an audit. */
  states: z.array(postSchema),
  /** Where the targets on object storage were. */
  servers: summarySchema.shape.storage,
  /** Where each agent's folders were, when it last said so. */
  mounts: z.array(z.object({ agent: z.string(), host: z.string(), all: z.array(mountSchema).readonly() })),
  /** See `Removals`. */
  removals: z.object({
    seen: z.enum(['some', 'none', 'unknown']),
    taken: z.array(z.object({ agent: z.string(), counts: z.array(z.number()).readonly() })).nullable(),
  }),
})

export type Past = z.infer<typeof pastSchema>

/**
 * Compresses the finished iterations of a run into base64 text for the agents that resume it. Null if the text would be longer than
 * `charsMax`, or if the reports are too large for an agent to unpack.
 */
export function packPast(past: Past, charsMax: number): string | null {
  const reports = past.releases.flatMap((release) => release.reports)
  if (sum(reports, ({ payload }) => payload.length) > PAYLOAD_CHARS_MAX) return null

  const text = brotliCompressSync(JSON.stringify(past), BROTLI).toString('base64')
  return text.length > charsMax ? null : text
}

/** Decodes the text of `packPast`. Throws if the text is damaged. */
export function unpackPast(text: string): Past {
  const bytes = brotliDecompressSync(Buffer.from(text, 'base64'), { maxOutputLength: UNPACKED_BYTES_MAX })
  return pastSchema.parse(JSON.parse(bytes.toString()))
}

/**
 * Returns a smaller copy of a run's past, whose final reports lack their statistics, samples and output. It keeps what the agents need to
 * go on. A cause in each such report says that its figures are missing.
 */
export function withoutFigures(past: Past): Past {
  const releases = past.releases.map((release) => ({
    ...release,
    // The rules of a curve read the figures of an edition itself.
    reports: release.reports.map((one) => (one.serial === undefined ? { ...one, payload: bare(one.payload) } : one)),
  }))
  return { ...past, releases }
}

function bare(payload: string): string {
  const envelope: { result: string } = JSON.parse(payload)
  const whole = decodeResult(envelope.result)
  if (whole.stats.length === 0) return payload

  const figures = { stats: [], perf: [], output: '', endpoints: [], addresses: [], firstByte: [] }
  const result = withCauses({ ...whole, ...figures }, [causeOf('FIGURES_NOT_SENT', {})])
  for (const { field } of KIND_FILES) delete result[field]
  return JSON.stringify({ ...envelope, result: encodeResult(result) })
}
