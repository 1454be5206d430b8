/** Makes the samples that agents would report for a load on a storage whose speed is known. The same seed gives the same load. */

import { Random } from '../../../src/work/random.ts'
import { joinSamplePairs, samplesMax } from '../../../src/work/results/measuring.ts'
import type { PerfSample } from '../../../src/work/results/rows.ts'
import type { StageResult } from '../../../src/work/types.ts'

export type Noise = 'even' | 'poisson' | 'bursts' | 'correlated' | 'wandering' | 'dips'

export interface Load {
  /** Measured time. */
  readonly seconds: number
  /** Operations per second of one agent, at a speed of 1. */
  readonly rate: number
  readonly noise: Noise
  /** The storage's speed at a second after the start. Default: 1. */
  readonly speed?: (second: number) => number
  readonly agents?: number
  readonly lanes?: number
  readonly size?: number
  readonly warmupSeconds?: number
  /** The last agent begins this much later. The others have its share of the storage until then. */
  readonly lateSeconds?: number
  /** It has a count: its lanes end one after another, in this last share of the time. */
  readonly drainShare?: number
}

export class Dice extends Random {
  between(least: number, most: number): number {
    return least + (most - least) * this.fraction()
  }

  /** Each order of magnitude is equally likely. */
  spread(least: number, most: number): number {
    return Math.exp(this.between(Math.log(least), Math.log(most)))
  }

  oneOf<T>(choices: readonly [T, ...T[]]): T {
    return choices[this.below(choices.length)] ?? choices[0]
  }

  normal(): number {
    return Math.sqrt(-2 * Math.log(1 - this.fraction())) * Math.cos(2 * Math.PI * this.fraction())
  }

  poisson(mean: number): number {
    if (mean > 30) return Math.max(0, Math.round(mean + Math.sqrt(mean) * this.normal()))

    let count = 0
    for (let left = this.fraction(); left > Math.exp(-mean); left *= this.fraction()) count++
    return count
  }
}

/** A factor on the storage's speed for each second. All agents share it. */
function noiseOf(noise: Noise, seconds: number, dice: Dice): number[] {
  const drifting = (correlation: number, deviation: number): number[] => {
    let state = dice.normal()
    return Array.from({ length: seconds }, () => {
      state = correlation * state + Math.sqrt(1 - correlation ** 2) * dice.normal()
      return Math.exp(deviation * state)
    })
  }

  if (noise === 'correlated') return drifting(dice.between(0.3, 0.9), dice.between(0.03, 0.25))
  // It remembers a tenth of the stage, however long that is.
  if (noise === 'wandering') return drifting(Math.exp(-10 / seconds), dice.between(0.03, 0.12))
  if (noise === 'bursts') return drifting(0, 0.2).map((one) => (dice.fraction() < 0.1 ? one * dice.between(2, 5) : one))
  if (noise !== 'dips') return drifting(0, 0.02)

  let left = 0
  return drifting(0, 0.05).map((one) => {
    if (left <= 0 && dice.fraction() < 0.04) left = 1 + dice.below(3)
    return left-- > 0 ? 0.3 * one : one
  })
}

/** What each agent reports, except for its statistics. */
export function resultsOf(load: Load, dice: Dice): Partial<StageResult>[] {
  const { agents = 1, warmupSeconds = 0, seconds, lateSeconds = 0, drainShare = 0 } = load
  const factors = noiseOf(load.noise, Math.ceil(warmupSeconds + seconds) + 1, dice)

  return Array.from({ length: agents }, (_, agent) => {
    const late = agent === agents - 1 ? lateSeconds : 0
    const measured = seconds - Math.max(0, late - warmupSeconds)
    let perf = samplesOf(load, late, factors, dice)
    while (perf.length >= samplesMax(agents)) perf = joinSamplePairs(perf)

    return {
      perf,
      seconds: measured,
      firstLaneDoneSeconds: measured - drainShare * seconds,
      lastLaneDoneSeconds: measured,
      ...(late > 0 && { lateByMs: 1000 * late }),
    }
  })
}

function samplesOf(load: Load, late: number, factors: readonly number[], dice: Dice): PerfSample[] {
  const { seconds, rate, noise, speed = () => 1, agents = 1, lanes = 8, size = 4096 } = load
  const { warmupSeconds = 0, lateSeconds = 0, drainShare = 0 } = load
  const end = warmupSeconds + seconds
  const samples = late > 0 ? [sampleOf(late, 0, size, warmupSeconds > 0)] : []
  // With even gaps, all lanes begin together and stay in step. So they end their operations in waves.
  let turns = 0

  for (let from = late; from < end;) {
    // The engine joins a short last sample with the one before it.
    const until = end - from < 1.9 ? end : from + 1
    const middle = (from + until) / 2
    const isWarm = from < warmupSeconds
    const share = from < lateSeconds ? agents / (agents - 1) : 1
    const lanesLeft = drainShare === 0 ? 1 : Math.min(1, (end - middle) / (drainShare * seconds))
    const due =
      rate * (until - from) * (isWarm ? 3 : speed(middle)) * share * lanesLeft * (factors[Math.floor(from)] ?? 1)

    const waves = Math.floor(turns + due / lanes) - Math.floor(turns)
    turns += due / lanes
    samples.push(sampleOf(until, noise === 'even' ? waves * lanes : dice.poisson(due), size, isWarm))
    from = until
  }
  return samples
}

const NOTHING = { ops: 0, bytes: 0, meanNs: 0, p50Ns: 0, p90Ns: 0, p99Ns: 0 }

export function sampleOf(second: number, ops: number, size = 4096, warm = false): PerfSample {
  const work = { ops, bytes: ops * size }
  const groups = { get: { ...NOTHING, ...work }, put: NOTHING, meta: NOTHING }
  return { second, ...work, errors: 0, p50Ns: 0, p99Ns: 0, ...groups, warm, cpu: null }
}
