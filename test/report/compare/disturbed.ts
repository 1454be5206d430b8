/** Generated comparisons on a client that is sometimes stalled, or has busy neighbours. */

import { compareMany, type MeasuredRun } from '../../../src/report/mod.ts'
import { Prng } from '../../sim/prng.ts'
import { loggedRun, normal } from './generated.ts'

const SECONDS = 30
const CALM_CPUS = 0.15

/** The labels of the runs, and how many of the last ones are the new side. */
const RUNS = {
  'one run against one': { labels: [undefined, undefined], newer: 1 },
  'three runs against three': { labels: ['old', 'old', 'old', 'new', 'new', 'new'], newer: 3 },
  'four nights': { labels: Array<undefined>(4).fill(undefined), newer: 1 },
  'twelve nights': { labels: Array<undefined>(12).fill(undefined), newer: 1 },
}
type Layout = keyof typeof RUNS
export const LAYOUTS = Object.keys(RUNS) as Layout[]

type Trouble = 'none' | 'stall' | 'neighbour'

/**
 * Runs vary by 2 %, and their seconds by 5 %. A stall stops the load for 2 to 25 s. A neighbour saturates the CPUs for 3 to 30 s, takes 10
 * to 80 % of the rate meanwhile, and multiplies the p99. `level`: of the storage, 0.8 for 20 % less.
 */
function runWith(random: Prng, trouble: Trouble, level: number, label?: string): MeasuredRun {
  const between = (low: number, high: number): number => low + Math.floor((high - low + 1) * random.next())
  const length = { none: 0, stall: between(2, 25), neighbour: Math.min(SECONDS, between(3, 45)) }[trouble]
  const from = between(0, SECONDS - length)
  const kept = trouble === 'stall' ? 0 : between(20, 90) / 100
  const rate = 1000 * level * (1 + 0.02 * normal(random))

  let drift = 0
  const isHit = Array.from({ length: SECONDS }, (_, at) => at >= from && at < from + length)
  const seconds = isHit.map((hit) => {
    drift = 0.6 * drift + 0.8 * normal(random)
    return rate * (1 + 0.05 * drift) * (hit ? kept : 1)
  })

  return loggedRun(seconds, {
    label,
    latency: 1000 / rate,
    tail: trouble === 'none' ? 1 : between(1, 5),
    stalled: trouble === 'stall' ? length : 0,
    busy: isHit.map((hit) => (hit && trouble === 'neighbour' ? 1 : CALM_CPUS)),
  })
}

/** The storage never changes. One run is always disturbed, and each other one with a chance of 40 %. */
export function disturbedRuns(random: Prng, layout: Layout): MeasuredRun[] {
  const { labels } = RUNS[layout]
  const chosen = random.chance(0.5) ? labels.length - 1 : Math.floor(labels.length * random.next())

  return labels.map((label, at) => {
    const trouble = random.chance(0.5) ? 'stall' : 'neighbour'
    return runWith(random, at === chosen || random.chance(0.4) ? trouble : 'none', 1, label)
  })
}

/** The client is calm, and the storage of the new side is 20 % slower. */
export function slowerRuns(random: Prng, layout: Layout): MeasuredRun[] {
  const { labels, newer } = RUNS[layout]
  return labels.map((label, at) => runWith(random, 'none', at < labels.length - newer ? 1 : 0.8, label))
}

/** Returns the exit codes of this many comparisons with `--fail-above 10%`. */
export function exitsOf(trials: number, layout: Layout, runsOf: typeof slowerRuns): number[] {
  const random = new Prng(1)
  return Array.from({ length: trials }, () => compareMany(runsOf(random, layout), { failAbove: 0.1 }).exit)
}
