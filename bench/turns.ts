/** Lets programs take turns, and tells a ratio from noise. */

import { median } from './statistics.ts'

/** The name under which Paceline takes part a second time, to be compared with itself. */
export const ITSELF = 'itself'

/** A comparison is made this often. Lists of ratios have the turns of the first run, and then those of the second. */
export const RUNS = 2

/** Two figures agree if the larger one is at most this many times the smaller one. */
const AGREEING_MAX = 1.1

/**
 * Returns the results of each program, of `turns` in each run. Every second turn has the opposite order, so that no program always
 * follows the same one.
 */
export async function takeTurns<Result>(
  programs: readonly (() => Result | Promise<Result>)[],
  turns: number,
): Promise<Result[][]> {
  const all = programs.map((measure) => ({ measure, results: [] as Result[] }))

  for (let turn = 0; turn < RUNS * turns; turn++) {
    for (const { measure, results } of turn % 2 === 0 ? all : all.toReversed()) results.push(await measure())
  }
  return all.map(({ results }) => results)
}

/** Turn by turn, because neighbours had the same noise. */
export function ratiosOf(ours: readonly number[], theirs: readonly number[]): number[] {
  return ours.map((figure, at) => figure / (theirs[at] ?? Number.NaN))
}

/** The median, or null if the runs disagree or Paceline differs from itself. `toItself`: its ratios in the same turns. */
export function repeatedRatio(ratios: readonly number[], toItself: readonly number[]): number | null {
  const repeats = agree(...mediansOfRuns(ratios)) && agree(median(toItself), 1)
  return repeats ? median(ratios) : null
}

/** "1.02 (1.01, 1.04)" or "noise (0.63, 1.58)", with the median of each run. */
export function describeRatio(ratios: readonly number[], toItself: readonly number[]): string {
  const runs = mediansOfRuns(ratios).map((ratio) => ratio.toFixed(2))
  return `${repeatedRatio(ratios, toItself)?.toFixed(2) ?? 'noise'} (${runs.join(', ')})`
}

function mediansOfRuns(ratios: readonly number[]): [number, number] {
  const turns = Math.ceil(ratios.length / RUNS)
  return [median(ratios.slice(0, turns)), median(ratios.slice(turns))]
}

/** False for NaN, which stands for a missing run. */
function agree(one: number, other: number): boolean {
  return Math.max(one, other) / Math.min(one, other) <= AGREEING_MAX
}
