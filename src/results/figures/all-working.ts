/** The rate of a stage while all its agents were working, from their samples. Pure. */

import type { StageSummary } from '../../criteria/mod.ts'
import { rowsBetween } from '../../work/results/row-cuts.ts'
import { EMPTY_SAMPLE } from '../../work/results/rows.ts'
import type { StageResult } from '../../work/types.ts'

/** If all agents worked for this share of the stage, its usual rate says enough. */
const TOGETHER_SHARE = 0.9
/** In a shorter stage, each agent has only one sample. */
const SECONDS_MIN = 1

export interface Sampled {
  readonly joined?: readonly Sampled[]
  readonly offsetMs: number
  readonly result: Pick<StageResult, 'startedAt' | 'seconds' | 'stats' | 'perf' | 'lateByMs'>
}

/**
 * Returns the field `allWorking`: the total rate during the time in which all agents were working at once. The field is missing if that was
 * nearly the whole stage, if an agent was restarted, or if there are too few agents or samples.
 */
export function whileAllWorked(agents: readonly Sampled[]): Pick<StageSummary, 'allWorking'> {
  // Restarts leave no single time in which all worked.
  if (agents.some(({ joined }) => joined !== undefined)) return {}

  const loads = agents.filter(({ result }) => result.stats.some(({ count }) => count > 0)).map(measuredTimesOf)
  if (loads.length < 2 || loads.some(({ samples }) => samples.every(({ warm }) => warm))) return {}
  const from = Math.max(...loads.map(({ begin }) => begin))
  const seconds = Math.min(...loads.map(({ end }) => end)) - from
  const longest = Math.max(...loads.map(({ begin, end }) => end - begin))
  if (longest < SECONDS_MIN || seconds <= 0 || seconds > TOGETHER_SHARE * longest) return {}
  // The other agents often get faster once the first has finished, so leave out the second in which that happens.
  const counted = Math.floor(seconds) || seconds
  const [{ ops, bytes } = EMPTY_SAMPLE] = rowsBetween([from, from + counted], loads)
  return { allWorking: { seconds, opsPerSecond: ops / counted, mibPerSecond: bytes / counted / 2 ** 20 } }
}

/** Its measured time and its samples, in seconds on the leader's clock. */
function measuredTimesOf({ offsetMs, result: { startedAt, seconds, perf, lateByMs = 0 } }: Sampled) {
  const start = (startedAt + offsetMs) / 1000
  const warmup = perf.findLast(({ warm }) => warm)?.second ?? 0
  // The first sample of an agent that came back stands for the time without it.
  const begin = start + Math.max(warmup, lateByMs / 1000)
  return { begin, end: begin + seconds, start, samples: perf }
}
