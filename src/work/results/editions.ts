/** An edition is the result that a running stage would give if it were stopped now. Its samples travel apart from it. Pure. */

import { z } from 'zod'
import { PERF_SAMPLES_MAX } from '../limits.ts'
import type { StageResult } from '../types.ts'
import { isPerfSample, joinSamplePairs } from './measuring.ts'
import { amount } from './result-values.ts'
import { EMPTY_SAMPLE, type PerfSample, type Row } from './rows.ts'
import type { DraftOf, EditionOf, SoFar } from './so-far.ts'

/** A row in the files of editions up to format 9. */
export const toldSampleSchema: z.ZodType<Row> = z
  .object({ from: amount, sample: z.custom<PerfSample>(isPerfSample, 'is not a sample') })
  .transform(({ from, sample }) => ({ ...sample, from }))

export type Edition = EditionOf<StageResult>
export type Draft = DraftOf<StageResult>

/**
 * Returns how coarsely an edition (a partial result) with this many histograms rounds them, as the `bits` of `encodeRounded`. A full
 * histogram takes up to 15 KB, and goes to 12 receivers each second. Percentiles rise by up to 0.8 % with one histogram, 1.6 % with two or
 * three, and 3.1 % with more.
 */
export function editionBits(histograms: number): number {
  if (histograms <= 1) return 3
  return histograms <= 3 ? 4 : 5
}

/** Tells whether a result is a partial one of a stage whose work may still go on. */
export function isUnderWay({ soFar }: StageResult): boolean {
  return soFar !== undefined && soFar.isOver !== true
}

/**
 * Returns the result marked as partial by the field `soFar`. `more` overrides the values of an existing mark, but their `unknown` lists are
 * joined.
 */
export function withSoFar(result: StageResult, more: Partial<SoFar> = {}): StageResult & { readonly soFar: SoFar } {
  const unknown = [...new Set([...(result.soFar?.unknown ?? []), ...(more.unknown ?? [])])]
  return { ...result, soFar: { at: result.endedAt, ageMs: 0, waitingMs: 0, ...result.soFar, ...more, unknown } }
}

/**
 * Splits a running stage's result into a partial result with only its last sample, and the other samples that weren't sent yet: those after
 * the second `toldUntil`.
 */
export function editionOf(result: StageResult, toldUntil: number): Edition {
  const { perf } = result
  const first = perf.findLastIndex(({ second }) => second <= toldUntil) + 1
  const samples = perf.slice(first, -1).map((sample, at) => ({ ...sample, from: perf[first + at - 1]?.second ?? 0 }))

  return { result: withSoFar({ ...result, perf: perf.slice(-1) }, { perfFrom: perf.at(-2)?.second ?? 0 }), samples }
}

/**
 * Returns a partial result with its earlier samples put back, which its process has sent separately in `told`. They may come in any order,
 * twice, or from later partial results. Gaps are filled, and samples are joined until at most `max` remain. A final result is returned as
 * it is.
 */
export function withSamples(result: StageResult, told: readonly Row[], max = PERF_SAMPLES_MAX): StageResult {
  const perfFrom = result.soFar?.perfFrom ?? 0
  if (perfFrom === 0) return result

  // A stage joins samples that it has already told. So the walk goes backwards, and skips those that a later sample covers.
  const earlier: PerfSample[] = []
  const missed = new Map<PerfSample, number>()
  let until = perfFrom
  const missSince = (from: number, warm: boolean): void => {
    if (from >= until) return
    const gap = { ...EMPTY_SAMPLE, second: until, warm }
    earlier.push(gap)
    missed.set(gap, until - from)
  }
  for (const { from, ...sample } of told.toSorted((a, b) => b.second - a.second)) {
    if (sample.second > until || from >= sample.second) continue
    missSince(sample.second, sample.warm)
    earlier.push(sample)
    until = from
  }
  missSince(0, result.warmup.ops > 0)

  let perf = withMissedWork([...earlier.reverse(), ...result.perf], missed, result)
  while (perf.length > max) {
    const fewer = joinSamplePairs(perf)
    // Samples of the warm-up aren't joined with others.
    if (fewer.length === perf.length) break
    perf = fewer
  }
  return withSoFar({ ...result, perf }, { perfFrom: 0, unknown: missed.size > 0 ? ['samples'] : [] })
}

/** A time without samples must not look like a pause. It gets the work that only the totals have. `missed`: the seconds of each. */
function withMissedWork(
  perf: readonly PerfSample[],
  missed: ReadonlyMap<PerfSample, number>,
  { stats, warmup }: StageResult,
): PerfSample[] {
  const missedSeconds = [...missed.values()].reduce((sum, seconds) => sum + seconds, 0)
  const rateOf = (key: 'ops' | 'bytes' | 'errors'): number => {
    const total = stats.reduce((sum, one) => sum + one[key === 'ops' ? 'count' : key], warmup[key])
    const sampled = perf.reduce((sum, sample) => sum + sample[key], 0)
    return Math.max(0, total - sampled) / missedSeconds
  }
  const rates = { ops: rateOf('ops'), bytes: rateOf('bytes'), errors: rateOf('errors') }

  return perf.map((sample) => {
    const seconds = missed.get(sample)
    if (seconds === undefined) return sample

    const part = (rate: number): number => Math.round(rate * seconds)
    return { ...sample, ops: part(rates.ops), bytes: part(rates.bytes), errors: part(rates.errors) }
  })
}
