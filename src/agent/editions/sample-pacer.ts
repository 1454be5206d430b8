/** Keeps the samples that an agent's editions bring within their share of its traffic. Pure. */

import { sum } from '../../shared/numbers.ts'
import { withSoFar } from '../../work/results/editions.ts'
import { joinSamplePairs } from '../../work/results/measuring.ts'
import type { Row } from '../../work/results/rows.ts'
import { sumOfSamples } from '../../work/results/rows.ts'
import { sampleLine } from '../../work/results/sample-cells.ts'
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
  #told: readonly Row[] = []
  #waiting: readonly Row[] = []

  constructor(charsPerSecond: number) {
    this.#charsPerSecond = charsPerSecond
  }

  /** `recent`: the samples before those of `result` that no earlier edition has brought, without gaps between them. */
  next(result: StageResult, recent: readonly Row[]): PacedEdition {
    if (result.perf.length === 0 && recent.length === 0) return { result, lines: [] }

    const newFrom = recent[0]?.from ?? result.soFar?.perfFrom ?? 0
    // A stage joins samples that it has already given. If such a sample begins within the last line, that line's beginning is sent again.
    if (this.#told.some(({ second }) => second > newFrom)) {
      this.#waiting = this.#told
      this.#told = []
    }
    const untold = [...this.#waiting.filter(({ second }) => second <= newFrom), ...recent]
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
  #fits(samples: readonly Row[]): boolean {
    const seconds = sum(samples, ({ from, second }) => second - from)
    return sum(samples, (one) => lineOf(one).length) <= this.#charsPerSecond * Math.max(1, seconds)
  }
}

function lineOf(told: Row): string {
  return sampleLine(told, ',')
}

function joinedInPairs(told: readonly Row[]): Row[] {
  const fewer = joinSamplePairs(told)
  return fewer.map((sample, at) => ({ ...sample, from: fewer[at - 1]?.second ?? told[0]?.from ?? 0 }))
}

/** Returns one sample for the warm-up, and one for the measured time, as far as `told` has them. */
function joinedInPhases(told: readonly Row[]): Row[] {
  const phases = Map.groupBy(told, ({ warm }) => warm)
  return [...phases.values()].map((own) => ({ ...sumOfSamples(own), from: own[0]?.from ?? 0 }))
}

/** Returns a partial result whose samples are joined with the `earlier` ones. */
function withEarlier(result: StageResult, earlier: readonly Row[]): StageResult {
  const perfFrom = earlier[0]?.from ?? 0
  const all = [...earlier, ...result.perf.map((sample) => ({ ...sample, from: perfFrom }))]
  return withSoFar({ ...result, perf: joinedInPhases(all).map(({ from: _, ...sample }) => sample) }, { perfFrom })
}
