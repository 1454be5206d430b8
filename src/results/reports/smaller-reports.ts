/** What a report gives up if it is too large to be sent. Its totals always stay, and a cause says what is lost. Pure. */

import { KIND_FILES } from '../../criteria/mod.ts'
import { causeOf, withCauses } from '../../work/results/causes.ts'
import { coarsenedShare, coarsenHistogram } from '../../work/results/histogram.ts'
import { mergeStats } from '../../work/results/stats.ts'
import type { StageResult } from '../../work/types.ts'

/** A longer output keeps only its end. */
const OUTPUT_CHARS_MAX = 2000
/** For `coarsenHistogram`: percentiles rise by up to 0.4 % to 6.3 %, or by up to 12.5 % and 25 %. */
const FINE_BITS = [2, 3, 4, 5, 6]
const COARSE_BITS = [7, 8]
/** For editions: by up to 0.8 % to 3.2 %. */
export const EDITION_BITS: readonly number[] = [3, 4, 5]
const LEFT_OUT_FILE = '{"leftOut":"Too large to be sent. See the file that ends with _whole.json"}'

/**
 * Yields forms of a report with less detail, in the order in which to try whether they fit into a message. What no figure is made from goes
 * first.
 */
export function* smallerReports<Report extends { readonly result: StageResult }>(report: Report): Generator<Report> {
  const short = withoutLongTexts(report.result)
  if (short !== report.result) yield { ...report, result: short }
  if (short.stats.length === 0) return

  yield* rounded({ ...report, result: short }, FINE_BITS)

  const shorter = withoutEndpointTimes(short)
  yield* rounded({ ...report, result: shorter }, COARSE_BITS)
  yield* rounded({ ...report, result: withoutSizes(shorter) }, [...FINE_BITS, ...COARSE_BITS])
}

function* rounded<Report extends { readonly result: StageResult }>(
  report: Report,
  steps: readonly number[],
): Generator<Report> {
  let last = report
  for (const bits of steps) {
    last = withCoarseHistograms(last, bits)

    const percent = Math.ceil(1000 * coarsenedShare(bits)) / 10
    yield { ...last, result: withCauses(last.result, [causeOf('LATENCIES_ROUNDED', { percent })]) }
  }
}

/**
 * Returns an edition (partial results) with coarser histograms, which lose `bits` bits of precision and so take less room. A final result,
 * or an edition that is that coarse already, is returned as it is.
 */
export function roundedEdition(result: StageResult, bits: number): StageResult {
  const { soFar } = result
  const roundedShare = coarsenedShare(bits)
  if (soFar === undefined || bits === 0 || roundedShare <= (soFar.roundedShare ?? 0)) return result
  return { ...withCoarseHistograms(result, bits), soFar: { ...soFar, roundedShare } }
}

/** Operations, endpoints, steps of curves and kinds of stages all call their histograms by the same name. Those of samples aren't text, and stay. */
function withCoarseHistograms<Data>(data: Data, bits: number): Data {
  const coarser = (key: string, value: unknown): unknown =>
    key === 'histogram' && typeof value === 'string' ? coarsenHistogram(value, bits) : value
  return JSON.parse(JSON.stringify(data, coarser))
}

/** All operations of a kind count in the size bucket that has most of them. */
function withoutSizes(result: StageResult): StageResult {
  const kinds = Map.groupBy(result.stats, ({ op, job, load }) => JSON.stringify([op, job, load]))
  if (kinds.size === result.stats.length) return result

  const lists = [...kinds.values()].map((own) => {
    const { bucket, bucketIndex } = own.reduce((most, one) => (one.count > most.count ? one : most))
    return own.map((one) => ({ ...one, bucket, bucketIndex }))
  })
  return lacking('separate rows for each object size', { ...result, stats: mergeStats(lists) })
}

function withoutLongTexts(whole: StageResult): StageResult {
  let result = whole
  if (result.output.length > OUTPUT_CHARS_MAX) {
    result = lacking('the beginning of the output', { ...result, output: result.output.slice(-OUTPUT_CHARS_MAX) })
  }

  for (const { field, ending } of KIND_FILES) {
    if (result[field] !== undefined) result = lacking(ending, { ...result, [field]: LEFT_OUT_FILE })
  }
  return result
}

function withoutEndpointTimes(whole: StageResult): StageResult {
  let result = whole
  for (const field of ['endpoints', 'addresses'] as const) {
    const totals = result[field]?.map(({ times: _, ...rest }) => rest)
    if (totals !== undefined) result = lacking(`the latencies of single ${field}`, { ...result, [field]: totals })
  }
  return result
}

function lacking(details: string, result: StageResult): StageResult {
  return withCauses(result, [causeOf('DETAILS_LEFT_OUT', { details })])
}
