/** Results that a custom command reports: JSON lines in the file named by PACELINE_RESULTS in its environment. */

import { mkdtempDisposableSync, readFileSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { z } from 'zod'
import { IoError, orElse } from '../../../shared/io-errors.ts'
import { jsonIn } from '../../../shared/json-in.ts'
import { sum } from '../../../shared/numbers.ts'
import { meanBucket } from '../../../work/objects/sizes.ts'
import { MEASURED_OPS, OPERATIONS } from '../../../work/operations.ts'
import { countsOf, encodeHistogram, HISTOGRAM_MAX_NS } from '../../../work/results/histogram.ts'
import { failResult } from '../../../work/results/result.ts'
import { count as anyCount } from '../../../work/results/result-values.ts'
import { mergeStats } from '../../../work/results/stats.ts'
import type { OpStats, StageResult } from '../../../work/types.ts'

const BYTES_MAX = 16 * 1024 * 1024

/** A histogram holds counts up to 2^53. Bytes may be more. */
const count = z.number().int().min(0).max(Number.MAX_SAFE_INTEGER)

const line = z
  .strictObject({
    op: z.enum(MEASURED_OPS.filter((op) => OPERATIONS[op].isReported)),
    count,
    bytes: anyCount.default(0),
    errors: count.default(0),
    /** Number of operations by latency in nanoseconds. */
    latency_ns: z.record(z.string().regex(/^\d{1,15}$/, 'must be whole nanoseconds'), count).default({}),
  })
  .refine(({ count: ops, latency_ns }) => sum(Object.values(latency_ns)) <= ops, 'has more latencies than operations')

/**
 * Calls `run` with the variable PACELINE_RESULTS, which names a temporary file, and returns its result with the statistics that the command
 * has written to that file. An invalid file fails the result. If the temp folder isn't writable, the command runs without the variable.
 */
export async function withReported(run: (env: Record<string, string>) => Promise<StageResult>): Promise<StageResult> {
  using folder = orElse(() => mkdtempDisposableSync(path.join(tmpdir(), 'paceline-results-')), null)
  // Most commands report nothing, so they also run if the temp folder can't be written to.
  if (folder === null) return await run({})
  const file = path.join(folder.path, 'results.jsonl')
  const result = await run({ PACELINE_RESULTS: file })
  try {
    return { ...result, stats: readStats(file) }
  } catch (error) {
    return failResult(result, error)
  }
}

/** Empty if the command wrote nothing. Throws IoError BAD_RESULT, which names the line. */
function readStats(file: string): OpStats[] {
  const size = statSync(file, { throwIfNoEntry: false })?.size ?? 0
  if (size > BYTES_MAX) {
    throw new IoError(
      'BAD_RESULT',
      `The command wrote ${size} bytes to PACELINE_RESULTS; at most ${BYTES_MAX} are read`,
    )
  }
  const lines = size === 0 ? [] : readFileSync(file, 'utf8').split('\n')
  return mergeStats([lines.flatMap((one, at) => (one.trim() === '' ? [] : parseLine(one, at + 1)))])
}

function parseLine(text: string, number: number): OpStats {
  const fail = (why: string): IoError =>
    new IoError('BAD_RESULT', `Line ${number} of the command's PACELINE_RESULTS cannot be used: ${why}`)
  // The parser's message quotes the line, which may have a private text.
  const value = jsonIn(text)
  if (value === undefined) throw fail("it isn't JSON")

  const parsed = line.safeParse(value)
  if (!parsed.success) {
    const [issue] = parsed.error.issues
    throw fail(`${issue?.path.join('.') ?? ''} ${issue?.message}`.trim())
  }
  return statsOfReported(parsed.data)
}

/**
 * Converts the figures that a command has reported for one operation into a row of statistics. `latency_ns`: the number of operations by
 * their latency.
 */
export function statsOfReported({ op, count: ops, bytes, errors, latency_ns }: z.output<typeof line>): OpStats {
  const latencies = Object.entries(latency_ns)
  const totalNs = sum(latencies.map(([ns, times]) => Number(ns) * times))
  const maxNs = latencies.reduce((most, [ns, times]) => (times > 0 ? Math.max(most, Number(ns)) : most), 0)

  return {
    op,
    ...meanBucket(ops, bytes),
    count: ops,
    bytes,
    errors,
    totalNs,
    ...(maxNs > HISTOGRAM_MAX_NS && { maxNs: Math.min(maxNs, Number.MAX_SAFE_INTEGER) }),
    histogram: encodeHistogram(countsOf(latencies)),
  }
}
