/** How often comparisons of generated runs are right. A suite bounds these shares, and `npm run bench -- groups` prints them. */

import { type Comparison, compareMany, type MeasuredRun } from '../../../src/report/mod.ts'
import { Prng } from '../../sim/prng.ts'
import { generatedRun, loggedRun, normal, TEN_STAGES } from './generated.ts'

/** The true level of a step in one run of one group: 0.7 for 30 % less. */
export type Truth = (step: string, group: number, round: number) => number

/** In turns. Each rate and each latency of each step varies by 5 % on its own, which gives chance the most tries. */
export function noisyGroups(random: Prng, groups: number, rounds: number, truth: Truth = () => 1): MeasuredRun[] {
  const noise = (): number => 1 + 0.05 * normal(random)

  return Array.from({ length: groups * rounds }, (_, at) => {
    const group = at % groups
    const rate = (step: string): number => 1000 * truth(step, group, Math.floor(at / groups)) * noise()
    return generatedRun({ plan: TEN_STAGES, label: `g${group}`, rate, latency: noise })
  })
}

function shareOf(trials: number, holds: (random: Prng) => boolean, seed = 1): number {
  const random = new Prng(seed)
  return Array.from({ length: trials }, () => holds(random)).filter(Boolean).length / trials
}

export function claimsDifference({ trend }: Comparison): boolean {
  return /^("g\d" is \d+ %|(Slower|Faster) since)/.test(trend.text)
}

export function failsAbove(runs: readonly MeasuredRun[], failAbove: number): boolean {
  return compareMany(runs, { failAbove }).exit === 7
}

export function falseClaims(trials: number, groups: number, rounds: number): number {
  return shareOf(trials, (random) => claimsDifference(compareMany(noisyGroups(random, groups, rounds))))
}

export function falseAlarms(trials: number, rounds: number): number {
  return shareOf(trials, (random) => failsAbove(noisyGroups(random, 2, rounds), 0.1))
}

/** One step of one stage loses 30 %. It counts if the sentence begins with it, as a sure loss. */
export function namedLosses(trials: number, layout: 'two labels' | 'before and after'): number {
  const isHit: (group: number, round: number) => boolean =
    layout === 'two labels' ? (group) => group === 1 : (_, round) => round >= 5
  const truth: Truth = (step, group, round) => (step === 's1-8' && isHit(group, round) ? 0.7 : 1)

  return shareOf(trials, (random) => {
    const runs = layout === 'two labels' ? noisyGroups(random, 2, 5, truth) : noisyGroups(random, 1, 10, truth)
    const { trend, table } = compareMany(runs)
    const row = table.rows[table.leadingRow ?? -1]
    return trend.tone === 'bad' && row?.stage === 's1-8' && row.metric === 'ops' && trend.text.includes('s1-8')
  })
}

/** Three runs each, 20 % apart. The disturbances bring the means of the groups together. */
export const HIDDEN_DIFFERENCES: Readonly<Record<string, Truth>> = {
  'nothing else': (_, group) => (group === 1 ? 0.8 : 1),
  'a slow start': (_, group, round) => (group === 1 ? 0.8 : ([0.65, 0.8][round] ?? 1)),
  'an outlier': (_, group, round) => (group === 0 ? 1 : ([0.8, 1.55][round] ?? 0.8)),
}

export function falseSames(trials: number, truth: Truth): number {
  return shareOf(trials, (random) => {
    const { table, trend } = compareMany(noisyGroups(random, 2, 3, truth))
    const rates = table.rows.filter(({ metric }) => metric === 'ops')
    return trend.text.includes('the same') || rates.some(({ cells }) => cells[1]?.difference?.answer === 'same')
  })
}

/** Of two single runs of 30 s, with a limit of 0. Their rates vary by 5 %, and each second is like the one before. */
export function alarmsOfSingleRuns(trials: number, factor: number): number {
  const runOf = (random: Prng, mean: number): MeasuredRun => {
    let drift = 0
    const seconds = Array.from({ length: 30 }, () => {
      drift = 0.6 * drift + 0.8 * normal(random)
      return mean * (1 + 0.05 * drift)
    })
    return loggedRun(seconds)
  }
  return shareOf(trials, (random) => failsAbove([runOf(random, 1000), runOf(random, 1000 * factor)], 0))
}

/** Each has a standard deviation of 1. */
export const NOISES: Readonly<Record<string, (random: Prng) => number>> = {
  normal,
  uniform: (random) => Math.sqrt(12) * (random.next() - 0.5),
}

/**
 * How often `--fail-above 10%` fails 20 nightly runs of one stage, if the rate of the last five is `factor` times the usual one.
 * The rate, the mean and the p99 each vary by 5 % on their own, and only the rate shows the loss: the hardest case for both bounds.
 */
export function failedHistories(trials: number, factor: number, noise: (random: Prng) => number, seed = 1): number {
  const nightOf = (random: Prng, night: number): MeasuredRun => {
    const [rate = 1, mean = 1, p99 = 1] = Array.from({ length: 3 }, () => 1 + 0.05 * noise(random))
    return loggedRun(Array(5).fill(1000 * rate * (night < 15 ? 1 : factor)), { latency: mean, tail: p99 / mean })
  }
  const fails = (random: Prng): boolean =>
    failsAbove(
      Array.from({ length: 20 }, (_, night) => nightOf(random, night)),
      0.1,
    )

  return shareOf(trials, fails, seed)
}
