/** Keeps the samples that an agent's editions bring within their share of its traffic. Pure. */

import { sum } from '../../shared/numbers.ts'
import { withSoFar } from '../../work/results/editions.ts'
import { joinSamplePairs, sumOfSamples } from '../../work/results/measuring.ts'
import { sampleLine } from '../../work/results/sample-cells.ts'
import type { ToldSample } from '../../work/results/so-far.ts'
import type { StageResult } from '../../work/types.ts'

export interface PacedEdition {
  /** Its last sample also covers the samples that still wait. */
  readonly result: StageResult
  /** The samples that are sent now, from `sampleLine`. */
  readonly lines: readonly string[]
}

/**
 * Joins the samples of one running stage over time, until they take at most `charsPerSecond` for each second that they cover. If even their
 * sum is too long, as with many loads, they wait for the samples of later editions. So each edition still has all the work.
 */
export class SamplePacer {
  readonly #charsPerSecond: number
  /** The samples that the last line was made of. */
  #told: readonly ToldSample[] = []
  #waiting: readonly ToldSample[] = []

  constructor(charsPerSecond: number) {
    this.#charsPerSecond = charsPerSecond
  }

  /** `recent`: the samples before those of `result` that no earlier edition has brought, without gaps between them. */
  next(result: StageResult, recent: readonly ToldSample[]): PacedEdition {
    if (result.perf.length === 0 && recent.length === 0) return { result, lines: [] }

    const newFrom = recent[0]?.from ?? result.soFar?.perfFrom ?? 0
    // A stage joins samples that it has already given. If such a sample begins within the last line, that line's beginning is sent again.
    if (this.#told.some(({ sample }) => sample.second > newFrom)) {
      this.#waiting = this.#told
      this.#told = []
    }
    const untold = [...this.#waiting.filter(({ sample }) => sample.second <= newFrom), ...recent]
    this.#waiting = untold
    if (untold.length === 0) return { result, lines: [] }

    const fewest = joinedInPhases(untold)
    if (!this.#fits(fewest)) return { result: withEarlier(result, fewest), lines: [] }

    let fitting = untold
    while (fitting.length > fewest.length && !this.#fits(fitting)) fitting = joinedInPairs(fitting)
    const lastFrom = fitting.at(-1)?.from ?? 0
    this.#told = untold.filter(({ from }) => from >= lastFrom)
    this.#waiting = []
    return { result, lines: fitting.map(lineOf) }
  }

  /** The samples of one edition may always take the characters of a whole second. */
  #fits(samples: readonly ToldSample[]): boolean {
    const seconds = sum(samples, ({ from, sample }) => sample.second - from)
    return sum(samples, (one) => lineOf(one).length) <= this.#charsPerSecond * Math.max(1, seconds)
  }
}

function lineOf(told: ToldSample): string {
  return sampleLine(told, ',')
}

function joinedInPairs(told: readonly ToldSample[]): ToldSample[] {
  const fewer = joinSamplePairs(told.map(({ sample }) => sample))
  return fewer.map((sample, at) => ({ from: fewer[at - 1]?.second ?? told[0]?.from ?? 0, sample }))
}

/** Returns one sample for the warm-up, and one for the measured time, as far as `told` has them. */
function joinedInPhases(told: readonly ToldSample[]): ToldSample[] {
  const phases = Map.groupBy(told, ({ sample }) => sample.warm)
  return [...phases.values()].map((own) => ({
    from: own[0]?.from ?? 0,
    sample: sumOfSamples(own.map(({ sample }) => sample)),
  }))
}

/** Returns a partial result whose samples are joined with the `earlier` ones. */
function withEarlier(result: StageResult, earlier: readonly ToldSample[]): StageResult {
  const perfFrom = earlier[0]?.from ?? 0
  const all = [...earlier, ...result.perf.map((sample) => ({ from: perfFrom, sample }))]
  return withSoFar({ ...result, perf: joinedInPhases(all).map(({ sample }) => sample) }, { perfFrom })
}
